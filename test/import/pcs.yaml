# Made by `holdfast import pacemaker`. Each part is named after what it was there.
# Read it, complete it, then: holdfast apply --dry-run FILE
cluster: billing
networks:
  public: {subnet: 10.20.30.0/23}  # of the addresses that move
  private: {subnet: 192.168.7.0/24}  # of corosync's links; compare the length of the prefix
nodes:
  pg1: {public: 10.20.31.11, private: 192.168.7.1}  # was pg1.example.com
  pg2: {public: 10.20.31.12, private: 192.168.7.2}  # was pg2.example.com
  pg3: {public: 10.20.31.13, private: 192.168.7.3}  # was pg3.example.com
witness: {host: qnetd.example.com, port: 5404}
fencing: [reservation, {agent: fence_ipmilan, options_file: /etc/holdfast/fence.conf}, watchdog]
instances:
  billing-db:  # billing-db, line 28 of the CIB
    engine: {type: postgresql, version: 15, data: /srv/billing/data, port: 5433}  # billing-pg
    disks:
      - {device: /dev/disk/by-id/wwn-0x600140500000b111, mount: /srv/billing, type: xfs, options: noatime}  # billing-fs
    address: 10.20.30.40  # billing-ip
    owners: {possible: [pg1, pg2], preferred: [pg1, pg2]}
    failback: immediate  # the preference outweighs resource-stickiness
    start_timeout: 120s
    stop_timeout: 120s
    failure: {restarts: 2}  # migration-threshold 3

# Left to do, or to know:
# - qnetd.example.com: the nodes' certificates for the witness host bear the cluster's name
#     Nothing while the cluster keeps its name; else make new ones: docs/how-to/witness.md.
# - ipmi-pg1: fence_ipmilan: its options and passwords go into /etc/holdfast/fence.conf
#     Write its options, as in the CIB, into that file on every node, for root only.
# - monitor: how resources were watched was left out
#     Nothing, or see `health` in `holdfast sample`: each kind of engine has its probe.
