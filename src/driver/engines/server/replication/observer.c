/*
 * observer.c - the thread in which a primary and its replicas observe each other.
 *
 * A replica pings its primary in one session. While no commits arrive, it also checks that the
 * client port answers. Those checks replace the pings if the server refuses the session.
 *
 * A primary asks the kernel whether each replication connection is alive, and when the replica's
 * node last sent anything, such as a ping. A node without holdfastd sends no pings, so the primary
 * then checks the replica's port. When a replica falls silent, the primary tests its own port and
 * disk, and reports HF_SAID_UNTESTED until they pass.
 *
 * Every member also logs in to each replica, as it would have to after a failover.
 *
 * Failure mode: the thread cannot be created -> the watcher's replies pass unchanged.
 */
#include "driver/engines/server/replication/observer.h"

#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "driver/engines/server/replication/contact.h"
#include "driver/engines/server/replication/socket.h"
#include "driver/process/renewal.h"
#include "driver/process/turns.h"

#define QUIET_MS (HF_CONTACT_MS / 2) /* then another sign of life is requested */
#define PORT_MS 2000U
#define PEER_MS 10000U
#define KEEPALIVE_MS 3500U /* the longest silence of a working replication connection */
#define TEST_VALID_MS 500U
#define ANSWER_MS 100U
#define TIMEOUT_MS 1500U /* a poll that fails sooner was rejected */
#define LOGIN_MS 5000U
#define PASSIVE_MS 200U
#define SLOW_TEXT "commits are slow because the primary waits for its disk; check that disk's load"

struct replica {
    uint16_t port;            /* from the watcher, and not looked up yet */
    struct hf_socket link;    /* the replication connection */
    struct hf_socket busiest; /* of all connections from its node */
    struct hf_exchange check;
    uint64_t heard_ms;
};

struct observer {
    pthread_mutex_t lock; /* of everything here */
    pthread_cond_t polled;
    pthread_t thread;
    int wake_fd, unlinked_fd;
    bool runs, ends, has_reply;
    hf_driver_reply_fn send;
    void *user;
    int send_error;
    struct hf_driver_reply reply;     /* the watcher's latest */
    uint64_t said, sent;              /* the observer's bits; all bits of the last reply */
    bool unanswered, sent_unanswered; /* hf_driver_copies.unanswered: now; in the last reply */
    uint64_t began_ms, wake_ms, login_ms;
    struct hf_contacts contacts;
    struct hf_self_test self;
    struct hf_exchange peers[HF_MEMBERS_MAX];
    uint8_t unreached, sent_unreached; /* as in hf_driver_copies: now; in the last reply */
    char login_error[HF_COPY_LIST_MAX];

    /* On a replica: */
    bool attached, hangs;
    uint64_t commits;
    struct hf_contact_session session;
    struct hf_exchange port;
    struct hf_stall stall;
    enum hf_stall_cause cause;

    /* On a primary: */
    struct replica replicas[HF_MEMBERS_MAX];
    uint64_t tested;      /* the HF_SAID_SILENT bits at the last test that passed */
    uint64_t untested_ms; /* another replica has been silent since then; 0 = none */
    bool alone;           /* no replica is attached, and no remote client sends anything */
    uint64_t alone_ms;    /* when to check that next */
};

static _Thread_local struct observer *current; /* of the watcher's thread */
static _Thread_local bool watched;             /* see hf_observer_continues */

static bool is_primary(const struct observer *o)
{
    return o->contacts.request->copy.role == HF_COPY_PRIMARY;
}

/* Whether that time is still to come. The thread then wakes for it. */
static bool before(struct observer *o, uint64_t at_ms)
{
    if (at_ms > o->contacts.now_ms && at_ms < o->wake_ms)
        o->wake_ms = at_ms;
    return at_ms > o->contacts.now_ms;
}

/* ---- On a replica ---- */

