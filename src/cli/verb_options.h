/* verb_options.h - help for the options that several commands in verbs.def share. */
#ifndef HF_CLI_VERB_OPTIONS_H
#define HF_CLI_VERB_OPTIONS_H

#include "cli/verbs.h"

#define OPTIONS(...) ((const struct hf_verb_option[]){__VA_ARGS__, {0}})

#define JSON_DATA                                                                                  \
    {                                                                                              \
        "--json", NULL, NULL, "print the result as JSON"                                           \
    }
#define PREVIEW                                                                                    \
    {                                                                                              \
        "--dry-run", NULL, NULL, "show the effect without changing anything"                       \
    }
#define IF_NEEDED(condition)                                                                       \
    {                                                                                              \
        "--if-needed", NULL, NULL, "succeed instead of failing if " condition                      \
    }
#define ALSO_PUBLIC                                                                                \
    {                                                                                              \
        "--public", NULL, NULL, "also allow the new node to join over the public network"          \
    }
#define ONLY_INSTANCE                                                                              \
    {                                                                                              \
        "--instance", NULL, "INSTANCE", "show only this instance"                                  \
    }
#define WAITING                                                                                    \
    {"--no-wait", NULL, NULL, "return as soon as the cluster accepts the command"},                \
    {                                                                                              \
        "--timeout", NULL, "S",                                                                    \
            "wait at most S seconds (default 120), then exit with 6; the operation continues"      \
    }

/* The help for an override lists every check that it skips, as docs/how-to/automate.md does.
 */
#define FORCE(conditions)                                                                          \
    {                                                                                              \
        "--force", "-f", NULL,                                                                     \
            "proceed even if " conditions                                                          \
            "fewer than a majority of the configured nodes are up (the change can then be lost "   \
            "if the whole cluster stops)"                                                          \
    }
#define CWD_ON_DISK "your working directory is on the instance's disk (your shell is killed); "
#define TARGET_UNFIT "the target replica has paused WAL replay or lacks a failover slot; "
#define POOLER_FAILS "a connection pooler cannot be paused; "
#define APPLY_FAILS                                                                                \
    "a disk is missing or belongs to something else; the configuration fails a test on an "        \
    "instance's possible owners; a node cannot write to a new backup repository; "
#define FORCE_APPLY FORCE(APPLY_FAILS "or if ")
#define START_FAILS                                                                                \
    "the database is not expected to start again, has data outside its shared disks, or needs "    \
    "something that the target node lacks, such as a certificate that clients accept; "
#define ANYWAY                                                                                     \
    {                                                                                              \
        "--anyway", NULL, NULL, "proceed even if " POOLER_FAILS "its clients may get errors"       \
    }
#define ADMITTED                                                                                   \
    {"--yes", "-y", NULL, "proceed without a prompt even if the change reduces fault tolerance"},  \
    {                                                                                              \
        "--override-survive", NULL, NULL,                                                          \
            "proceed even if the change reduces fault tolerance and violates policy.survive; "     \
            "holdfastd logs the override"                                                          \
    }

#define SETTING_UP                                                                                 \
    {"--node", NULL, "NAME", "this node's name in the cluster"},                                   \
        {"--public", NULL, "ADDRESS",                                                              \
         "this node's IP address or host name in the public network"},                             \
        {"--private", NULL, "ADDRESS",                                                             \
         "this node's IP address or host name in the private network, if any"},                    \
        {"--timeout", NULL, "S", "wait at most S seconds for the node to be up (default 60)"},     \
        IF_NEEDED("this host already has these names and addresses; start its cluster services "   \
                  "if they are stopped"),                                                          \
        PREVIEW, JSON_DATA,                                                                        \
    {                                                                                              \
        "--force", NULL, NULL,                                                                     \
            "proceed even if this host has a Holdfast or Corosync configuration; it is replaced"   \
    }

#define MOVING(more)                                                                               \
    WAITING, FORCE(START_FAILS CWD_ON_DISK POOLER_FAILS more "or if "), ADMITTED, ANYWAY, PREVIEW, \
        JSON_DATA
#define MOVE_OPTIONS                                                                               \
    OPTIONS(IF_NEEDED("the instance is already online on NODE"), MOVING(TARGET_UNFIT))
#define RESTORE_POINT_OPTIONS                                                                      \
    OPTIONS({"--only", NULL, "LIST", "include only these instances (comma-separated)"}, PREVIEW,   \
            JSON_DATA)
#define RESTORE_POINTS_OPTIONS                                                                     \
    OPTIONS({"--count", "-n", "N", "show the last N restore points (default 20)"},                 \
            {"--file", NULL, "FILE",                                                               \
             "read this configuration file, so that no running cluster is required"},              \
            JSON_DATA)

#define REBUILD_OPTIONS                                                                            \
    OPTIONS({"--yes", "-y", NULL,                                                                  \
             "proceed without a prompt even if the data may contain commits that exist nowhere "   \
             "else; the other site is not known to be running; commits will block during the "     \
             "rebuild (replicas.required); or if this is the only synchronized replica"},          \
            {"--dry-run", NULL, NULL, "show what would be discarded, without changing anything"},  \
            WAITING, FORCE(CWD_ON_DISK "or if "), JSON_DATA)

#endif
