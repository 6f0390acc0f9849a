# Made by `holdfast import pacemaker`. Each part is named after what it was there.
# Read it, complete it, then: holdfast apply --dry-run FILE
cluster: imported
networks:
  public: {subnet: 10.9.8.0/24}  # of the addresses that move
nodes:
  r1: {public: FILL-IN}
  r2: {public: FILL-IN}
instances:
  db:  # db, line 13 of the CIB
    engine: {type: postgresql, version: 15, data: /var/lib/postgresql/15/main}  # db
    address: 10.9.8.7  # db-ip
    disks:
      - {device: FILL-IN, mount: /var/lib/postgresql/15}
    copies: {preferred: 1, credentials: /etc/holdfast/db.copies}
  db-copy:  # in place of the standbys of db
    engine: {type: postgresql, version: 15, data: /srv/db-copy/data, follows: db}
    disks:
      - {device: FILL-IN, mount: /srv/db-copy}

# Left to do, or to know:
# - r1: its address in the public network is not in the CIB
#     Write it where FILL-IN stands: `ip -br addr` on the node. With corosync.conf as a second file the addresses of its links are known.
# - r2: its address in the public network is not in the CIB
#     Write it where FILL-IN stands: `ip -br addr` on the node. With corosync.conf as a second file the addresses of its links are known.
# - db: it is promotable, with data on each node: it became db and one copy, db-copy
#     Write a shared disk for each where FILL-IN stands, best of two arrays, and bring the primary's data to the first; the copy is made by itself. Put the login of its standbys into the file of copies.credentials.
# - db: commits wait for the copy while it keeps up, so that it can be promoted without a loss
#     Remove its own synchronous_standby_names and primary_conninfo. `required: 1` has commits wait without a copy, too; `preferred: 0` for none.
# - db: it had no monitor; from now on it is watched, and restarted or moved when it fails
#     Nothing; to have nothing follow a failure, as before, write `health: {level: 0}`, which holds for its whole instance.