static bool port_is_due(struct observer *o)
{
    if (o->port.unanswered_ms ||
        (o->attached && !before(o, o->session.exchange.answered_ms + QUIET_MS)))
        return !before(o, o->port.began_ms + QUIET_MS);
    return o->contacts.now_ms >= o->stall.commit_ms + QUIET_MS &&
           o->contacts.now_ms >= o->port.began_ms + PORT_MS;
}

static void observe_primary(struct observer *o)
{
    struct hf_contacts *contacts = &o->contacts;
    /* A new primary may not have the login yet, and has more urgent work. But a stall can also keep
     * a replica from attaching. */
    if (o->attached || o->session.exchange.began_ms || contacts->now_ms >= o->began_ms + TIMEOUT_MS)
        hf_contact_query(contacts, &o->session, &o->stall);
    hf_contact_check_port(contacts, &o->port, contacts->request->copy.source, port_is_due(o));
    o->stall.unreached_ms = o->port.unanswered_ms;
    hf_contact_test_self(contacts, &o->self,
                         o->stall.refused_ms || hf_stall_is_suspected(&o->stall, contacts->now_ms));
    o->stall.tested_ms = o->self.passed_ms;
    o->stall.testing_ms = o->self.testing_ms;
    o->cause = hf_stall_judge(&o->stall, contacts->now_ms);
    o->unanswered = hf_stall_is_unreached(&o->stall, contacts->now_ms);
    bool answers = o->attached && (before(o, o->session.exchange.answered_ms + HF_CONTACT_MS) ||
                                   before(o, o->port.answered_ms + HF_CONTACT_MS));
    o->said = (answers ? HF_SAID_PRIMARY_ANSWERS : 0) |
              hf_stall_said_refused(&o->stall, contacts->now_ms) |
              hf_stall_said(o->cause, o->port.timeouts > 0);
}

void hf_observer_note_replica(bool attached, uint64_t commits)
{
    struct observer *o = current;
    if (!o)
        return;
    pthread_mutex_lock(&o->lock);
    if (attached && o->attached && commits != o->commits)
        o->stall.commit_ms = hf_monotonic_ms();
    if (attached != o->attached)
        (void)eventfd_write(o->wake_fd, 1);
    o->attached = attached;
    o->commits = commits;
    pthread_mutex_unlock(&o->lock);
}

/* ---- On a primary ---- */

static bool is_linked(const struct replica *replica)
{
    return replica->link.family && replica->link.silent_ms < KEEPALIVE_MS;
}

static void read_sockets(const struct observer *o, struct replica *replica, const char *host)
{
    struct hf_socket *busiest = &replica->busiest;
    if (replica->port)
        replica->link = hf_socket_find(0, host, replica->port);
    else
        (void)hf_socket_refresh(&replica->link);
    if (replica->port && !replica->link.family) /* its node may have several addresses */
        replica->link = hf_socket_find(o->contacts.request->engine.port, NULL, replica->port);
    replica->port = 0;
    if (!replica->link.family)
        return;
    uint32_t silent_ms = replica->link.silent_ms;
    if (silent_ms >= HF_CONTACT_POLL_MS) {
        if (!hf_socket_refresh(busiest) || busiest->silent_ms >= QUIET_MS)
            *busiest = hf_socket_find(o->contacts.request->engine.port, host, 0);
        if (busiest->family && busiest->silent_ms < silent_ms)
            silent_ms = busiest->silent_ms;
    }
    replica->heard_ms = hf_monotonic_ms() - silent_ms;
}

static bool is_attached(struct observer *o, struct replica *replica, const char *host)
{
    read_sockets(o, replica, host);
    bool wanted = o->untested_ms ? replica->link.family != 0
                                 : is_linked(replica) && !o->contacts.kind->heartbeats;
    bool due = wanted && !before(o, replica->heard_ms + QUIET_MS) &&
               !before(o, replica->check.began_ms + QUIET_MS);
    hf_contact_check_port(&o->contacts, &replica->check, host, due);
    return is_linked(replica) && (before(o, replica->heard_ms + HF_CONTACT_MS) ||
                                  before(o, replica->check.answered_ms + HF_CONTACT_MS));
}

