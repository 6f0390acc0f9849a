---
# The configuration and the list of changes can contain secrets, such as webhook URLs.
- name: Apply the configuration
  ansible.builtin.command:
    argv: "{{ ['holdfast', 'apply', '-'] + _holdfast_options + holdfast_apply_options }}"
    stdin: "{{ _holdfast_text }}"
  delegate_to: "{{ _holdfast_seed }}"
  run_once: true
  register: _holdfast_apply
  check_mode: false
  changed_when: >-
    _holdfast_apply.rc == 0 and
    (_holdfast_apply.stdout | from_json).get(_holdfast_changed, true)
  failed_when: false
  no_log: true

- name: Report why the configuration was not applied
  ansible.builtin.fail:
    msg: "{{ _holdfast_apply.stderr | default(_holdfast_apply.msg, true) }}"
  run_once: true
  when: _holdfast_apply.rc != 0

# For example, apply succeeds but warns if a replica cannot be built.
- name: Show the warnings from apply
  ansible.builtin.debug:
    msg: "{{ _holdfast_warnings }}"
  run_once: true
  when: _holdfast_warnings | length > 0
  vars:
    _holdfast_warnings: "{{ (_holdfast_apply.stdout | from_json).get('warnings', []) }}"
