# The cluster of the console's tests. Native nodes have no reservations: the lab's power switch fences.
cluster: bts-prod
networks:
  public:  {subnet: 10.77.0.0/24}
  private: {subnet: 10.77.1.0/24}
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11, capacity: {cpu: 16, memory: 64GiB}}
  db2: {public: 10.77.0.12, private: 10.77.1.12, capacity: {cpu: 16, memory: 64GiB}}
  db3: {public: 10.77.0.13, private: 10.77.1.13, capacity: {cpu: 16, memory: 64GiB}, role: passive}
fencing: [{agent: fence_lab, options_file: /etc/holdfast/switch.conf, after: leave}]
timings: {token: 3s, heartbeat: 0s}     # a browser beside it on a busy machine costs no node
quarantine: {failures: 0}
instances:
  msgbox:
    engine: {type: postgresql, version: 15, data: /srv/msgbox/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000001, mount: /srv/msgbox}]
    address: 10.77.0.101
    owners: {preferred: [db1, db3]}
    demand: {cpu: 8, memory: 32GiB}
    failure: {failovers: unlimited}
  main:
    engine: {type: postgresql, version: 15, data: /srv/main/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000002, mount: /srv/main}]
    address: 10.77.0.102
    owners: {preferred: [db2, db3]}
    demand: {cpu: 6, memory: 24GiB}
    failure: {failovers: unlimited}
  jobs:
    engine: {type: ocf, agent: heartbeat/Dummy, settings: {state: /run/jobs.state}}
    owners: {possible: [db1, db2], preferred: [db1, db2]}
    demand: {cpu: 1, memory: 4GiB}
    failure: {failovers: unlimited}
  reports:
    engine: {type: ocf, agent: heartbeat/Dummy, settings: {state: /run/reports.state}}
    owners: {preferred: [db2, db3]}
    demand: {cpu: 2, memory: 12GiB}
    failure: {failovers: unlimited}
