/*
 * copy_site_watch.c - collects the other site's statements, and makes this site's
 * (HF_OP_ENGINE_SITE).
 *
 * Each address has a replication connection of its own, which asks once a second. Its
 * application_name carries this site's statement, so one direction is enough for both sites to
 * learn of each other. Only connections with the login that this site itself uses count.
 * A request without an interval only checks that both sites can open a new connection.
 * Failure modes: an address does not answer or refuses the login -> the reply's text says why; the
 * credentials cannot be read, so no address can be asked -> every replication login counts.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/server/tls.h"

#define NAME "holdfast-site "
#define CHECK "check" /* in place of a statement: asks the other site to log in again */
#define CHECK_MS 6000U
#define ADDRESSES_MAX HF_MEMBERS_MAX
#define INBOUND_MAX 8U
#define OWN_MS 500U
#define POLL_MS 100

/* Whether the server accepts writes, the version of the login's role, and the statements. */
#define OWN_SQL                                                                                    \
    "SELECT concat_ws(',', (NOT pg_is_in_recovery())::int, concat((SELECT xmin FROM pg_authid "    \
    "WHERE rolname = login)), (SELECT string_agg(replace(application_name, '" NAME "', ''), ',') " \
    "FROM pg_stat_replication WHERE starts_with(application_name, '" NAME "') AND "                \
    "backend_start > to_timestamp(%" PRIu64 " / 1000.0) AND "                                      \
    "login IN (usename, ''))) FROM CAST(%s AS name) AS login"

struct peer {
    struct hf_source source;
    struct hf_connection former; /* carries the statement until the new connection does */
    struct hf_site_answer answer;
    uint64_t system;
    uint64_t next_ms, login_ms; /* when to ask again, and to log in again */
    bool asked, answers, rejects;
    char failure[HF_DRIVER_TEXT_MAX];
};

struct watch {
    const struct hf_driver_request *request;
    struct peer peers[ADDRESSES_MAX];
    unsigned count, inbound_count;
    struct hf_site_answer inbound[INBOUND_MAX];
    struct hf_site own;
    struct hf_connection session;
    struct hf_postgresql_control control;
    uint64_t files, login_version;
    struct hf_leadership leadership;
    uint64_t check_ms;         /* wall clock: only later logins count; 0 in a stream */
    struct hf_ship_path login; /* "" = not known */
};

static void log_in_again(struct watch *watch)
{
    for (unsigned k = 0; k < watch->count; k++)
        watch->peers[k].login_ms = watch->peers[k].next_ms = 0;
}

static uint64_t version_of(const char *path)
{
    struct stat about;
    if (!path[0] || hf_theirs_stat("root", path, &about) < 0)
        return 0;
    return about.st_ino + (uint64_t)about.st_ctim.tv_sec * 1000000000U +
           (uint64_t)about.st_ctim.tv_nsec;
}

static struct hf_ship_path login_of(const struct hf_driver_request *request)
{
    struct hf_credentials credentials;
    struct hf_error error;
    if (!request->copy.credentials[0])
        return hf_ship_path("%s", request->engine.user);
    bool known = hf_copy_login(request, &credentials, &error) == 0;
    struct hf_ship_path login = hf_ship_path("%s", known ? credentials.login : "");
    explicit_bzero(&credentials, sizeof(credentials));
    return login;
}

static void check_files(struct watch *watch)
{
    const struct hf_driver_request *request = watch->request;
    uint64_t files = 1 + version_of(request->tls.ca) + version_of(request->copy.credentials);
    if (files != watch->files) {
        hf_tls_trust(request);
        watch->login = login_of(request);
        log_in_again(watch);
    }
    watch->files = files;
    /* A rebuild can replace the database while its server is stopped. */
    if (!watch->session.pg && hf_postgresql_ask_control(&request->engine, &watch->control) < 0)
        watch->control = (struct hf_postgresql_control){0};
}

static void ask_own_server(struct watch *watch)
{
    uint64_t until_ms = hf_monotonic_ms() + OWN_MS;
    watch->inbound_count = 0;
    if (!watch->session.pg)
        (void)hf_postgresql_own_session(watch->request, &watch->session, until_ms);
    char *login = PQescapeLiteral(watch->session.pg, watch->login.text, strlen(watch->login.text));
    bool answered = hf_postgresql_own_ask(
        &watch->session, hf_ship_path(OWN_SQL, watch->check_ms, login ? login : "''").text,
        until_ms);
    PQfreemem(login);
    char *rest = answered ? watch->session.value : NULL;
    bool serves = rest && strcmp(strsep(&rest, ","), "1") == 0;
    uint64_t version = rest ? strtoull(strsep(&rest, ","), NULL, 10) : watch->login_version;
    if (rest && strstr(rest, CHECK))
        log_in_again(watch);
    while (rest && watch->inbound_count < INBOUND_MAX)
        watch->inbound[watch->inbound_count++] =
            (struct hf_site_answer){.site = hf_site_parse(strsep(&rest, ",")),
                                    .partner = watch->request->copy.partner,
                                    .inbound = true};
    uint8_t role = serves ? (uint8_t)HF_SITE_SERVES : watch->request->copy.own_site.role;
    if (role != watch->own.role || (watch->login_version && version != watch->login_version))
        log_in_again(watch);
    watch->login_version = version;
    watch->own.role = role;
}