static uint64_t silent_bits(const struct observer *o)
{
    uint64_t all = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        all |= HF_SAID_SILENT(k);
    return o->reply.copies.said & all;
}

/* A firewall may exempt local connections. Its sign is that a replica's server answers this node,
 * while that replica and all clients fell silent together. */
static bool seems_blocked(struct observer *o)
{
    uint64_t heard_ms = 0;
    for (const struct replica *one = o->replicas; one < o->replicas + HF_MEMBERS_MAX; one++) {
        bool answers = before(o, one->check.answered_ms + PORT_MS) ||
                       (one->check.pending && before(o, o->untested_ms + ANSWER_MS));
        if (one->link.family && answers && one->heard_ms > heard_ms)
            heard_ms = one->heard_ms;
    }
    if (!heard_ms)
        return false;
    struct hf_socket last = hf_socket_find(o->contacts.request->engine.port, HF_SOCKET_REMOTE, 0);
    return last.silent_ms >= QUIET_MS && o->contacts.now_ms < heard_ms + QUIET_MS + last.silent_ms;
}

static void test_self(struct observer *o)
{
    hf_contact_test_self(&o->contacts, &o->self, o->untested_ms != 0);
    if (!o->untested_ms ||
        (o->self.passed_ms + TEST_VALID_MS > o->untested_ms && !seems_blocked(o))) {
        o->tested = silent_bits(o);
        o->untested_ms = 0;
    }
}

static bool is_unreached(const struct observer *o)
{
    struct hf_socket last = hf_socket_find(o->contacts.request->engine.port, HF_SOCKET_REMOTE, 0);
    return !last.family || last.silent_ms >= HF_STALL_MS;
}

static void observe_replicas(struct observer *o)
{
    const struct hf_driver_copy *copy = &o->contacts.request->copy;
    bool untested = silent_bits(o) & ~o->tested;
    if (!untested || !o->untested_ms)
        o->untested_ms = untested ? o->contacts.now_ms : 0;
    o->said = silent_bits(o) && is_unreached(o) ? HF_SAID_UNREACHED : 0;
    unsigned attached = 0, retransmitting = 0;
    bool unlinked = false;
    for (unsigned k = 1; k < copy->count; k++) {
        if (is_attached(o, &o->replicas[k], copy->nodes[k])) {
            o->said |= HF_SAID_ATTACHED(k);
            attached |= 1U << k;
        }
        retransmitting |= (unsigned)o->replicas[k].link.retransmits << k;
        unlinked |= k != copy->self && !is_linked(&o->replicas[k]);
    }
    (void)(unlinked ? eventfd_write(o->unlinked_fd, 1)
                    : eventfd_read(o->unlinked_fd, &(eventfd_t){0}));
    if (hf_copy_is_undelivered(copy, attached, retransmitting))
        o->said |= HF_SAID_UNDELIVERED;
    if (attached || o->contacts.now_ms >= o->alone_ms) {
        o->alone = !attached && is_unreached(o);
        o->alone_ms = o->contacts.now_ms + HF_CONTACT_MS;
    }
    test_self(o);
}

void hf_observer_note_poll(bool succeeded, uint64_t began_ms)
{
    struct observer *o = current;
    if (!o)
        return;
    pthread_mutex_lock(&o->lock);
    bool timed_out = !succeeded && hf_monotonic_ms() >= began_ms + TIMEOUT_MS;
    *(is_primary(o) ? &o->unanswered : &o->hangs) = timed_out;
    pthread_mutex_unlock(&o->lock);
}

