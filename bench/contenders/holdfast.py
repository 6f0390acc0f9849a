"""Holdfast, set up by the steps of production.

Failure: what `holdfast` says is in the exception.
"""

from support.cluster import Cluster

from . import Contender

WHOLE_S = 120
YAML = """cluster: compare
networks:
  public:  {{subnet: 10.77.0.0/24}}
  private: {{subnet: 10.77.1.0/24}}
nodes:
{nodes}
fencing: {fencing}
timings: {{patience: 0s, {timings}}}    # the nodes stand for physical ones
quarantine: {{failures: 0}}
instances:
  {name}:
    engine: {{type: {engine}, data: {data}}}
    disks: [{{device: {device}, mount: {mount}, type: ext4}}]
    address: {address}
    failure: {{failovers: unlimited, restarts: unlimited}}
    recovery: {{{recovery}}}
"""


SWITCH = "/etc/holdfast/switch.conf"
POWER = f"[{{agent: fence_lab, options_file: {SWITCH}, after: leave}}]"


class Holdfast(Contender):
    """One Holdfast cluster in a lab. Without reservations it fences by the lab's power switch."""

    def __init__(self, lab, instance, timings="token: 500ms", recovery="warm: true"):
        super().__init__(lab, instance)
        self.timings, self.recovery = timings, recovery
        self.cluster = Cluster(lab, "compare")

    def set_up(self):
        self.prepare_disk()
        for node in self.lab.nodes:
            node.run(["mkdir", "-p", "/etc/holdfast"])
            node.put("".join(f"[{n.name}]\nplug={n.name}\n" for n in self.lab.nodes), SWITCH, 0o600)
        self.cluster.init()
        self.cluster.apply(self._yaml())
        self.wait_whole()

    def _yaml(self):
        i = self.instance
        nodes = "\n".join(f"  {n.name}: {{public: {n.address('public')}, private: "
                          f"{n.address('private')}}}" for n in self.lab.nodes)
        fencing = POWER if self.lab.config()["native"] else "[reservation]"
        engine = "postgresql, version: 15"
        if i.engine == "mariadb":
            engine = f"mariadb, settings: {{{i.settings.replace(' ', ', ').replace('=', ': ')}}}"
        return YAML.format(nodes=nodes, fencing=fencing, timings=self.timings, name=i.name, data=i.data, mount=i.mount,
                           device=self.lab.device(i.lun), address=i.address, recovery=self.recovery, engine=engine)

    def wait_whole(self):
        self.cluster.wait_members(len(self.lab.nodes), WHOLE_S)
        self.cluster.wait_online(self.instance.name, None, WHOLE_S)
        self.wait_serves()

    def owner(self):
        return self.cluster.owner(self.instance.name)

    def move(self, owner, other):
        self.cluster.run(other, "move", self.instance.name, other)
