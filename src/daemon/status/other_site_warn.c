/* other_site_warn.c - warns at both sites when replication between them is broken or behind. */
#include "base/size.h"
#include "daemon/status/copies.h"
#include "daemon/status/other_site.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define RECONNECT_MS 10000U /* for the other site to find a new primary */
#define SWITCHOVER_MS 3000U /* a normal switchover is over by then */
#define BEHIND_MS 30000U

/* Takes over the hint. */
static void about(const struct hf_state *state, uint16_t i, json_t *warning, json_t *hint)
{
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    (void)json_object_set_new(warning, "hint", hint);
}

static const char *name_of(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[hf_group_of(state, i)].name;
}

static void warn_behind(const struct hf_status_input *input, json_t *list, uint16_t leader)
{
    json_auto_t *site = hf_other_site_json(input, leader);
    const json_t *lag = json_object_get(site, "lag");
    const char *name = name_of(input->state, leader);
    bool primary = input->state->instances[leader].copy.role == HF_COPY_PRIMARY;
    if (!hf_json_bool(site, "streams") || !hf_json_uint(lag, "bytes") ||
        hf_json_uint(lag, "ms") < BEHIND_MS)
        return;
    about(input->state, leader,
          hf_warning(list, HF_WARNING_SITE_BEHIND, "%s: %s is more than %u s (%s) behind %s", name,
                     primary ? "the other site" : "this site", BEHIND_MS / 1000,
                     hf_size((double)hf_json_uint(lag, "bytes")).text,
                     primary ? "this site" : "the other site"),
          json_string("Losing the primary's site now would lose those commits. Compare the write "
                      "rate with the bandwidth between the sites, and check the replica's disk."));
}

static void warn_not_followed(const struct hf_status_input *input, json_t *list, uint16_t primary)
{
    uint64_t lost_ms = hf_json_uint(hf_copies_now(input, primary), "site_lost_ms");
    if (!lost_ms || input->wall_ms < lost_ms + RECONNECT_MS)
        return;
    json_t *warning = hf_warning(
        list, HF_WARNING_COPY_CUT_OFF, "the other site (%s) is not replicating from %s",
        hf_other_site_addresses(input->state, primary).text, name_of(input->state, primary));
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)lost_ms));
    about(input->state, primary, warning,
          json_string("New commits exist only at this site. Run `holdfast status` at the other "
                      "site to see the cause. If that site is permanently gone, remove "
                      "replicas.site from cluster.yaml."));
}

/* The warning is about the group, because its members can still answer queries. */
static void warn_no_primary(const struct hf_status_input *input, json_t *list, uint16_t leader)
{
    const struct hf_state *state = input->state;
    const char *name = name_of(state, leader);
    bool offered = state->instances[hf_copy_root(state, leader)].copy.offered;
    if (input->wall_ms < state->instances[leader].since_ms + SWITCHOVER_MS)
        return;
    if (offered)
        about(state, hf_group_of(state, leader),
              hf_warning(list, HF_WARNING_NO_PRIMARY,
                         "the switchover of %s is waiting: this site is demoted, and the other "
                         "site is not known to accept writes yet",
                         name),
              json_sprintf("The other site promotes itself when it has every commit. Run `holdfast "
                           "status` there. Only if that site is off, cancel the switchover here: "
                           "holdfast promote %s",
                           name));
    else if (hf_json_bool(hf_other_site_view(input, leader), "source_rests"))
        about(state, hf_group_of(state, leader),
              hf_warning(list, HF_WARNING_NO_PRIMARY,
                         "%s has no primary: it is a read-only replica at both sites", name),
              json_sprintf("Run at one of the two sites: holdfast promote %s", name));
}

void hf_warn_other_site(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    if (hf_copy_leader(input->state, i) != i)
        return;
    if (hf_other_site_follower(input, i))
        warn_not_followed(input, list, i);
    if (hf_other_site_view(input, i))
        warn_no_primary(input, list, i);
    warn_behind(input, list, i);
}

bool hf_other_site_is_stopped(const struct hf_status_input *input, uint16_t instance)
{
    struct hf_strbuf HF_STRBUF_CLEANUP unused;
    hf_strbuf_init(&unused);
    return hf_copy_is_standby(input->state, instance) &&
           hf_copy_is_vacant(input->state, instance) &&
           hf_other_site_explain_vacancy(input, hf_copy_root(input->state, instance), &unused,
                                         &unused);
}

void hf_warn_standby_stopped(const struct hf_status_input *input, json_t *list, uint16_t group)
{
    const struct hf_state *state = input->state;
    uint16_t retained = hf_other_site_retained(state, group);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&text);
    hf_strbuf_init(&hint);
    if (!hf_copy_is_vacant(state, group) ||
        !hf_other_site_explain_vacancy(input, group, &text, &hint))
        return;
    if (retained == HF_INSTANCE_NONE) {
        if (hf_group_wanted(state, group))
            about(state, group, hf_warning(list, HF_WARNING_COPY_DOWN, "%s", text.data),
                  hf_control_text(hint.data));
        return;
    }
    const struct hf_instance_state *one = &state->instances[retained];
    json_t *warning =
        hf_warning(list,
                   one->reason.code == HF_REASON_OTHER_SITE_SERVES ? HF_WARNING_SUPERSEDED
                   : one->reason.code == HF_REASON_COPY_AHEAD      ? HF_WARNING_COPY_AHEAD
                                                                   : HF_WARNING_COPY_KEPT,
                   "%s", text.data);
    about(state, group, warning, hf_control_text(hint.data));
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)one->copy.since_ms));
    if (one->detail[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(one->detail));
}