/* The other server's TCP timeouts withdraw the statement of a node that has lost power. */
static void log_in(struct watch *watch, unsigned k, uint64_t now_ms)
{
    struct peer *peer = &watch->peers[k];
    struct hf_source *source = &peer->source;
    peer->former = source->connection;
    peer->login_ms = now_ms + HF_COPY_LOGIN_MS;
    hf_source_init_watch(source, watch->request, hf_site_address_at(watch->request->copy.site, k));
    size_t used = strlen(source->conninfo);
    if (used)
        hf_cut(source->conninfo + used, sizeof(source->conninfo) - used,
               " application_name='" NAME "%s' options='-ctcp_keepalives_idle=2 "
               "-ctcp_keepalives_interval=1 -ctcp_keepalives_count=2 -ctcp_user_timeout=4s'",
               watch->check_ms ? CHECK : hf_site_format(&watch->own).text);
}

/* Earlier releases and unmanaged servers state no role. */
static struct hf_site_answer answer_of(const struct hf_source *source)
{
    struct hf_site_answer answer = {.site = source->site,
                                    .leadership = source->leadership,
                                    .partner = source->partner,
                                    .timeline = source->timeline,
                                    .leads = hf_site_leads(source)};
    if (source->serves)
        answer.site.role = HF_SITE_SERVES;
    else if (answer.leads && answer.site.role == HF_SITE_UNKNOWN)
        answer.site.role = HF_SITE_DEMOTED;
    return answer;
}

/* Returns whether the address has just answered or failed. */
static bool ask_peer(struct watch *watch, unsigned k, uint64_t now_ms)
{
    struct peer *peer = &watch->peers[k];
    struct hf_source *source = &peer->source;
    if (!source->until_ms && now_ms < peer->next_ms)
        return false;
    if (!source->until_ms && (!source->connection.pg || now_ms >= peer->login_ms))
        log_in(watch, k, now_ms);
    enum hf_answer answer = hf_source_look(source, 0);
    if (answer == HF_ANSWER_NOT_YET)
        return false;
    hf_connection_close(&peer->former);
    peer->asked = true;
    peer->answers = answer == HF_ANSWER_YES;
    peer->rejects = !peer->answers && source->conninfo[0] &&
                    (source->refuses || strstr(source->text, HF_SERVER_FULL ":"));
    peer->answer = answer_of(source);
    peer->system = source->system;
    peer->next_ms = peer->login_ms
                        ? now_ms + (watch->check_ms ? CHECK_MS / 3 : watch->request->interval_ms)
                        : 0;
    hf_cut(peer->failure, sizeof(peer->failure), "%s: %s", source->address.text, source->text);
    return true;
}

static void summarize(struct watch *watch, struct hf_driver_reply *reply)
{
    struct hf_site_answer answers[ADDRESSES_MAX + INBOUND_MAX];
    unsigned count = 0;
    bool asked = true, rejects = false;
    reply->text[0] = '\0';
    for (const struct peer *peer = watch->peers; peer < watch->peers + watch->count; peer++) {
        asked &= peer->asked;
        rejects |= peer->rejects;
        if (peer->answers) {
            answers[count] = peer->answer;
            answers[count].not_ahead = peer->answer.timeline <= watch->control.timeline;
            answers[count++].same_database = peer->system == watch->control.system;
        } else if (peer->asked && !reply->text[0]) {
            hf_cut(reply->text, sizeof(reply->text), "%s", peer->failure);
        }
    }
    /* The missing answers could show that a claim to serve comes from a third cluster. */
    for (unsigned k = 0; k < watch->inbound_count; k++) {
        if (asked || watch->inbound[k].site.role != HF_SITE_SERVES)
            answers[count++] = watch->inbound[k];
    }
    reply->copies.other_site = hf_site_summarize(&watch->own, answers, count, watch->count);
    reply->copies.other_site.facts |= (asked ? HF_SITE_ASKED : 0) | (rejects ? HF_SITE_REJECTS : 0);
    struct hf_leadership latest =
        hf_site_latest(&watch->own, watch->leadership, answers, count, watch->count);
    if (latest.term != watch->leadership.term || latest.number != watch->leadership.number)
        hf_site_note_leadership(watch->request, latest);
    watch->leadership = latest;
}

