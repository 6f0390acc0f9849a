---
# holdfast_config is required: the contents of cluster.yaml, as a mapping or as text.

# The inventory names of all nodes. If no cluster exists, the first one creates it.
holdfast_hosts: "{{ groups.get('holdfast', []) }}"

# This host's key under `nodes` in holdfast_config.
holdfast_node_name: "{{ inventory_hostname_short }}"

# A .deb or .rpm file on the control node. If empty, the package comes from the host's repositories.
holdfast_package_file: ""

# The packages of the PostgreSQL module: .deb or .rpm files on the control node, or names in the host's repositories.
holdfast_module_packages: []

# Options for `holdfast apply`, for example ["--yes"].
holdfast_apply_options: []

# The time limit in seconds for each of init, join, create and apply.
holdfast_timeout: 120

# Packages to install first, for example [postgresql, age, rclone].
holdfast_extra_packages: []

# Services to stop and disable, for example [postgresql].
holdfast_disabled_services: []

# The contents of the files that backup.encryption_key and backup.credentials name.
holdfast_backup_key: ""
holdfast_backup_credentials: ""

# Instances for `holdfast create`. Each has a name, and optionally host, options, database, user and password.
holdfast_instances: []

# Whether to start the web console.
holdfast_console: false

# Whether each node sends a test alert after the `alerts` section has changed.
holdfast_test_alerts: false
