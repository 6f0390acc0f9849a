---
# With --no-wait, an existing instance that is down does not keep the role from applying its repair.
- name: Create the instance {{ _holdfast_instance.name }}
  ansible.builtin.command:
    argv: >-
      {{ ['holdfast', 'create', _holdfast_instance.name, '-', '--no-wait'] + _holdfast_options
         + holdfast_apply_options | select('in', ['--yes', '-y', '--override-survive']) | list
         + _holdfast_instance.get('options', []) }}
    stdin: "{{ _holdfast_text }}"
  delegate_to: "{{ _holdfast_instance.get('host', _holdfast_seed) }}"
  run_once: true
  register: _holdfast_create
  check_mode: false
  changed_when: _holdfast_create.rc == 0 and (_holdfast_create.stdout | from_json)[_holdfast_changed]
  failed_when: false
  no_log: true

- name: Report why the instance was not created
  ansible.builtin.fail:
    msg: "{{ _holdfast_create.stderr | default(_holdfast_create.msg, true) }}"
  run_once: true
  when: _holdfast_create.rc != 0
