/* arguments.h - the command-line options of holdfastd, for its parser, help and man page. */
#ifndef HF_DAEMON_ARGUMENTS_H
#define HF_DAEMON_ARGUMENTS_H

#include "daemon/control/control.h"
#include "daemon/join/node_file.h"

#define HF_DAEMON_WATCHDOG "/dev/watchdog"

/* X(letter, "name", "VALUE", "what it is", "default") */
#define HF_DAEMON_ARGUMENTS(X)                                                                     \
    X('s', "state", "DIR", "directory that stores the cluster state", HF_DAEMON_STATE)             \
    X('c', "socket", "PATH", "control socket", HF_CONTROL_SOCKET)                                  \
    X('n', "node", "PATH", "node identity file", HF_NODE_FILE_PATH)                                \
    X('w', "watchdog", "PATH", "watchdog device, or \"\" for none", HF_DAEMON_WATCHDOG)

#endif
