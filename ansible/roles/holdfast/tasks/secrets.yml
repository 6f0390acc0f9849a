---
# A replaced key is kept beside the new one, because older backups need it.
- name: Store the backup key
  ansible.builtin.copy:
    content: "{{ holdfast_backup_key | trim }}\n"
    dest: "{{ _holdfast_backup.encryption_key }}"
    owner: root
    mode: "0600"
    backup: true
  diff: false
  no_log: true
  when: holdfast_backup_key | length > 0

- name: Store the backup credentials
  ansible.builtin.copy:
    content: "{{ holdfast_backup_credentials | trim }}\n"
    dest: "{{ _holdfast_backup.credentials }}"
    owner: root
    mode: "0600"
  diff: false
  no_log: true
  when: holdfast_backup_credentials | length > 0
