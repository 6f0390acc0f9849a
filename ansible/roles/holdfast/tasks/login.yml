---
# The password is on standard input, so the configuration comes through another pipe.
- name: Create the database {{ _holdfast_instance.database }}
  ansible.builtin.command:
    argv: >-
      {{ ['bash', '-c', 'holdfast create "$0" <(holdfast export) --password-file - "$@"', _holdfast_instance.name,
          '--database', _holdfast_instance.database, '--user', _holdfast_instance.get('user', _holdfast_instance.database)]
         + _holdfast_options }}
    stdin: "{{ _holdfast_instance.password }}"
  delegate_to: "{{ _holdfast_seed }}"
  run_once: true
  register: _holdfast_login
  check_mode: false
  changed_when: _holdfast_login.rc == 0 and (_holdfast_login.stdout | from_json)[_holdfast_changed]
  failed_when: false
  no_log: true

- name: Report why the database was not created
  ansible.builtin.fail:
    msg: "{{ _holdfast_login.stderr | default(_holdfast_login.msg, true) }}"
  run_once: true
  when: _holdfast_login.rc != 0
