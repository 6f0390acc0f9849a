/*
 * copy_settings.c - the file by which a server waits for its copies, or follows its source. Its
 * configuration includes it (profile.c); it stands in /run, so nothing of it travels with the data.
 *
 * A primary tells two things to who follows it, as settings that SHOW reads over a replication
 * connection: holdfast.began, its start and where its recovery ended; holdfast.promoted, its
 * site's statement and leadership (core/replication/site.h), which replicas make too.
 * holdfast.standby lets the other site find a standby's leader, and carries a switchover's offer.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "driver/engines/postgresql/copy_fetch.h"
#include "driver/engines/postgresql/copy_link.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/copy_repair.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/server/tls.h"

#define PASSWORD_FILE "copies.pass"
#define BEGAN "holdfast.began = '"
#define UNREADABLE "holdfast.unreadable = '" /* the second line, if present */
#define DETACHED                                                                                   \
    "primary_conninfo = ''\nrecovery_min_apply_delay = %" PRIu32                                   \
    "\nwal_retrieve_retry_interval = 100ms\n"
#define LONG_TIMEOUT                                                                               \
    "wal_receiver_timeout = 60s\n" /* as the last line, it overrides the usual one */
/* A new primary commits nothing until a replica has switched to its timeline. These settings
 * shorten the pause before the switch, and the creation of the first segment. They last for a
 * fraction of a second, until copy_follow.c writes the file again. */
#define ATTACHING "wal_retrieve_retry_interval = 10ms\nwal_init_zero = off\n"
#define TEXT_MAX 8192u

void hf_postgresql_awaited(const struct hf_driver_copy *copy, char ret[HF_AWAITED_MAX])
{
    int used = snprintf(ret, HF_AWAITED_MAX, "%s %d ", copy->slack ? "ANY" : "FIRST",
                        __builtin_popcount(copy->awaited) - copy->slack);
    for (unsigned k = 0; k < copy->count; k++) {
        if (copy->awaited >> k & 1)
            used += snprintf(ret + used, HF_AWAITED_MAX - (size_t)used, "%s%.63s%s",
                             copy->awaited & ((1u << k) - 1) ? ", " : "(", copy->members[k],
                             copy->awaited >> k == 1 ? ")" : "");
    }
    if (!copy->awaited)
        ret[0] = '\0';
}

const char *hf_postgresql_slot(const struct hf_driver_copy *copy)
{
    return copy->leads ? HF_COPY_SITE : copy->members[copy->self];
}

static void add_escaped(struct hf_strbuf *out, const char *text, const char *special)
{
    for (; *text; text++) {
        if (strchr(special, *text))
            hf_strbuf_add(out, "\\");
        hf_strbuf_add_bytes(out, text, 1);
    }
}

static int write_own(const struct hf_driver_request *request, const char *name,
                     const struct hf_strbuf *text, struct hf_error *error)
{
    struct hf_process_user user;
    int r = hf_strbuf_ok(text) ? hf_process_find_user(request->engine.user, &user) : -ENOMEM;
    if (r == 0)
        r = hf_server_write_own(request->instance, &user, name, text);
    if (r < 0)
        hf_error_set(error, "cannot write %s/%s/%s: %s", HF_SERVER_RUN, request->instance, name,
                     strerror(-r));
    return r;
}

static int add_login(const struct hf_driver_request *request, struct hf_strbuf *out,
                     struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    struct hf_credentials login;
    hf_strbuf_init(&line);
    int r = hf_copy_login(request, &login, error);
    if (r < 0)
        return r;
    hf_strbuf_add(&line, "*:*:*:*:");
    add_escaped(&line, login.password, ":\\");
    hf_strbuf_add(&line, "\n");
    add_escaped(out, login.login, "'\\");
    hf_strbuf_addf(out, "' passfile='%s/%s/" PASSWORD_FILE, HF_SERVER_RUN, request->instance);
    r = write_own(request, PASSWORD_FILE, &line, error);
    explicit_bzero(&login, sizeof(login));
    return r;
}

