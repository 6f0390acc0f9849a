/*
 * roles.c - authorizes commands and monitors the roles file.
 *
 * The file is read before access is granted, and every few seconds. Changes are logged and
 * reported. `holdfast inspect roles -` checks that the groups exist, because a directory service
 * can hang. If it fails, no group is reported as missing.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "daemon/words/reply.h"

#define PROGRAM_MS 15000u
#define READ_S 5u
#define MISSING_S 10u /* lookup interval while a group is missing */
#define FOUND_S 300u  /* normal lookup interval */

struct hf_roles_watch {
    struct hf_host *host;
    struct hf_roles roles;
    struct hf_task *program;
    unsigned seconds;
    unsigned lookup_in_s; /* 0 = at once */
    char missing[256];    /* groups */
};

static void set_missing(struct hf_roles_watch *watch, const char *groups)
{
    if (strncmp(watch->missing, groups, sizeof(watch->missing) - 1) != 0)
        hf_report_changed(watch->host);
    (void)snprintf(watch->missing, sizeof(watch->missing), "%s", groups);
}

static void ended(void *user, int status, const char *output)
{
    struct hf_roles_watch *watch = user;
    json_t *answer = hf_task_json(status, output);
    const char *missing = json_string_value(json_object_get(answer, "missing"));

    if (watch->lookup_in_s) /* 0 if the file changed during the lookup */
        set_missing(watch, missing ? missing : "");
    if (watch->lookup_in_s && watch->missing[0])
        watch->lookup_in_s = MISSING_S;
    json_decref(answer);
}

static bool is_default(const struct hf_roles *roles)
{
    return roles->count == 1 && roles->given[0].role == HF_ROLE_ADMINISTER &&
           strcmp(roles->given[0].group, HF_ROLES_GROUP) == 0;
}

static void start_lookup(struct hf_roles_watch *watch)
{
    watch->lookup_in_s = FOUND_S;
    if (watch->roles.count > 0 && !is_default(&watch->roles))
        hf_host_run(watch->host, &watch->program,
                    &(struct hf_task_options){.argv = HF_ARGV("holdfast", "inspect", "roles", "-"),
                                              .timeout_ms = PROGRAM_MS,
                                              .done = ended,
                                              .user = watch});
}

static void log_roles(const struct hf_roles *roles)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    for (unsigned g = 0; g < roles->count; g++)
        hf_strbuf_addf(&text, ", %s: %s", hf_role_word(roles->given[g].role),
                       roles->given[g].group);
    hf_log("the roles on this node are now: administer: root%s", text.data);
    if (roles->fault.text[0])
        hf_log_warning("%s", roles->fault.text);
}

static void read_file(struct hf_roles_watch *watch)
{
    struct hf_roles now;
    hf_roles_read(HF_ROLES_PATH, HF_ROLES_GROUP, &now);
    if (hf_roles_sum(&now) != hf_roles_sum(&watch->roles) ||
        strcmp(now.fault.text, watch->roles.fault.text) != 0) {
        watch->roles = now;
        watch->missing[0] = '\0';
        watch->lookup_in_s = 0;
        log_roles(&now);
        hf_report_changed(watch->host);
    }
}

static void on_tick(struct hf_host *host)
{
    struct hf_roles_watch *watch = HF_STATE(host, roles);
    if (watch->seconds++ % READ_S == 0)
        read_file(watch);
    if (watch->program)
        return;
    if (watch->lookup_in_s)
        watch->lookup_in_s--;
    else
        start_lookup(watch);
}

static json_t *roles_json(const struct hf_roles_watch *watch)
{
    return json_pack("{s:I, s:o, s:o}", "sum", (json_int_t)(hf_roles_sum(&watch->roles) >> 1),
                     "fault", hf_control_text(watch->roles.fault.text), "missing",
                     hf_control_text(watch->missing));
}

static json_t *check_role(struct hf_host *host, uint64_t connection,
                          const struct hf_control_request *request)
{
    enum hf_user_role has = hf_control_role(host->control, connection);
    enum hf_user_role needed = hf_control_needs(request);
    const char *user = hf_control_user(host->control, connection);
    char hint[256];
    if (has >= needed)
        return NULL;
    hf_log_warning("permission denied for %s: %s requires the role %s", user,
                   hf_control_verb_word(request->verb), hf_role_word(needed));
    (void)snprintf(
        hint, sizeof(hint),
        "Use sudo, or ask root to assign the role to one of your groups in " HF_ROLES_PATH
        ". `holdfast inspect roles` lists the assignments.");
    return hf_control_errorf(
        "not-permitted", hint,
        "%s has the role %s on %s, but this command requires the role %s. Nothing was changed",
        user, hf_role_word(has), host->node.name, hf_role_word(needed));
}

/* Uses this node's current roles, because its own report does not arrive without Corosync. */
static void on_warn(struct hf_host *host, json_t *warnings)
{
    struct hf_roles_watch *watch = HF_STATE(host, roles);
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    const char *names[HF_NODES_MAX];
    const json_t *reports[HF_NODES_MAX];
    json_t *own = roles_json(watch);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        bool self = n + 1 == host->node.id;
        names[n] = self ? host->node.name : spec->nodes[n].name;
        reports[n] = self          ? own
                     : names[n][0] ? json_object_get(hf_report_all(host)[n], "roles")
                                   : NULL;
    }
    hf_warn_roles(warnings, names, reports);
    json_decref(own);
}

/* This must be the first intercept in modules.def. */
static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    (void)json;
    struct hf_roles_watch *watch = HF_STATE(host, roles);
    json_t *refusal = check_role(host, connection, request);
    if (refusal)
        hf_host_answer(host, connection, refusal);
    else if (request->verb == HF_CONTROL_STATUS)
        read_file(watch);
    return refusal != NULL;
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_roles_watch *watch = HF_STATE(host, roles);
    (void)json_object_set_new(report, "roles", roles_json(watch));
}

static int on_open(struct hf_host *host)
{
    struct hf_roles_watch *watch = HF_STATE(host, roles);
    hf_roles_parse("", HF_ROLES_PATH, HF_ROLES_GROUP, &watch->roles);
    return 0;
}

const struct hf_module hf_roles_module = {
    .size = sizeof(struct hf_roles_watch),
    .open = on_open,
    .tick = on_tick,
    .report = on_report,
    .warn = on_warn,
    .intercept = on_intercept,
};
