---
# _holdfast_source is a package file on the control node, or a package name.
- name: Copy the package file
  ansible.builtin.copy:
    src: "{{ _holdfast_source }}"
    dest: "{{ _holdfast_package }}"
    mode: "0644"
  when: _holdfast_source.endswith(('.deb', '.rpm'))

- name: Install the Debian package file
  ansible.builtin.apt:
    deb: "{{ _holdfast_package }}"
  when: _holdfast_source.endswith('.deb') and not ansible_check_mode

- name: Install the RPM package file
  ansible.builtin.package:
    name: "{{ _holdfast_package }}"
    disable_gpg_check: true  # `make rpm` does not sign the package
  when: _holdfast_source.endswith('.rpm') and not ansible_check_mode

- name: Install the package from a repository
  ansible.builtin.package:
    name: "{{ _holdfast_source }}"
  when: not _holdfast_source.endswith(('.deb', '.rpm'))
