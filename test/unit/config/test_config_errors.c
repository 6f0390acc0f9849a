/* Every message of the parser: a bad file, and the first line of what is said about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

#define NET "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
#define TOP                                                                                        \
    NET "nodes:\n  n1: {public: 10.0.0.1}\n  n2: {public: 10.0.0.2}\n  n3: {public: 10.0.0.3}\n"
#define BODY TOP "instances:\n"
/* An instance in lines 8 and 9; keys follow on line 10. */
#define DEGRADED(settings)                                                                         \
    BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data}\n    degraded: {settings: "      \
         "{" settings "}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n"
#define SETTINGS(type, settings)                                                                   \
    BODY "  a:\n    engine: {type: " type ", data: /srv/a/data, settings: {" settings "}}\n"       \
         "    disks: [{device: /dev/x, mount: /srv/a}]\n"
#define MARIADB(settings)                                                                          \
    BODY "  a:\n    engine: {type: mariadb, data: /srv/a/data, settings: {max-connections: 50}}\n" \
         "    degraded: {settings: {" settings                                                     \
         "}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n"
#define ONE BODY "  a:\n    engine: {type: service, unit: a.service}\n"
#define TWO ONE "  b:\n    engine: {type: service, unit: b.service}\n"
#define SET(settings)                                                                              \
    BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data, settings: {" settings            \
         "}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n"
#define PG "    engine: {type: postgresql, data: /srv/a/data}\n"

struct bad {
    const char *text;
    const char *says; /* all errors, first lines only, separated by newlines */
};

/* clang-format off */
static const struct bad syntax[] = {
    {"", "1:1: the file is empty."},
    {"# nothing\n", "1:1: the file is empty."},
    {"---\n", "1:1: the file is empty."},
    {"- a\n", "1:1: the file must contain keys and values, such as `cluster: NAME`."},
    {"just words", "1:1: the file must contain keys and values, such as `cluster: NAME`."},
    {"\xef\xbb\xbf" "a: \x01\n", "1:4: this line contains a control character."}, /* a mark is no content */
    {"\xef\xbb\xbf" "- a\n", "1:1: the file must contain keys and values, such as `cluster: NAME`."},
    {"a: 1\n\tb: 2\n", "2:1: this line is indented with a tab, which YAML does not allow."},
    {"a: \xff\n", "1:4: the file is not valid UTF-8 at this position."},
    {"a: \xc0\xaf\n", "1:4: the file is not valid UTF-8 at this position."},
    {"a: \xed\xa0\x80\n", "1:4: the file is not valid UTF-8 at this position."},
    {"a: \xc3\xa4\x01\n", "1:5: this line contains a control character."},
    {"a: \xe2\x80\xa8\n", "1:4: this line contains a control character."},
    {"a: \"\\n\"\n", "1:4: this value contains a line break or a control character."},
    {"a: [1, 2\n", "2:1: invalid YAML: while parsing a flow sequence, did not find expected ',' or ']'."},
    {"a: b: c\n", "1:5: invalid YAML: mapping values are not allowed in this context."},
    {"a: @x\n", "1:4: invalid YAML: while scanning for the next token, found character that cannot start any token."},
    {"[a]: b\n", "1:1: a key cannot be a list or a map."},
    {"a: *x\n", "1:4: YAML alias *x has no anchor."},
    {"a: !!str x\n", "1:4: YAML tags (tag:yaml.org,2002:str) are not supported."},
    {"a:\xc2\xa0" "1\nb: 2\n", "2:2: invalid YAML: this line or the previous line contains a no-break space (U+00A0)."},
    {"a: 1\n---\nb: 2\n", "2:1: the file contains more than one YAML document."},
    {"a: 1\r\n# end\rb: \x01\n", "3:4: this line contains a control character."}, /* CR alone ends a line */
    {"a: 1\r\tb: 2\r", "2:1: this line is indented with a tab, which YAML does not allow."},
    {"a: {b", "1:6: invalid YAML: while parsing a flow mapping, did not find expected ',' or '}'."},
    {"[[[[[[[[[x]]]]]]]]]", "1:9: the file has more than 8 levels of nesting."},
};

static const struct bad values[] = {
    {"x: 1\n", "1:1: unknown key \"x\".\n"
               "1:1: cluster is missing: name of the cluster, used in disk reservation keys and reports.\n"
               "1:1: nodes is missing: hosts that form the cluster, by node name."},
    {NET "nodes: {}\n", "3:8: nodes is empty."},
    {NET "nodes: x\n", "3:8: nodes must be a map with one entry for each name."},
    {NET "nodes: [n1]\n", "3:8: nodes must be a map with one entry for each name."},
    {NET "nodes: {N1: {public: 10.0.0.1}}\n", "3:9: node: name \"N1\" is not a valid name."},
    {NET "nodes: {N1: {public: 10.0.0.1}, n2: {public: 10.0.0.2}}\ninstances: {a: {engine: {type: service, unit: a.service}, owners: {preferred: [N1]}}}\n", "3:9: node: name \"N1\" is not a valid name."}, /* once, and not as n2 */
    {NET "nodes: {n1: {public: 10.0.0.1\xc2\xa0}}\n", "3:22: node n1: public begins or ends with an invisible character."},
    {NET "nodes: {1n: {public: 10.0.0.1}}\n", "3:9: node: name \"1n\" is not a valid name."},
    {NET "nodes: {n1: {public: 10.0.0.1}, n1: {public: 10.0.0.2}}\n", "3:33: node: name n1 appears twice; the first is on line 3."},
    {NET "nodes: {n1: {}}\n", "3:13: node n1: public is missing: the node's own IP address in the public network."},
    {NET "nodes: {n1: }\n", "3:13: node n1: must be a map of keys and values."},
    {NET "nodes: {n1: {public: 10.0.0.1, role: idle}}\n", "3:38: node n1: role \"idle\" is not valid."},
    {NET "nodes: {n1: {public: 10.0.0.1, site: a b}}\n", "3:38: node n1: site \"a b\" is not a valid identifier."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: 3}}\n", "3:42: node n1: capacity must be a map of keys and values."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {memory: 48GB}}}\n", "3:51: node n1: capacity.memory \"48GB\" is not a size (a number with MiB, GiB or TiB, such as 48GiB)."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {cpu: 0.0005}}}\n", "3:48: node n1: capacity.cpu \"0.0005\" is not a number of cores (such as 6, 0.5, or 500m for 500 millicores)."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {cpu: 1,5}}}\n", "3:50: node n1: unknown key \"5\"."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {network: 10}}}\n", "3:52: node n1: capacity.network \"10\" is not a bandwidth (a number with Mbit or Gbit, such as 10Gbit)."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {iops: fast}}}\n", "3:49: node n1: capacity.iops \"fast\" is not a rate per second (a number with an optional k or M, such as 60k)."},
    {NET "nodes: {n1: {public: 10.0.0.1, capacity: {cpu: 0}}}\n", "3:48: node n1: capacity.cpu 0 is out of range."},
    {TOP "cluster: d\n", "7:1: key \"cluster\" appears twice; the first is on line 1."},
    {TOP "editon: standard\n", "7:1: unknown key \"editon\"."},
    {TOP "zzzzzzzzz: 1\n", "7:1: unknown key \"zzzzzzzzz\"."},
    {TOP "edition: [standard]\n", "7:10: edition must be a single value, not a list."},
    {TOP "edition: {a: b}\n", "7:10: edition must be a single value, not a map."},
    {TOP "witness: {disk: wwn-1}\n", "7:17: witness.disk \"wwn-1\" is not a device path."},
    {TOP "witness: {disk: /srv/x}\n", "7:17: witness.disk \"/srv/x\" is not a device path."},
    {TOP "witness: {}\n", "7:10: witness has neither a disk nor a host."},
    {TOP "witness: {disk: /dev/w, host: h}\n", "7:31: witness has both a disk and a host."},
    {TOP "witness: {disk: /dev/w, port: 5403}\n", "7:10: witness.port and witness.tls apply only to a witness host."},
    {TOP "witness: {host: h, port: 0}\n", "7:26: witness.port 0 is out of range."},
    {TOP "witness: {host: h, tls: maybe}\n", "7:25: witness.tls \"maybe\" is not valid."},
    {TOP "witness: {host: a_b}\n", "7:17: witness.host \"a_b\" is not a host name."},
    {TOP "timings: {disk_silence: 500ms}\n", "7:25: timings.disk_silence is too short to distinguish a failed path from a busy disk."},
    {TOP "witness: {host: h}\nfencing: [watchdog]\n", "7:17: witness.host requires `reservation` in fencing."},
    {TOP "policy: {survive: 9}\n", "7:19: policy.survive 9 is out of range."},
    {TOP "policy: {survive: -1}\n", "7:19: policy.survive \"-1\" is not a whole number."},
    {TOP "policy: {survive: 99999999999999999999}\n", "7:19: policy.survive \"99999999999999999999\" is not a whole number."},
    {TOP "timings: {token: 30}\n", "7:18: timings.token \"30\" is not a duration (a number with ms, s, min or h, such as 30s)."},
    {TOP "timings: {token: 10ms}\n", "7:18: timings.token 10ms is out of range."},
    {TOP "timings: {consensus: 60ms}\n", "7:22: timings.consensus is too short for the other nodes to respond."},
    {TOP "timings: {patience: 11s}\n", "7:21: timings.patience 11s is out of range."},
    {TOP "timings: {heartbeat: 1ms}\n", "7:22: timings.heartbeat is too short for a disk to respond reliably."},
    {TOP "timings: {watchdog: 0s}\n", "7:21: timings.watchdog is 0s (disabled), but `fencing` includes the watchdog."},
    {TOP "timings: {watchdog: 5s, quorum_loss_stop: 1s}\n", "7:21: timings.watchdog must be longer than timings.daemon_grace."},
    {TOP "timings: {quorum_loss_stop: 20s}\n", "7:10: timings.watchdog must be longer than timings.quorum_loss_stop."},
    {TOP "witness: {disk: /dev/disk/by-id/wwn-0x1}\ntimings: {quorum_loss_stop: 2s}\n", "8:29: timings.quorum_loss_stop is too short for a cluster with a witness."},
    {TOP "fencing: []\n", "7:10: fencing is empty, so nothing would stop a failed node from writing."},
    {TOP "fencing: [preempt]\n", "7:10: fencing lists only preempt, which does not abort a failed node's pending writes."},
    {TOP "fencing: [preempt, reservation, watchdog]\n", "7:10: fencing lists both reservation and preempt."},
    {TOP "fencing: [prayer]\n", "7:11: fencing: \"prayer\" is not a fencing method."},
    {TOP "fencing: [[reservation]]\n", "7:11: fencing: \"\" is not a fencing method."},
    {TOP "fencing: [reservation, reservation]\n", "7:24: fencing lists the same fencing method twice."},
    {TOP "fencing: [{agent: a, options_file: /a}, {agent: b/c, options_file: /b}]\n", "7:41: fencing.agent \"b/c\" cannot be a relative path."},
    {TOP "fencing: [{agent: a, options_file: /a}, {agent: a, options_file: /a}, {agent: a, options_file: /a}, {agent: a, options_file: /a}]\n", "7:101: fencing lists more than 3 fence agents."},
    {TOP "fencing: [{agent: a, options_file: /a, after: reboot}]\n", "7:47: fencing.after \"reboot\" is not valid."},
    {TOP "fencing: [{agent: a}]\n", "7:11: fencing.options_file is missing: file with the fence agent's options, readable only by root."},
    {TOP "fencing: [reservation, watchdog, reservation, watchdog, reservation]\n", "7:10: fencing has 5 entries; the maximum is 4."},
    {TOP "instances: 3\n", "7:12: instances must be a map with one entry for each name."},
};

