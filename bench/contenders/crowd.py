"""Many instances on one node, under Holdfast or under Pacemaker: db1 runs them all, db2 is next in line.

Failure: DeadlineMissed says what did not come true; CommandFailed what a command said.
"""

from concurrent.futures import ThreadPoolExecutor

from support import corosync, cost, database
from support.cluster import Cluster
from holdfast_lab import Lab, wait_until

from . import BIN, Instance
from .holdfast import POWER, SWITCH
from .pacemaker import FOLDERS, SETTINGS, TIMINGS, _primitive

SERVES_S = 240
SMALL = "shared_buffers = 16MB\nmax_connections = 20\n"
HEAD = """cluster: rest
networks:
  public:  {{subnet: 10.77.0.0/24}}
  private: {{subnet: 10.77.1.0/24}}
nodes:
{nodes}
fencing: {fencing}
instances:
"""
INSTANCE = """  {i.name}:
    engine: {{type: postgresql, version: 15, data: {i.data}}}
    disks: [{{device: {device}, mount: {i.mount}, type: ext4}}]
    address: {i.address}
    owners: {{preferred: [db1, db2]}}
"""


def prepare(lab: Lab, count: int) -> list[Instance]:
    """So many disks, each with an empty database."""
    instances = [Instance(f"db-{n}", n, f"/srv/db-{n}", f"/srv/db-{n}/data", f"10.77.0.{100 + n}")
                 for n in range(1, count + 1)]
    with ThreadPoolExecutor(2) as side_by_side:
        list(side_by_side.map(lambda i: database.prepare(lab["db1"], lab.device(i.lun), i.mount, settings=SMALL),
                              instances))
    return instances


def holdfast(lab: Lab, instances: list[Instance]) -> None:
    cluster = Cluster(lab, "rest")
    for node in lab.nodes:
        node.run(["mkdir", "-p", "/etc/holdfast"])
        node.put("".join(f"[{n.name}]\nplug={n.name}\n" for n in lab.nodes), SWITCH, 0o600)
    cluster.init()
    nodes = "\n".join(f"  {n.name}: {{public: {n.address('public')}, private: {n.address('private')}}}"
                      for n in lab.nodes)
    cluster.apply(HEAD.format(nodes=nodes, fencing=POWER) +
                  "".join(INSTANCE.format(i=i, device=lab.device(i.lun)) for i in instances))
    for instance in instances:
        cluster.wait_online(instance.name, "db1", SERVES_S)


def _group(i: Instance, device: str) -> str:
    timing = TIMINGS["default"]
    disk = _primitive(f"{i.name}-disk", ("ocf", "heartbeat", "Filesystem"), {
        "device": device, "directory": i.mount, "fstype": "ext4"}, timing.file_system_s, 60)
    address = _primitive(f"{i.name}-address", ("ocf", "heartbeat", "IPaddr2"), {
        "ip": i.address, "cidr_netmask": 24, "nic": "public0"}, timing.address_s, 20)
    engine = _primitive(f"{i.name}-engine", ("ocf", "heartbeat", "pgsql"), {
        "pgctl": f"{BIN}/pg_ctl", "psql": "/usr/bin/psql", "pgdata": i.data, "pghost": i.data,
        "start_opt": f"-c listen_addresses={i.address} -k {i.data}", "logfile": f"{i.data}/engine.log"},
        timing.engine_s, 120)
    return f'<group id="{i.name}">{disk}{address}{engine}</group>'


def _set_databases_apart(lab: Lab) -> None:
    """Pacemaker leaves what its agents start in its own control group."""
    apart = cost.node_group(lab, "db1") / "databases"
    apart.mkdir()
    for pid in (cost.service_group(lab, "db1", "pacemaker") / "cgroup.procs").read_text().split():
        try:
            with open(f"/proc/{pid}/comm", encoding="utf-8") as name:
                if name.read().strip() == "postgres":
                    (apart / "cgroup.procs").write_text(pid)
        except (FileNotFoundError, ProcessLookupError):
            continue               # it has just ended


def pacemaker(lab: Lab, instances: list[Instance]) -> None:
    first = lab["db1"]
    for node in lab.nodes:
        node.put("exec /usr/sbin/pacemakerd\nafter corosync\n", "/etc/lab/services/pacemaker")
        node.run(FOLDERS)
    corosync.start(lab.nodes, TIMINGS["default"].token_ms)
    for node in lab.nodes:
        node.run(["systemctl", "enable", "--now", "pacemaker"])
    for kind, name, value in (("crm_config", "dc-deadtime", "2s"), *SETTINGS):
        argv = ["crm_attribute", "--type", kind, "--name", name, "--update", value]
        wait_until(lambda a=argv: first.run(a, check=False).rc == 0, SERVES_S, f"Pacemaker takes {name}")
    places = "".join(f'<rsc_location id="{i.name}-on" rsc="{i.name}" node="db1" score="INFINITY"/>' for i in instances)
    power = _primitive("power", ("stonith", None, "fence_lab"), {
        "pcmk_host_list": " ".join(n.name for n in lab.nodes), "pcmk_host_check": "static-list"}, 60, 60)
    groups = "".join(_group(i, lab.device(i.lun)) for i in instances)
    first.run(["cibadmin", "--modify", "--xml-text", f"<configuration><resources>{groups}{power}</resources>"
               f"<constraints>{places}</constraints></configuration>"])

    def all_run() -> bool:
        said = first.run(["crm_mon", "--one-shot", "--exclude=all", "--include=resources"], check=False).out
        return sum("-engine" in line and "Started db1" in line for line in said.splitlines()) == len(instances)
    wait_until(all_run, SERVES_S, "all databases run on db1")
    _set_databases_apart(lab)
