/*
 * roles_watch.c - follows the file of roles.
 *
 * Happy path: it is read before a right is given, and every few seconds; a change is logged and
 * told to the other nodes. Whether its groups exist is asked of a program (`holdfast inspect roles
 * -`), for a directory service may hang. Failure modes: that program does not answer -> no group is
 * said to be missing.
 */
#include "daemon/roles_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/daemon.h"
#include "daemon/gather/program.h"
#include "daemon/words/reply.h"

#define PROGRAM_MS 15000u
#define READ_S 5u
#define MISSING_S 10u /* until groups are looked up again, while one is missing */
#define FOUND_S 300u  /* and else */

struct hf_roles_watch {
    struct hf_daemon *daemon;
    struct hf_roles roles;
    struct hf_gather_program *program;
    bool asking;
    unsigned seconds;
    unsigned ask_in_s; /* 0 = at once */
    char missing[256]; /* groups */
};

static void set_missing(struct hf_roles_watch *watch, const char *groups)
{
    if (strncmp(watch->missing, groups, sizeof(watch->missing) - 1) != 0)
        hf_notes_news(watch->daemon->notes);
    (void)snprintf(watch->missing, sizeof(watch->missing), "%s", groups);
}

static void ended(void *user, const struct hf_strbuf *out, const char *why)
{
    struct hf_roles_watch *watch = user;
    json_t *answer = why ? NULL : json_loadb(out->data, out->length, 0, NULL);
    const char *missing = json_string_value(json_object_get(answer, "missing"));
    watch->asking = false;
    if (watch->ask_in_s) /* else the file has changed meanwhile */
        set_missing(watch, missing ? missing : "");
    if (watch->ask_in_s && watch->missing[0])
        watch->ask_in_s = MISSING_S;
    json_decref(answer);
}

static void gone(void *user)
{
    struct hf_roles_watch *watch = user;
    watch->program = NULL;
}

static bool is_default(const struct hf_roles *roles)
{
    return roles->count == 1 && roles->given[0].role == HF_ROLE_ADMINISTER &&
           strcmp(roles->given[0].group, HF_ROLES_GROUP) == 0;
}

static void ask(struct hf_roles_watch *watch)
{
    const char *const argv[] = {hf_daemon_program(), "inspect", "roles", "-", NULL};
    watch->ask_in_s = FOUND_S;
    watch->asking = watch->roles.count > 0 && !is_default(&watch->roles) &&
                    hf_gather_program_start(&watch->daemon->loop, argv, "", PROGRAM_MS, ended, gone,
                                            watch, &watch->program) == 0;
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
        hf_log("%s", roles->fault.text);
}

void hf_roles_watch_follow_file(struct hf_roles_watch *watch)
{
    struct hf_roles now;
    hf_roles_read(HF_ROLES_PATH, HF_ROLES_GROUP, &now);
    if (hf_roles_sum(&now) != hf_roles_sum(&watch->roles) ||
        strcmp(now.fault.text, watch->roles.fault.text) != 0) {
        watch->roles = now;
        watch->missing[0] = '\0';
        watch->ask_in_s = 0;
        log_roles(&now);
        hf_notes_news(watch->daemon->notes);
    }
}

void hf_roles_watch_follow(struct hf_roles_watch *watch)
{
    if (watch->seconds++ % READ_S == 0)
        hf_roles_watch_follow_file(watch);
    if (watch->asking || watch->program)
        return;
    if (watch->ask_in_s)
        watch->ask_in_s--;
    else
        ask(watch);
}

json_t *hf_roles_watch_json(const struct hf_roles_watch *watch)
{
    return json_pack("{s:I, s:o, s:o}", "sum", (json_int_t)(hf_roles_sum(&watch->roles) >> 1),
                     "fault", hf_control_text(watch->roles.fault.text), "missing",
                     hf_control_text(watch->missing));
}

struct hf_roles_watch *hf_roles_watch_new(struct hf_daemon *daemon)
{
    struct hf_roles_watch *watch = calloc(1, sizeof(*watch));
    if (!watch)
        return NULL;
    watch->daemon = daemon;
    hf_roles_parse("", HF_ROLES_PATH, HF_ROLES_GROUP, &watch->roles);
    return watch;
}

void hf_roles_watch_free(struct hf_roles_watch *watch)
{
    if (watch)
        hf_gather_program_cancel(watch->program);
    free(watch);
}