bool hf_observer_needs_port(unsigned k)
{
    struct observer *o = current;
    if (!o)
        return false;
    pthread_mutex_lock(&o->lock);
    bool needs = !is_linked(&o->replicas[k]);
    pthread_mutex_unlock(&o->lock);
    return needs;
}

int hf_observer_unlinked_fd(void)
{
    return current ? current->unlinked_fd : -1;
}

void hf_observer_note_port(unsigned k, uint16_t port)
{
    struct observer *o = current;
    if (!o)
        return;
    pthread_mutex_lock(&o->lock);
    if (!is_linked(&o->replicas[k])) {
        o->replicas[k].port = port;
        (void)eventfd_write(o->wake_fd, 1);
    }
    pthread_mutex_unlock(&o->lock);
}

/* ---- The stream ---- */

/* Whether a failover may be due soon, which needs the results of check_peers. */
static bool is_alarmed(const struct observer *o)
{
    if (!is_primary(o))
        return hf_stall_is_suspected(&o->stall, o->contacts.now_ms);
    for (unsigned k = 1; k < HF_MEMBERS_MAX; k++) {
        if (o->said & HF_SAID_ATTACHED(k) && !(silent_bits(o) & HF_SAID_SILENT(k)))
            return false;
    }
    return silent_bits(o) != 0;
}

/* The first check comes late, because a new stream has more urgent work. A failed check is repeated
 * twice before it counts. */
static void check_peers(struct observer *o)
{
    const struct hf_driver_copy *copy = &o->contacts.request->copy;
    uint64_t now_ms = o->contacts.now_ms;
    unsigned haste = is_alarmed(o) ? 2 : 1;
    o->unreached = 0;
    for (unsigned k = 1; k < copy->count; k++) {
        struct hf_exchange *peer = &o->peers[k];
        if (k == copy->self || strcmp(copy->nodes[k], copy->source) == 0)
            continue;
        peer->began_ms = peer->began_ms ? peer->began_ms : now_ms;
        bool works = peer->answered_ms && !peer->unanswered_ms;
        bool fails = peer->unanswered_ms && now_ms >= peer->unanswered_ms + HF_STALL_MS / haste;
        uint64_t rest_ms = haste > 1 ? PORT_MS / haste
                           : works   ? PEER_MS
                           : fails   ? LOGIN_MS
                                     : PORT_MS;
        hf_contact_check_login(&o->contacts, peer, copy->nodes[k],
                               now_ms >= peer->began_ms + rest_ms);
        if (!fails || !peer->unanswered_ms)
            continue;
        if (!o->unreached && !peer->pending)
            memcpy(o->login_error, peer->channel.error, sizeof(o->login_error));
        o->unreached |= (uint8_t)(1U << k);
        o->said |= is_primary(o) ? 0 : HF_SAID_CANNOT_REACH(k);
    }
    if (!o->unreached)
        o->login_error[0] = '\0';
    else if (is_primary(o) && (unsigned)__builtin_popcount(o->unreached) + 2 == copy->count)
        o->said |= HF_SAID_REACHES_NONE;
    o->unreached |= (uint8_t)((unsigned)o->alone << copy->self);
}

static uint64_t all_said(const struct observer *o)
{
    bool untested = o->runs && is_primary(o) && silent_bits(o) & ~o->tested;
    return o->reply.copies.said | o->said | (untested ? HF_SAID_UNTESTED : 0) |
           (o->hangs ? HF_SAID_HANGS : 0);
}

static void report(struct observer *o)
{
    struct hf_driver_reply reply = o->reply;
    if (o->cause != HF_STALL_NONE && !reply.copies.said)
        hf_cut(reply.text, sizeof(reply.text), "%s", hf_stall_text(o->cause));
    else if (o->stall.slowness.slow && !reply.text[0])
        hf_cut(reply.text, sizeof(reply.text), SLOW_TEXT);
    reply.copies.said = o->sent = all_said(o);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        reply.copies.links[k] = o->replicas[k].link;
    reply.copies.unanswered = o->sent_unanswered = o->unanswered;
    reply.copies.unreached = o->sent_unreached = o->unreached;
    memcpy(reply.copies.login_error, o->login_error, sizeof(o->login_error));
    if (o->send_error >= 0)
        o->send_error = o->send(o->user, &reply);
    o->reply.copies.held = 0; /* true only at the moment of the watcher's reply */
}

