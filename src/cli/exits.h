/*
 * exits.h - the exit codes of holdfast, the one table that code, help and
 * docs/reference/commands.md share.
 */
#ifndef HF_CLI_EXITS_H
#define HF_CLI_EXITS_H

/* X(CODE, number, "meaning") */
#define HF_EXITS(X)                                                                                \
    X(OK, 0, "success")                                                                            \
    X(REFUSED, 1, "the command was refused or failed")                                             \
    X(USAGE, 2, "the command line is invalid")                                                     \
    X(UNREACHABLE, 3, "holdfastd is not responding on this node")                                  \
    X(NOT_PERMITTED, 4, "permission denied: the command requires a higher role")                   \
    X(NO_QUORUM, 5, "there is no quorum, or too few nodes are up to store the change")             \
    X(TIMED_OUT, 6, "the command timed out; the operation may still be running")                   \
    X(FILE, 7, "a file is invalid or unreadable; nothing was changed")                             \
    X(NOT_CARRIED, 8,                                                                              \
      "plan: the cluster lacks capacity or quorum, now or after a failure that it must tolerate")  \
    X(CHECK_FAILED, 9, "validate: at least one check failed")                                      \
    X(NOT_CONFIRMED, 10,                                                                           \
      "possible data loss or reduced fault tolerance was not confirmed; nothing was changed")      \
    X(RULE, 11,                                                                                    \
      "the change would violate policy.survive (failures to tolerate); nothing was changed")       \
    X(DRILL_FAILED, 12, "drill: a scenario failed")                                                \
    X(DIFFERENT, 13, "config diff: the configurations differ")                                     \
    X(NOT_NOW, 14, "upgrade-check: the node should not be taken out of service now")

enum hf_exit {
#define HF_EXIT_ENUM(code, number, meaning) HF_EXIT_##code = number,
    HF_EXITS(HF_EXIT_ENUM)
#undef HF_EXIT_ENUM
};

#endif
