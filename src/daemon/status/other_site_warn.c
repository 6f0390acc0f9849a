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

/* Takes over the hint, and returns the warning. */
static json_t *about(const struct hf_state *state, uint16_t i, json_t *warning, json_t *hint)
{
    (void)json_object_set_new(warning, "instance", hf_json_instance(&state->spec, i));
    (void)json_object_set_new(warning, "hint", hint);
    return warning;
}

void hf_other_site_check(const struct hf_status_input *input, json_t *warning, enum hf_verb verb,
                         uint16_t i)
{
    const struct hf_advice command = {.verb = verb, .instance = i};
    hf_warning_check(input, warning, command);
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
                      "site to see the cause. Remove replicas.site from cluster.yaml only if "
                      "that site's servers can never run again."));
}

/* The warning is about the group, because its members can still answer queries. */
static void warn_no_primary(const struct hf_status_input *input, json_t *list, uint16_t leader)
{
    const struct hf_state *state = input->state;
    const char *name = name_of(state, leader);
    bool offered = state->instances[hf_copy_root(state, leader)].copy.offered;
    if (input->wall_ms < state->instances[leader].since_ms + SWITCHOVER_MS)
        return;
    json_t *warning = NULL;
    if (offered)
        warning = about(
            state, hf_group_of(state, leader),
            hf_warning(list, HF_WARNING_NO_PRIMARY,
                       "the switchover of %s is waiting: this site is demoted, and the other "
                       "site is not known to accept writes yet",
                       name),
            json_sprintf("The other site promotes itself when it has every commit. Run `holdfast "
                         "status` there. Only if that site is off, cancel the switchover here: "
                         "holdfast promote %s",
                         name));
    else if (hf_json_bool(hf_other_site_view(input, leader), "source_rests"))
        warning =
            about(state, hf_group_of(state, leader),
                  hf_warning(list, HF_WARNING_NO_PRIMARY,
                             "%s has no primary: it is a read-only replica at both sites", name),
                  json_sprintf("Run at one of the two sites: holdfast promote %s", name));
    if (warning)
        hf_other_site_check(input, warning, HF_VERB_PROMOTE, leader);
}

static bool warn_two_primaries(const struct hf_status_input *input, json_t *list, uint16_t leader,
                               const struct hf_site_view *view)
{
    const struct hf_state *state = input->state;
    const char *name = name_of(state, leader);
    struct hf_site own = hf_copy_site(state, leader);
    if (state->instances[leader].copy.role != HF_COPY_PRIMARY ||
        state->instances[leader].phase != HF_ONLINE ||
        hf_site_judge(&own, view, HF_SITE_RUNNING) != HF_SITE_CONFLICT)
        return false;
    if (view->site.role == HF_SITE_STANDBY && view->site.term <= own.term) {
        about(state, hf_group_of(state, leader),
              hf_warning(
                  list, HF_WARNING_TWO_PRIMARIES,
                  "%s has two primaries: a server outside the standby cluster accepts writes too",
                  name),
              json_string("Three clusters use this replication login. Compare their replicas.site, "
                          "and stop the one that no other cluster lists."));
        return true;
    }
    bool later = view->site.role == HF_SITE_SERVES && own.term > view->site.term &&
                 (!own.id || !view->site.id || hf_site_is_paired(own.id, view->site.id)) &&
                 !(view->facts & HF_SITE_STRANGER);
    about(state, hf_group_of(state, leader),
          hf_warning(list, HF_WARNING_TWO_PRIMARIES,
                     "%s has two primaries: the other site (%s) accepts writes too", name,
                     hf_other_site_addresses(state, leader).text),
          later ? json_string("This site was promoted later. Stop the database server at the "
                              "other site, or power that site off. Its writes are not merged.")
                : json_sprintf(
                      "Holdfast cannot tell which site should serve. Check replicas.site. "
                      "Then, at the site that should not serve, run: holdfast demote %s --anyway",
                      name));
    return true;
}

static bool has_lasted(const struct hf_status_input *input, uint64_t since_ms)
{
    return since_ms && input->wall_ms >= since_ms + RECONNECT_MS;
}

/* The other site runs, and cannot be asked. Either it has not been heard since this site was
 * promoted, or it has stopped following and no longer admits this site. */
static void warn_locked_out(const struct hf_status_input *input, json_t *list, uint16_t leader,
                            const struct hf_site_contact *contact)
{
    const struct hf_state *state = input->state;
    const struct hf_copy_state *root = &state->instances[hf_copy_root(state, leader)].copy;
    if (state->instances[leader].copy.role != HF_COPY_PRIMARY || !root->site_heard ||
        !(contact->view.facts & HF_SITE_REJECTS))
        return;
    bool former = root->site_term && !root->site_followed;
    if (!former && (contact->view.facts & (HF_SITE_REACHED | HF_SITE_TOLD) ||
                    !has_lasted(input, hf_json_uint(hf_copies_now(input, leader), "site_lost_ms"))))
        return;
    about(state, hf_group_of(state, leader),
          hf_warning(list, HF_WARNING_TWO_PRIMARIES,
                     "%s may have two primaries: the %s, and rejects the login at %s",
                     name_of(state, leader),
                     former ? "former primary's site is running"
                            : "other site is running, does not replicate",
                     contact->failure),
          former
              ? json_string("Correct that error, for example by copying the file in "
                            "replicas.credentials to the nodes of that site. It then "
                            "learns of the promotion and stops.")
              : json_sprintf("Run `holdfast status` at the other site. If it is still a standby, "
                             "correct the login. If it was promoted, run here: holdfast offline %s",
                             name_of(state, leader)));
}

