# The cluster of `make demo`: active/active/passive. Applied with `holdfast apply cluster.yaml`.
cluster: demo
networks:
  public:  {subnet: 10.77.0.0/24}      # clients, and a corosync link
  private: {subnet: 10.77.1.0/24}      # a second corosync link
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11}
  db2: {public: 10.77.0.12, private: 10.77.1.12}
  db3: {public: 10.77.0.13, private: 10.77.1.13, role: passive}
timings: {failover_delay: 0s}          # no failover delay, as on physical hosts
instances:
  msgbox:
    engine: {type: postgresql, version: 15, data: /srv/msgbox/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000001, mount: /srv/msgbox, type: ext4}]
    address: 10.77.0.101
    owners: {preferred: [db1, db3]}
  main:
    engine: {type: postgresql, version: 15, data: /srv/main/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000002, mount: /srv/main, type: ext4}]
    address: 10.77.0.102
    owners: {preferred: [db2, db3]}
