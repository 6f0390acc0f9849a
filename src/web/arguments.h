/*
 * arguments.h - what holdfast-web takes on its command line: one table for its parser, its help and
 * its man page.
 */
#ifndef HF_WEB_ARGUMENTS_H
#define HF_WEB_ARGUMENTS_H

#include "web/address.h"
#include "web/settings.h"

#define HF_WEB_STATE "/var/lib/holdfast-web"
#define HF_WEB_SOCKET_PATH "/run/holdfast/control.sock"
#define HF_WEB_PROGRAM "bin/holdfast"
#define HF_WEB_CONSOLE "share/holdfast/console"

/* X(letter, "name", "VALUE", "what it is", "default") */
#define HF_WEB_ARGUMENTS(X)                                                                        \
    X('f', "settings", "PATH", "configuration file", HF_WEB_SETTINGS)                              \
    X('s', "state", "DIR", "directory for the certificate and its key", HF_WEB_STATE)              \
    X('r', "run", "DIR", "runtime directory", HF_WEB_RUN)                                          \
    X('c', "socket", "PATH", "holdfastd's control socket", HF_WEB_SOCKET_PATH)                     \
    X('p', "program", "PATH", "path of the holdfast command", "PREFIX/" HF_WEB_PROGRAM)            \
    X('d', "console", "DIR", "directory of the console's files", "PREFIX/" HF_WEB_CONSOLE)

#endif
