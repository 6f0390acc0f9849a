/* promote_site.c - the checks of a `promote` that makes this site the primary site. */
#include <stdio.h>

#include "base/error.h"
#include "base/size.h"
#include "daemon/control/promote.h"
#include "daemon/status/other_site.h"
#include "daemon/words/group.h"

#define STAYS_STOPPED "the old primary stays stopped"
#define LAST_RECORD_BYTES 256U /* demoted_at lies within the last record */

static const struct hf_copy_state *root_of(const struct hf_copy_ask *ask)
{
    return &ask->state->instances[hf_copy_root(ask->state, ask->i)].copy;
}

static const char *root_name(const struct hf_copy_ask *ask)
{
    return ask->state->spec.instances[hf_copy_root(ask->state, ask->i)].name;
}

static json_t *refuse_second_primary(const struct hf_copy_ask *ask)
{
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "To switch over without data loss, run at the other site: holdfast demote %s "
                   "--switchover",
                   root_name(ask));
    return hf_control_errorf("other-site-serves", hint,
                             "cannot promote %s: the other site (%s) is still the primary, so "
                             "both would accept writes",
                             ask->name, ask->site);
}

static json_t *refuse_no_candidate(const struct hf_copy_ask *ask)
{
    char hint[HF_ERROR_TEXT_MAX];
    (void)snprintf(hint, sizeof(hint),
                   "`holdfast status` shows the members. To promote one that is delayed, never "
                   "promoted or stopped with its data retained, run: holdfast promote %s NODE",
                   ask->name);
    return hf_control_errorf(hf_reason_word(HF_REASON_NO_REPLICA_READY), hint,
                             "cannot promote %s: no eligible member has a copy of the database",
                             ask->name);
}

/* Whether the instance has received the log up to `end`. */
static bool has_reached(const struct hf_copy_ask *ask, uint64_t end)
{
    bool counts = ask->i == ask->leader || root_of(ask)->standby;
    return counts && end && ask->one->copy.role == HF_COPY_FOLLOWS &&
           hf_json_uint(hf_copies_now(ask->input, ask->i), "position") >= end;
}

static void swap_sites(struct hf_copy_ask *ask, const json_t *view)
{
    ask->swaps_sites = true;
    ask->settles = false;
    ask->rested_ms = hf_json_uint(view, "rested_ms");
    hf_strbuf_addf(&ask->text,
                   "%s will replace the demoted site as primary. It has received the whole "
                   "transaction log, so nothing is lost.",
                   ask->name);
}

static void follow_shutdown(struct hf_copy_ask *ask)
{
    hf_copies_loss(ask->input, ask->i, &ask->loss);
    (void)snprintf(ask->loss.typed, sizeof(ask->loss.typed), STAYS_STOPPED);
    ask->source_stopped = true;
    ask->settles = false;
    hf_strbuf_addf(&ask->text,
                   "The primary at the other site (%s) was shut down cleanly, and %s has received "
                   "its whole transaction log. Nothing is lost, provided that no server there has "
                   "been started or promoted since. THE OLD PRIMARY MUST STAY STOPPED; otherwise "
                   "both sites will accept writes (split brain).",
                   ask->site, ask->name);
}

static void say_unseen_members(struct hf_copy_ask *ask)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 1, count = hf_copy_members(ask->state, ask->i, members); k < count; k++) {
        uint16_t other = members[k];
        if (other != ask->i && hf_copy_has_data(ask->state, other) &&
            ask->state->instances[other].phase != HF_ONLINE)
            hf_strbuf_addf(&ask->text, " %s is not running, and might have newer data.",
                           ask->state->spec.instances[other].name);
    }
}

static void say_gap(struct hf_copy_ask *ask)
{
    struct hf_site_gap gap = hf_other_site_gap(ask->input, ask->i);
    uint64_t now_ms = ask->input->wall_ms;
    if (gap.seen_ms)
        hf_strbuf_addf(&ask->text, " The other site last answered %llu s ago.",
                       (now_ms > gap.seen_ms ? now_ms - gap.seen_ms : 0) / 1000ULL + 1);
    else
        hf_strbuf_add(&ask->text, " The time of the last contact with the other site is unknown.");
    if (gap.bytes)
        hf_strbuf_addf(&ask->text, " At least %s of its transaction log is missing.",
                       hf_size((double)gap.bytes).text);
    else
        hf_strbuf_add(&ask->text, " The amount of missing transaction log is unknown.");
    uint16_t best = hf_other_site_candidate(ask->input, ask->i);
    if (best != HF_INSTANCE_NONE &&
        hf_json_uint(hf_copies_last(ask->input, best), "position") >
            hf_json_uint(hf_copies_last(ask->input, ask->i), "position"))
        hf_strbuf_addf(&ask->text, " %s has more complete data; promote that member instead.",
                       ask->state->spec.instances[best].name);
    say_unseen_members(ask);
    hf_promote_say_condition(ask);
}

