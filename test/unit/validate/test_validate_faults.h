/* test_validate_faults.h - a fault for each check: in the facts of a node, or in cluster.yaml. */
#ifndef HF_TEST_VALIDATE_FAULTS_H
#define HF_TEST_VALIDATE_FAULTS_H

#include "validate/validate.h"

#define FAIL HF_RESULT_FAIL
#define WARN HF_RESULT_WARNING
#define NOT_RUN HF_RESULT_NOT_RUN

struct fault {
    const char *id;
    enum hf_result result;
    int node; /* where it is planted: 0 = db1 */
    const char *path;
    const char *value;
    const char *also; /* other checks that cannot pass with it */
};

#define DISK_IS_MISSING                                                                            \
    "storage.shared "                                                                              \
    "storage.identity storage.size storage.sector storage.cache storage.flush storage.writable "   \
    "storage.state "                                                                               \
    "storage.reservations storage.multipath storage.paths storage.unique storage.mounted"

static const struct fault faults[] = {
    {"inventory.complete", WARN, 2, "root", "false", NULL},
    {"engine.connection", WARN, 0, "connections>msgbox>0>result", "\"failed\"", NULL},
    {"engine.connection", NOT_RUN, 0, "connections>msgbox>0>result", NULL, NULL},
    {"engine.connection", NOT_RUN, 2, "connections", NULL, NULL},
    {"engine.access", WARN, 0, "connections>msgbox>0>result", "\"open\"", NULL},
    {"engine.access", WARN, 1, "examined>main>access", "[\"line 1 is trust\"]", NULL},
    {"inventory.age", WARN, 3, "clock>time_ms", "1799900000000", "system.clock-agree"},
    {"inventory.holdfast", WARN, 1, "holdfast", "\"0.2.0\"", NULL},
    {"inventory.kernel", WARN, 2, "system>kernel", "\"6.1.0-21-amd64\"", NULL},
    {"inventory.machine", FAIL, 3, "system>machine", "\"aarch64\"", NULL},
    {"inventory.page-size", FAIL, 3, "system>page_bytes", "65536", NULL},
    {"inventory.os", WARN, 0, "system>os", "\"Debian GNU/Linux 11 (bullseye)\"", NULL},
    {"inventory.cpus", WARN, 1, "system>cpus", "16", NULL},
    {"inventory.memory", WARN, 1, "system>memory_mib", "30000", "capacity.memory"},
    {"inventory.corosync-installed", FAIL, 1, "tools>corosync", NULL, "inventory.corosync"},
    {"inventory.corosync", WARN, 1, "tools>corosync", "\"3.1.8\"", NULL},
    {"inventory.machine-id", FAIL, 1, "node>initiator", "\"iqn.2026-01.org.example:db1\"", NULL},
    {"inventory.machine-id", FAIL, 3, "node>machine_id", "\"025d1219c7c4c5404aaa1f6d2a48adf\"",
     NULL},
    {"inventory.hostname", FAIL, 3, "node>hostname", "\"db2\"", "identity.hostname"},
    {"identity.engine-user", FAIL, 2, "users>2", NULL,
     "identity.engine-uid identity.engine-gid identity.engine-pinned"},
    {"identity.engine-uid", FAIL, 2, "users>2>uid", "27", "identity.engine-pinned"},
    {"identity.engine-gid", FAIL, 2, "users>2>gid", "27", NULL},
    {"identity.engine-pinned", WARN, 2, "users>2",
     "{\"name\": \"postgres\", \"uid\": 126, \"gid\": 26, \"from\": \"files\"}",
     "identity.engine-uid"},
    {"identity.remove-ipc", FAIL, 2, "users>2>remove_ipc", "true", NULL},
    {"identity.uid-clash", FAIL, 3, "users>1>uid", "26", NULL},
    {"identity.directory", WARN, 1, "nsswitch>passwd", "\"files sss\"", NULL},
    {"identity.hostname", WARN, 2, "node>hostname", "\"server3\"", NULL},
    {"identity.group", WARN, 0, "groups>2", NULL, NULL},
    {"identity.node-file", FAIL, 0, "node>file>cluster", "\"other\"", NULL},
    {"identity.node-file", FAIL, 0, "node>file>name", "\"db9\"", NULL},
    {"identity.node-id", FAIL, 3, "node>file>id", "\"2\"", NULL},
    {"network.address", FAIL, 1, "interfaces>1>addresses>0>address", "\"10.77.1.99\"",
     "network.prefix network.link network.static network.mtu network.speed network.separate"},
    {"network.address-twice", FAIL, 1, "interfaces>1>addresses",
     "+{\"address\": \"10.77.1.13\", \"prefix\": 24}", NULL},
    {"network.prefix", FAIL, 1, "interfaces>0>addresses>0>prefix", "16", NULL},
    {"network.link", FAIL, 3, "interfaces>1>up", "false", NULL},
    {"network.static", WARN, 3, "interfaces>0>addresses>0>dynamic", "true", NULL},
    {"network.mtu", FAIL, 2, "interfaces>1>mtu", "1500", NULL},
    {"network.speed", WARN, 2, "interfaces>1>speed_mbit", "1000", NULL},
    {"network.separate", WARN, 0, "interfaces",
     "[{\"name\": \"eth0\", \"mtu\": 1500, \"up\": true, \"addresses\": ["
     "{\"address\": \"10.77.0.11\", \"prefix\": 24}, {\"address\": \"10.77.1.11\", \"prefix\": "
     "24}]}]",
     "network.mtu network.speed capacity.network"},
    {"network.reach", FAIL, 1, "peers>0>received", "0", "network.loss network.full-size"},
    {"network.loss", WARN, 1, "peers>0>received", "4", NULL},
    {"network.full-size", FAIL, 1, "peers>1>received", "0", NULL},
    {"network.names", WARN, 1, "names>db3", "[\"10.77.0.33\"]", NULL},
    {"network.names", WARN, 1, "names>db3", "[]", NULL},
    {"network.network-names", WARN, 1, "names>msgbox.example.net", "[\"10.77.0.11\"]", NULL},
    {"network.virtual-address", FAIL, 2, "virtual>0>here", "true", NULL},
    {"network.virtual-address", FAIL, 0, "virtual>0>others", "+\"02:00:00:00:00:99\"", NULL},
    {"network.virtual-address", FAIL, 0, "virtual>0>here", "false", NULL},
    {"network.virtual-address", NOT_RUN, 0, "virtual>0>others", NULL, NULL},
    {"system.selinux", WARN, 2, "platform>selinux>mode", "\"enforcing\"", NULL},
    {"system.selinux", WARN, 2, "platform>selinux>configured", "\"enforcing\"", NULL},
    {"system.dnf-automatic", WARN, 2, "platform>dnf_automatic", "[\"corosync\"]", NULL},
    {"system.network-manager", WARN, 2, "platform>network_manager", "[{\"name\": \"eth0\"}]", NULL},
    {"network.firewall-corosync", FAIL, 2, "firewall>opens>0", "\"udp/5405\"", NULL},
    {"network.firewall-engine", FAIL, 2, "firewall>opens>2", "\"tcp/5433\"", NULL},
    {"storage.present", FAIL, 3, "disks>2", NULL, DISK_IS_MISSING " storage.tools"},
    {"storage.identity", FAIL, 3, "disks>2>wwid", "\"mpath-36001405a11ce0077\"", NULL},
    {"storage.size", FAIL, 3, "disks>2>bytes", "1073741824", NULL},
    {"storage.sector", FAIL, 3, "disks>2>logical", "4096", NULL},
    {"storage.sector", FAIL, 3, "disks>2>physical", "512", NULL},
    {"storage.cache", FAIL, 3, "disks>2>write_cache", "\"write back\"", NULL},
    {"storage.writable", FAIL, 3, "disks>2>read_only", "1", NULL},
    {"storage.state", FAIL, 3, "disks>2>state", "\"offline\"", NULL},
    {"storage.state", FAIL, 3, "disks>2>answers", "false", NULL},
    {"storage.reservations", FAIL, 3, "disks>3>reservations", "\"no\"", NULL},
    {"storage.shared", FAIL, 3, "disks>2>wwid", "\"LVM-abc\"", "storage.identity"},
    {"storage.layers", FAIL, 3, "volumes",
     "{\"/dev/disk/by-id/wwn-0x6001405a11ce0001\": {\"missing\": true, \"problems\": [\"no "
     "key\"]}}",
     NULL},
    {"storage.whole", FAIL, 1, "disks>0>partitions", "+\"/dev/disk/by-id/wwn-0x6001405a11ce0001\"",
     NULL},
    {"storage.unique", FAIL, 2, "disks>1>wwid", "\"mpath-36001405a11ce0002\"", "storage.identity"},
    {"quorum.witness-apart", FAIL, 2, "disks>3>wwid", "\"mpath-36001405a11ce0002\"",
     "storage.identity"},
    {"storage.multipath", WARN, 1, "disks>1>paths", "[]", NULL},
    {"storage.paths", WARN, 1, "disks>1>paths", "[\"sda\"]", NULL},
    {"storage.fstab", FAIL, 3, "fstab",
     "+{\"device\": \"UUID=77\", \"mount\": \"/data\", \"kernel\": \"dm-0\"}", NULL},
    {"storage.fstab", FAIL, 3, "fstab", "+{\"device\": \"UUID=77\", \"mount\": \"/srv/main\"}",
     NULL},
    {"storage.mount-owner", WARN, 0, "tops>/srv/msgbox>uid", "105", NULL},
    {"storage.mount-unit", FAIL, 3, "mount_units",
     "+{\"device\": \"/dev/disk/by-id/wwn-0x6001405a11ce0001\", \"mount\": \"/mnt\"}", NULL},
    {"storage.mounted", FAIL, 3, "mounts",
     "+{\"device\": \"/dev/mapper/a\", \"mount\": \"/mnt\", \"kernel\": \"dm-1\"}", NULL},
    {"storage.filesystem", FAIL, 3, "disks>1>content", "\"\"", NULL},
    {"storage.filesystem", FAIL, 3, "disks>1>content", "\"partitions\"", NULL},
    {"storage.checker", FAIL, 1, "tools>xfs_repair", NULL, "storage.tools"},
    {"storage.tools", WARN, 1, "tools>mkfs.ext4", "\"1.48.0\"", NULL},
    {"storage.try-free", FAIL, 2, "trial>0>steps>free>result", "\"failed\"", NULL},
    {"storage.try-register", FAIL, 3, "trial>1>steps>register>result", "\"failed\"", NULL},
    {"storage.try-persist", FAIL, 0, "trial>0>steps>persist>result", "\"failed\"", NULL},
    {"storage.try-reserve", FAIL, 0, "trial>0>steps>reserve>result", "\"failed\"", NULL},
    {"storage.try-conflict", FAIL, 2, "trial>0>steps>conflict>result", "\"failed\"", NULL},
    {"storage.try-preempt", FAIL, 1, "trial>1>steps>preempt>result", "\"failed\"", NULL},
    {"storage.try-fenced", FAIL, 0, "trial>0>steps>fenced>result", "\"failed\"", NULL},
    {"storage.try-left", FAIL, 1, "trial>1>steps>left>result", "\"failed\"", NULL},
    {"storage.flush", FAIL, 2, "disks>1>caches", "true", NULL},
    {"storage.state-dir", FAIL, 1, "state_dir>free_mib", "12", NULL},
    {"storage.state-dir", FAIL, 1, "state_dir>read_only", "true", NULL},
    {"system.clock-synchronised", WARN, 1, "clock>synchronised", "false", NULL},
    {"system.clock-agree", FAIL, 1, "clock>time_ms", "1800000003500", NULL},
    {"system.clock-agree", FAIL, 1, "clock>time_ms", "1799999997000", NULL},
    {"system.timezone", WARN, 1, "system>timezone", "\"UTC\"", NULL},
    {"system.holdfastd", WARN, 1, "units>2", NULL, NULL},
    {"system.corosync", WARN, 1, "units>1", NULL, NULL},
    {"system.other-manager", FAIL, 1, "units", "+\"pacemaker.service\"", NULL},
    {"system.engine-unit", FAIL, 1, "pg_clusters",
     "+{\"version\": \"15\", \"name\": \"m\", \"start\": \"auto\", \"data\": "
     "\"/srv/msgbox/data\"}",
     NULL},
    {"system.needrestart", WARN, 1, "updates>needrestart", "{\"restarts\": [\"corosync.service\"]}",
     NULL},
    {"system.unattended-upgrades", WARN, 1, "updates>unattended",
     "{\"upgrades\": {\"corosync\": \"corosync.service\"}}", NULL},
    {"system.pooler", WARN, 1, "poolers", "+{\"instance\": \"main\", \"retry_ms\": 1001}", NULL},
    {"system.pooler-pause", FAIL, 1, "stated_poolers",
     "[{\"findings\": [{\"weight\": \"obstacle\"}]}]", NULL},
    {"system.pooler-pause", WARN, 2, "stated_poolers", "[{\"findings\": [{\"weight\": \"note\"}]}]",
     NULL},
    {"system.start-limit", WARN, 1, "dependents",
     "+{\"burst\": 5, \"pause_ms\": 1999, \"interval_ms\": 10000}", NULL},
    {"system.watchdog", WARN, 1, "watchdogs", "[]", "system.watchdog-time system.watchdog-armed"},
    {"system.watchdog-time", FAIL, 1, "watchdogs>0>max_timeout", "5", NULL},
    {"system.watchdog-armed", WARN, 1, "watchdogs>0>state", "\"inactive\"", NULL},
    {"system.cgroup", FAIL, 1, "system>cgroup2", "false", NULL},
    {"system.panic", WARN, 1, "sysctl>kernel/panic", "\"0\"", NULL},
    {"system.overcommit", WARN, 1, "sysctl>vm/overcommit_memory", "\"1\"", NULL},
    {"system.settings", WARN, 1, "sysctl>vm/swappiness", "\"60\"", NULL},
    {"system.scheduling", WARN, 1, "system>scheduling_us", "250000", NULL},
    {"quorum.witness", FAIL, 3, "disks>3", NULL, "storage.present " DISK_IS_MISSING},
    {"quorum.conf-alike", FAIL, 1, "corosync>conf>nodes>2>ring1_addr", "\"10.77.0.33\"",
     "quorum.conf-nodes"},
    {"quorum.conf-nodes", FAIL, 1, "corosync>conf>nodes>2", NULL, "quorum.conf-alike"},
    {"quorum.timings", FAIL, 1, "timings>refused", "\"corosync refuses it\"", NULL},
    {"quorum.token", FAIL, 1, "corosync>conf>totem>token", "\"1000\"", NULL},
    {"quorum.crypto", FAIL, 1, "corosync>conf>totem>crypto_cipher", "\"none\"", NULL},
    {"quorum.two-links", WARN, 1, "corosync>conf>nodes>2>ring1_addr", NULL,
     "quorum.conf-alike quorum.conf-nodes"},
    {"quorum.key-alike", FAIL, 1, "corosync>key>print", "\"ffeeddccbbaa9988\"", NULL},
    {"quorum.key-mode", FAIL, 1, "corosync>key>mode", "292", NULL},
    {"quorum.key-mode", FAIL, 1, "corosync>key>uid", "1000", NULL},
    {"quorum.links", FAIL, 1, "corosync>links>5>connected", "0", NULL},
    {"quorum.round-trip", WARN, 1, "peers>2>rtt_us", "40000", NULL},
    {"quorum.fence-agents", FAIL, 1, "fencing>0>here", "false", NULL},
    {"quorum.fence-options", FAIL, 1, "fencing>0>mode", NULL, NULL},
    {"quorum.fence-options", WARN, 1, "fencing>0>mode", "420", NULL},
    {"quorum.fence-options", WARN, 1, "fencing>0>uid", "1000", NULL},
    {"quorum.fence-switch", FAIL, 1, "fencing>0>faults",
     "[\"f: db1 and db2 have the same outlet\"]", NULL},
    {"quorum.fence-switch", FAIL, 1, "fencing>0>nodes>2>power", "\"unknown\"", NULL},
    {"quorum.fence-switch", FAIL, 1, "fencing>0>nodes>1>power", "\"off\"", NULL},
    {"engine.installed", FAIL, 2, "engines>postgresql>1", NULL, "engine.version"},
    {"engine.version", WARN, 2, "engines>postgresql>1>version", "\"15.7\"", NULL},
    {"engine.services", FAIL, 2, "services>keyserver.service", NULL, "engine.services-alike"},
    {"engine.services", FAIL, 3, "agents>heartbeat/redis", NULL, "engine.services-alike"},
    {"engine.services-alike", WARN, 2, "services>keyserver.service", "\"0123456789abcdef 5000\"",
     NULL},
    {"engine.libc", FAIL, 2, "locale>libc", "\"2.31\"", NULL},
    {"engine.icu", FAIL, 2, "locale>icu", "\"67.1\"", NULL},
    {"engine.locales", FAIL, 2, "locale>locales>2", NULL, NULL},
    {"engine.settings", FAIL, 2, "examined>msgbox>settings", "+\"unknown\"", NULL},
    {"engine.settings", NOT_RUN, 2, "examined>msgbox>settings", NULL, NULL},
    {"engine.places", FAIL, 1, "examined>main>places", "+\"pg_wal leads away\"", NULL},
    {"engine.needs", FAIL, 2, "examined>main>lacks", "+\"ssl_key_file /k: it is not here\"", NULL},
    {"storage.mount-options", FAIL, 2, "mount_options>msgbox", "+\"Unknown parameter 'noatme'\"",
     NULL},
    {"engine.files", WARN, 1, "examined>main>files", "+\"hba_file /etc/pg_hba.conf\"", NULL},
    {"engine.durable", FAIL, 0, "examined>msgbox>durable", "+\"fsync is off\"", NULL},
    {"engine.data-version", FAIL, 0, "data>msgbox", "\"14\"", NULL},
    {"capacity.cpu", FAIL, 2, "system>cpus", "4", "inventory.cpus"},
    {"capacity.memory", FAIL, 2, "system>memory_mib", "16000", "inventory.memory"},
    {"capacity.network", WARN, 2, "interfaces>0>speed_mbit", "1000", "network.speed"},
};

