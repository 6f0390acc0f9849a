#include "cli/verbs/roles.h"

#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "daemon/control/roles.h"

#define WAIT_MS 5000

/* False: there is no such group. */
static bool add_group(const struct hf_role_given *given, struct hf_strbuf *out)
{
    const struct group *group = getgrnam(given->group);
    size_t from = out->length;
    hf_strbuf_addf(out, "%-10s  group %s%s", hf_role_word(given->role), given->group,
                   group ? "" : ": there is no such group on this node");
    for (size_t m = 0; group && group->gr_mem[m]; m++)
        hf_strbuf_addf(out, "%s%s", m ? ", " : ": ", group->gr_mem[m]);
    if (hf_strbuf_ok(out))
        hf_encoding_clean(out->data + from);
    hf_strbuf_add(out, "\n");
    return group || strcmp(given->group, HF_ROLES_GROUP) == 0;
}

/* As the daemon sees it. */
static void add_own(struct hf_strbuf *out)
{
    struct hf_error error;
    json_t *request = json_pack("{s:s}", "verb", "status"), *reply = NULL;
    if (hf_control_stream(request, WAIT_MS, NULL, NULL, &reply, &error) == 0) {
        const json_t *you = json_object_get(json_object_get(reply, "data"), "you");
        if (you)
            hf_strbuf_addf(out, "\nYou are %s, with the role %s.\n", hf_json_text(you, "name"),
                           hf_json_text(you, "role"));
        else if (!hf_json_bool(reply, "ok"))
            hf_strbuf_addf(out, "\n%s.\n", hf_json_text(json_object_get(reply, "error"), "text"));
    }
    json_decref(request);
    json_decref(reply);
}

/* For the daemon, which asks no directory service in its loop. */
static int tell_missing(const struct hf_roles *roles)
{
    struct hf_strbuf HF_STRBUF_CLEANUP groups;
    hf_strbuf_init(&groups);
    for (unsigned g = 0; g < roles->count; g++) {
        const char *name = roles->given[g].group;
        if (strcmp(name, HF_ROLES_GROUP) != 0 && !getgrnam(name))
            hf_strbuf_addf(&groups, "%s%s", groups.length ? ", " : "", name);
    }
    json_t *reply = json_pack("{s:{s:s}}", "data", "missing", groups.data);
    int code = hf_answer_print_json(reply);
    json_decref(reply);
    return code;
}

static int tell_closed(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    add_own(&out);
    (void)fputs("Permission denied for " HF_ROLES_PATH
                ". Its role assignments apply, but cannot be shown.\n"
                "  Use sudo.\n",
                stderr);
    (void)hf_answer_print(&out);
    return HF_EXIT_NOT_PERMITTED;
}

int hf_inspect_roles(bool missing)
{
    struct hf_roles roles;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    bool known = true;
    hf_strbuf_init(&out);
    hf_roles_read(HF_ROLES_PATH, HF_ROLES_GROUP, &roles);
    if (roles.closed)
        return tell_closed();
    if (missing)
        return tell_missing(&roles);
    hf_strbuf_add(&out, "administer  root\n");
    for (unsigned role = HF_ROLE_ADMINISTER; role > HF_ROLE_NONE; role--)
        for (unsigned g = 0; g < roles.count; g++)
            if (roles.given[g].role == role)
                known &= add_group(&roles.given[g], &out);
    add_own(&out);
    int code = hf_answer_print(&out);
    if (roles.fault.text[0])
        (void)fprintf(stderr, "%s\n", roles.fault.text);
    return roles.fault.text[0] || !known ? HF_EXIT_FILE : code;
}