static const struct bad instances[] = {
    {BODY "  a: {}\n", "8:6: instance a: engine is missing: the database server or service that the instance runs."},
    {BODY "  a: {engine: {}}\n", "8:15: instance a: engine.type is missing: type of database server or service."},
    {BODY "  a: {engine: {type: oracle}}\n", "8:22: instance a: engine.type \"oracle\" is not valid."},
    {BODY "  a: {engine: {type: postgresql}}\n", "8:15: instance a: engine.data is missing: data directory, on one of the instance's disks unless storage is replicated."},
    {BODY "  a: {engine: {type: service}}\n", "8:15: instance a: engine.unit is missing: systemd unit to run; it must not be enabled on any node."},
    {BODY "  a: {engine: {type: ocf}}\n", "8:15: instance a: engine.agent is missing: OCF resource agent as provider/type."},
    {BODY "  a: {engine: {type: ocf, agent: redis}}\n", "8:34: instance a: engine.agent \"redis\" is not an OCF agent."},
    {BODY "  a: {engine: {type: service, unit: x}}\n", "8:37: instance a: engine.unit \"x\" is not a systemd service."},
    {BODY "  a: {engine: {type: service, unit: x.service, port: 1}}\n", "8:48: instance a: key \"port\" applies only to engine type postgresql or mariadb or sqlserver or mysql."},
    {BODY "  a: {engine: {type: service, unit: x.service, credentials: /a}}\n", "8:48: instance a: key \"credentials\" applies only to engine type sqlserver."},
    {BODY "  a: {engine: {type: service, unit: x.service}, degraded: {settings: {a: b}}}\n", "8:60: instance a: key \"settings\" applies only to engine type postgresql or mariadb or ocf or mysql."},
    {BODY "  a: {engine: {type: mysql, data: /srv/a}, recovery: 5s, disks: [{device: /dev/x, mount: /srv/a}]}\n", "8:44: instance a: key \"recovery\" applies only to engine type postgresql or mariadb."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data, settings: [a]}\n    disks: [{device: /dev/x, mount: /srv/a}]\n", "9:61: instance a: engine.settings must be a map of settings."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data, settings: {a b: c}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n", "9:62: instance a: engine.settings: \"a b\" is not a valid setting name."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data, settings: {a: c, a: d}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n", "9:68: instance a: engine.settings: \"a\" appears twice; the first is on line 9."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/a/data, settings: {a: [c]}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n", "9:65: instance a: engine.settings: a must be a single value, not a list."},
    {SETTINGS("postgresql", "Port: 5433"), "9:62: instance a: engine.settings: Port is managed by Holdfast and cannot be set here."},
    {SETTINGS("postgresql", "work_mem: 1MB, unix_socket_directories: /tmp"), "9:77: instance a: engine.settings: unix_socket_directories is managed by Holdfast and cannot be set here."},
    {SETTINGS("mariadb", "bind-address: 0.0.0.0"), "9:59: instance a: engine.settings: bind-address is managed by Holdfast and cannot be set here."},
    {SETTINGS("mariadb", "skip-networking: on"), "9:59: instance a: engine.settings: skip-networking is managed by Holdfast and cannot be set here."},
    {SETTINGS("mariadb", "SOCKET: /run/x"), "9:59: instance a: engine.settings: SOCKET is managed by Holdfast and cannot be set here."},
    {DEGRADED("shared_bufers: 1GB"), "10:27: instance a: degraded.settings: \"shared_bufers\" is not allowed in a degraded profile."},
    {DEGRADED("search_path: x"), "10:27: instance a: degraded.settings: \"search_path\" is not allowed in a degraded profile."},
    {DEGRADED("include: /etc/passwd"), "10:27: instance a: degraded.settings: \"include\" is not allowed in a degraded profile."},
    {DEGRADED("jit: off, port: 1"), "10:37: instance a: degraded.settings: \"port\" is not allowed in a degraded profile."},
    {DEGRADED("shared_buffers: 6GiB"), "10:43: instance a: degraded.settings: shared_buffers cannot be \"6GiB\"."},
    {DEGRADED("shared_buffers: \"1GB' port = '1\""), "10:43: instance a: degraded.settings: shared_buffers cannot be \"1GB' port = '1\"."},
    {DEGRADED("shared_buffers: -1"), "10:43: instance a: degraded.settings: shared_buffers cannot be \"-1\"."},
    {DEGRADED("max_connections: 0"), "10:44: instance a: degraded.settings: max_connections cannot be \"0\"."},
    {MARIADB("innodb_buffer_pool_size: 1G"), "10:27: instance a: degraded.settings: innodb_buffer_pool_size is not in engine.settings."},
    {MARIADB("Max_Connections: some"), "10:44: instance a: degraded.settings: Max_Connections must be a number or a size."},
    {DEGRADED("max_connections: 1.5"), "10:44: instance a: degraded.settings: max_connections cannot be \"1.5\"."},
    {DEGRADED("max_connections: 1e3"), "10:44: instance a: degraded.settings: max_connections cannot be \"1e3\"."},
    {DEGRADED("hash_mem_multiplier: 0.5"), "10:48: instance a: degraded.settings: hash_mem_multiplier cannot be \"0.5\"."},
    {DEGRADED("checkpoint_timeout: 5 minutes"), "10:47: instance a: degraded.settings: checkpoint_timeout cannot be \"5 minutes\"."},
    {DEGRADED("jit: maybe"), "10:32: instance a: degraded.settings: jit cannot be \"maybe\"."},
    {DEGRADED("huge_pages: 1"), "10:39: instance a: degraded.settings: huge_pages cannot be \"1\"."},
    {BODY "  a:\n    engine: {type: postgresql, version: 13, data: /srv/a/data}\n    degraded: {settings: {idle_session_timeout: 1h}}\n    disks: [{device: /dev/x, mount: /srv/a}]\n", "10:27: instance a: degraded.settings: PostgreSQL 13 does not support idle_session_timeout, which requires version 14 or later."},
    {BODY "  a:\n" PG, "9:38: instance a: engine.data /srv/a/data is not on a disk of the instance."},
    {BODY "  a:\n    engine: {type: postgresql, data: srv/a}\n", "9:38: instance a: engine.data \"srv/a\" is not an absolute path."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/../a}\n", "9:38: instance a: engine.data \"/srv/../a\" is not an absolute path."},
    {BODY "  a:\n    engine: {type: postgresql, data: /srv/../a}\n", "9:38: instance a: engine.data \"/srv/../a\" is not an absolute path."},
    {BODY "  a:\n" PG "    disks: [{device: /dev/x, mount: srv/a}]\n", "10:37: instance a: disks.mount \"srv/a\" is not an absolute path."}, /* and data is not called wrong */
    {BODY "  a:\n" PG "    disks: [/dev/x]\n", "9:38: instance a: engine.data /srv/a/data is not on a disk of the instance.\n10:13: instance a: disks: the entry \"/dev/x\" must be a map of keys and values."},
    {SET("work_mem: 4MB, Work_Mem: 8MB"), "9:77: instance a: engine.settings: \"Work_Mem\" appears twice; the first is \"work_mem\" on line 9."},
    {ONE "    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce0001}]\n  b:\n    engine: {type: service, unit: b.service}\n    disks: [{device: /dev/disk/by-id/scsi-36001405a11ce0001-part1}]\n", "13:22: instance b: disk scsi-36001405a11ce0001-part1 is already used by instance a (line 10)."},
    {ONE "    disks: [{device: /dev/x, type: ntfs}]\n", "10:36: instance a: disks.type \"ntfs\" is not valid."},
    {ONE "    disks: [{mount: /srv/x}]\n", "10:13: instance a: disks.device is missing: LUN, partition, logical volume (/dev/VG/LV) or NFS export (HOST:/PATH); the name must be the same on all nodes and after every boot."},
    {ONE "    disks: [{device: /dev/x, options: noatime}]\n", "10:39: instance a: the disk has mount options but no mount point."},
    {ONE "    disks: [{device: /dev/x, mount: /m, options: a b}]\n", "10:50: instance a: disks.options \"a b\" is not a list of mount options."},
    {ONE "    disks: [{device: /dev/x, mount: /a, options: \"noatime,nofail\"}]\n", "10:50: instance a: disks.options \"noatime,nofail\" is not valid: some of the options apply only to /etc/fstab."},
    {ONE "    disks: [{device: /dev/x, mount: /a, options: x-systemd.automount}]\n", "10:50: instance a: disks.options \"x-systemd.automount\" is not valid: some of the options apply only to /etc/fstab."},
    {ONE "    disks: [/dev/x]\n", "10:13: instance a: disks: the entry \"/dev/x\" must be a map of keys and values."},
    {TWO "    disks: [{device: /dev/x/wwn-1}]\n  c:\n    engine: {type: service, unit: c.service}\n    disks: [{device: /dev/x/wwn-1}]\n", "15:22: instance c: disk wwn-1 is already used by instance b (line 12)."},
    {TOP "witness: {disk: /dev/w}\ninstances: {a: {engine: {type: service, unit: a.service}, disks: [{device: /dev/w}]}}\n", "8:76: instance a: disk w is the witness disk (line 7)."},
    {ONE "    disks: [{device: /dev/x, mount: /m}, {device: /dev/y, mount: /m}]\n", "10:66: instance a: mount point /m is already used by instance a (line 10)."},
    {ONE "    address: 10.0.0.256\n", "10:14: instance a: address \"10.0.0.256\" is not an IP address."},
    {ONE "    address: 10.0.0.9/33\n", "10:14: instance a: address \"10.0.0.9/33\" is not an IP address."},
    {ONE "    address: 127.0.1.9\n", "10:14: instance a: address 127.0.1.9 cannot be a virtual IP address."},
    {ONE "    address: ff02::9\n", "10:14: instance a: address ff02::9 cannot be a virtual IP address."},
    {ONE "    address: 10.0.0.255\n", "10:14: instance a: address 10.0.0.255 is the network or broadcast address of 10.0.0.0/24."},
    {ONE "    companions: [{unit: x.service}]\n  b: {engine: {type: service, unit: x.service}}\n", "11:15: instance b: unit x.service is already used by instance a (line 9)."},
    {ONE "    companions: [{unit: x.service}, {unit: x.service}]\n", "10:17: instance a: unit x.service is already used by instance a (line 9)."},
    {ONE "    address: 10.0.0.2\n", "10:14: instance a: address 10.0.0.2 is already used by node n2 (line 5)."},
    {ONE "    address: 10.0.0.9\n  b: {engine: {type: service, unit: b.service}, address: 10.0.0.9}\n", "11:58: instance b: address 10.0.0.9 is already used by instance a (line 10)."},
    {ONE "    network_name: -x\n", "10:19: instance a: network_name \"-x\" is not a host name."},
    {ONE "    network_name: a..b\n", "10:19: instance a: network_name \"a..b\" is not a host name."},
    {ONE "    network_name: a_b\n", "10:19: instance a: network_name \"a_b\" is not a host name."},
    {ONE "    network_name: X.y\n  b: {engine: {type: service, unit: b.service}, network_name: x.y}\n", "11:63: instance b: network name x.y is already used by instance a (line 10)."},
    {ONE "    network_name: x.z\nnames: {dns: {server: ns.y, zone: y}}\n", "10:19: instance a: network name x.z is not in the zone y, which is configured in names.dns."},
    {ONE "    network_name: xy\nnames: {dns: {server: ns.y, zone: y}}\n", "10:19: instance a: network name xy is not in the zone y, which is configured in names.dns."},
    {ONE "    databases: [{name: D}, {name: D}]\n", "10:35: instance a: database D is listed twice; the first is on line 10."},
    {ONE "    databases: [{name: \" D\"}]\n", "10:24: instance a: databases.name \" D\" is empty, or begins or ends with a space."},
    {ONE "    databases: [{name: 0123456789012345678901234567890123456789012345678901234567890123}]\n", "10:24: instance a: databases.name is longer than 63 bytes."},
    {ONE "    priority: high\n", "10:15: instance a: priority \"high\" is not a whole number from -1000 to 1000."},
    {ONE "    priority: 1001\n", "10:15: instance a: priority \"1001\" is not a whole number from -1000 to 1000."},
    {ONE "    failback: soon\n", "10:15: instance a: failback must be never, immediate or {window: \"HH:MM-HH:MM\"}."},
    {ONE "    failback: {window: \"2-4\"}\n", "10:15: instance a: failback must be never, immediate or {window: \"HH:MM-HH:MM\"}."},
    {ONE "    failback: {window: \"24:00-04:00\"}\n", "10:15: instance a: failback must be never, immediate or {window: \"HH:MM-HH:MM\"}."},
    {ONE "    health: {level: 6}\n", "10:21: instance a: health.level 6 is out of range."},
    {ONE "    failure: {restarts: 9}\n", "10:25: instance a: failure.restarts 9 is out of range."},
    {ONE "    failure: {failovers: often}\n", "10:26: instance a: failure.failovers \"often\" is not a whole number."},
    {ONE "    start_first: maybe\n", "10:18: instance a: start_first \"maybe\" is not a Boolean value."},
};

