/*
 * clients_watch.c - the owner's lists of clients, kept up to date.
 *
 * Happy path: to list connections the kernel walks its whole table, however few there are. So that
 * is done once for all instances, and only when its counters (RFC 4022) have moved, which cost next
 * to nothing: within NEWS_MS of a new connection, for a client that connects and then waits for its
 * first answer has nobody else who could tell it of a takeover; within an interval of an end.
 * While they come without a break, half as often; after ten seconds without one, within CALM_MS.
 * Failure modes: the counters cannot be read: a look each interval; the look fails: said, and the
 * end.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/pages.h"
#include "driver/network/clients.h"
#include "driver/process/turns.h"

#define INTERVAL_DEFAULT_MS 1000u
#define NEWS_MS 100u
#define CALM_MS 500u
#define CALM 100u  /* readings in a row that found none */
#define STEADY 10u /* readings in a row that found new ones */
#define SHARE 20u  /* looks take at most one part in so many of a processor */

struct watch {
    struct hf_clients_wanted wanted;
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    uint32_t interval_ms;
    uint64_t joined;  /* number of the last look before it was there */
    uint64_t told_ms; /* 0 = nothing was */
    struct hf_clients *told;
};

/* Of all networks of this node. */
struct counters {
    uint64_t accepted, made, established;
};

static struct {
    pthread_mutex_t lock; /* also of the lists that looks fill */
    struct hf_clients_wanted *wanted;
    int fd;
    uint64_t read_ms; /* when the counters are to be read next */
    struct counters newest, looked;
    unsigned came, calm; /* at so many readings in a row */
    uint64_t looks, looked_ms;
    int result;
} census = {.lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1};

/* A line of names, then one of numbers. */
static bool find_counter(const char *text, const char *word, uint64_t *ret)
{
    const char *name = strstr(text, "\nTcp: ");
    const char *value = name ? strstr(name + 1, "\nTcp: ") : NULL;
    const char *wanted = name ? strstr(name, word) : NULL;
    while (name && value && name != wanted) {
        name = strchr(name + 1, ' ');
        value = strchr(value + 1, ' ');
    }
    *ret = name && value ? strtoull(value, NULL, 10) : 0;
    return name && value;
}

static bool read_counters(struct counters *ret)
{
    char text[4096];
    if (census.fd < 0)
        census.fd = open("/proc/net/snmp", O_RDONLY | O_CLOEXEC);
    ssize_t n = census.fd < 0 ? 0 : pread(census.fd, text, sizeof(text) - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    return find_counter(text, " PassiveOpens ", &ret->accepted) &&
           find_counter(text, " ActiveOpens ", &ret->made) &&
           find_counter(text, " CurrEstab ", &ret->established);
}

/* Also the time after one came: a connection is counted before it is listed. */
static bool is_due(uint64_t now_ms, uint32_t interval_ms)
{
    struct counters now = {0};
    bool known = read_counters(&now), came_before = census.came;
    bool moved = !known || memcmp(&now, &census.looked, sizeof(now)) != 0;
    census.came = now.accepted != census.newest.accepted ? census.came + 1 : 0;
    census.newest = now;
    census.calm = census.came ? 0 : census.calm + (census.calm < CALM);
    census.read_ms = hf_turns_next(now_ms, census.calm < CALM ? NEWS_MS : CALM_MS);
    if (census.came > STEADY && census.came % 2)
        return false;
    return census.came || came_before || (moved && now_ms >= census.looked_ms + interval_ms);
}

static void look(uint64_t now_ms)
{
    census.result = hf_clients_look_all(census.wanted);
    census.looked = census.newest;
    census.looked_ms = now_ms;
    census.looks++;
    census.read_ms = hf_turns_next(now_ms + (hf_monotonic_ms() - now_ms) * SHARE, NEWS_MS);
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
    hf_reply_fail(&reply, HF_DRV_FAILED, r, "clients of %s: %s", watch->request->instance,
                  strerror(-r));
    (void)watch->send(watch->user, &reply);
}

static uint64_t turn(void *argument)
{
    struct watch *watch = argument;
    pthread_mutex_lock(&census.lock);
    uint64_t now_ms = hf_monotonic_ms();
    if ((now_ms >= census.read_ms && is_due(now_ms, watch->interval_ms)) ||
        census.looks == watch->joined)
        look(now_ms);
    int r = census.result;
    bool news = r == 0 && is_news(watch, now_ms);
    if (news)
        memcpy(watch->told, watch->wanted.clients, hf_clients_bytes(watch->wanted.clients));
    uint64_t next_ms = census.read_ms;
    pthread_mutex_unlock(&census.lock);
    if (news) {
        watch->told_ms = now_ms;
        r = hf_clients_save(watch->request->instance, watch->told);
    }
    if (r < 0)
        fail(watch, r);
    else if (news)
        r = watch->send(watch->user, &(struct hf_driver_reply){.more = true});
    return r == 0 ? next_ms : HF_TURNS_OVER;
}

static void join(struct watch *watch)
{
    pthread_mutex_lock(&census.lock);
    watch->joined = census.looks;
    watch->wanted.next = census.wanted;
    census.wanted = &watch->wanted;
    pthread_mutex_unlock(&census.lock);
}

static void leave(const struct watch *watch)
{
    pthread_mutex_lock(&census.lock);
    struct hf_clients_wanted **link = &census.wanted;
    while (*link != &watch->wanted)
        link = &(*link)->next;
    *link = watch->wanted.next;
    pthread_mutex_unlock(&census.lock);
}

void hf_clients_watch(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct hf_clients *lists = hf_pages_new(2 * sizeof(*lists));
    struct watch watch = {
        .wanted = {.port = request->engine.port, .clients = lists},
        .request = request,
        .send = send,
        .user = user,
        .interval_ms = request->interval_ms ? request->interval_ms : INTERVAL_DEFAULT_MS,
        .told = lists ? lists + 1 : NULL,
    };
    int r = lists ? hf_address_parse(request->address, &watch.wanted.address) : -ENOMEM;
    if (r < 0) {
        fail(&watch, r);
    } else {
        join(&watch);
        hf_turns_take(turn, &watch, 0);
        leave(&watch);
    }
    hf_pages_free(lists, 2 * sizeof(*lists));
}