/* A standby that does not exist yet is no fault. */
static void warn_unreachable(const struct hf_status_input *input, json_t *list, uint16_t leader,
                             const struct hf_site_contact *contact)
{
    const struct hf_state *state = input->state;
    const char *name = name_of(state, leader);
    if (!state->instances[hf_copy_root(state, leader)].copy.site_heard &&
        !hf_json_bool(hf_other_site_follower(input, leader), "streams") &&
        !hf_json_bool(hf_other_site_view(input, leader), "streams"))
        return;
    if (has_lasted(input, contact->failed_ms))
        about(state, leader,
              hf_warning(list, HF_WARNING_SITE_UNREACHABLE,
                         "%s cannot connect to the other site at %s", name, contact->failure),
              json_string("A switchover or failover may need this connection. Check that server, "
                          "replicas.site, the firewall, replicas.credentials and certificate.ca."));
    else if (has_lasted(input, contact->untold_ms) &&
             hf_other_site_is_mute(state, leader, &contact->view))
        about(
            state, leader,
            hf_warning(list, HF_WARNING_SITE_UNREACHABLE,
                       "the other site does not connect to %s with this site's replication login",
                       name),
            json_string(
                "Run `holdfast status` at the other site to see the cause. Each site must list the "
                "other in replicas.site, and have the same user name in replicas.credentials."));
}

void hf_warn_other_site(const struct hf_status_input *input, json_t *list, uint16_t i)
{
    if (hf_copy_leader(input->state, i) != i)
        return;
    struct hf_site_contact contact = hf_other_site_contact(input, i);
    uint16_t members[HF_MEMBERS_MAX];
    /* A replica's last view outlasts its watch. */
    bool in_contact = contact.view.facts & HF_SITE_REACHED && contact.view.facts & HF_SITE_TOLD;
    for (unsigned k = 0, count = hf_copy_members(input->state, i, members); k < count; k++) {
        struct hf_site_view view = hf_other_site_contact_of(input, members[k]).view;
        if ((members[k] == i || !in_contact) && warn_two_primaries(input, list, i, &view))
            return;
    }
    warn_locked_out(input, list, i, &contact);
    warn_unreachable(input, list, i, &contact);
    if (hf_other_site_follower(input, i))
        warn_not_followed(input, list, i);
    if (hf_other_site_view(input, i))
        warn_no_primary(input, list, i);
    warn_behind(input, list, i);
}

static json_t *unheard_hint(const struct hf_site *own, const struct hf_site_view *view,
                            const char *name)
{
    if (view->facts & HF_SITE_STRANGER || view->site.role == HF_SITE_SERVES)
        return json_sprintf(
            "Each site may have commits that the "
            "other lacks. At the site that should not serve, run: holdfast demote %s --anyway",
            name);
    if (view->site.term > own->term && view->site.role == HF_SITE_PRIMARY)
        return json_string("The other site was promoted later, and is starting. Run `holdfast "
                           "status` there.");
    if (view->site.term > own->term && view->site.role == HF_SITE_DEMOTED)
        return json_sprintf(
            "The other site was promoted and then demoted, so each site may have commits that the "
            "other lacks. At the site that the applications used last, run: holdfast promote %s",
            name);
    return json_sprintf("Check the network connection to the other site. If that site is down and "
                        "was not promoted, run `holdfast promote %s`. If both sites wait, run it "
                        "only at the one that served last.",
                        name);
}

/* A node with version 0.3.0 describes the wait as the progress of its start. */
void hf_warn_site_unheard(const struct hf_status_input *input, json_t *list, uint16_t primary)
{
    const struct hf_state *state = input->state;
    const char *name = state->spec.instances[hf_group_served(state, primary)].name;
    struct hf_site own = hf_copy_site(state, primary);
    struct hf_site_contact contact = hf_other_site_contact(input, primary);
    const char *detail =
        contact.failure[0] ? contact.failure : hf_copies_start_text(input, primary);
    bool rival = contact.view.facts & HF_SITE_STRANGER || contact.view.site.role == HF_SITE_SERVES;
    json_t *warning =
        rival ? hf_warning(list, HF_WARNING_SITE_UNHEARD,
                           "%s does not start, because the other site (%s) accepts writes", name,
                           hf_other_site_addresses(state, primary).text)
              : hf_warning(
                    list, HF_WARNING_SITE_UNHEARD,
                    "%s is waiting for the other site (%s) to confirm that it was not promoted "
                    "while this site was down",
                    name, hf_other_site_addresses(state, primary).text);
    about(state, primary, warning, unheard_hint(&own, &contact.view, name));
    if (!rival && contact.view.site.term <= own.term)
        hf_other_site_check(input, warning, HF_VERB_PROMOTE, primary);
    if (detail[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(detail));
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
    hf_other_site_check(input, about(state, group, warning, hf_control_text(hint.data)),
                        HF_VERB_RECOPY, group);
    (void)json_object_set_new(warning, "since_ms", json_integer((json_int_t)one->copy.since_ms));
    const char *range = hf_json_text(hf_other_site_successor(input, retained), "text");
    const char *detail = range[0] ? range : one->detail;
    if (detail[0])
        (void)json_object_set_new(warning, "detail", hf_control_text(detail));
}
