"""Two sites: two native nodes, each a cluster of its own. Its scenario states the instances."""

from support.cluster import Cluster
from support.native_world import YAML
from support.world import World

__all__ = ["YAML", "SitesWorld"]

HEAD = """cluster: {site}
networks:
  public:  {{subnet: 10.77.0.0/24}}
  private: {{subnet: 10.77.1.0/24}}
nodes:
  {node}: {{public: {public}, private: {private}}}
fencing: [{{agent: fence_lab, options_file: /etc/holdfast/switch.conf}}]
timings: {{token: 2s, heartbeat: 0s}}
instances:
"""


class SitesWorld(World):
    single_use = True

    def bring_up(self, bare=False):
        self.lab.up(self.size, luns=2, lun_size="512M", install=self.install, on_host=True)
        try:
            for node in self.lab.nodes:
                node.put(f"[{node.name}]\nplug={node.name}\n", "/etc/holdfast/switch.conf", 0o600)
                Cluster(self.lab).run(node.name, "init", "--cluster", f"site-{node.name}", "--node", node.name,
                                      "--public", node.address("public"), "--private", node.address("private"))
        except BaseException:
            self.lab.down()
            raise

    def head(self, name):
        node = self.lab[name]
        return HEAD.format(site=f"site-{name}", node=name, public=node.address("public"),
                           private=node.address("private"))
