/*
 * apparmor.h - finds the directories that an AppArmor profile denies to a database server.
 *
 * Holdfast never changes a profile. Each finding is one line with the command that adds the rules.
 * Nothing is reported for a server that is not confined, or whose profile only logs denials.
 */
#ifndef HF_DRIVER_SERVER_APPARMOR_H
#define HF_DRIVER_SERVER_APPARMOR_H

#include "base/strbuf.h"
#include "driver/driver.h"

struct hf_apparmor {
    char profile[128]; /* "" = no profile is enforced */
    const char *user;  /* borrowed */
};

/* Runs the program with --version, and reads the profile that the kernel attached to it. */
struct hf_apparmor hf_apparmor_find(const char *program, const char *user, uint64_t until_ms);

/* The same for the request's server. */
struct hf_apparmor hf_apparmor_of(const struct hf_driver_request *request, uint64_t until_ms);

/* Reports the directories without which the server cannot start. for_people adds the command, for
 * which a driver's reply is too short, and warnings about further disks. */
void hf_apparmor_check_server(const struct hf_apparmor *apparmor,
                              const struct hf_driver_request *request, bool for_people,
                              struct hf_strbuf *out);

/* Reports another directory as a warning. `what` names it for people. */
void hf_apparmor_check_directory(const struct hf_apparmor *apparmor, const char *what,
                                 const char *directory, struct hf_strbuf *out);

/* Reports the directories in which backups are restored, as warnings. scratch may be "". */
void hf_apparmor_check_restores(const struct hf_driver_request *request, const char *scratch,
                                uint64_t until_ms, struct hf_strbuf *out);

#endif