int hf_postgresql_conninfo(const struct hf_driver_request *request, const char *address,
                           char ret[HF_CONNINFO_MAX], struct hf_error *error)
{
    return hf_postgresql_conninfo_at(request, address, hf_site_resolve(request, address).text, ret,
                                     error);
}

int hf_postgresql_conninfo_at(const struct hf_driver_request *request, const char *address,
                              const char *host, char ret[HF_CONNINFO_MAX], struct hf_error *error)
{
    bool own_port = request->copy.site_port && hf_site_is(&request->copy, address);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    int r = 0;
    hf_strbuf_init(&out);
    struct hf_tls_policy tls = hf_tls_policy(request, address);
    hf_strbuf_addf(&out, "host=%s port=%u connect_timeout=2 gssencmode=disable ", host,
                   own_port ? request->copy.site_port : request->engine.port);
    if (tls.verify != HF_VERIFY_NOTHING)
        hf_strbuf_addf(&out, "sslmode=verify-%s sslrootcert=%s ",
                       tls.verify == HF_VERIFY_FULL ? "full" : "ca", tls.authorities.text);
    else if (tls.encrypts)
        hf_strbuf_add(&out, "sslmode=require ");
    hf_strbuf_add(&out, "user='");
    if (request->copy.credentials[0] || request->copy.replicated)
        r = add_login(request, &out, error);
    else
        add_escaped(&out, request->engine.user, "'\\");
    (void)snprintf(ret, HF_CONNINFO_MAX, "%s'", hf_strbuf_ok(&out) ? out.data : "");
    return r;
}

/* copy_link.c explains the timeouts. Keepalives quickly find a peer that has rebooted or moved. */
static int add_following(const struct hf_driver_request *request, struct hf_strbuf *out,
                         struct hf_error *error)
{
    const char *slot = hf_postgresql_slot(&request->copy);
    char conninfo[HF_CONNINFO_MAX];
    int r = hf_postgresql_conninfo(request, request->copy.source, conninfo, error);
    bool slots =
        !request->copy.leads && hf_postgresql_has_file(&request->engine, HF_FAILOVER_SLOTS_FILE);
    if (slots)
        hf_strbuf_add(out, "sync_replication_slots = on\nhot_standby_feedback = on\n");
    hf_strbuf_addf(out, "primary_conninfo = '%s", slots ? "dbname=postgres " : "");
    add_escaped(out, conninfo, "'\\");
    unsigned timeout_s = request->copy.leads ? 20 : 60;
    hf_strbuf_addf(
        out,
        " keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=%u application_name=%s"
        " options=''-cwal_sender_timeout=%us -ctcp_keepalives_idle=2"
        " -ctcp_keepalives_interval=1 -ctcp_user_timeout=%us'''\n",
        timeout_s * 1000, slot, timeout_s, timeout_s);
    hf_strbuf_addf(out,
                   "primary_slot_name = '%s'\nrecovery_min_apply_delay = %" PRIu32 "\n"
                   "wal_receiver_timeout = %s\nwal_retrieve_retry_interval = 100ms\n",
                   slot, request->copy.delay_ms, request->copy.leads ? "20s" : "5s");
    return r;
}

static void add_standby_leader(const struct hf_driver_copy *copy, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "holdfast.standby = '%" PRIu64 "%s'\n", copy->demoted_at,
                   copy->offered ? " offered" : "");
}

/* Logical consumers with a failover slot get a change only when every awaited replica has it.
 * PostgreSQL has no quorum for this, but the core stops awaiting a dead replica within seconds. */
static void add_standby_slots(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    const struct hf_driver_copy *copy = &request->copy;
    if (hf_postgresql_data_version(request) < 17)
        return;
    hf_strbuf_add(out, "synchronized_standby_slots = '");
    for (unsigned k = 0; k < copy->count; k++) {
        if (copy->awaited >> k & 1)
            hf_strbuf_addf(out, "%s%s", copy->awaited & ((1u << k) - 1) ? ", " : "",
                           copy->members[k]);
    }
    hf_strbuf_add(out, "'\n");
}

