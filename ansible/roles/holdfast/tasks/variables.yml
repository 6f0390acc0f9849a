---
- name: Check holdfast_config
  ansible.builtin.assert:
    that:
      - holdfast_config is defined
      - _holdfast_config is mapping
      - _holdfast_config.cluster is defined and _holdfast_config.nodes | default(none) is mapping
    fail_msg: >-
      Set holdfast_config to the contents of cluster.yaml, with the keys `cluster` and `nodes`.
      To read a file, use lookup('file', 'cluster.yaml').
    quiet: true

- name: Check the other role variables
  ansible.builtin.fail:
    msg: "{{ _holdfast_errors | join(' ') }}"
  when: _holdfast_errors | length > 0
  vars:
    _holdfast_errors: "{{ _holdfast_rules | rejectattr('valid') | map(attribute='error') | list }}"
    _holdfast_rules:
      - valid: "{{ holdfast_hosts is not string and inventory_hostname in holdfast_hosts }}"
        error: Add {{ inventory_hostname }} to the inventory group `holdfast`, or set holdfast_hosts to a list of all nodes.
      - valid: "{{ _holdfast_node.public is defined }}"
        error: The configuration has no nodes.{{ holdfast_node_name }}.public. Add it, or set holdfast_node_name for this host.
      - valid: "{{ holdfast_package_file is string and holdfast_package_file is search('^$|[.](deb|rpm)$') }}"
        error: holdfast_package_file must be a .deb or .rpm file, or an empty string.
      - valid: "{{ holdfast_module_packages is sequence and holdfast_module_packages is not string }}"
        error: holdfast_module_packages must be a list, for example ['holdfast-postgresql-17'].
      - valid: "{{ holdfast_apply_options is sequence and holdfast_apply_options is not string }}"
        error: holdfast_apply_options must be a list, for example ['--yes'].
      - valid: "{{ holdfast_timeout | string is match('[1-9][0-9]*$') }}"
        error: holdfast_timeout must be a number of seconds, for example 300.
      - valid: "{{ holdfast_extra_packages is sequence and holdfast_extra_packages is not string }}"
        error: holdfast_extra_packages must be a list, for example ['postgresql', 'age', 'rclone'].
      - valid: "{{ holdfast_disabled_services is sequence and holdfast_disabled_services is not string }}"
        error: holdfast_disabled_services must be a list, for example ['postgresql'].
      - valid: "{{ not holdfast_backup_key or ('AGE-SECRET-KEY-' in holdfast_backup_key and _holdfast_backup.encryption_key is defined) }}"
        error: holdfast_backup_key must be the output of age-keygen, and needs backup.encryption_key in the configuration.
      - valid: "{{ not holdfast_backup_credentials or _holdfast_backup.credentials is defined }}"
        error: holdfast_backup_credentials needs backup.credentials in the configuration.
      - valid: "{{ not holdfast_test_alerts | bool or 'alerts' in _holdfast_config }}"
        error: holdfast_test_alerts needs an `alerts` section in the configuration.
      - valid: >-
          {{ holdfast_instances is sequence and holdfast_instances | reject('mapping') | list == []
             and holdfast_instances | rejectattr('name', 'defined') | list == []
             and holdfast_instances | selectattr('database', 'defined') | rejectattr('password', 'string') | list == [] }}
        error: >-
          holdfast_instances must be a list of mappings with a name. An entry with a database also needs a password, as a string.
