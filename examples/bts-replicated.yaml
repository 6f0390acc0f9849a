# The databases of a message-processing platform on three nodes without shared storage.
# Each node has a member of every database, and needs the capacity to run all primaries.
# holdfast plan: any single node failure is tolerated; any two-node failure loses quorum
cluster: bts-replicated
nodes:
  db1: {public: 10.77.0.11, capacity: {cpu: 24, memory: 192GiB, network: 10Gbit, iops: 80k}}
  db2: {public: 10.77.0.12, capacity: {cpu: 24, memory: 192GiB, network: 10Gbit, iops: 80k}}
  db3: {public: 10.77.0.13, capacity: {cpu: 24, memory: 192GiB, network: 10Gbit, iops: 80k}}
policy: {survive: 1}                   # `holdfast plan` exits with 8 unless one node failure is tolerated
instances:
  management:
    storage: replicated
    engine: {type: postgresql, data: /var/lib/postgresql/management, port: 5433}
    address: 10.77.0.103
    databases:
      - {name: SSODB, written_by: runtime}
      - {name: BizTalkMgmtDb, written_by: runtime}
      - {name: BizTalkRuleEngineDb, written_by: tools}
    owners: {preferred: [db2, db3]}
    demand: {cpu: 2, memory: 16GiB, network: 600Mbit, iops: 2500}
  sso:                                  # key server: runs beside the primary that stores its secrets
    engine: {type: service, unit: keyserver.service}
    address: 10.77.0.101
    demand: {cpu: 1, memory: 1GiB}
    after: [management]
    together_with: [management]
  msgbox:                               # message box: every message passes through this database
    storage: replicated
    engine: {type: postgresql, data: /var/lib/postgresql/msgbox}
    address: 10.77.0.102
    databases: [{name: BizTalkMsgBoxDb, written_by: runtime}]
    companions: [{unit: pgagent.service, failover: true}]   # cleanup jobs run beside the primary only
    owners: {preferred: [db1, db3]}
    demand: {cpu: 6, memory: 48GiB, network: 2Gbit, iops: 20k}
  tracking:
    storage: replicated
    engine: {type: postgresql, data: /var/lib/postgresql/tracking, port: 5434}
    address: 10.77.0.104
    databases: [{name: BizTalkDTADb, written_by: runtime}]
    owners: {preferred: [db2, db3]}
    demand: {cpu: 4, memory: 32GiB, network: 1500Mbit, iops: 16k}
    apart_from: [msgbox]                # the two busiest primaries use different nodes
  bam:
    storage: replicated
    engine: {type: postgresql, data: /var/lib/postgresql/bam, port: 5435}
    address: 10.77.0.105
    databases:
      - {name: BAMPrimaryImport, written_by: runtime}
      - {name: BAMStarSchema, written_by: tools}
      - {name: BAMAnalysis, written_by: tools}
      - {name: BAMArchive, written_by: tools}
    owners: {preferred: [db3, db2]}
    demand: {cpu: 7, memory: 72GiB, network: 2500Mbit, iops: 30k}
