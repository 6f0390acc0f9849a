/* site.c - the table that keeps two sites from both accepting writes. */
#include "core/replication/site.h"

#include "base/planted.h"

bool hf_site_is_paired(uint64_t id, uint64_t other)
{
    return id && (uint32_t)(id ^ other) == 1;
}

bool hf_site_is_outsider(uint64_t id, uint64_t partner)
{
    return partner && partner != (id ? id : HF_SITE_ANONYMOUS) && !HF_PLANTED(SITE_ANY_STANDBY);
}

/* Any cluster with the login can join the pair. The configured addresses say which one is the other
 * site, or have said so before. A clone has its identity, so all of them must deny that promotion.
 */
static bool is_third(const struct hf_site *own, const struct hf_site_answer *claim,
                     const struct hf_site_answer *answers, unsigned count, unsigned addresses)
{
    bool known = hf_site_is_paired(own->id, claim->partner),
         listed = claim->site.id == claim->partner;
    unsigned denials = 0;
    for (const struct hf_site_answer *one = answers; one < answers + count; one++) {
        if (one->inbound)
            continue;
        known |= hf_site_is_paired(own->id, one->site.id);
        listed |= one->site.id == claim->site.id;
        denials += one->site.role == HF_SITE_STANDBY && one->site.term < claim->site.term;
    }
    return known && (!listed || (denials == addresses && claim->site.role == HF_SITE_SERVES)) &&
           !HF_PLANTED(SITE_BELIEVES_OUTSIDER);
}

/* The other site has another partner, and one of the two may serve. With an earlier term, that
 * partner may be lost, so this site can still start. */
static bool has_another_primary(const struct hf_site *own, const struct hf_site_answer *answer)
{
    const struct hf_site *site = &answer->site;
    bool follows = site->role == HF_SITE_STANDBY && own->role == HF_SITE_SERVES &&
                   hf_site_is_paired(own->id, site->id) &&
                   hf_site_is_paired(site->id, answer->partner);
    return !answer->inbound && hf_site_is_outsider(own->id, answer->partner) &&
           (site->role == HF_SITE_SERVES || site->term > own->term || follows);
}

/* A copy of the cluster has the same database, so only a configured address may rely on that. An
 * instance that was added again has lost its term, and only a later timeline can outrank it. */
static bool is_comparable(const struct hf_site *own, const struct hf_site_answer *answer)
{
    bool paired = hf_site_is_paired(own->id, answer->site.id);
    bool primary = own->role == HF_SITE_PRIMARY || own->role == HF_SITE_SERVES;
    bool rival = answer->site.role == HF_SITE_PRIMARY || answer->site.role == HF_SITE_SERVES;
    bool earlier_pair = !paired && own->id && answer->site.id && !own->term && primary && rival &&
                        answer->not_ahead;
    return (paired && !HF_PLANTED(SITE_BY_DATABASE)) ||
           (answer->same_database && !answer->inbound && !earlier_pair);
}

static bool is_newer(const struct hf_site *one, const struct hf_site *than)
{
    return one->term > than->term || (one->term == than->term && one->role > than->role);
}

/* A former leader without a daemon repeats an old statement, so it takes a majority to confirm that
 * there was no promotion. Replicas that state no term need a leader on their timeline as well. */
struct hf_site_view hf_site_summarize(const struct hf_site *own,
                                      const struct hf_site_answer *answers, unsigned count,
                                      unsigned addresses)
{
    struct hf_site_view view = {0};
    unsigned answered = 0, stated = 0;
    uint32_t timeline = 0, led_timeline = 0;
    bool ahead = false;
    struct hf_leadership latest =
        hf_site_latest(own, (struct hf_leadership){0}, answers, count, addresses);
    for (const struct hf_site_answer *one = answers; one < answers + count; one++) {
        bool serves = one->site.role == HF_SITE_SERVES;
        if (!is_comparable(own, one)) {
            view.facts |= serves && !one->inbound ? HF_SITE_STRANGER : 0;
            continue;
        }
        /* A third cluster is reported, but does not keep this site from starting. */
        if (one->inbound && is_third(own, one, answers, count, addresses)) {
            view.facts |= serves && own->role == HF_SITE_SERVES ? HF_SITE_STRANGER : 0;
            continue;
        }
        view.facts |= has_another_primary(own, one) ? HF_SITE_STRANGER : 0;
        bool counts = !one->inbound || (serves && !HF_PLANTED(SITE_ONLY_ASKS));
        if (counts && one->site.role != HF_SITE_UNKNOWN && is_newer(&one->site, &view.site))
            view.site = one->site;
        bool leads = one->leads && !hf_site_is_deposed(one->site.term, one->leadership, latest);
        view.facts |= one->inbound ? HF_SITE_TOLD : leads ? HF_SITE_REACHED : 0;
        if (one->inbound)
            continue;
        answered++;
        ahead |= !one->not_ahead;
        stated += one->site.role != HF_SITE_UNKNOWN;
        timeline = one->timeline > timeline ? one->timeline : timeline;
        if (leads && one->timeline > led_timeline)
            led_timeline = one->timeline;
    }
    /* Before format 5, a standby cannot state that it has followed this site since its demotion. */
    if (!view.site.id && view.site.role == HF_SITE_DEMOTED && !ahead)
        view.site.role = HF_SITE_STANDBY;
    bool led = view.facts & HF_SITE_REACHED && led_timeline == timeline;
    if (2 * (led ? answered : stated) > addresses || (led && HF_PLANTED(SITE_ONE_ANSWER)))
        view.facts |= HF_SITE_CONFIRMED;
    return view;
}

