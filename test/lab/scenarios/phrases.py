"""Holdfast messages that scenarios match because no code or JSON field reports the same fact.

Update an entry when you reword its message. The prompts of `holdfast setup` are in setup.py.
"""

# Daemon log
WATCHING = "msgbox: watching the heartbeat"                         # src/daemon/modules/logging
WATCHING_GENERATION = WATCHING + " of db1, generation {}:"          # src/daemon/modules/logging
NETWORK_SILENT = "but no host responds"                             # src/daemon/steps/reply.c
EXIT_WAITS_FOR_ALERT = "waiting for an alert"                       # src/daemon/modules/alerts
EXIT_REQUESTED = "received a stop request"                          # src/daemon/modules/shutdown
EXIT_AFTER_REMOVAL = "stopping: db3 was removed"                    # src/daemon/execute.c

# History
RESET_STOP_FAILED = "reset by its watchdog: an instance could not be stopped"    # src/daemon/modules/watchdog
RESET_DAEMON_STALLED = "reset by its watchdog: holdfastd stalled"    # src/daemon/modules/watchdog

# Command output
MEMBER_LOST = "nodes down: db1"                                     # src/replay/words.c
REQUEST_NOT_ACCEPTED = "did not acknowledge the request"            # src/daemon/modules/facts/ask.c
NO_PATH_QUEUEING = "does not queue I/O"                             # src/validate/rules_storage.c
FAILOVER_NEEDS_UPGRADE = "is installed on every possible owner"     # src/cli/plan/admit_words.c
