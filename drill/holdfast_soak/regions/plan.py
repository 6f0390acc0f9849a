"""Draws the rounds for two regions from the seed. The words of a draw are steps, which are played in order."""

import random
from collections.abc import Iterable, Iterator

from ..plan import AT_ONCE, LONG, Draw
from .faults import FAULTS, LINK, LOCAL, POWER, SIDES

PROMOTE = "promote"         # at the standby, with the loss that the command states
SWITCHOVER = "switchover"
AT_OFFER = "at-offer"       # as AT_ONCE after a switchover, but the fault waits until the region is demoted
RECONNECT = "reconnect"     # ends link-cut and region-loss, and leaves the other faults in effect
FAILBACK = "failback"       # after the repair, a switchover to the region that had the primary at first
BULK = "bulk"
STEPS = (PROMOTE, SWITCHOVER, AT_ONCE, AT_OFFER, RECONNECT, LONG, FAILBACK, BULK)
WORDS = (*FAULTS, *(role for side, roles in SIDES.items() for role in (side, *roles)), *STEPS)
SEPARATIONS = ("link-cut/standby", "region-loss/active")
# Combinations that chance would rarely produce.
INCIDENTS = (
    "stop-corosync/active+link-cut/standby+promote+reconnect",
    "stop-corosync/active+cannot-connect/active+link-cut/standby+promote+reconnect",
    "dead-holdfastd/active+link-cut/standby+promote+reconnect", "dead-holdfastd/leader+region-loss/active+promote",
    "link-cut/standby+promote+region-reset/active+long", "region-loss/standby+region-reset/active",
    "region-loss/standby+power-cut/primary", "cannot-connect/active+long+switchover",
    "switchover+at-once+region-loss/standby", "switchover+at-offer+region-loss/active+promote",
)


def _words(names: Iterable[str], side: str = "") -> list[str]:
    return [f"{name}/{role}" for name in names for role in FAULTS[name].roles.split()
            if not side or role in (side, *SIDES[side])]


def objection(draw: Draw) -> str | None:
    """Why the draw cannot be played or judged."""
    words, faults = draw.words, _words(FAULTS)
    if unknown := [word for word in words if word not in (*faults, *STEPS)]:
        return f"{unknown[0]} is neither a step nor a fault with one of its roles"
    if len(set(words)) < len(words) or BULK in words[1:] or FAILBACK in words[:-1]:
        return f"each word may appear once, {BULK} only first, and {FAILBACK} only last"
    for side in SIDES:
        power = [word in _words(POWER) for word in words if word in _words(LOCAL | POWER, side)]
        if len(power) > 1 and power != [False, True]:
            return "a region may have one fault of its nodes, and then one power failure"
    for at, word in enumerate(words):
        before, following = set(words[:at]), "".join(words[at + 1:at + 2])
        if word in (AT_ONCE, AT_OFFER) and not (words[at - 1:at] == [SWITCHOVER] and following in faults):
            return f"{word} must be between {SWITCHOVER} and a fault"
        if word == PROMOTE and (not before & {*SEPARATIONS} or RECONNECT in before):
            return f"{word} needs {' or '.join(SEPARATIONS)}"
        side = {PROMOTE: "standby", SWITCHOVER: "active"}.get(word, "")
        if side and before & {PROMOTE, *(f"{name}/{side}" for name in (*LOCAL, "region-loss"))}:
            return f"{word} needs a working cluster in the {side} region, and no earlier promotion"
    return None


def _maybe(dice: random.Random, chance: float, words: list[str]) -> list[str]:
    return [dice.choice(words)] if dice.random() < chance else []


def _faults(dice: random.Random) -> list[str]:
    return [word for chance, words in ((0.6, _words(LOCAL, "active")), (0.5, _words(LOCAL, "standby")),
                                       (0.3, _words(POWER))) for word in _maybe(dice, chance, words)]


def _disturbance(dice: random.Random) -> list[str]:
    words = [dice.choice([*_words(LINK), "region-loss/standby"]), *_faults(dice)]
    return dice.sample(words, len(words)) + _maybe(dice, 0.4, [LONG])


def _disaster(dice: random.Random) -> list[str]:
    words = [dice.choice([*SEPARATIONS, "link-cut/standby"]), PROMOTE]
    for word in _faults(dice) + _maybe(dice, 0.5, _words(["cannot-connect"])):
        words.insert(dice.randint(0, len(words)), word)
    return words + _maybe(dice, 0.8, [RECONNECT]) + _maybe(dice, 0.3, [FAILBACK])


def _switchover(dice: random.Random) -> list[str]:
    fault = dice.choice(_words(dice.choice((LINK | POWER, LOCAL, LOCAL))))
    return dice.choice(([fault, SWITCHOVER], [SWITCHOVER, fault], [SWITCHOVER, AT_ONCE, fault],
                        [SWITCHOVER, AT_OFFER, fault])) + _maybe(dice, 0.2, [FAILBACK])


def _incident(dice: random.Random) -> list[str]:
    return dice.choice(INCIDENTS).split("+")


def draws(seed: int) -> Iterator[Draw]:
    """Every six rounds have each kind of round."""
    dice, deck = random.Random(seed), (_disturbance, _disaster, _disaster, _switchover, _switchover, _incident)
    while True:
        for kind in dice.sample(deck, len(deck)):
            while objection(draw := Draw("+".join(_maybe(dice, 0.2, [BULK]) + kind(dice)))):
                pass
            yield draw
