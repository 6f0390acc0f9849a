"""The lab as an object: up, faults, down.

    with Lab("test").up(2) as lab: ...          # down() also on failure, SIGTERM and SIGINT

Failures: LabError says what to do. `down` also cleans up after a lab that crashed half-way; it ends
only processes that the lab recorded (pid and start time).
"""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from dataclasses import asdict
from pathlib import Path

from . import disks, guard, kernel, loops, memory, native, network, places, processes, systemd, wire
from . import sites as routing
from .node import Node, NodeGone
from .waiting import DeadlineMissed, wait_until

MONITOR_S = 30
BOOT_S = 120
REQUEST_S = 30


class LabError(Exception):
    """The lab cannot do this now."""


class Lab:
    """A lab by its name; nothing is started before up()."""

    def __init__(self, name=None):
        self.name = places.check_name(name or places.lab_name())
        self.folder = places.run_folder(self.name)
        self.clients = []
        self.in_memory = False      # whether up() keeps the disks in memory, if the host can; see memory.py
        self._config = None

    # -- what there is

    def config(self):
        if self._config is None:
            try:
                self._config = json.loads((self.folder / "config.json").read_text())
            except FileNotFoundError:
                raise LabError(f"lab {self.name} is not up: `lab up N` starts one") from None
        return self._config

    def state(self):
        """What the monitor wrote last."""
        try:
            return json.loads((self.folder / "state.json").read_text())
        except FileNotFoundError:
            raise LabError(f"lab {self.name} is not up: `lab up N` starts one") from None

    @property
    def has_systemd(self) -> bool:
        return bool(self.config().get("root"))

    def is_up(self):
        record = self._read_record()
        return bool(record) and processes.alive(record)

    def __getitem__(self, name):
        if name not in (*places.array_luns(self.config()), *places.node_names(self.config()["nodes"])):
            raise LabError(f"no node {name!r} in lab {self.name}")
        return Node(self, name)

    @property
    def nodes(self):
        return [Node(self, n) for n in places.node_names(self.config()["nodes"])]

    @property
    def array(self):
        return Node(self, places.ARRAY)

    def array_of(self, lun: int) -> str:
        return next(name for name, luns in places.array_luns(self.config()).items() if lun in luns)

    def device(self, lun):
        """Path of a shared disk in every node; LUN 0 is the witness."""
        return places.device(lun)

    def status(self):
        """Everything about the lab as plain data."""
        config, state = self.config(), self.state()
        cut = network.cut_taps(self.name)
        nodes = {}
        for name, machine in state["nodes"].items():
            nets = self._networks(name)
            nodes[name] = dict(
                power=machine["power"], frozen=machine["frozen"], boots=machine["boots"],
                pid=machine["kernel"]["pid"] if machine["kernel"] else None,
                addresses={n: places.address(name, n, config) for n in nets},
                cut=[n for n in nets if places.tap(name, n) in cut])
        return {"name": self.name, "up": self.is_up(), "namespace": places.namespace(self.name),
                "kernel": {k: config["kernel"][k] for k in ("kind", "release")},
                "install": config["install"], "nodes": nodes,
                "sites": config.get("sites", {}), "isolated": self.isolated_sites(),
                "disks": [places.device(i) for i in range(config["luns"])]}

    # -- up and down

    def up(self, nodes, luns=2, lun_size="1G", install=None, mem=None, say=lambda text: None,
           on_host=False, paths=1, arrays=1, with_systemd=False, apparmor=False, sites=None, rtt_ms=0):
        """Boot N nodes and the array with a witness and `luns` data disks; return when ready.

        on_host: nodes that are namespaces on the machine's own kernel, see native.py.
        paths: 2 = a second storage network, and udev and multipathd in the nodes.
        arrays: 2 = array2 as well, with as many data disks, whose numbers go on after the first one's.
        with_systemd: Debian 13 nodes with systemd as pid 1 and without Holdfast, see systemd.py.
        apparmor: the nodes' kernels enable AppArmor, without any profile.
        sites: the native nodes of each site, such as {"a": ["db1", "db2"], "b": ["db3"]}, see sites.py.
        rtt_ms: the round trip between any two sites.
        """
        most = places.NATIVE_LUNS_MAX if on_host else places.LUNS_MAX
        if not 1 <= nodes <= 64 or not 0 <= luns <= most:
            raise LabError(f"a lab has 1 to 64 nodes and at most {most} data disks")
        if paths not in (1, 2) or (on_host and paths > 1):
            raise LabError("nodes have one path to the array, or two; native ones have none")
        if arrays not in (1, 2) or (on_host and arrays > 1):
            raise LabError("a lab has one array, or two; one of native nodes has none")
        if with_systemd and (on_host or install):
            raise LabError("systemd nodes have their own kernel and get Holdfast from a package: "
                           "omit --native and --install")
        if sites and (not on_host or sorted(sum(sites.values(), [])) != sorted(places.node_names(nodes))):
            raise LabError("sites need native nodes, each of them in exactly one site")
        if rtt_ms and (not sites or rtt_ms < 0 or rtt_ms % 2):
            raise LabError("a round trip needs sites, and is an even number of milliseconds")
        root = systemd.prepare_root() if with_systemd else ""
        mem = mem or (systemd.MEMORY if with_systemd else "512M")
        begin = time.monotonic()
        guard.leave_on_sigterm()
        chosen = kernel.native() if on_host else kernel.prepare(retry=False)
        if apparmor:
            chosen.arguments += ["apparmor=1", "security=apparmor"]
        with guard.one_at_a_time(self.name):
            if self.is_up():
                raise LabError(f"lab {self.name} is up already: `lab down` ends it")
            self._clean()
            say(f"{nodes} nodes{'' if on_host else ' and the array' + 's' * (arrays - 1)}, {chosen.kind} kernel "
                f"{chosen.release}")
            try:
                self._begin(nodes, luns * arrays, lun_size, install, mem, chosen, paths, arrays, root,
                            sites or {}, rtt_ms)
                for node in self.nodes if on_host else [*(self[name] for name in places.ARRAYS[:arrays]), *self.nodes]:
                    _wait_for_boot(node)
                    say(f"{node.name} is up after {time.monotonic() - begin:.1f} s")
            except BaseException:
                self._clean()
                raise
        return self

    def _begin(self, nodes, luns, lun_size, install, mem, chosen, paths, arrays, root, sites, rtt_ms):
        on_host = chosen.kind == "native"
        program = self.folder / ("program" if on_host else "initramfs")
        machines = [] if on_host else [*places.ARRAYS[:arrays], *places.node_names(nodes)]
        self.folder.mkdir(parents=True)
        self._config = {"name": self.name, "nodes": nodes, "luns": luns + 1, "mem": mem,
                        "install": "" if root else _install_folder(install), "root": root, "kernel": asdict(chosen),
                        "native": on_host, "paths": paths, "arrays": arrays, program.name: str(program),
                        "sites": sites, "rtt_ms": rtt_ms}
        shutil.copy(kernel.node_program() if on_host else kernel.initramfs(), program)
        (self.folder / "config.json").write_text(json.dumps(self._config))
        network.create(self.name, machines, paths)
        if sites:
            routing.create(self._config)
        if self.in_memory:
            memory.mount(places.disk_folder(self.name))
        for name in places.node_names(nodes) if root else []:
            systemd.write_layer(places.disk_folder(self.name) / f"{name}.files/root", self._config, name)
        disks.create(places.disk_folder(self.name), machines, luns, lun_size)
        self._start_monitor()

    def _start_monitor(self):
        with open(self.folder / "monitor.log", "ab") as log:
            process = subprocess.Popen(
                [sys.executable, "-B", "-m", "holdfast_lab.monitor", self.name],
                cwd=Path(__file__).resolve().parents[1], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True,
                env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
                     "HOLDFAST_LAB_CACHE": str(places.cache())})
        (self.folder / "monitor.json").write_text(json.dumps(processes.identify(process.pid)))
        wait_until(lambda: (self.folder / "state.json").exists() or process.poll() is not None,
                   BOOT_S, "start of the lab's monitor")
        if process.poll() is not None:
            raise LabError("monitor ended: " + (self.folder / "monitor.log").read_text()[-800:])

    def down(self):
        """End the lab and leave nothing behind; harmless when there is none."""
        for client in self.clients:
            if client.poll() is None:
                client.kill()
                client.wait()
        self.clients = []
        with guard.one_at_a_time(self.name):
            self._clean()
        self._config = None

    def _read_record(self):
        try:
            return json.loads((self.folder / "monitor.json").read_text())
        except (FileNotFoundError, ValueError):
            return None

    def _clean(self):
        processes.kill_and_wait(self._read_record(), signal.SIGTERM, MONITOR_S)
        processes.kill_and_wait(self._read_record())
        try:
            for machine in self.state()["nodes"].values():
                processes.kill_and_wait(machine["kernel"])
                processes.kill_and_wait(machine["supervisor"])
        except (LabError, ValueError):
            pass
        native.clean(self.name)
        wire.clean(self.name)
        network.delete(self.name)
        shutil.rmtree(self.folder, ignore_errors=True)
        shutil.rmtree(places.disk_folder(self.name), ignore_errors=True)
        memory.unmount(places.disk_folder(self.name))

    def __enter__(self):
        guard.leave_on_sigterm()
        return self

    def __exit__(self, *_):
        self.down()

    # -- faults

    def _request(self, verb, node):
        s = socket.socket(socket.AF_UNIX)
        s.settimeout(REQUEST_S)
        try:
            s.connect(str(self.folder / "monitor.sock"))
            s.sendall(json.dumps({"verb": verb, "node": node}).encode() + b"\n")
            reply = json.loads(s.makefile().readline() or '{"ok": false, "why": "no answer"}')
        except (FileNotFoundError, ConnectionRefusedError):
            raise LabError(f"lab {self.name} is not up") from None
        finally:
            s.close()
        if not reply["ok"]:
            raise LabError(f"{verb} {node}: {reply['why']}")

    def power_off(self, node):
        """Cut the power; returns when the kernel has gone."""
        self._request("off", node)

    def power_on(self, node, wait=True):
        self._request("on", node)
        if wait:
            self[node].wait_ready(BOOT_S)

    def replace(self, node: str) -> None:
        """Another computer, with an empty disk, is switched on where one was that is off."""
        if self.state()["nodes"][node]["power"] != "off":
            raise LabError(f"{node} is on: `lab power off {node}` first")
        if self.config()["native"]:
            shutil.rmtree(places.disk_folder(self.name) / node)
        else:
            disks.empty(places.disk_folder(self.name), node)
        self.power_on(node)

    def destroy_array(self, array: str) -> None:
        """Its power goes, and all that it held. power_on() puts an empty one in its place, with the same names."""
        luns = places.array_luns(self.config()).get(array)
        if luns is None or self.config()["native"]:
            raise LabError(f"no array {array!r} in lab {self.name}")
        self.power_off(array)
        disks.wipe(places.disk_folder(self.name), array, luns)

    def destroy(self, lun: int) -> None:
        """Of native nodes: that disk answers with errors, also those that get their power later."""
        (places.disk_folder(self.name) / f"lun{lun}.gone").touch()
        for number in loops.attached_below(places.disk_folder(self.name), f"lun{lun}.img"):
            loops.vanish(number)

    def renew(self, lun: int) -> None:
        """It answers again, with what it had. No node may be on its way down."""
        (places.disk_folder(self.name) / f"lun{lun}.gone").unlink(missing_ok=True)
        for number in loops.attached_below(places.disk_folder(self.name), f"lun{lun}.img"):
            loops.vanish(number, limit=0)

    def reset(self, node, wait=True):
        self._request("reset", node)
        if wait:
            self[node].wait_ready(BOOT_S)

    def freeze(self, node):
        self._request("freeze", node)

    def thaw(self, node):
        self._request("thaw", node)

    def cut(self, node, net, how="state"):
        """Cut a node off: public, private, storage, second, disks (these two), or all.

        how="state": silently, both ways, the node sees nothing; survives its reset.
        how="link": the node's interface goes down as well, until heal or its next boot.
        """
        nets = self._cuttable(node, net)
        network.cut(self.name, node, nets)
        if how == "link":
            self._set_links(node, nets, "down")

    def heal(self, node, net):
        """Undo a cut of either kind."""
        nets = self._cuttable(node, net)
        network.heal(self.name, node, nets)
        self._set_links(node, nets, "up")

    def site_nodes(self, site: str) -> list[str]:
        if site not in self.config().get("sites", {}):
            raise LabError(f"no site {site!r} in lab {self.name}")
        return list(self.config()["sites"][site])

    def site_of(self, node: str) -> str | None:
        return places.site_of(self.config(), node)

    def isolated_sites(self) -> list[str]:
        return routing.isolated(self.config()) if self.config().get("sites") else []

    def isolate_site(self, site: str) -> None:
        """Silently drops its traffic with other sites, also after power cycles. Clients still reach it."""
        self.site_nodes(site)
        routing.set_isolated(self.config(), site, True)

    def heal_site(self, site: str) -> None:
        self.site_nodes(site)
        routing.set_isolated(self.config(), site, False)

    def power_off_site(self, site: str) -> None:
        """All its nodes fall silent together, so that none reports the loss of another."""
        nodes = self.site_nodes(site)
        network.ip(self.name, [f"link set {places.tap(node, 'public')} master {network.VOID}" for node in nodes
                               if self[node].state()["power"] == "on"])
        for node in nodes:
            self.power_off(node)

    def power_on_site(self, site: str) -> None:
        for node in self.site_nodes(site):
            self.power_on(node, wait=False)
        for node in self.site_nodes(site):
            self[node].wait_ready(BOOT_S)

    def _networks(self, node):
        config = self.config()
        return places.NATIVE_NETWORKS if config["native"] else places.networks_of(node, config.get("paths", 1))

    def _cuttable(self, node, net):
        nets = [n for n in self._networks(node) if n != "mgmt"]
        if net == "disks" and "storage" in nets:
            return [n for n in nets if n in ("storage", places.SECOND)]
        if net != "all" and net not in nets:
            raise LabError(f"{node} has no network {net!r} that can be cut ({', '.join(nets)}, all)")
        if self.config()["native"] and self.state()["nodes"][node]["power"] != "on":
            return []                        # its cables are made new at its next boot
        return nets if net == "all" else [net]

    def _set_links(self, node, nets, what):
        """In the node. One that is off or frozen has nothing to set: links are up at its boot."""
        state = self.state()["nodes"][node]
        if state["power"] != "on" or state["frozen"]:
            return
        try:
            self[node].run(";".join(f"ip link set {n}0 {what}" for n in nets), timeout=5)
        except (NodeGone, subprocess.SubprocessError):
            pass

    # -- clients

    def client_popen(self, argv, **options):
        """Start a command of the machine inside the lab's networks; ended by down()."""
        client = subprocess.Popen(network.client_argv(self.name, argv), **options)
        self.clients.append(client)
        return client

    def client_run(self, argv, **options):
        return subprocess.run(network.client_argv(self.name, argv), check=False, **options)


def _wait_for_boot(node):
    try:
        node.wait_ready(BOOT_S)
    except DeadlineMissed as late:
        raise LabError(f"{late}\nlast words on its console:\n{node.console()[-1500:]}") from late


def _install_folder(install):
    default = places.repository() / "build/stage/usr/local"
    if install is None:
        return str(default) if default.is_dir() else ""
    if not os.path.isdir(install):
        raise LabError(f"--install {install}: no such folder")
    return os.path.abspath(install)