static void add_leading(const struct hf_driver_request *request, const char *began,
                        struct hf_strbuf *out)
{
    char awaited[HF_AWAITED_MAX];
    hf_postgresql_awaited(&request->copy, awaited);
    if (awaited[0] || request->copy.replicated) {
        hf_strbuf_addf(out, "synchronous_standby_names = '%s'\n", awaited);
        add_standby_slots(request, out);
    }
    hf_fetch_publish_archive(request, out);
    /* No reader puts off its promotion. */
    hf_strbuf_addf(
        out, "max_standby_streaming_delay = 0\nmax_standby_archive_delay = 0\n" BEGAN "%.*s'\n",
        (int)strspn(began, "0123456789 "), began);
}

/* Commits wait only once the checkpointer has seen a value in synchronous_standby_names, which can
 * take seconds. A standby therefore has a placeholder that no replica matches. */
static void add_member(const struct hf_driver_request *request, bool attach, struct hf_strbuf *out)
{
    struct hf_ship_path wal = hf_postgresql_wal_directory(&request->engine);
    hf_strbuf_add(out, "holdfast.standby = 'no'\nrestore_command = ''\nholdfast.wal_directory = '");
    add_escaped(out, strchr(wal.text, '\n') ? "" : wal.text, "'\\");
    hf_strbuf_add(out, "'\n");
    if (request->copy.role != HF_COPY_FOLLOWS)
        return;
    hf_strbuf_add(out, "synchronous_standby_names = '" HF_COPY_PREFIX "none'\n" BEGAN "'\n");
    if (!attach)
        hf_strbuf_addf(out, DETACHED, request->copy.delay_ms);
}

static void read_settings(const struct hf_driver_request *request, char ret[TEXT_MAX])
{
    char folder[HF_DRIVER_PATH_MAX];
    if (request->copy.role == HF_COPY_NONE ||
        hf_server_directory(request->instance, folder, sizeof(folder)) < 0 ||
        hf_server_read_file(request->engine.user, folder, HF_COPIES_FILE, ret, TEXT_MAX) < 0)
        ret[0] = '\0';
}

static int write_settings(const struct hf_driver_request *request, const char *began, bool attach,
                          struct hf_error *error)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    char before[TEXT_MAX];
    int r = 0;
    hf_strbuf_init(&out);
    hf_strbuf_add(&out, "# Replication settings, generated by Holdfast. Do not edit.\n");
    read_settings(request, before);
    const char *unreadable = strstr(before, UNREADABLE);
    if (unreadable)
        hf_strbuf_addf(&out, "%.*s\n", (int)strcspn(unreadable, "\n"), unreadable);
    const char *was = strstr(before, BEGAN);
    if (copy->role != HF_COPY_NONE)
        hf_strbuf_addf(&out, "hot_standby = on\nholdfast.promoted = '%s %" PRIu64 " %" PRIu64 "'\n",
                       hf_site_format(&copy->own_site).text, copy->leadership, copy->partner);
    if (copy->replicated)
        add_member(request, attach, &out);
    if (copy->role == HF_COPY_FOLLOWS && copy->leads)
        add_standby_leader(copy, &out);
    if (copy->role == HF_COPY_FOLLOWS && attach)
        r = add_following(request, &out, error);
    else if (copy->role == HF_COPY_PRIMARY)
        add_leading(request, began ? began : was ? was + strlen(BEGAN) : "", &out);
    if (copy->role == HF_COPY_FOLLOWS && attach && !began &&
        strstr(before, "primary_conninfo = ''"))
        hf_strbuf_add(&out, ATTACHING);
    /* During a promotion, the values in postgresql.conf must not come back into effect. */
    if (copy->role == HF_COPY_PRIMARY && strstr(before, "primary_conninfo"))
        hf_strbuf_addf(&out, DETACHED, UINT32_C(0));
    if (copy->role == HF_COPY_FOLLOWS && !copy->leads && !began && strstr(before, LONG_TIMEOUT))
        hf_strbuf_add(&out, LONG_TIMEOUT);
    if (r < 0 || (hf_strbuf_ok(&out) && !strcmp(out.data, before)))
        return r;
    r = write_own(request, HF_COPIES_FILE, &out, error);
    return r < 0 ? r : 1;
}