struct mistake {
    const char *id;
    enum hf_result result;
    const char *from, *to; /* in cluster.yaml */
    const char *also;
};

#define DEVICE "/dev/disk/by-id/wwn-0x6001405a11ce000"

/* What was tried is known by the disk's old name; with one owner nobody can be thrown out. */
#define NOT_TRIED                                                                                  \
    "storage.try-free storage.try-register storage.try-persist storage.try-left "                  \
    "storage.try-reserve storage.try-conflict storage.try-preempt storage.try-fenced"
#define TRIED_ALONE "storage.try-conflict storage.try-preempt"

static const struct mistake mistakes[] = {
    {"network.virtual-network", FAIL, "address: 10.77.0.102", "address: [10.77.0.102, 10.88.0.9]",
     "network.virtual-address"},
    {"storage.name", WARN, DEVICE "1", "/dev/dm-0", NOT_TRIED},
    {"storage.barrier", FAIL, "mount: /srv/main,", "mount: /srv/main, options: nobarrier,", NULL},
    {"quorum.patience", WARN, "instances:", "timings: {patience: 8s}\ninstances:", NULL},
    {"quorum.consensus", WARN,
     "instances:", "timings: {consensus: 500ms}\ninstances:", "quorum.timings"},
    {"quorum.votes", WARN, "witness: {disk: " DEVICE "9}", "",
     "quorum.witness quorum.witness-apart quorum.sites"},
    {"quorum.sites", WARN,
     "site: b, capacity: {cpu: 8, memory: 32GiB, network: 10Gbit, iops: "
     "20k}}\n  db4",
     "site: a, capacity: {cpu: 8, memory: 32GiB, network: 10Gbit, iops: 20k}}\n  db4", NULL},
    {"engine.durable", FAIL, "data: /srv/main/data}",
     "data: /srv/main/data, settings: {work_mem: 1MB, Fsync: off}}", NULL},
    {"engine.checks", WARN, "    address: 10.77.0.102\n",
     "    address: 10.77.0.102\n    health: {checks: [{name: one, query: SELECT 1}]}\n", NULL},
    {"network.plain-http", WARN,
     "instances:", "alerts: {webhook: 'http://example.org/a'}\ninstances:", NULL},
    {"engine.secrets", WARN, "data: /srv/main/data}",
     "data: /srv/main/data, settings: {primary_conninfo: 'host=a password=b'}}", NULL},
    {"engine.memory", WARN, "data: /srv/main/data}",
     "data: /srv/main/data, settings: {shared_buffers: 24}}", NULL},
    {"engine.port", FAIL, "    address: 10.77.0.102\n", "", "network.virtual-address"},
    {"capacity.known", WARN, "    demand: {cpu: 2, memory: 8GiB, network: 1Gbit, iops: 2k}\n", "",
     NULL},
    {"capacity.owners", WARN, "owners: {preferred: [db1, db3]}",
     "owners: {possible: [db1], preferred: [db1]}", "capacity.failures " TRIED_ALONE},
    {"capacity.failures", FAIL, "demand: {cpu: 2,", "apart_from: [main]\n    demand: {cpu: 9,",
     "capacity.normal"},
    {"capacity.normal", FAIL, "demand: {cpu: 2,", "demand: {cpu: 9,", "capacity.failures"},
};

#endif
