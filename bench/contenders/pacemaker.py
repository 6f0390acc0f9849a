"""Pacemaker with the agents of the Debian packages: Filesystem, IPaddr2, pgsql or mysql, and power fencing.

    default   corosync's token 3 s, monitors as the agents advertise them
    tuned     token 500 ms, monitors every second

Everything else is alike: a group of file system, address and database; the lab's power switch as the
only fence. Failure: what a command of Pacemaker says is in the exception; logs of the nodes are in
/var/log/pacemaker.
"""

import xml.etree.ElementTree as xml
from dataclasses import dataclass

from support import corosync
from holdfast_lab import NodeGone, wait_until

from . import BIN, Contender

WHOLE_S = 180
FOLDERS = r"""
for d in cib pengine blackbox cores; do
    install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/$d
done
install -d -o hacluster -g haclient -m 770 /var/log/pacemaker /run/crm /run/resource-agents
touch /etc/mariadb-empty.cnf
"""


@dataclass
class Timing:
    """What the two settings differ in."""
    token_ms: int
    file_system_s: int
    address_s: int
    engine_s: int


TIMINGS = {"default": Timing(3000, 20, 10, 30), "tuned": Timing(500, 1, 1, 1)}


def _attributes(prefix, kind, pairs):
    rows = "".join(f'<nvpair id="{prefix}-{k}" name="{k}" value="{v}"/>' for k, v in pairs.items())
    return f'<{kind} id="{prefix}">{rows}</{kind}>'


def _primitive(name, agent, settings, monitor_s, timeout_s):
    """One resource: its agent, its settings, and the operations with the agent's own timeouts."""
    owner, provider, kind = agent
    provided = f' provider="{provider}"' if provider else ""
    operations = "".join(
        f'<op id="{name}-{op}" name="{op}" interval="{interval}" timeout="{timeout}"/>'
        for op, interval, timeout in (("start", "0s", f"{timeout_s}s"), ("stop", "0s", f"{timeout_s}s"),
                                      ("monitor", f"{monitor_s}s", "40s")))
    return (f'<primitive id="{name}" class="{owner}"{provided} type="{kind}">'
            f'{_attributes(f"{name}-set", "instance_attributes", settings)}'
            f'<operations>{operations}</operations></primitive>')


def resources(instance, device, nodes, timing):
    """The group, and the power switch."""
    file_system = _primitive("disk", ("ocf", "heartbeat", "Filesystem"), {
        "device": device, "directory": instance.mount, "fstype": "ext4", "options": "noatime"},
        timing.file_system_s, 60)
    address = _primitive("address", ("ocf", "heartbeat", "IPaddr2"), {
        "ip": instance.address, "cidr_netmask": 24, "nic": "public0"}, timing.address_s, 20)
    engine = _primitive("engine", ("ocf", "heartbeat", "pgsql"), {
        "pgctl": f"{BIN}/pg_ctl", "psql": "/usr/bin/psql", "pgdata": instance.data,
        "start_opt": "-c listen_addresses=*", "logfile": "/var/log/postgresql/engine.log"},
        timing.engine_s, 120)
    if instance.engine == "mariadb":
        engine = _primitive("engine", ("ocf", "heartbeat", "mysql"), {
            "binary": "/usr/sbin/mariadbd", "config": "/etc/mariadb-empty.cnf", "datadir": instance.data,
            "log": "/var/log/mariadb.log", "pid": "/run/mariadb/pid", "socket": "/run/mariadb/socket",
            "additional_parameters": "--" + instance.settings.replace(" ", " --")},
            timing.engine_s, 120)
    fence = _primitive("power", ("stonith", None, "fence_lab"), {
        "pcmk_host_list": " ".join(nodes), "pcmk_host_check": "static-list"}, 60, 60)
    return (f'<resources><group id="{instance.name}">{file_system}{address}{engine}</group>{fence}'
            '</resources>')


SETTINGS = (("crm_config", "stonith-enabled", "true"), ("crm_config", "stonith-action", "off"),
            ("rsc_defaults", "resource-stickiness", "100"))


class Pacemaker(Contender):
    """One Pacemaker cluster in a lab."""

    def __init__(self, lab, instance, timing):
        super().__init__(lab, instance)
        self.timing = timing

    def set_up(self):
        self.prepare_disk(certificates=True)
        for node in self.lab.nodes:
            node.put("exec /usr/sbin/pacemakerd\nafter corosync\n", "/etc/lab/services/pacemaker")
            node.run(FOLDERS)
        corosync.start(self.lab.nodes, self.timing.token_ms)
        for node in self.lab.nodes:
            node.run(["systemctl", "enable", "corosync"])
            node.run(["systemctl", "enable", "--now", "pacemaker"])
        self._wait_members()
        self._configure()
        self.wait_whole()

    def _configure(self):
        node = self.lab["db1"]
        names = [n.name for n in self.lab.nodes]
        device = self.lab.device(self.instance.lun)
        for kind, name, value in SETTINGS:
            node.run(["crm_attribute", "--type", kind, "--name", name, "--update", value])
        node.run(["cibadmin", "--replace", "--scope", "resources", "--xml-text",
                  resources(self.instance, device, names, self.timing)])

    # -- what is the case

    def _status(self):
        """crm_mon's answer from the first node that gives one."""
        for node in self.lab.nodes:
            try:
                done = node.run(["crm_mon", "--one-shot", "--output-as=xml"], timeout=10, check=False)
                if done.rc == 0:
                    return xml.fromstring(done.out)
            except (NodeGone, OSError, xml.ParseError):
                continue
        return None

    def _members(self):
        status = self._status()
        return 0 if status is None else sum(
            n.get("online") == "true" and n.get("pending") == "false" and n.get("unclean") == "false"
            for n in status.findall("./nodes/node"))

    def _wait_members(self):
        wait_until(lambda: self._members() == len(self.lab.nodes), WHOLE_S, "all nodes are members")

    def owner(self):
        def look():
            status = self._status()
            for found in [] if status is None else status.iter("resource"):
                if found.get("id") == "engine" and found.get("role") == "Started":
                    return found.find("node").get("name")
            return None
        return wait_until(look, WHOLE_S, "the database is started somewhere")

    def wait_whole(self):
        self._wait_members()
        self.wait_serves()
        self.lab[self.owner()].run(["crm_resource", "--wait"], timeout=WHOLE_S)

    # -- on request

    def move(self, owner, other):
        self.lab[other].run(["crm_resource", "--move", "--resource", self.instance.name,
                             "--node", other])

    def repair(self):
        super().repair()
        self._wait_members()
        # a move leaves a constraint behind, a killed engine a count of failures
        self.lab["db1"].run(["crm_resource", "--clear", "--resource", self.instance.name], check=False)
        self.lab["db1"].run(["crm_resource", "--cleanup"], check=False)