static const struct bad relations[] = {
    {ONE "    owners: {preferred: {n1: n2}}\n", "10:25: instance a: owners.preferred must be a single value, not a map."},
    {ONE "    owners: {preferred: N1, possible: n2}\n", "10:25: instance a: owners.preferred: n1 is not listed in owners.possible (line 10)."},
    {ONE "    after: a\n", "10:12: instance a: `after` has a circular dependency: a -> a."},
    {ONE "    owners: {possible: []}\n", "10:24: instance a: owners.possible is empty, so no node could run the instance."},
    {ONE "    owners: {preferred: [n4]}\n", "10:26: instance a: owners.preferred: node \"n4\" does not exist."},
    {ONE "    owners: {preferred: [berlin]}\n", "10:26: instance a: owners.preferred: node \"berlin\" does not exist."},
    {ONE "    owners: {preferred: [n1, n1]}\n", "10:30: instance a: owners.preferred lists n1 twice."},
    {ONE "    owners: {preferred: [[n1]]}\n", "10:26: instance a: owners.preferred must be a single value, not a list."},
    {ONE "    owners: {possible: [n1], preferred: [n2]}\n", "10:42: instance a: owners.preferred: n2 is not listed in owners.possible (line 10)."},
    {"edition: standard\n" ONE, "9:3: instance a: the instance has 3 possible owners, but `edition: standard` (line 1) allows only two."},
    {"edition: standard\n" ONE "    owners: {preferred: [n1, n2, n3]}\n", "11:13: instance a: the instance has 3 possible owners, but `edition: standard` (line 1) allows only two."},
    {ONE "    after: [nothing_like_it]\n", "10:13: instance a: after: instance \"nothing_like_it\" does not exist."},
    {ONE "    after: [a]\n", "10:13: instance a: `after` has a circular dependency: a -> a."},
    {ONE "    after: [b]\n  b:\n    engine: {type: service, unit: b.service}\n    after: [c]\n  c:\n    engine: {type: service, unit: c.service}\n    after: [a]\n", "16:13: instance c: `after` has a circular dependency: a -> b -> c -> a."},
    {ONE "    after: [b]\n  b: {engine: {type: service, unit: b.service}, after: [c]}\n  c: {engine: {type: service, unit: c.service}, after: [b]}\n", "12:57: instance c: `after` has a circular dependency: b -> c -> b."},
    {ONE "    apart_from: [a]\n", "10:18: instance a: apart_from refers to the instance itself."},
    {ONE "    together_with: [a]\n", "10:21: instance a: together_with refers to the instance itself."},
    {ONE "    together_with: [b]\n  b: {engine: {type: service, unit: b.service}, apart_from: [a]}\n", "11:62: instance b: apart_from lists a, but together_with requires both instances to run on the same node."},
    {ONE "    owners: {possible: [n1]}\n    together_with: [b]\n  b: {engine: {type: service, unit: b.service}, owners: {possible: [n2]}}\n", "11:20: instance a: the instances linked by together_with have no possible owner in common."},
};

