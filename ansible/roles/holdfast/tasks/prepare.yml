---
- name: Install the extra packages
  ansible.builtin.package:
    name: "{{ holdfast_extra_packages }}"
    update_cache: true
  register: _holdfast_extra
  when: holdfast_extra_packages | length > 0

- name: Disable the distribution's database services
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: "{{ holdfast_disabled_services }}"
  when: not (ansible_check_mode and _holdfast_extra is changed)
