/* outages.c - measures the outages of the primaries on this node. */
#include "daemon/modules/alerts/outages.h"

#include <inttypes.h>

#include "core/maintenance.h"
#include "daemon/modules/alerts/signs.h"
#include "daemon/status/remedy.h"
#include "daemon/status/warning.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"

/* Beside a replicated instance, a daemon that hangs alone is restarted before that time. */
#define HOST_PAUSE_MS (HF_STALL_MS + 2000U)

/* A stop, a restart and a failover are reported from history. */
static bool is_running_primary(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *one = &input->state->instances[i];
    return one->owner == input->self && one->copy.role == HF_COPY_PRIMARY &&
           one->phase == HF_ONLINE && one->goal == HF_GOAL_RUN &&
           !hf_in_maintenance(input->state, i);
}

static bool is_unavailable(const struct hf_status_input *input, uint16_t i)
{
    return hf_status_current(input) ? hf_status_assess(input, i).commits == HF_COMMITS_STOPPED
                                    : !hf_status_failsafe_here(input, i);
}

static bool has_critical_incident(const struct hf_book *book, uint16_t subject)
{
    for (const struct hf_hold *hold = book->holds; hold < book->holds + book->hold_count; hold++) {
        if (hold->sign.traits & HF_SIGN_GRAVE && hf_subjects_has(&hold->sign.of, subject))
            return true;
    }
    return false;
}

static void extend(struct hf_primary_outages *own, const struct hf_status_input *input,
                   uint64_t elapsed_ms)
{
    if (!own->current.length_ms) {
        own->current = (struct hf_ended_outage){.since_ms = input->wall_ms - elapsed_ms};
        own->reported = false;
    }
    own->current.length_ms += elapsed_ms;
    own->current.lost_quorum |= !hf_status_current(input);
    own->stopped_ms = input->now_ms;
}

static void finish(struct hf_primary_outages *own, const struct hf_book *book)
{
    if (!own->reported && own->current.length_ms >= HF_RULE_SETTLE_MS) {
        own->unreported = own->current;
        own->mark_ms = book->mark_ms;
    }
    own->current.length_ms = 0;
}

bool hf_outages_check(struct hf_outage_watch *watch, const struct hf_status_input *input,
                      const struct hf_book *book, const struct hf_book *no_quorum)
{
    uint64_t elapsed_ms = input->now_ms - watch->checked_ms;
    bool changed = false;
    for (uint16_t i = 0; i < input->state->instance_end; i++) {
        struct hf_primary_outages *own = &watch->of[i];
        uint64_t before_ms = own->unreported.length_ms;
        if (own->mark_ms != book->mark_ms)
            own->unreported.length_ms = 0;
        if (!is_running_primary(input, i)) {
            own->served = false;
            own->current.length_ms = 0;
        } else if (own->served && elapsed_ms >= HOST_PAUSE_MS && hf_is_member(input->state, i)) {
            extend(own, input, elapsed_ms);
        } else if (!is_unavailable(input, i)) {
            own->served = true;
        } else if (own->served) {
            extend(own, input, elapsed_ms < HF_RULE_QUICK_GONE_MS ? elapsed_ms : 0);
        }
        if (own->current.length_ms) {
            own->reported |= no_quorum->trouble_count ||
                             has_critical_incident(book, hf_group_served(input->state, i));
            if (hf_status_current(input) && !input->outdated &&
                input->now_ms >= own->stopped_ms + HF_RULE_QUICK_GONE_MS)
                finish(own, book);
        }
        changed |= own->unreported.length_ms != before_ms;
    }
    watch->checked_ms = input->now_ms;
    return changed;
}

void hf_outages_warn(const struct hf_outage_watch *watch, const struct hf_status_input *input,
                     json_t *warnings)
{
    const struct hf_spec *spec = &input->state->spec;
    const char *node = hf_name_node(spec, input->self);
    for (uint16_t i = 0; hf_status_current(input) && i < input->state->instance_end; i++) {
        const struct hf_ended_outage *outage = &watch->of[i].unreported;
        if (!outage->length_ms || !spec->instances[i].name[0])
            continue;
        const char *name = spec->instances[hf_group_served(input->state, i)].name;
        json_t *warning = hf_warning_named(
            warnings, HF_SIGN_PAST_OUTAGE, "%s was unavailable for about %" PRIu64 " s%s", name,
            (outage->length_ms + 500) / 1000,
            outage->lost_quorum ? ", because its primary had lost quorum" : "");
        (void)json_object_update_new(
            warning,
            json_pack("{s:s, s:I, s:I, s:o}", "instance", name, "since_ms",
                      (json_int_t)outage->since_ms, "mark_ms", (json_int_t)watch->of[i].mark_ms,
                      "done", json_sprintf("The primary on %s kept running.", node)));
    }
}