static void observe(struct observer *o)
{
    struct hf_contacts *contacts = &o->contacts;
    contacts->now_ms = hf_monotonic_ms();
    contacts->waits[0] = (struct pollfd){.fd = o->wake_fd, .events = POLLIN};
    contacts->wait_count = 1;
    o->wake_ms = hf_turns_next(contacts->now_ms, HF_CONTACT_POLL_MS);
    if (is_primary(o))
        observe_replicas(o);
    else
        observe_primary(o);
    check_peers(o);
}

static void *run_thread(void *argument)
{
    struct observer *o = argument;
    eventfd_t count;
    pthread_mutex_lock(&o->lock);
    while (!o->ends) {
        observe(o);
        if (o->has_reply && (all_said(o) != o->sent || o->unanswered != o->sent_unanswered ||
                             o->unreached != o->sent_unreached))
            report(o);
        pthread_cond_signal(&o->polled);
        pthread_mutex_unlock(&o->lock);
        if (poll(o->contacts.waits, o->contacts.wait_count, hf_left_ms(o->wake_ms)) > 0 &&
            o->contacts.waits[0].revents)
            (void)eventfd_read(o->wake_fd, &count);
        pthread_mutex_lock(&o->lock);
    }
    pthread_mutex_unlock(&o->lock);
    return NULL;
}

/* A replica's first reply must not suggest that contact was lost, so it awaits the first ping. In a
 * switchover, the primary is stopping, and clients wait for that reply. */
static void start_thread(struct observer *o)
{
    (void)hf_process_find_user(o->contacts.request->engine.user, &o->contacts.owner);
    o->runs = o->wake_fd >= 0 && hf_turns_thread(run_thread, o, &o->thread) == 0;
    if (!o->runs)
        return;
    pthread_cond_wait(&o->polled, &o->lock);
    uint64_t until_ms = hf_monotonic_ms() + (o->contacts.request->copy.switchover ? 0 : QUIET_MS);
    const struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    while (o->attached && !(o->said & HF_SAID_PRIMARY_ANSWERS) && hf_monotonic_ms() < until_ms)
        (void)pthread_cond_clockwait(&o->polled, &o->lock, CLOCK_MONOTONIC, &until);
}

/* In the watcher's thread, because reading a file can block. */
static void refresh_login(struct observer *o)
{
    struct hf_credentials login;
    struct hf_error error;
    if (hf_monotonic_ms() < o->login_ms)
        return;
    o->login_ms = hf_monotonic_ms() + LOGIN_MS;
    if (o->contacts.kind->login(o->contacts.request, &login, &error) >= 0) {
        pthread_mutex_lock(&o->lock);
        o->contacts.login = login;
        pthread_mutex_unlock(&o->lock);
    }
    explicit_bzero(&login, sizeof(login));
}

static int relay(void *user, const struct hf_driver_reply *reply)
{
    struct observer *o = user;
    refresh_login(o);
    pthread_mutex_lock(&o->lock);
    o->reply = *reply;
    if (!o->runs)
        start_thread(o);
    if (silent_bits(o) != o->tested)
        (void)eventfd_write(o->wake_fd, 1);
    o->has_reply = true;
    report(o);
    int r = o->send_error;
    pthread_mutex_unlock(&o->lock);
    return r;
}