static const struct bad networks[] = {
    {"cluster: c\nnetworks: {}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:11: networks.public is missing: network for clients and for one Corosync link.\n"
     "3:22: node n1: a public address is set, but no public network is configured."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.0}}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:29: networks.public.subnet \"10.0.0.0\" is not a subnet."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.0/33}}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:29: networks.public.subnet \"10.0.0.0/33\" is not a subnet."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.0/x}}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:29: networks.public.subnet \"10.0.0.0/x\" is not a subnet."},
    {"cluster: c\nnetworks: {public: {subnet: x/8}}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:29: networks.public.subnet \"x/8\" is not a subnet."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.7/24}}\nnodes: {n1: {public: 10.0.0.1}}\n", "2:29: networks.public.subnet \"10.0.0.7/24\" is a host address, not a subnet."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}, private: {subnet: 10.0.0.0/16}}\nnodes: {n1: {public: 10.0.0.1, private: 10.0.1.1}}\n", "2:52: networks.private overlaps networks.public (line 2)."},
    {"cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}, private: {subnet: 10.0.1.0/24}}\nnodes: {n1: {public: 10.0.0.1}}\n", "3:13: node n1: private is missing: every node needs an address on the private network."},
    {NET "nodes: {n1: {public: 10.0.0.1, private: 10.0.1.1}}\n", "3:41: node n1: a private address is set, but no private network is configured."},
    {NET "nodes: {n1: {public: 10.0.7.1}}\n", "3:22: node n1: address 10.0.7.1 is not in the public network 10.0.0.0/24."},
    {NET "nodes: {n1: {public: 10.0.0.1}, n2: {public: 10.0.0.1}}\n", "3:46: node n2: address 10.0.0.1 is already used by node n1 (line 3)."},
};
/* clang-format on */