static void wait_for_peers(const struct watch *watch, uint64_t until_ms)
{
    struct pollfd waits[ADDRESSES_MAX];
    nfds_t count = 0;
    for (const struct peer *peer = watch->peers; peer < watch->peers + watch->count; peer++) {
        const struct hf_connection *connection = &peer->source.connection;
        bool writes = connection->state == HF_CONNECTION_OPENING &&
                      connection->wants == PGRES_POLLING_WRITING;
        if (peer->source.until_ms)
            waits[count++] =
                (struct pollfd){PQsocket(connection->pg), writes ? POLLOUT : POLLIN, 0};
        else if (peer->next_ms < until_ms)
            until_ms = peer->next_ms;
    }
    if (count)
        (void)poll(waits, count, POLL_MS);
    else
        hf_process_sleep(until_ms);
}

static bool differs(const struct hf_site_view *one, const struct hf_site_view *other)
{
    return one->facts != other->facts || one->site.term != other->site.term ||
           one->site.role != other->site.role;
}

/* Returns false if the source cannot say yet. The text stays empty after an upgrade there. */
static bool compare_retained(struct hf_source *source, struct hf_driver_reply *reply)
{
    struct hf_postgresql_control control;
    struct hf_error error = {""};
    if (hf_postgresql_ask_control(&source->request->engine, &control) < 0 ||
        source->system != control.system)
        return true;
    int r = hf_postgresql_compare(source, &error);
    if (r == 0 || r == -ERANGE)
        hf_cut(reply->text, sizeof(reply->text), "%s: %s", source->request->instance,
               r == 0 ? "the primary has all its WAL" : error.text);
    return r != -EAGAIN;
}

/* A superseded primary is stopped, and makes no statement. A reply comes whenever the other site
 * begins or ceases to serve. Its text says which WAL that site lacks. */
static void watch_successor(const struct hf_driver_request *request, hf_driver_reply_fn send,
                            void *user)
{
    static struct hf_driver_request follower;
    struct hf_driver_reply reply = {.more = true};
    struct hf_source source = {0};
    follower = *request;
    memcpy(follower.copy.source, request->copy.site, sizeof(request->copy.site));
    for (bool compared = !request->copy.replicated, heard = true; heard;) {
        if (!source.connection.pg) {
            hf_tls_trust(request);
            hf_source_init(&source, &follower, follower.copy.source);
        }
        bool answers = hf_source_look(&source, UINT64_MAX) == HF_ANSWER_YES;
        bool serves = answers && source.serves;
        if (answers && !serves) /* it may be a former leader */
            hf_site_missed();
        bool news = serves != reply.copies.source_serves || (serves && !compared);
        compared = compared || (serves && compare_retained(&source, &reply));
        reply.copies.source_serves = serves;
        heard = !news || send(user, &reply) >= 0;
        if (!serves)
            hf_source_close(&source);
        hf_process_sleep(hf_monotonic_ms() + request->interval_ms);
    }
    hf_source_close(&source);
}

static bool ask_peers(struct watch *watch)
{
    bool news = false;
    for (unsigned k = 0; k < watch->count; k++)
        news |= ask_peer(watch, k, hf_monotonic_ms());
    return news;
}

static void stream(struct watch *watch, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {.more = true};
    uint64_t own_ms = 0;
    for (bool heard = true; heard;) {
        bool due = hf_monotonic_ms() >= own_ms;
        if (due) {
            check_files(watch);
            ask_own_server(watch);
            own_ms = hf_monotonic_ms() + watch->request->interval_ms;
        }
        struct hf_site_view before = reply.copies.other_site;
        if (ask_peers(watch) || due)
            summarize(watch, &reply);
        if (due || differs(&before, &reply.copies.other_site))
            heard = send(user, &reply) >= 0;
        wait_for_peers(watch, own_ms);
    }
}

/* Open connections outlast a change of the firewall, a password or a certificate. */
static void check_logins(struct watch *watch, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {0};
    uint64_t until_ms = hf_monotonic_ms() + CHECK_MS;
    watch->check_ms = hf_wall_ms();
    check_files(watch);
    while (!hf_site_works_both_ways(&watch->own, &reply.copies.other_site) &&
           hf_monotonic_ms() < until_ms) {
        wait_for_peers(watch, hf_monotonic_ms() + POLL_MS);
        ask_own_server(watch);
        (void)ask_peers(watch);
        summarize(watch, &reply);
    }
    (void)send(user, &reply);
}

void hf_postgresql_watch_site(const struct hf_driver_request *request, hf_driver_reply_fn send,
                              void *user)
{
    static struct watch watch;
    if (request->copy.role == HF_COPY_KEPT) {
        watch_successor(request, send, user);
        return;
    }
    watch = (struct watch){.request = request, .own = request->copy.own_site};
    watch.count = hf_site_count(request->copy.site);
    watch.count = watch.count < ADDRESSES_MAX ? watch.count : ADDRESSES_MAX;
    watch.leadership = hf_site_known_leadership(request);
    hf_connection_init(&watch.session);
    (request->interval_ms ? stream : check_logins)(&watch, send, user);
    for (unsigned k = 0; k < watch.count; k++) {
        hf_source_close(&watch.peers[k].source);
        hf_connection_close(&watch.peers[k].former);
    }
    hf_connection_close(&watch.session);
}
