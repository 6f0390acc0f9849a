---
_holdfast_config: "{{ holdfast_config if holdfast_config is mapping else holdfast_config | string | from_yaml }}"
_holdfast_entry: "{{ _holdfast_config.nodes.get(holdfast_node_name) }}"
_holdfast_node: "{{ {'public': _holdfast_entry} if _holdfast_entry is string and _holdfast_entry else _holdfast_entry }}"
_holdfast_options: "{{ ['--json', '--timeout', holdfast_timeout | string] + (['--dry-run'] if ansible_check_mode else []) }}"
_holdfast_identity: >-
  {{ ['--if-needed', '--node', holdfast_node_name, '--public', _holdfast_node.public]
     + (['--private', _holdfast_node.private] if _holdfast_node.get('private') else []) }}
_holdfast_members: "{{ _holdfast_node_files.results | selectattr('stat.exists') | map(attribute='item') | list }}"
# The host that issues join tokens and applies the configuration.
_holdfast_seed: "{{ (_holdfast_members + holdfast_hosts) | first }}"
_holdfast_package: "/var/cache/{{ _holdfast_source | basename }}"
_holdfast_backup: "{{ _holdfast_config.get('backup', _holdfast_config.get('shipping')) }}"
# The configuration can contain secrets, such as webhook URLs.
_holdfast_text: "{{ holdfast_config | to_json | from_json | to_nice_yaml(sort_keys=false) if holdfast_config is mapping else holdfast_config }}"
_holdfast_changed: "{{ 'would_change' if ansible_check_mode else 'changed' }}"
# Loops use an index, because Ansible prints their items.
_holdfast_instance: "{{ holdfast_instances[_holdfast_index] }}"