static struct hf_spec *spec;
static struct hf_config_errors *errors;

static int setup(void **state)
{
    (void)state;
    spec = calloc(1, sizeof(*spec));
    errors = calloc(1, sizeof(*errors));
    return spec && errors ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    free(spec);
    free(errors);
    return 0;
}

/* First lines of all errors, without the file name; each must also say what to do. */
static void first_lines(struct hf_strbuf *out)
{
    for (unsigned i = 0; i < errors->count; i++) {
        const char *text = errors->items[i].text;
        assert_memory_equal(text, "f.yaml:", 7);
        assert_non_null(strstr(text, "\n  "));
        assert_true(text[strlen(text) - 1] != '\n');
        hf_strbuf_add(out, i ? "\n" : "");
        hf_strbuf_add_bytes(out, text + 7, strcspn(text, "\n") - 7);
    }
}

static void check(const struct bad *bad)
{
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    size_t watched = offsetof(struct hf_spec, instances[4]);
    memset(spec, 0x5a, watched);
    int result = hf_config_parse("f.yaml", bad->text, strlen(bad->text), NULL, spec, errors);
    first_lines(&said);
    assert_string_equal(said.data, bad->says);
    assert_int_equal(result, HF_CONFIG_INVALID);
    for (size_t i = 0; i < watched; i++)
        if (((unsigned char *)spec)[i] != 0x5a)
            fail_msg("the result was touched");
}

