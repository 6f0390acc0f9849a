/*
 * clients_watch.c - the owner's lists of clients, kept up to date.
 *
 * Happy path: to list connections the kernel walks its whole table, however few there are. So that
 * is done once for all instances, and only when its counters (RFC 4022) have moved, which cost next
 * to nothing: within NEWS_MS of a new connection, for a client that connects and then waits for its
 * first answer has nobody else who could tell it of a takeover; within an interval of an end.
 * While they come without a break, half as often; after ten seconds without one, within CALM_MS.
 * When they come often, the new ones are asked for by name (arrivals.h), and the table is walked
 * once an interval, and whenever more were counted than found so.
 * Failure modes: the counters cannot be read: a look each interval; the look fails: said, and the
 * end.
 */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/pages.h"
#include "driver/network/arrivals.h"
#include "driver/network/clients.h"
#include "driver/network/counters.h"
#include "driver/process/turns.h"

#define INTERVAL_DEFAULT_MS 1000u
#define NEWS_MS 100u
#define STEADY_MS 200u
#define CALM_MS 500u
#define CALM 100u  /* readings in a row that found none */
#define STEADY 10u /* readings in a row that found new ones */
#define SHARE 20u  /* looks take at most one part in so many of a processor */

/* One for each virtual IP address. */
struct watch {
    unsigned index;
    struct hf_clients_wanted wanted;
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    uint32_t interval_ms;
    uint64_t joined;  /* number of the last look before it was there */
    uint64_t told_ms; /* 0 = nothing was */
    struct hf_clients *told;
};

static struct {
    pthread_mutex_t lock; /* also of the lists that looks fill */
    struct hf_clients_wanted *wanted;
    int fd;
    uint64_t read_ms; /* when the counters are to be read next */
    struct hf_tcp_counters newest, looked;
    struct hf_arrivals arrivals;
    bool missed;         /* at the last reading more were counted than found */
    unsigned came, calm; /* at so many readings in a row */
    uint64_t looks, looked_ms;
    int result;
} census = {.lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1};

/* Also the time after one came that was not found: a connection is counted before it is listed. */
static bool is_due(uint64_t now_ms, uint32_t interval_ms)
{
    struct hf_tcp_counters now;
    bool known = hf_tcp_counters_read(&census.fd, &now), missed_before = census.missed;
    bool moved = !known || memcmp(&now, &census.looked, sizeof(now)) != 0;
    uint64_t count = now.accepted - census.newest.accepted;
    census.missed = count && hf_arrivals_take(&census.arrivals, census.wanted) < count;
    if (count && census.calm < CALM)
        hf_arrivals_open(&census.arrivals, census.wanted);
    census.came = count ? census.came + 1 : 0;
    census.calm = count ? 0 : census.calm + (census.calm < CALM);
    census.newest = now;
    if (census.calm == CALM)
        hf_arrivals_close(&census.arrivals);
    return census.missed || missed_before || (moved && now_ms >= census.looked_ms + interval_ms);
}

/* Returns how long it took. */
static uint64_t look(uint64_t now_ms)
{
    uint64_t began_ms = hf_monotonic_ms();
    census.result = hf_clients_look_all(census.wanted);
    census.looked = census.newest;
    census.looked_ms = now_ms;
    census.looks++;
    return hf_monotonic_ms() - began_ms;
}

static void keep_up(const struct watch *watch, uint64_t now_ms)
{
    bool joins = census.looks == watch->joined;
    if (now_ms < census.read_ms && !joins)
        return;
    uint64_t took_ms = is_due(now_ms, watch->interval_ms) || joins ? look(now_ms) : 0;
    uint32_t pause_ms = census.calm == CALM ? CALM_MS : census.came > STEADY ? STEADY_MS : NEWS_MS;
    census.read_ms = hf_turns_next(now_ms + took_ms * SHARE, pause_ms);
}

/* Both are in order. */
static bool has_newcomer(const struct hf_clients *now, const struct hf_clients *before)
{
    unsigned found = 0;
    for (unsigned b = 0; b < before->count && found < now->count; b++)
        found += memcmp(&before->list[b], &now->list[found], sizeof(now->list[0])) == 0;
    return found < now->count;
}

