---
- name: Copy the package file
  ansible.builtin.copy:
    src: "{{ holdfast_package_file }}"
    dest: "{{ _holdfast_package }}"
    mode: "0644"
  when: holdfast_package_file | length > 0

- name: Install the Debian package file
  ansible.builtin.apt:
    deb: "{{ _holdfast_package }}"
  when: holdfast_package_file.endswith('.deb') and not ansible_check_mode

- name: Install the RPM package file
  ansible.builtin.package:
    name: "{{ _holdfast_package }}"
    disable_gpg_check: true  # `make rpm` does not sign the package
  when: holdfast_package_file.endswith('.rpm') and not ansible_check_mode

- name: Install the package from a repository
  ansible.builtin.package:
    name: holdfast
  when: holdfast_package_file | length == 0
