"""Plays one round: histories, workloads, faults, the verdict on service, repair, and the remaining verdicts."""

import itertools
import shlex
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack

from . import judge
from .cluster import Finding, SoakCluster, Status
from .conditions import HISTORIES, STRAY, WORKLOADS, remove_stray_files
from .expectation import Harm, can_record, harm_to, harmed, may_lack_proof, must_keep_primary, must_serve
from .faults import FAULTS, REACTION_S, Kind
from .plan import AT_ONCE, LONG, UNATTENDED, Draw
from .sessions import SqlError
from holdfast_lab import NodeGone

SAMPLE_S = 1
ADVICE_S = 3        # status has so long to add a command after it has admitted an outage
HANG_S = 9          # a returning replica can hang MariaDB 3 s after the port opens, and a hang is evident after 6 s


class Round:
    def __init__(self, cluster: SoakCluster, draw: Draw, deadline_s: float) -> None:
        self.cluster, self.clients, self.draw, self.deadline_s = cluster, cluster.clients, draw, deadline_s
        self.kinds = [FAULTS[name] for name, _ in draw.faults]
        self.primary = cluster.primary()
        # The replicas take turns, because Holdfast keeps one that fails repeatedly out for longer and longer.
        layout, self.nodes = cluster.layout, cluster.layout.nodes
        in_turn = sorted((node for node in self.nodes if node not in layout.site_of(self.primary)),
                         key=lambda node: (node not in layout.members, cluster.last_fault[node]))
        self.others = [min(site, key=in_turn.index) for site in dict.fromkeys(map(layout.site_of, in_turn))]
        self.possible_primaries = {self.primary}
        self.harms: dict[str, Harm] = {}
        self.lasting = False                    # some fault is still in effect
        self.blocked: set[str] = set()          # nodes whose database port is blocked
        self.unblocked = 0.0                    # when those ports were opened again
        self.blind: set[str] = set()            # nodes with a fault other than a full disk
        self.samples: list[judge.Sample] = []
        self.status: Status | None = None
        self.commands: list[str] = []
        self.unplanned: list[judge.Failover] = []
        self.log: list[str] = []
        self._asked, self._turn = time.time(), itertools.count()

    def _note(self, text: str) -> None:
        self.log.append(f"{judge.clock(time.time())}.{int(time.time() % 1 * 10)} {text}")

    # -- Watching

    def _is_observed(self, instance: Status) -> bool:
        """Only a replica notices that the primary's port is blocked. With a full disk, it must be synchronized."""
        if instance["owner"] not in self.blocked:
            return True
        if not self.lasting:
            return time.time() > self.unblocked + HANG_S
        replicas = set(self.cluster.layout.members) - {instance["owner"]}
        voters = {one["node"] for one in instance["members"] if one["synchronized"] and one["phase"] == "online"}
        return bool(replicas - harmed(self.harms, Harm.ALL) or (replicas & voters) - self.blind)

    def _sample(self) -> None:
        nodes = sorted(set(self.nodes) - (harmed(self.harms, Harm.CLUSTER) if self.lasting else set()))
        node = nodes[next(self._turn) % len(nodes)] if nodes else ""
        self.status, self._asked = self.cluster.status(node) if node else None, time.time()
        if self.status:
            instance = self.status["instances"][0]
            health = instance["health"]
            codes = [warning["code"] for warning in self.status["warnings"]]
            # On shared disks, no other node sees whether an isolated owner still serves.
            unseen = (self.cluster.layout.shared and "node-awaited" in codes and
                      instance["owner"] in harmed(self.harms, Harm.CLUSTER))
            if health["available"] or not unseen:
                self.samples.append(judge.Sample(self.status["time_ms"] / 1000, node, health["available"],
                                                 health["code"], self._is_observed(instance)))
            self._note(f"status on {node}: {instance['phase']} on {instance['owner']}, available "
                       f"{health['available']}, {codes}")

    def _watch(self, done: Callable[[], object], seconds: float, pause_s: float = 0.1) -> bool:
        end = time.time() + seconds
        while not done():
            if time.time() > end:
                return False
            time.sleep(pause_s)
            if time.time() > self._asked + SAMPLE_S:
                self._sample()
                self._power_on_fenced()
                self._remove_named_file()
        return True

    def _is_served(self, within_s: float) -> bool:
        since = time.time()
        return self._watch(lambda: self.clients.serving(since), within_s)

    def _require_service(self, when: str) -> None:
        if not self._is_served(self.deadline_s):
            raise Finding(f"no-service: no commits for {self.deadline_s:.0f} s {when}")

    # -- The administrator

    def _power_on_fenced(self) -> None:
        if self.cluster.layout.shared and not self.lasting:
            for node in set(self.nodes) - set(self.cluster.world.cluster.members()):
                self.cluster.lab.power_on(node)

    def _remove_named_file(self) -> None:
        """A member may wait with its data intact while status names the file that prevents its repair."""
        if not self.lasting and self.status and any(warning["code"] == "engine-starts" and STRAY in warning["text"]
                                                    for warning in self.status["warnings"]):
            self._note(f"removing {STRAY}")
            remove_stray_files(self.cluster)

    def _run(self, command: str) -> None:
        self._note(command)
        self.commands.append(command)
        self.cluster.remedies.append(judge.Remedy(time.time(), command))
        done = self.cluster.lab[self.samples[-1].node].run(shlex.split(command), check=False, timeout=150)
        self.status = None
        if done.rc:
            raise Finding(f"bad-advice: `{command}` exits with {done.rc}: {(done.err or done.out).strip()}")

    def _new_commands(self) -> list[str]:
        return [warning["command"] for warning in (self.status or {}).get("warnings", ())
                if "command" in warning and warning["command"] not in self.commands]

    def _advice(self) -> str | None:
        """The recommended command, unless it needs a server that the round is still breaking."""
        futile = [[verb, name] for node in harmed(self.harms, Harm.SERVER) for verb, name in (
            ("promote", f"orders@{node}"), ("online", f"orders@{node}"), ("recopy", f"orders@{node}"),
            ("online", "orders"))]
        return next((command for command in self._new_commands() if command.split()[1:3] not in futile), None)

    def _follow_advice(self) -> None:
        """While an intact member exists, each command must lead to service or to a further command."""
        self._sample()
        if not (command := self._advice()) or not can_record(self.cluster.layout, self.harms):
            return
        self._run(command)
        since = time.time()
        if set(self.cluster.layout.members) <= harmed(self.harms, Harm.SERVER | Harm.CLUSTER):
            return
        if not self._watch(lambda: self.clients.serving(since) or self._new_commands(), self.deadline_s):
            raise Finding(f"bad-advice: no commits and no further advice for {self.deadline_s:.0f} s after `{command}`")
        if not self._is_served(ADVICE_S):
            self._follow_advice()

    def _has_promoted(self) -> bool:
        return any(command.startswith("holdfast promote") for command in self.commands)

    def _all_are_members(self) -> bool:
        return self.status is not None and all(one["state"] == "up" for one in self.status["nodes"])

    def _restore_members(self) -> None:
        """Undoes a recommended `offline`. Data may be retained only if a promotion could lack proof."""
        for member in self.status["instances"][0].get("members") or () if self.status else ():
            if member["role"] == "kept":
                allowed, command = self._has_promoted() or may_lack_proof(self.harms), f"recopy {member['name']} --yes"
            else:
                allowed, command = bool(self.commands) and not member["wanted"], f"online {member['name']}"
            # The node that answered may be rejoining after a partition that has just ended.
            if allowed and f"holdfast {command} --no-wait" not in self.commands and self._all_are_members():
                self._run(f"holdfast {command} --no-wait")

    # -- The steps

    def _inject(self, stack: ExitStack, name: str, role: str) -> None:
        kind, others = FAULTS[name], self.others
        if self.primary in self.harms:
            self.possible_primaries = set(self.cluster.layout.members)
        victims = {"primary": [self.primary], "replica": others[:1], "third": others[1:], "others": others,
                   "all": list(self.nodes)}[role]
        for node in victims:
            self._note(f"{name} on {node}")
            self.cluster.last_fault[node] = time.time()
            self.blocked |= {node} if name == "port-blocked" else set()
            self.blind |= {node} if name != "full-disk" else set()
            harm = kind.harm
            try:
                if fault := kind.inject(self.cluster, node):
                    stack.enter_context(fault)
                    self.lasting, harm = True, harm_to(self.cluster.layout, node, harm, self.harms)
            except (NodeGone, OSError, SqlError) as error:
                if not self.harms:
                    raise
                self._note(f"an earlier fault has removed the target: {error}")
            site = self.cluster.layout.site_of(node) if "zones" in kind.needs else [node]
            for hit in self.nodes if name == "cold-start" else site:
                self.harms[hit] = self.harms.get(hit, Harm.NONE) | harm

    def _must_serve(self) -> bool:
        return all(must_serve(self.cluster.layout, primary, self.harms) for primary in self.possible_primaries)

    def _judge_service(self, kind: Kind, server: int, attended: bool) -> None:
        primary_is_lost = self.harms.get(self.cluster.primary()) == Harm.ALL
        hold_s = REACTION_S if self.lasting and (primary_is_lost or LONG in self.draw.words) else kind.hold_s
        self._watch(lambda: self.clients.served[-1].timeline > server, hold_s)
        if not self.lasting or self._must_serve():
            self._require_service("while the fault lasted" if self.lasting else "after the fault")
            return
        since = time.time()
        self._watch(lambda: self.clients.serving(since) or not (self.status and self.samples[-1].available),
                    judge.NOTICE_S + 5)
        if not self._is_served(ADVICE_S) and attended:
            self._follow_advice()

    def _break_and_repair(self) -> None:
        with ExitStack() as stack:
            for count, (name, role) in enumerate(self.draw.faults, 1):
                server = self.clients.served[-1].timeline
                self._inject(stack, name, role)
                if (last := count == len(self.kinds)) or AT_ONCE not in self.draw.words:
                    self._judge_service(FAULTS[name], server, last and UNATTENDED not in self.draw.words)
            self._note("ending the faults")
        self.lasting, self.unblocked = False, time.time()
        self._require_service("after all faults had ended")

    def _wait_redundant(self) -> None:
        since = time.time()

        def whole() -> bool:
            self._restore_members()
            return not self.cluster.defect(since - 1)
        if not self._watch(whole, self.deadline_s, 0.5) and (defect := self.cluster.defect(since)):
            raise Finding(defect)
        self._note("redundancy has returned")

    def _judge_records(self, start: float, broken: float) -> Iterator[str]:
        commits, end = self.clients.commits[:], time.time()
        present = set(map(int, (self.cluster.sql(self.cluster.engine.ids)[0][0] or "0").split(",")))
        yield from judge.rows(commits, present, self.cluster.remedies)
        own = [commit for commit in commits if commit.acknowledged >= start]
        if must_keep_primary(self.cluster.layout, self.primary, self.harms):
            yield from judge.undisturbed(own, start, end)
        if not self._has_promoted() and not any(kind.planned for kind in self.kinds):
            self.unplanned = judge.failovers(own)
        # On shared disks, no other node sees how long a server has run without its cluster layer.
        unobserved = self.cluster.layout.shared and self.kinds[0].harm in Harm.CLUSTER
        timed = not (self.kinds[0].untimed or unobserved)
        if len(self.unplanned) == len(self.kinds) == 1 and self._must_serve() and timed:
            failover, status = self.unplanned[0], self.cluster.world.cluster.ask(own[-1].node, "status")
            isolated = self.cluster.layout.shared and Harm.CLUSTER in self.kinds[0].harm
            unobserved_s = max(0, failover.last.acknowledged - broken) if isolated else 0
            yield from judge.outage(failover, status["last"], unobserved_s)

    def play(self) -> Iterator[str]:
        """Yields the findings that leave the cluster usable, and raises the others."""
        histories = [HISTORIES[word] for word in self.draw.words if word in HISTORIES]
        with ExitStack() as past:
            for history in histories:
                past.enter_context(history.begin(self.cluster))
                self.cluster.wait_whole()
            start = self.clients.commits[-1].acknowledged
            with ExitStack() as load:
                for word in filter(WORKLOADS.__contains__, self.draw.words):
                    load.enter_context(WORKLOADS[word].begin(self.cluster))
                broken = time.time()
                self._break_and_repair()
            self._wait_redundant()
            yield from self._judge_records(start, broken)
        if histories:
            self.cluster.wait_whole()