/* Who has gone does no harm on a list: that is told once an interval. */
static bool is_news(const struct watch *watch, uint64_t now_ms)
{
    const struct hf_clients *now = watch->wanted.clients;
    return !watch->told_ms || has_newcomer(now, watch->told) ||
           (now_ms >= watch->told_ms + watch->interval_ms && !hf_clients_same(now, watch->told));
}

static void fail(const struct watch *watch, int r)
{
    struct hf_driver_reply reply = {0};
    hf_reply_fail(&reply, HF_DRV_FAILED, r, "cannot track the client connections of %s: %s",
                  watch->request->instance, strerror(-r));
    (void)watch->send(watch->user, &reply);
}

static uint64_t update(struct watch *watch, bool *changed)
{
    char name[HF_CLIENTS_NAME_MAX];
    pthread_mutex_lock(&census.lock);
    uint64_t now_ms = hf_monotonic_ms();
    keep_up(watch, now_ms);
    int r = census.result;
    bool news = r == 0 && is_news(watch, now_ms);
    if (news)
        memcpy(watch->told, watch->wanted.clients, hf_clients_bytes(watch->wanted.clients));
    uint64_t next_ms = census.read_ms;
    pthread_mutex_unlock(&census.lock);
    if (news) {
        watch->told_ms = now_ms;
        r = hf_clients_save(hf_clients_name(watch->request->instance, watch->index, name),
                            watch->told);
    }
    if (r < 0)
        fail(watch, r);
    *changed |= news;
    return r == 0 ? next_ms : HF_TURNS_OVER;
}

static uint64_t turn(void *argument)
{
    struct watch *watches = argument;
    bool changed = false;
    uint64_t next_ms = update(watches, &changed);
    for (unsigned k = 1; k <= watches->request->addresses.more_count && next_ms != HF_TURNS_OVER;
         k++)
        next_ms = update(&watches[k], &changed);
    if (changed && next_ms != HF_TURNS_OVER &&
        watches->send(watches->user, &(struct hf_driver_reply){.more = true}) != 0)
        return HF_TURNS_OVER;
    return next_ms;
}

static void join(struct watch *watch)
{
    pthread_mutex_lock(&census.lock);
    watch->joined = census.looks;
    watch->wanted.next = census.wanted;
    census.wanted = &watch->wanted;
    census.calm = 0;
    pthread_mutex_unlock(&census.lock);
}

static void leave(const struct watch *watch)
{
    pthread_mutex_lock(&census.lock);
    struct hf_clients_wanted **link = &census.wanted;
    while (*link != &watch->wanted)
        link = &(*link)->next;
    *link = watch->wanted.next;
    if (!census.wanted)
        hf_arrivals_close(&census.arrivals);
    pthread_mutex_unlock(&census.lock);
}

void hf_clients_watch(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    size_t count = request->addresses.more_count + 1u;
    struct hf_clients *lists = hf_pages_new(2 * count * sizeof(*lists));
    struct watch watches[HF_DRIVER_ADDRESSES_MAX];
    const struct watch common = {
        .wanted.port = request->engine.port,
        .request = request,
        .send = send,
        .user = user,
        .interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS,
    };
    int r = lists ? 0 : -ENOMEM;
    for (unsigned k = 0; r == 0 && k < count; k++) {
        const char *ip = hf_driver_address(request, k);
        watches[k] = common;
        watches[k].index = k;
        watches[k].wanted.clients = &lists[k];
        watches[k].told = &lists[count + k];
        r = ip ? hf_address_parse(ip, &watches[k].wanted.address) : -EINVAL;
    }
    if (r < 0) {
        fail(&common, r);
    } else {
        for (unsigned k = 0; k < count; k++)
            join(&watches[k]);
        hf_turns_take(turn, watches, 0);
        for (unsigned k = 0; k < count; k++)
            leave(&watches[k]);
    }
    hf_pages_free(lists, 2 * count * sizeof(*lists));
}
