---
# The record is written only after a successful test, so the next run repeats a failed one.
- name: Check whether these alert settings were tested
  ansible.builtin.copy: &record
    content: "{{ _holdfast_config.alerts | to_json(sort_keys=true) | hash('sha256') | truncate(12, end='') }}\n"
    dest: /var/lib/holdfast/ansible-alerts-tested
    mode: "0600"
  check_mode: true
  register: _holdfast_untested

- name: Test the alerts
  when: _holdfast_untested is changed and not ansible_check_mode
  block:
    - name: Send a test alert
      ansible.builtin.command: holdfast alerts test
      changed_when: true

    - name: Record the test
      ansible.builtin.copy: *record
