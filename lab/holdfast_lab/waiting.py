"""Wait for a condition, with a deadline. Nothing in the lab sleeps and hopes.

Who looks leaves the processors to what he waits for: a look that starts programs in nodes comes less often than one
that reads a file.

Failure: DeadlineMissed says what was waited for, how long, and what the last look saw.
"""

import time

FIRST_PAUSE_S = 0.005
LONGEST_PAUSE_S = 0.05
REST = 4            # times as long as the look took
LONGEST_REST_S = 1.0


class DeadlineMissed(Exception):
    """The condition did not come true in time."""


def wait_until(predicate, deadline_s, what, rest=REST):
    """Return the first true value of predicate(); raise DeadlineMissed after deadline_s. rest=0: a look that takes
    long only waits."""
    end = time.monotonic() + deadline_s
    pause = FIRST_PAUSE_S
    while True:
        begin = time.monotonic()
        value = predicate()
        if value:
            return value
        now = time.monotonic()
        if now >= end:
            raise DeadlineMissed(f"{what}: not within {deadline_s} s (last look: {value!r})")
        time.sleep(max(pause, min(rest * (now - begin), LONGEST_REST_S, end - now)))
        pause = min(pause * 1.5, LONGEST_PAUSE_S)