#define CHECK_ALL(table)                                                                           \
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)                                  \
    check(&table[i])

static void test_syntax(void **state)
{
    (void)state;
    CHECK_ALL(syntax);
}

static void test_values(void **state)
{
    (void)state;
    CHECK_ALL(values);
}

static void test_instances(void **state)
{
    (void)state;
    CHECK_ALL(instances);
}

static void test_relations(void **state)
{
    (void)state;
    CHECK_ALL(relations);
}

static void test_networks(void **state)
{
    (void)state;
    CHECK_ALL(networks);
}

/* The wording of FACE: whole, with what to do. */
static void test_wording(void **state)
{
    (void)state;
    static const char text[] = TWO
        "    disks: [{device: /dev/x/wwn-1}]\n  main: {engine: {type: service, unit: c.service}, "
        "disks: [{device: /dev/x/wwn-1}]}\n";
    assert_int_equal(hf_config_parse("cluster.yaml", text, strlen(text), NULL, spec, errors),
                     HF_CONFIG_INVALID);
    assert_string_equal(errors->items[0].text,
                        "cluster.yaml:13:69: instance main: disk wwn-1 is already used by instance "
                        "b (line 12).\n  Instances cannot share a disk, because its reservation "
                        "allows only one node to write.\n  Give main its own disk; `holdfast "
                        "disks` lists the shared disks that all possible owners see.");
    static const char name[] = NET "nodes: {DB2: {public: 10.0.0.1}}\n";
    (void)hf_config_parse("cluster.yaml", name, strlen(name), NULL, spec, errors);
    assert_non_null(strstr(errors->items[0].text, "\n  Suggested name: db2"));
    static const char nearest[] = TOP "editon: standard\n";
    (void)hf_config_parse("cluster.yaml", nearest, strlen(nearest), NULL, spec, errors);
    assert_non_null(strstr(errors->items[0].text, "\n  Did you mean `edition`?"));
}

