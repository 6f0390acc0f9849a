"""Names and places: everything a lab owns follows from its name.

    /run/holdfast-lab/NAME      state.json, the monitor's socket, consoles
    CACHE/labs/NAME             disks of the nodes and of the array (sparse)
    network namespace hf-NAME   bridges and taps; so their names never clash between labs
    ... hf-NAME.NODE            of a native node, and its control group of the same name
"""

import os
import re
from pathlib import Path
from typing import Any

NETWORKS = {"public": 0, "private": 1, "storage": 2, "mgmt": 9, "second": 3}
SECOND = "second"                         # storage network, of a lab with two paths
ARRAY = "array"
ARRAYS = (ARRAY, "array2")
ARRAY_NETWORKS = ("storage", "mgmt")
NATIVE_NETWORKS = ("public", "private", "mgmt")
HOST_NETWORKS = ("public", "mgmt")        # where the machine itself has the address .1
AGENT_PORT = 7701
POWER_PORT = 7790
LUNS_MAX = 14
NATIVE_LUNS_MAX = 100
RUN = Path("/run/holdfast-lab")


def repository():
    """The project's folder."""
    return Path(__file__).resolve().parents[2]


def cache():
    """Where `prepare` keeps what can be kept."""
    return Path(os.environ.get("HOLDFAST_LAB_CACHE", "/var/cache/holdfast-lab"))


def lab_name():
    """The lab that the environment asks for."""
    return os.environ.get("LAB", "holdfast")


def check_name(name):
    """Names become names of folders and network namespaces."""
    if not re.fullmatch(r"[a-z0-9][a-z0-9-]{0,31}", name):
        raise ValueError(f"lab name {name!r}: use small letters, digits and '-', at most 32")
    return name


def run_folder(name):
    return RUN / name


def disk_folder(name):
    return cache() / "labs" / name


def namespace(name, node=None):
    return f"hf-{name}.{node}" if node else f"hf-{name}"


def namespace_path(name, node=None):
    return Path("/run/netns") / namespace(name, node)


def node_names(count):
    return [f"db{i}" for i in range(1, count + 1)]


def array_luns(config: dict[str, Any]) -> dict[str, range]:
    """The arrays of a lab, each with its disks: the first has the witness, the second counts on."""
    arrays, total = config.get("arrays", 1), config["luns"]
    of_first = 1 + (total - 1) // arrays
    return dict(zip(ARRAYS[:arrays], (range(of_first), range(of_first, total))))


def host_number(node):
    """The last number of all addresses of a node."""
    return 2 + ARRAYS.index(node) if node in ARRAYS else 10 + int(node[2:])


def networks_of(node, paths=1):
    usual = ARRAY_NETWORKS if node in ARRAYS else tuple(n for n in NETWORKS if n != SECOND)
    return (*usual, SECOND) if paths > 1 else usual


def split_sites(layout: str) -> dict[str, list[str]]:
    """For example, "2+1" puts db1 and db2 at the site a, and db3 at the site b."""
    sizes = [int(size) for size in layout.split("+")]
    names = iter(node_names(sum(sizes)))
    return {chr(ord("a") + site): [next(names) for _ in range(size)] for site, size in enumerate(sizes)}


def site_of(config: dict[str, Any], node: str) -> str | None:
    return next((site for site, nodes in config.get("sites", {}).items() if node in nodes), None)


def site_prefix(config: dict[str, Any], site: str) -> str:
    """The first three numbers of the public addresses at a site."""
    return f"10.78.{list(config['sites']).index(site) + 1}"


def address(node, network, config=None):
    if network == "public" and config and (site := site_of(config, node)):
        return f"{site_prefix(config, site)}.{host_number(node)}"
    return f"10.77.{NETWORKS[network]}.{host_number(node)}"


def tap(node, network):
    return f"{node}-{network}"


def wwn(lun):
    """The world-wide name that LIO derives from the serial number the array gives the disk."""
    return f"6001405a11ce{0:016d}{lun:04x}"


def device(lun):
    """The disk's stable name in every node. LUN 0 is the witness."""
    return f"/dev/disk/by-id/wwn-0x{wwn(lun)}"
