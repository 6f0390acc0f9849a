"""The faults that a round with two regions can draw. Most faults of a node are those of a single cluster."""

from dataclasses import replace

from ..expectation import Harm
from ..faults import FAULTS as ONE_CLUSTER
from ..faults import REACTION_S, Kind
from ..timings import Cause
from .cluster import REGION_OF
from support import faults

# The role of a whole region, and the roles of its nodes.
SIDES = {"active": ("primary", "replica"), "standby": ("leader", "follower")}
REGION = " ".join(SIDES)
NODE = "primary replica leader follower"
ANY = f"primary leader {REGION}"

# These are injected once, with any node of the region.
LINK = {
    "link-cut": replace(ONE_CLUSTER["site-isolation"], harm=Harm.NONE, roles="standby"),
    "cannot-connect": Kind(lambda c, n: faults.site_cannot_connect(c.lab, REGION_OF[n], c.engine.port), Harm.NONE,
                           Cause.LINK, REGION),
}
POWER = {
    "region-loss": replace(ONE_CLUSTER["site-loss"], roles=REGION),
    "region-reset": replace(ONE_CLUSTER["site-reset"], roles=REGION),
}
# These are injected on each victim.
NO_DAEMON = {
    "dead-holdfastd": Kind(lambda c, n: faults.daemon_down(c.lab, n), Harm.MANAGER, Cause.DAEMON, ANY, REACTION_S),
    "frozen-holdfastd": Kind(lambda c, n: faults.daemon_hung(c.lab, n), Harm.MANAGER, Cause.DAEMON, ANY, REACTION_S),
}
LOCAL = {
    **NO_DAEMON,
    **{name: replace(ONE_CLUSTER[name], roles=ANY) for name in ("stop-corosync", "kill-holdfastd")},
    **{name: replace(ONE_CLUSTER[name], roles=NODE) for name in ("power-cut", "kill-server")},
    **{name: replace(ONE_CLUSTER[name], roles="primary leader")
       for name in ("reset", "freeze", "partition", "hung-server")},
}
FAULTS = LINK | POWER | LOCAL
SEPARATING = ("link-cut", "region-loss")
