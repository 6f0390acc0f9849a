/* commit_rule.c - describes the commit rule in force, and what is configured for one member. */
#include "daemon/status/commit_rule.h"

#include <string.h>

#include "base/strbuf.h"
#include "config/member_settings.h"
#include "core/replication/rule.h"
#include "core/replication/zones.h"
#include "daemon/status/zones.h"
#include "daemon/words/json.h"

json_t *hf_commit_rule_json(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    struct hf_commit_rule rule = hf_rule_for_commits(state, i);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    json_t *names = json_array();
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, "commits wait for ");
    if (!rule.needed)
        hf_strbuf_add(&text, "no replica");
    else if (hf_rule_slack(rule))
        hf_strbuf_addf(&text, "any %u of ", rule.needed);
    else if (rule.needed > 1)
        hf_strbuf_add(&text, "all of ");
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        if (!rule.needed || !(rule.members >> k & 1))
            continue;
        hf_strbuf_addf(&text, "%s%s", json_array_size(names) ? ", " : "",
                       state->spec.instances[members[k]].name);
        if (hf_zones_mode(state, i) != HF_CROSS_SITE_OFF && hf_zones_site(state, members[k])[0])
            hf_strbuf_addf(&text, " (site %s)", hf_zones_site(state, members[k]));
        (void)json_array_append_new(names, hf_json_instance(&state->spec, members[k]));
    }
    json_t *json = json_pack("{s:s, s:i, s:o, s:s}", "commit",
                             state->spec.instances[members[0]].copies.quorum ? "quorum" : "all",
                             "needed", (int)rule.needed, "members", names, "text", text.data);
    (void)json_object_update_new(json, hf_zones_rule_json(state, i));
    return json;
}

json_t *hf_member_role_json(const struct hf_state *state, uint16_t i)
{
    const struct hf_copies_spec *spec = &state->spec.instances[i].copies;
    return json_pack("{s:b, s:b, s:I}", "synchronous", hf_copy_may_be_awaited(state, i), "promote",
                     !spec->never_promoted && !spec->delay_ms, "delay_ms",
                     (json_int_t)spec->delay_ms);
}

json_t *hf_own_settings_json(const struct hf_state *state, uint16_t i)
{
    json_t *names = json_array();
    for (const char *line = hf_settings_own(&state->spec, &state->spec.instances[i]);
         strchr(line, '\n'); line = strchr(line, '\n') + 1)
        (void)json_array_append_new(names, json_stringn(line, strcspn(line, " \n")));
    return names;
}