/* For a daemon without quorum, whose state may be too old to configure the server with. */
static void watch_passively(struct observer *o)
{
    const struct hf_driver_request *request = o->contacts.request;
    struct hf_driver_reply reply = {.more = true};
    for (; !hf_renewal_is_due();
         (void)hf_file_wait(hf_renewal_fd(), POLLIN, hf_monotonic_ms() + PASSIVE_MS)) {
        for (unsigned k = 1; is_primary(o) && k < request->copy.count; k++) {
            if (k != request->copy.self && hf_observer_needs_port(k))
                hf_observer_note_port(k, o->contacts.kind->find_link(request, k));
        }
        reply.copies.streams = !is_primary(o) && o->contacts.kind->find_link(request, 0);
        hf_observer_note_replica(reply.copies.streams, 0);
        if (relay(o, &reply) < 0)
            return;
    }
}

static void finish(struct observer *o)
{
    (void)eventfd_write(o->wake_fd, 1);
    if (o->runs)
        (void)pthread_join(o->thread, NULL);
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        hf_exchange_close(&o->contacts, &o->replicas[k].check);
        hf_exchange_close(&o->contacts, &o->peers[k]);
    }
    hf_exchange_close(&o->contacts, &o->session.exchange);
    hf_exchange_close(&o->contacts, &o->port);
    hf_self_test_close(&o->contacts, &o->self);
    explicit_bzero(&o->contacts.login, sizeof(o->contacts.login));
    (void)close(o->wake_fd);
    (void)close(o->unlinked_fd);
}

static bool has_thread(const struct hf_driver_copy *copy)
{
    return copy->replicated && !copy->standby &&
           (copy->role == HF_COPY_PRIMARY || (!copy->detach && copy->source[0]));
}

/* What is known of a replica is kept by its number, which changes when a member is removed. */
static bool has_same_members(const struct hf_driver_copy *a, const struct hf_driver_copy *b)
{
    return a->role == b->role && has_thread(a) == has_thread(b) && a->count == b->count &&
           memcmp(a->members, b->members, sizeof(a->members)) == 0 &&
           memcmp(a->nodes, b->nodes, sizeof(a->nodes)) == 0;
}

enum next { NEXT_NONE, NEXT_RULE, NEXT_MEMBERS };

/* The watcher's last reply describes the old rule, so the thread must not repeat it. */
static enum next take_renewal(struct observer *o)
{
    const struct hf_driver_copy *copy = &o->contacts.request->copy, old = *copy;
    pthread_mutex_lock(&o->lock);
    o->has_reply = false;
    enum next next = !hf_renewal_take()             ? NEXT_NONE
                     : has_same_members(&old, copy) ? NEXT_RULE
                                                    : NEXT_MEMBERS;
    o->ends = next != NEXT_RULE;
    pthread_mutex_unlock(&o->lock);
    return next;
}

static enum next observe_members(const struct hf_driver_request *request,
                                 const struct hf_observer_kind *kind, hf_watcher_fn watch,
                                 hf_driver_reply_fn send, void *user)
{
    struct observer o = {.lock = PTHREAD_MUTEX_INITIALIZER,
                         .polled = PTHREAD_COND_INITIALIZER,
                         .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                         .unlinked_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                         .send = send,
                         .began_ms = hf_monotonic_ms(),
                         .user = user,
                         .contacts = {.request = request, .kind = kind}};
    enum next next = NEXT_RULE;
    current = has_thread(&request->copy) ? &o : NULL;
    for (watched = false; next == NEXT_RULE; next = take_renewal(&o)) {
        if (!current)
            watch(request, send, user);
        else if (request->interval_ms)
            watch(request, relay, &o);
        else
            watch_passively(&o);
        watched = request->interval_ms != 0;
    }
    current = NULL;
    watched = false;
    finish(&o);
    return next;
}

void hf_observer_run(const struct hf_driver_request *request, const struct hf_observer_kind *kind,
                     hf_watcher_fn watch, hf_driver_reply_fn send, void *user)
{
    while (observe_members(request, kind, watch, send, user) == NEXT_MEMBERS) {
    }
}

bool hf_observer_continues(void)
{
    return watched;
}