static void accept_loss(struct hf_copy_ask *ask, const json_t *view)
{
    uint64_t demoted_at = root_of(ask)->demoted_at;
    uint64_t position = hf_json_uint(hf_copies_now(ask->input, ask->i), "position");
    hf_promote_say_loss(ask);
    if (demoted_at && position >= demoted_at && position < demoted_at + LAST_RECORD_BYTES)
        hf_strbuf_add(&ask->text, " It has every commit from before this site was demoted, so "
                                  "nothing is lost unless the other site was promoted since.");
    else if (root_of(ask)->standby)
        say_gap(ask);
    else if (ask->i != ask->leader && ask->lead->copy.role == HF_COPY_FOLLOWS)
        hf_strbuf_addf(&ask->text,
                       " %s, which replicates from the other site, would be stopped. To swap the "
                       "sites instead, run `holdfast promote %s`.",
                       ask->lead_name, ask->lead_name);
    if (hf_json_bool(view, "streams") && !hf_json_bool(view, "source_rests"))
        hf_strbuf_add(&ask->text, " The replication connection is still open, so THE OTHER SITE "
                                  "MIGHT STILL BE RUNNING. Check its status first.");
    struct hf_site other = hf_other_site_contact(ask->input, ask->i).view.site;
    if (root_of(ask)->unsure && other.role == HF_SITE_PRIMARY &&
        other.term > root_of(ask)->site_term)
        hf_strbuf_add(
            &ask->text,
            " THE OTHER SITE WAS PROMOTED LATER, and has newer data. Promote that site instead.");
    if (root_of(ask)->offered)
        hf_strbuf_add(&ask->text, " A switchover to the other site has not finished, so THAT SITE "
                                  "MIGHT BE PROMOTING ITSELF NOW. Check its status first.");
    else if (ask->i == ask->leader && hf_json_bool(view, "source_rests"))
        hf_strbuf_addf(
            &ask->text,
            " The other site is also a replica and has newer transactions; promote it instead.%s",
            ask->state->spec.instances[ask->i].copies.delay_ms
                ? " This replica will fetch them if you restart it without replicas.delay."
                : "");
    hf_strbuf_addf(&ask->text,
                   " THE OTHER SITE (%s) MUST BE OFF or demoted. If it is only unreachable, both "
                   "sites will accept writes (split brain) and one site's writes will be lost.",
                   ask->site);
}

json_t *hf_promote_site(struct hf_copy_ask *ask)
{
    const json_t *view = hf_other_site_view(ask->input, ask->i);
    const struct hf_copy_state *root = root_of(ask);
    ask->settles = view || (ask->lead->copy.role == HF_COPY_FOLLOWS && ask->lead->wanted);
    ask->estimated = root->standby;
    bool replaced = hf_json_bool(hf_other_site_successor(ask->input, ask->i), "serves");
    ask->settles |= replaced;
    if (replaced || hf_json_bool(view, "source_serves") ||
        (root->unsure &&
         hf_other_site_contact(ask->input, ask->i).view.site.role == HF_SITE_SERVES))
        return refuse_second_primary(ask);
    if (!root->offered && hf_json_bool(view, "source_rests") &&
        has_reached(ask, hf_json_uint(view, "source_position")))
        swap_sites(ask, view);
    else if (!root->offered && root->standby && hf_json_bool(view, "source_stopped") &&
             has_reached(ask, hf_json_uint(view, "position")))
        follow_shutdown(ask);
    else
        accept_loss(ask, view);
    return NULL;
}

json_t *hf_promote_choose_member(struct hf_copy_ask *ask)
{
    uint16_t i = root_of(ask)->standby ? hf_other_site_candidate(ask->input, ask->i) : ask->leader;
    if (hf_json_bool(hf_other_site_view(ask->input, ask->i), "source_serves") ||
        hf_json_bool(hf_other_site_successor(ask->input, ask->i), "serves")) {
        ask->settles = true;
        return refuse_second_primary(ask);
    }
    if (i == HF_INSTANCE_NONE)
        return refuse_no_candidate(ask);
    ask->i = ask->event->instance = i;
    ask->one = &ask->state->instances[i];
    ask->name = ask->state->spec.instances[i].name;
    return NULL;
}
