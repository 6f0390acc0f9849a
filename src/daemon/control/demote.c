/* demote.c - the checks of `demote`. They refuse before the primary stops. */
#include <stdio.h>

#include "base/error.h"
#include "base/size.h"
#include "base/warning_code.h"
#include "daemon/control/promote.h"
#include "daemon/status/other_site.h"

#define BEHIND_MAX (UINT64_C(64) << 20) /* the shutdown waits until this much has been sent */
#define LAG_MAX_MS 5000U

static json_t *already_demoted(struct hf_copy_ask *ask, const char *name)
{
    const struct hf_copy_state *root =
        &ask->state->instances[hf_copy_root(ask->state, ask->i)].copy;
    char hint[HF_ERROR_TEXT_MAX];
    ask->unchanged = !ask->request->switchover ||
                     hf_json_bool(hf_other_site_view(ask->input, ask->i), "source_serves");
    if (ask->unchanged) {
        hf_strbuf_addf(&ask->text, "%s is already a replica of the other site.", name);
        return NULL;
    }
    (void)snprintf(hint, sizeof(hint),
                   "Run `holdfast status` at the other site. If that site is still a replica, run "
                   "there: holdfast promote %s",
                   ask->state->spec.instances[hf_copy_root(ask->state, ask->i)].name);
    return hf_control_errorf(hf_reason_word(HF_REASON_IS_STANDBY), hint,
                             "cannot switch over: %s is already a replica of the other site%s",
                             name,
                             root->offered ? ", and an earlier switchover is still waiting" : "");
}

/* --anyway does not skip these checks, because nothing would serve until the other site is ready.
 */
static json_t *check_switchover(struct hf_copy_ask *ask, const char *name)
{
    const json_t *follower = hf_other_site_follower(ask->input, ask->i);
    const json_t *primary = hf_copies_now(ask->input, ask->leader);
    struct hf_site_contact contact = hf_other_site_contact(ask->input, ask->i);
    uint64_t behind = hf_json_uint(follower, "behind");
    const char *code = "site-behind";
    char cause[HF_ERROR_TEXT_MAX], hint[HF_ERROR_TEXT_MAX];
    if (ask->state->format < HF_FORMAT_FOURTH)
        return hf_ask_refuse(ask, HF_REASON_UPGRADE_UNFINISHED, ask->i);
    if (!hf_json_bool(follower, "streams")) {
        (void)snprintf(cause, sizeof(cause), "is not replicating");
    } else if (behind > BEHIND_MAX || hf_json_uint(primary, "site_lag_ms") > LAG_MAX_MS) {
        (void)snprintf(cause, sizeof(cause), "is %s behind", hf_size((double)behind).text);
    } else if (!hf_json_bool(primary, "site_ready")) {
        code = "site-not-ready";
        (void)snprintf(cause, sizeof(cause),
                       "cannot take over automatically. Its replica might be delayed, late in "
                       "applying the log, unable to log in, in maintenance mode or on an older "
                       "Holdfast version");
    } else if ((!(contact.view.facts & HF_SITE_REACHED) || contact.outdated) &&
               (contact.view.facts || ask->state->format >= HF_FORMAT_FIFTH)) {
        ask->settles = true;
        return hf_control_errorf(hf_warning_name(HF_WARNING_SITE_UNREACHABLE),
                                 "The primary was not stopped. Check replicas.site, the firewall, "
                                 "replicas.credentials and certificate.ca at this site.",
                                 "cannot switch over %s: this site could not replicate from the "
                                 "other site: %s",
                                 name, contact.failure[0] ? contact.failure : "no answer yet");
    } else if (hf_other_site_is_mute(ask->state, ask->i, &contact.view)) {
        code = hf_warning_name(HF_WARNING_SITE_UNREACHABLE);
        (void)snprintf(cause, sizeof(cause),
                       "does not log in here with this site's replication login");
    } else {
        hf_strbuf_addf(&ask->text,
                       "%s will stop, which disconnects its clients, and restart as a replica. The "
                       "other site (%s) will become the primary once it has every commit.",
                       name, ask->site);
        return NULL;
    }
    ask->settles = true;
    (void)snprintf(hint, sizeof(hint),
                   "The primary was not stopped. Run `holdfast status` at the other site to see "
                   "the cause.%s",
                   hf_json_bool(follower, "streams") &&
                           !hf_other_site_is_mute(ask->state, ask->i, &contact.view)
                       ? " To switch in two steps instead, run `holdfast demote` without "
                         "--switchover here, and then `holdfast promote` at the other site."
                       : "");
    return hf_control_errorf(code, hint, "cannot switch over %s: the other site (%s) %s", name,
                             ask->site, cause);
}

static bool cannot_start(const struct hf_copy_ask *ask)
{
    bool given_up = ask->lead->phase == HF_FAILED && ask->lead->owner == HF_NODE_NONE;
    return ask->lead->copy.role == HF_COPY_PRIMARY &&
           (ask->lead->phase == HF_STRANDED || given_up ||
            hf_other_site_is_awaited(ask->input, ask->leader));
}

json_t *hf_demote_check(struct hf_copy_ask *ask)
{
    const struct hf_state *state = ask->state;
    uint16_t root = hf_copy_root(state, ask->i);
    bool replicated = hf_copy_is_replicated(state, ask->i);
    const char *name = replicated ? state->spec.instances[root].name : ask->lead_name;
    bool followed = hf_json_bool(hf_other_site_follower(ask->input, ask->i), "streams");
    if (!ask->site[0])
        return hf_ask_refuse(ask, HF_REASON_NO_SITE, root);
    if (replicated ? hf_copy_is_standby(state, root) : ask->lead->copy.role == HF_COPY_FOLLOWS)
        return already_demoted(ask, name);
    if (ask->lead->copy.role == HF_COPY_KEPT)
        return hf_ask_refuse(ask, HF_REASON_IS_KEPT, ask->leader);
    if (ask->request->anyway && !ask->request->switchover && cannot_start(ask)) {
        hf_strbuf_addf(&ask->text,
                       "%s will stay stopped and keep its data, as if the other site (%s) had "
                       "replaced it.",
                       name, ask->site);
        return NULL;
    }
    if (cannot_start(ask))
        return hf_control_errorf(hf_reason_word(HF_REASON_IN_TRANSITION),
                                 "To retain its data and give up the primary role, run `holdfast "
                                 "demote` with only --anyway.",
                                 "cannot demote %s: its primary cannot start, so the other site "
                                 "may lack its last commits",
                                 name);
    if (ask->lead->phase != HF_ONLINE || hf_copy_is_vacant(state, root))
        return hf_ask_refuse(
            ask, ask->lead->wanted ? HF_REASON_IN_TRANSITION : HF_REASON_IS_OFFLINE, ask->leader);
    if (ask->request->switchover) {
        ask->event->verb = HF_VERB_HAND_OVER;
        return check_switchover(ask, name);
    }
    ask->settles = !followed && !ask->request->anyway;
    if (ask->settles)
        return hf_control_errorf("site-behind",
                                 "Run `holdfast status` at the other site to see the cause. To "
                                 "stop accepting writes regardless, use --anyway.",
                                 "cannot demote %s: the other site (%s) is not replicating from it "
                                 "and could not take over",
                                 name, ask->site);
    hf_strbuf_addf(&ask->text,
                   "%s will restart as a replica of the other site (%s). Neither site will accept "
                   "writes until you promote that site.%s",
                   name, ask->site,
                   !followed ? " That site is not replicating at the moment." : "");
    return NULL;
}
