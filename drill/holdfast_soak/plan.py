"""Draws the rounds from the seed, the engine, the kind of storage and the layout, and from nothing else.

A draw is written as words with plus signs between them: `power-cut/replica+storm+required-1`.
"""

import random
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass

from .certificates import MISTAKES
from .conditions import ARCHIVE_OUTAGE, HISTORIES, WORKLOADS
from .expectation import Harm
from .faults import FAULTS

ROLES = ("primary", "replica", "third", "others", "all")
AT_ONCE = "at-once"         # the second fault does not wait for the cluster's reaction to the first
LONG = "long"               # the faults outlast the cluster's timeouts, even if no client notices them
VERY_LONG = "very-long"     # the faults last until an alert is due
UNATTENDED = "unattended"   # nobody follows the advice of status, so service must return when the faults end
HURRIED = "hurried"         # each command that status recommends runs as soon as it appears
MODIFIERS = (AT_ONCE, LONG, VERY_LONG, UNATTENDED, HURRIED)
# Combinations that chance would rarely produce.
INCIDENTS = (
    "hung-holdfastd/primary+kill-server/primary+at-once", "replication-blocked/others+power-cut/primary+required-0",
    "power-cut/primary+root-password", "power-cut/primary+bulk", "power-cut/replica+storm+required-1+unattended",
    "cut-5s/replica+storm+required-1", "partition/primary+reset/primary+float+required-1+unattended",
    "partition/primary+stray-files", "end-senders/primary+expired-login", "kill-server/primary+role-settings",
    "replication-blocked/others+report+unattended", "none/primary+lock+bulk",
    "udp-blocked/primary+very-long", "power-cut/others+very-long", "hung-server/replica+hung-disk/primary+long",
    "power-cut/replica+restore/primary", "power-cut/primary+archive-outage", "rebuild/replica+reset/replica+at-once",
    "rebuild/replica+power-cut/primary+at-once", "drift/replica+kill-server/primary", "drift/others+power-cut/primary",
)


@dataclass(frozen=True)
class Draw:
    text: str

    @property
    def words(self) -> list[str]:
        return self.text.split("+")

    @property
    def faults(self) -> list[tuple[str, str]]:
        """Each with the role of its victims. Bad certificate files need no further fault."""
        faults = [one for one in self._with_roles if one not in self.mistakes]
        return faults or [("none", "primary")] * bool(self.mistakes)

    @property
    def mistakes(self) -> list[tuple[str, str]]:
        return [(name, role) for name, role in self._with_roles if name in MISTAKES]

    @property
    def _with_roles(self) -> list[tuple[str, str]]:
        return [(name, role) for name, _, role in (word.partition("/") for word in self.words) if role]

    def fits(self, setup: Set[str]) -> bool:
        """Whether all words are known and apply to this engine, kind of storage and layout."""
        if not self.faults or len(self.mistakes) > 1 or not all(_fits(word, setup) for word in self.words):
            return False
        if "report" in self.words and any(name == "drift" for name, _ in self.faults):
            return False        # The report blocks the applier, so the replica never gets the row that it is to lose.
        return ARCHIVE_OUTAGE not in self.words or not any(FAULTS[name].restores for name, _ in self.faults)


def round_names(texts: Sequence[str]) -> list[str]:
    """A round is named by its draw. A repetition gets a number, as in `reset/primary#2`."""
    return [f"{text}#{count + 1}" if (count := texts[:at].count(text)) else text for at, text in enumerate(texts)]


def setup_of(engine: str, storage: str, zones: bool = False, backups: bool = False,
             certificates: bool = False) -> set[str]:
    return {engine, storage, "zones" if zones else "one-site", "wal" if engine == "postgresql" else "binlog",
            "backups" if backups else "no-backups", "certificates" if certificates else "issued"}


def _fits(word: str, setup: Set[str]) -> bool:
    name, _, role = word.partition("/")
    if condition := (WORKLOADS | HISTORIES).get(word):
        return set(condition.needs.split()) <= setup
    if mistake := MISTAKES.get(name):
        return (set(mistake.needs.split()) <= setup and role in mistake.roles.split()
                and ("shared" not in setup or role == "primary"))
    if name not in FAULTS or role not in ROLES:
        return word in MODIFIERS
    needs_server = Harm.SERVER in FAULTS[name].harm and FAULTS[name].harm != Harm.ALL
    return set(FAULTS[name].needs.split()) <= setup and not (needs_server and "shared" in setup and role != "primary")


def _combine(dice: random.Random, first: str, singles: list[str], setup: Set[str]) -> Draw:
    words, (name, role) = [first], Draw(first).faults[0]
    if first in INCIDENTS or FAULTS[name].alone:
        return Draw(first)
    if role in ROLES[:3] and dice.random() < 0.2:
        words.append(dice.choice([single for single in singles for second, victim in Draw(single).faults
                                  if victim in ROLES[:3] and victim != role
                                  and not (FAULTS[second].alone or FAULTS[second].leads)]))
        words += [AT_ONCE] * dice.randrange(2)
    for table in (WORKLOADS, HISTORIES):
        if dice.random() < 0.4:
            words.append(dice.choice([word for word in table if Draw("+".join([*words, word])).fits(setup)]))
    administrator = dice.choice((UNATTENDED, HURRIED))
    return Draw("+".join(words + [word for word, odds in ((LONG, 0.2), (administrator, 0.4)) if dice.random() < odds]))


def _spoil(dice: random.Random, usual: Draw, setup: Set[str]) -> Draw:
    """Bad files come alone, before a fault that makes their node use them, or before any other round."""
    word = dice.choice([word for name in MISTAKES for role in ROLES if _fits(word := f"{name}/{role}", setup)])
    name, role = Draw(word).mistakes[0]
    node = "replica" if role == "others" else role
    then = ["", f"kill-holdfastd/{node}", f"stop-holdfastd/{node}", f"reset/{node}", f"kill-server/{node}"]
    if not MISTAKES[name].lapses:       # Clients that verify cannot use that node as the primary.
        then += ["power-cut/primary", "switchover/primary", *[usual.text] * 4]
    return Draw(f"{word}+{dice.choice(then)}".rstrip("+"))


def draws(seed: int, setup: Set[str]) -> Iterator[Draw]:
    """Every fault in each of its roles, and every incident, begins a round before any is repeated.

    With zones, each round begins with the fault of a site, and the other faults can follow.
    With the administrator's certificates, each round also has bad files, which can take the place of its faults.
    """
    dice = random.Random(seed)
    singles = [f"{name}/{role}" for name, kind in FAULTS.items() for role in kind.roles.split()
               if _fits(f"{name}/{role}", setup)]
    deck = singles + [incident for incident in INCIDENTS if Draw(incident).fits(setup)]
    if "zones" in setup:
        deck = [single for single in singles if "zones" in FAULTS[single.partition("/")[0]].needs]
    while True:
        for first in dice.sample(deck, len(deck)):
            draw = _combine(dice, first, singles, setup)
            yield _spoil(dice, draw, setup) if "certificates" in setup else draw