/* Leaves the other lines alone, because a new primary_conninfo would end the connection. */
int hf_postgresql_set_long_timeout(const struct hf_driver_request *request, bool on,
                                   struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    char text[TEXT_MAX];
    hf_strbuf_init(&out);
    read_settings(request, text);
    char *line = strstr(text, LONG_TIMEOUT);
    if (!text[0] || on == (line != NULL))
        return 0;
    if (line)
        *line = '\0';
    hf_strbuf_addf(&out, "%s%s", text, on ? LONG_TIMEOUT : "");
    int r = write_own(request, HF_COPIES_FILE, &out, error);
    return r < 0 ? r : 1;
}

int hf_postgresql_set_unreadable(const struct hf_driver_request *request, const char *name,
                                 struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    char text[TEXT_MAX];
    hf_strbuf_init(&out);
    read_settings(request, text);
    const char *line = strstr(text, UNREADABLE);
    hf_strbuf_add_bytes(&out, text, strcspn(text, "\n"));
    if (name[0])
        hf_strbuf_addf(&out, "\n" UNREADABLE "%s'", name);
    hf_strbuf_add(&out, strchrnul(line ? line : text, '\n'));
    if (!text[0] || strcmp(text, out.data) == 0)
        return 0;
    int r = write_own(request, HF_COPIES_FILE, &out, error);
    return r < 0 ? r : 1;
}

bool hf_postgresql_is_attached(const struct hf_driver_request *request)
{
    char text[TEXT_MAX];
    read_settings(request, text);
    return request->copy.source[0] &&
           strstr(
               text,
               hf_ship_path("host=%s ", hf_site_resolve(request, request->copy.source).text).text);
}

bool hf_postgresql_tls_is_outdated(const struct hf_driver_request *request)
{
    char text[TEXT_MAX];
    struct hf_tls_policy tls = hf_tls_policy(request, request->copy.source);
    enum hf_verify verify = tls.verify;
    read_settings(request, text);
    return hf_postgresql_is_attached(request) &&
           (tls.encrypts != (strstr(text, " sslmode=") != NULL) ||
            (verify == HF_VERIFY_FULL) != (strstr(text, " sslmode=verify-full ") != NULL) ||
            (verify == HF_VERIFY_ISSUER) != (strstr(text, " sslmode=verify-ca ") != NULL));
}

int hf_postgresql_attach(const struct hf_driver_request *request, bool attach,
                         struct hf_error *error)
{
    return write_settings(request, NULL, attach, error);
}

/* A rewound member needs its primary's WAL to become consistent, so it starts attached. */
int hf_postgresql_copies_write(const struct hf_driver_request *request, const char *began,
                               struct hf_error *error)
{
    bool attach = !request->copy.replicated || (began ? hf_postgresql_is_rewinding(request)
                                                      : hf_postgresql_is_attached(request));
    return write_settings(request, began, attach, error);
}

bool hf_postgresql_own_ask(struct hf_connection *own, const char *statement, uint64_t until_ms)
{
    enum hf_answer answer = own->pg ? hf_connection_ask(own, statement, until_ms) : HF_ANSWER_ERROR;
    if (answer == HF_ANSWER_NOT_YET)
        hf_connection_close(own);
    return answer == HF_ANSWER_YES;
}

bool hf_postgresql_signal(const struct hf_driver_request *request, int number)
{
    pid_t pid = hf_postgresql_find_pid(&request->engine, request->instance);
    int pidfd = pid > 0 ? hf_process_pidfd(pid) : -1;
    if (pidfd < 0)
        return false;
    bool told = hf_process_signal(pidfd, number) == 0;
    (void)close(pidfd);
    return told;
}