static void assert_advice(const char *text, const char *words)
{
    (void)hf_config_parse("cluster.yaml", text, strlen(text), NULL, spec, errors);
    assert_int_equal(errors->count, 1);
    if (!strstr(errors->items[0].text, words))
        fail_msg("%s", errors->items[0].text);
}

static void test_advice_for_a_key_without_its_blank(void **state)
{
    (void)state;
    assert_advice(TOP "timings: {patience:5s}\n", "a space after the key: `patience: 5s`.");
    assert_advice(TOP "timings: {patience=5s}\n", "a space after the key: `patience: 5s`.");
}

static void test_advice_for_data(void **state)
{
    (void)state;
    assert_advice(BODY "  a:\n" PG, "a shared disk with `mount: /srv/a/data`;");
    assert_advice(BODY "  a:\n" PG "    disks: [{device: /dev/x}]\n",
                  "one of its disks `mount: /srv/a/data`.");
    assert_advice(BODY "  a:\n" PG "    disks: [{device: /dev/x, mount: /b/data}]\n",
                  "such as /b/data.");
    assert_advice(BODY "  a:\n" PG "    disks: [{device: /dev/x}, {device: /dev/y, mount: /b}]\n",
                  "such as /b/data.");
}

static void test_advice_for_databases(void **state)
{
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP many;
    hf_strbuf_init(&many);
    hf_strbuf_add(&many, ONE "    databases:\n");
    for (unsigned d = 0; d <= HF_DATABASES_MAX; d++)
        hf_strbuf_addf(&many, "    - {name: d%u}\n", d);
    const char *const texts[] = {
        ONE "    databases: [{name: "
            "0123456789012345678901234567890123456789012345678901234567890123}]\n",
        many.data};
    for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++) {
        assert_advice(texts[k], "applies only to cluster.yaml");
        assert_advice(texts[k], "is still available and fails over");
        assert_advice(texts[k], "`holdfast databases`");
    }
}

