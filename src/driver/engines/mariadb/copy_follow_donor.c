/*
 * copy_follow_donor.c - catches up from another replica if the primary has purged the log.
 *
 * A donor follows the primary, and has neither skipped nor errant transactions, so its binary log
 * is a part of the primary's history. It shows that by a lock on the primary (copy_gate.h).
 *
 * Normal sequence: the replica follows the donor asynchronously, up to the donor's position at the
 * start, applies that log, and returns to the primary.
 * Failure modes: a donor lacks the log too, withdraws, or is lost -> the next one is tried.
 * The stream ends -> the next stream applies what has arrived, and begins with the primary again.
 */
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/ship/ship.h"

#define ANSWER_S 3U

void hf_follow_offer_log(struct follow *f, bool offers)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    if (!f->source || offers == f->donates || !hf_gate_applies(copy))
        return;
    struct hf_ship_path query = hf_ship_path(offers ? "SELECT IF(GET_LOCK('%s', 0), '', 'busy')"
                                                    : "SELECT RELEASE_LOCK('%s')",
                                             hf_gate_name(copy, copy->self, "donor").text);
    f->donates = hf_mariadb_source_check(f->source, query.text, &(struct hf_error){0});
}

/* Returns false if the primary does not answer. *ret is a set of members. */
static bool list_donors(const struct hf_driver_request *request, unsigned *ret)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool answers =
        hf_mariadb_source_open(request, ANSWER_S, ANSWER_S, &source, &error) == HF_SOURCE_ADMITS;
    *ret = 0;
    for (unsigned k = 1; answers && k < request->copy.count; k++) {
        struct hf_ship_path query = hf_ship_path("SELECT IF(IS_USED_LOCK('%s'), '', 'free')",
                                                 hf_gate_name(&request->copy, k, "donor").text);
        *ret |= (unsigned)hf_mariadb_source_check(source, query.text, &error) << k;
        answers = !mysql_errno(source);
    }
    mysql_close(source);
    return answers;
}

struct fetch {
    struct follow *follow;
    hf_driver_reply_fn send;
    void *user;
    unsigned donor;
    struct hf_driver_request request; /* names the donor as the source */
    struct hf_gtids target;
    uint64_t first; /* the applied position at the start */
    struct hf_advance advance;
    uint64_t told_ms, usable_ms;
};

static bool begin(struct fetch *fetch)
{
    struct follow *f = fetch->follow;
    struct hf_driver_request *request = &fetch->request;
    struct hf_replica now;
    struct hf_error error;
    MYSQL *donor = NULL;
    json_auto_t *answer = NULL;
    *request = *f->request;
    hf_cut(request->copy.source, sizeof(request->copy.source), "%s",
           f->request->copy.nodes[fetch->donor]);
    if (hf_mariadb_source_open(request, ANSWER_S, ANSWER_S, &donor, &error) == HF_SOURCE_ADMITS)
        answer = hf_mariadb_source_pairs(donor, "SELECT 'at'," HF_SQL_POSITION);
    bool begun = answer && hf_gtids_add(&fetch->target, hf_json_text(answer, "at")) &&
                 f->dialect->look(&f->own, request, &now, NULL) &&
                 !hf_gtids_cover(&now.applied, &fetch->target) &&
                 f->dialect->begin(&f->own, request, donor, &(uint64_t){0});
    mysql_close(donor);
    fetch->first = begun ? hf_gtids_sum(&now.applied) : 0;
    fetch->usable_ms = hf_monotonic_ms();
    return begun;
}

static bool report(struct fetch *fetch)
{
    struct hf_driver_reply reply = fetch->follow->reply;
    char amount[96];
    hf_advance_share_text(&fetch->advance, amount, sizeof(amount));
    hf_cut(reply.text, sizeof(reply.text),
           "the primary has purged binary logs; fetching them from the replica at %s: %s",
           fetch->request.copy.source, amount);
    fetch->told_ms = hf_monotonic_ms();
    return fetch->send(fetch->user, &reply) >= 0;
}

/* A donor loses its lock for a moment whenever it renews its session. */
static bool is_usable(struct fetch *fetch, const struct hf_replica *now)
{
    unsigned donors = 0;
    if (now->receives && list_donors(fetch->follow->request, &donors) && donors >> fetch->donor & 1)
        fetch->usable_ms = hf_monotonic_ms();
    return hf_left_ms(fetch->usable_ms + HF_STALL_MS);
}

/* Returns whether there is more to wait for. */
static bool poll_replica(struct fetch *fetch)
{
    struct follow *f = fetch->follow;
    struct hf_replica now;
    if (!f->dialect->look(&f->own, &fetch->request, &now, NULL))
        return false;
    hf_advance_note(&fetch->advance, hf_gtids_sum(&now.applied) - fetch->first,
                    hf_gtids_sum(&fetch->target) - fetch->first, hf_monotonic_ms());
    bool due = !hf_left_ms(fetch->told_ms + TELL_MS);
    if (!now.applies || (due && !report(fetch)))
        return false;
    if (!now.receives && !now.connects)
        return !hf_gtids_cover(&now.applied, &now.received);
    if (hf_gtids_cover(&now.received, &fetch->target) || (due && !is_usable(fetch, &now)))
        return hf_mariadb_replica_stop(&f->own, &fetch->request, "IO_THREAD");
    return true;
}

/* Returns whether the replica has advanced. */
static bool fetch_log(struct fetch *fetch)
{
    if (!begin(fetch))
        return false;
    while (poll_replica(fetch))
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    (void)hf_mariadb_replica_stop(&fetch->follow->own, &fetch->request, "IO_THREAD");
    return fetch->advance.done > 0;
}

/* After a promotion, the other replicas need a moment to follow and to offer their logs. A donor
 * can also fail for a moment, so each one is tried until that time has passed. */
bool hf_follow_use_donor(struct follow *f, hf_driver_reply_fn send, void *user)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    uint64_t until_ms = hf_monotonic_ms() + HF_STALL_MS;
    unsigned others = 0;
    for (unsigned k = 1; hf_gate_applies(copy) && !f->skipped && k < copy->count; k++)
        others |= (unsigned)(k != copy->self && strcmp(copy->nodes[k], copy->source) != 0) << k;
    for (bool again = others != 0; again;) {
        unsigned donors = 0;
        again = hf_left_ms(until_ms) != 0;
        if (!list_donors(f->request, &donors))
            return true;
        for (donors &= others; donors; donors &= donors - 1) {
            struct fetch fetch = {
                .follow = f, .send = send, .user = user, .donor = (unsigned)__builtin_ctz(donors)};
            if (fetch_log(&fetch))
                return true;
        }
        if (again)
            hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    }
    return false;
}
