# Three nodes without shared storage. Each keeps the data on a local disk.
cluster: prod
nodes:                                 # a host name such as db1.example.com also works
  db1: 10.77.0.11
  db2: 10.77.0.12
  db3: 10.77.0.13
backup:
  repository: s3://backups/prod
  endpoint: https://s3.example.com:9000
  credentials: /etc/holdfast/backup.credentials
  encryption_key: /etc/holdfast/backup.key
  retention: 14d
instances:
  orders:
    storage: replicated
    engine:
      type: postgresql
      data: /srv/orders/data
      settings:
        shared_buffers: 4GB
        shared_preload_libraries: [pg_stat_statements, auto_explain]
    address: 10.77.0.100/24            # virtual IP address of the primary
    tls: required
    replicas:
      required: 1                      # each commit waits for at least one replica
      reader_address: 10.77.0.110      # virtual IP address of a replica
    backup: true