/* More errors than room: those of the first lines stay, the rest is counted. */
static void test_many_errors(void **state)
{
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, TOP);
    for (int i = 0; i < 30; i++)
        hf_strbuf_addf(&text, "zzzzzzz%d: 1\n", i);
    hf_strbuf_add(&text, "instances:\n  a: {}\n");
    assert_int_equal(hf_config_parse("f.yaml", text.data, text.length, NULL, spec, errors),
                     HF_CONFIG_INVALID);
    assert_int_equal(errors->count, HF_CONFIG_ERRORS_MAX);
    assert_int_equal(errors->left_out, 11);
    for (unsigned i = 0; i < errors->count; i++)
        assert_int_equal(errors->items[i].line, 7 + i);
}

static void expect_one(const struct hf_strbuf *text, const char *says)
{
    int result = hf_config_parse("f.yaml", text->data, text->length, NULL, spec, errors);
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    first_lines(&said);
    assert_string_equal(said.data, says);
    assert_int_equal(result, HF_CONFIG_INVALID);
}

/* What is too big to write down: nodes, instances, entries, texts, the file. */
static void test_too_many(void **state)
{
    (void)state;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, NET "nodes:\n");
    for (int i = 0; i < 65; i++)
        hf_strbuf_addf(&text, "  n%d: {public: 10.0.0.%d}\n", i, i + 1);
    expect_one(&text, "4:3: the file defines 65 nodes; the maximum is 64.");
    hf_strbuf_clear(&text);
    hf_strbuf_add(&text, BODY);
    for (int i = 0; i < 1025; i++)
        hf_strbuf_addf(&text, "  i%d: {engine: {type: service, unit: a.service}}\n", i);
    expect_one(&text, "8:3: the file defines 1025 instances; the maximum is 1024.");
    hf_strbuf_clear(&text);
    hf_strbuf_add(&text, "a: [");
    for (int i = 0; i < 2049; i++)
        hf_strbuf_add(&text, "1,");
    hf_strbuf_add(&text, "]\n");
    expect_one(&text, "1:4101: a map or list has more than 2048 entries.");
    hf_strbuf_clear(&text);
    hf_strbuf_addf(&text, "a: %040000d\n", 0);
    expect_one(&text, "1:4: this value is longer than 32768 bytes.");
    hf_strbuf_clear(&text);
    for (unsigned i = 0; i <= HF_CONFIG_BYTES_MAX; i++)
        hf_strbuf_add_bytes(&text, "#", 1);
    expect_one(&text, "1:1: the file is longer than 4194304 bytes.");
}

/* What was meant by a name that is not there. */
static void test_hints(void **state)
{
    (void)state;
    static const struct {
        bool node;
        const char *name, *hint;
    } hints[] = {
        {false, "MSGBOX", "did you mean msgbox?"},
        {false, "n1", "n1 is a node, not an instance; `holdfast status` shows its instances"},
        {false, "zzzzzzzz", "`holdfast status` lists the instances"},
        {true, "N2", "did you mean n2?"},
        {true, "msgbox", "msgbox is an instance, not a node; see `holdfast why msgbox`"},
        {true, "zzzzzzzz", "`holdfast status` lists the nodes"},
    };
    static const char file[] = BODY "  msgbox:\n    engine: {type: service, unit: a.service}\n";
    assert_int_equal(hf_config_parse("f.yaml", file, strlen(file), NULL, spec, errors), 0);
    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++) {
        struct hf_strbuf HF_STRBUF_CLEANUP hint;
        hf_strbuf_init(&hint);
        hf_config_name_hint(spec, hints[i].node, hints[i].name, &hint);
        assert_string_equal(hint.data, hints[i].hint);
    }
}

static void test_members(void **state)
{
    (void)state;
    static const char file[] = TOP;
    static const char members[] =
        NET "nodes: {n1: {public: 10.0.0.1}, n2: {public: 10.0.0.2}, n9: {public: 10.0.0.9}}\n";
    assert_int_equal(hf_config_parse("f.yaml", members, strlen(members), NULL, spec, errors), 0);
    assert_int_equal(hf_config_check_members("f.yaml", file, strlen(file), spec, errors),
                     HF_CONFIG_INVALID);
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    first_lines(&said);
    assert_string_equal(said.data,
                        "4:3: node n9: this node is a member of the cluster but is missing from "
                        "the file.\n6:3: node n3: this node is not a member of the cluster.");
    assert_int_equal(hf_config_check_members("f.yaml", members, strlen(members), spec, errors), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_syntax),
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_instances),
        cmocka_unit_test(test_relations),
        cmocka_unit_test(test_networks),
        cmocka_unit_test(test_wording),
        cmocka_unit_test(test_advice_for_data),
        cmocka_unit_test(test_advice_for_a_key_without_its_blank),
        cmocka_unit_test(test_advice_for_databases),
        cmocka_unit_test(test_many_errors),
        cmocka_unit_test(test_too_many),
        cmocka_unit_test(test_members),
        cmocka_unit_test(test_hints),
    };
    return cmocka_run_group_tests_name("config errors", tests, setup, teardown);
}
