/*
 * permit.c - the one place where a request is held against the role of who gives it.
 */
#include <stdio.h>

#include "daemon/daemon.h"
#include "daemon/status/warning.h"
#include "daemon/words/reply.h"

json_t *hf_permit_refuse(const struct hf_daemon *daemon, uint64_t connection,
                         const struct hf_control_request *request)
{
    enum hf_user_role has = hf_control_role(daemon->control, connection);
    enum hf_user_role needed = hf_control_needs(request);
    const char *user = hf_control_user(daemon->control, connection);
    char hint[256];
    if (has >= needed)
        return NULL;
    hf_log("%s is refused %s: it takes the role %s", user, hf_control_verb_word(request->verb),
           hf_role_word(needed));
    (void)snprintf(hint, sizeof(hint),
                   "Use sudo, or let root give it to one of your groups in " HF_ROLES_PATH
                   "; `holdfast inspect roles` shows who has which.");
    return hf_control_errorf("not-permitted", hint,
                             "%s has the role %s on %s; that takes the role %s. Nothing was done",
                             user, hf_role_word(has), daemon->node.name, hf_role_word(needed));
}

void hf_permit_status(const struct hf_daemon *daemon, uint64_t connection, json_t *status)
{
    struct hf_roles roles;
    (void)json_object_set_new(
        status, "you",
        json_pack("{s:o, s:s}", "name",
                  hf_control_text(hf_control_user(daemon->control, connection)), "role",
                  hf_role_word(hf_control_role(daemon->control, connection))));
    hf_roles_read(HF_ROLES_PATH, HF_ROLES_GROUP, &roles);
    if (roles.fault.text[0])
        hf_warning_hint(hf_warning(json_object_get(status, "warnings"), "roles-file", "on %s: %s",
                                   daemon->node.name, roles.fault.text),
                        "Correct it as root; it counts at once. holdfast inspect roles");
}
