/*
 * roles.h - what a person may do, and the file that gives that to groups of this node:
 *
 *     view: monitoring, "domain users"
 *     operate: on-call
 *     administer: dba
 *
 * Each role has all of those before it. Root administers, and so does the group holdfast unless the
 * file names it. A line with a fault gives nothing; a file that others than root could write gives
 * nothing at all. With any fault holdfast has only what a sound line gives it: the faulty one may
 * be what was to lower it.
 */
#ifndef HF_DAEMON_CONTROL_ROLES_H
#define HF_DAEMON_CONTROL_ROLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#define HF_ROLES_PATH "/etc/holdfast/roles"
#define HF_ROLES_GROUP "holdfast"
#define HF_ROLES_WEB_USER "holdfast-web" /* may view, whatever the file says */
#define HF_ROLES_GROUPS_MAX 64u
#define HF_ROLES_FILE_MAX 16384u

enum hf_user_role { HF_ROLE_NONE, HF_ROLE_VIEW, HF_ROLE_OPERATE, HF_ROLE_ADMINISTER, HF_ROLES };

struct hf_roles {
    unsigned count;
    struct hf_role_given {
        char group[128];
        enum hf_user_role role;
    } given[HF_ROLES_GROUPS_MAX + 1];
    struct hf_error fault; /* all of them, and what follows; "" = none */
    bool closed;           /* this process may not read the file: nothing is known */
};

const char *hf_role_word(enum hf_user_role role);
enum hf_user_role hf_role_find(const char *word); /* HF_ROLE_NONE: there is no such */

/* path: for the text of a fault. group: who administers unless the text says otherwise. */
void hf_roles_parse(const char *text, const char *path, const char *group, struct hf_roles *ret);

/* No file is as an empty one. Asks no directory service. */
void hf_roles_read(const char *path, const char *group, struct hf_roles *ret);

/* The same for two that give the same, in whatever order and however often they say it. */
uint64_t hf_roles_sum(const struct hf_roles *roles);

/* Differs after each change of the file or of its rights. */
uint64_t hf_roles_stamp(const char *path);

#endif