bool hf_site_works_both_ways(const struct hf_site *own, const struct hf_site_view *view)
{
    return view->facts & HF_SITE_REACHED &&
           (view->facts & HF_SITE_TOLD || !view->site.id || !own->id);
}

/* A restart can lose a change of a standby's leader and use its number again, so the term counts
 * first. A forced quorum, which the high bits count, can lose a term. */
static bool precedes(struct hf_leadership one, struct hf_leadership other)
{
    bool by_term = one.term != other.term && one.number >> 32 == other.number >> 32 &&
                   !HF_PLANTED(SITE_LEADER_BY_NUMBER);
    return by_term ? one.term < other.term : one.number < other.number;
}

/* A majority can lower the number, because a restart can lose the decision that raised it. */
struct hf_leadership hf_site_latest(const struct hf_site *own, struct hf_leadership known,
                                    const struct hf_site_answer *answers, unsigned count,
                                    unsigned addresses)
{
    struct hf_leadership latest = {0};
    unsigned answered = 0;
    for (const struct hf_site_answer *one = answers; one < answers + count; one++) {
        const struct hf_leadership stated = {one->site.term, one->leadership};
        answered += !one->inbound;
        if (stated.number && is_comparable(own, one) && precedes(latest, stated))
            latest = stated;
    }
    return 2 * answered > addresses || precedes(known, latest) ? latest : known;
}

bool hf_site_is_deposed(uint64_t term, uint64_t leadership, struct hf_leadership latest)
{
    return leadership && precedes((struct hf_leadership){term, leadership}, latest) &&
           !HF_PLANTED(SITE_FOLLOWS_DEPOSED);
}

/* Until this site has seen the other one serve, the offer may be older than its own data. */
bool hf_site_offer_binds(const struct hf_site *own, bool offers, bool later_timeline)
{
    return own->role == HF_SITE_STANDBY && offers && later_timeline &&
           !HF_PLANTED(SITE_DIVERGED_WAITS);
}

/* Two promotions can take the same term if neither site has heard of the other's. A release without
 * identities never yields then. */
static bool wins_tie(const struct hf_site *own, const struct hf_site *other)
{
    return own->term && own->term == other->term && (!other->id || other->id > own->id);
}

enum hf_site_verdict hf_site_judge(const struct hf_site *own, const struct hf_site_view *other,
                                   enum hf_site_situation situation)
{
    const struct hf_site *site = &other->site;
    bool later = site->term > own->term;
    bool serves = site->role == HF_SITE_SERVES;
    bool stranger = other->facts & HF_SITE_STRANGER;
    if (serves && (later || wins_tie(own, site)))
        return HF_SITE_YIELD;
    /* One server without a daemon can repeat that role after its site was demoted again. */
    bool agreed = other->facts & HF_SITE_ASKED && other->facts & HF_SITE_CONFIRMED;
    if (situation == HF_SITE_RUNNING && later && site->role == HF_SITE_PRIMARY && agreed)
        return HF_SITE_YIELD;
    if (situation == HF_SITE_RUNNING || situation == HF_SITE_UNFOLLOWED)
        return serves || stranger ? HF_SITE_CONFLICT : HF_SITE_SERVE;
    /* The other site may have been promoted while this one was down, and have a slower clock. */
    bool replaced = hf_site_is_paired(own->id, site->id) && site->term == own->replaced;
    bool rival = site->term == own->term ||
                 (situation == HF_SITE_UNSURE && !replaced && !HF_PLANTED(SITE_BOOT_DISPLACES));
    if (!(other->facts & HF_SITE_ASKED) || stranger || (serves && rival) ||
        (later && site->role != HF_SITE_STANDBY))
        return HF_SITE_WAIT;
    return situation == HF_SITE_UNSURE && !(other->facts & HF_SITE_CONFIRMED) ? HF_SITE_WAIT
                                                                              : HF_SITE_SERVE;
}
