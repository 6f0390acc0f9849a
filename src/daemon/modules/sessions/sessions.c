/*
 * sessions.c - login links and sessions for holdfast-web.
 *
 * A user with a role requests a single-use link, which is exchanged for a session (ticket.h). A
 * connection that presents the session acts as that user. Links exist only in memory. Revocations
 * are sent to all current and new members, which save them. A node that was down, or could not save
 * them, accepts a revoked session until it gets the list.
 */
#include "daemon/modules/sessions/sessions.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/modules/certificates/certificates.h"
#include "daemon/modules/sessions/ended.h"
#include "daemon/words/reply.h"
#include "group/corosync_conf.h"
#include "tls/authority.h"

#define LINKS 64u
#define LINKS_EACH 8u
#define LINK_MS 600000u
#define SETTLE_S 2u /* other messages are more urgent after a membership change */
#define KEY_MAX 4096u
#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define LOGIN_HINT "To get a new login link, run on a node: holdfast web login"

struct link {
    struct hf_ticket ticket; /* has the link's ID and no expiry yet */
    uint32_t lasts_s;
    uint64_t until_ms; /* boottime; 0 = free */
};

struct hf_sessions {
    struct hf_host *host;
    struct link *links; /* LINKS entries, allocated on first use */
    json_t *ended;
    char *path;
    uint64_t members;
    unsigned send_in_s;
};

struct key {
    uint8_t bytes[KEY_MAX];
    ssize_t length;
};

static void forget_key(struct key *key)
{
    sodium_memzero(key, sizeof(*key));
}

#define KEY_CLEANUP __attribute__((cleanup(forget_key)))

static bool read_key(struct key *ret)
{
    int fd = open(HF_COROSYNC_KEY_PATH, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ret->length = fd < 0 ? -1 : read(fd, ret->bytes, sizeof(ret->bytes));
    if (fd >= 0)
        (void)close(fd);
    return ret->length >= 32;
}

/* ---- Revocation list ---- */

static void written(void *path, int rc)
{
    if (rc < 0)
        hf_log_warning(
            "cannot write %s: %s; after a restart, this node might accept logged-out web "
            "sessions until another node reports the logouts",
            (char *)path, strerror(-rc));
}

static void save(struct hf_sessions *sessions)
{
    char *text = json_dumps(sessions->ended, JSON_COMPACT);
    if (text)
        hf_host_persist(sessions->host, sessions->path, text, 0600, written, sessions->path);
    free(text);
}

static void add_revoked(struct hf_sessions *sessions, const json_t *list)
{
    if (hf_ended_add(sessions->ended, list, hf_wall_ms()))
        save(sessions);
}

json_t *hf_sessions_revoked(struct hf_host *host)
{
    const struct hf_sessions *sessions = HF_STATE(host, sessions);
    return sessions->ended;
}

/* Sends the whole list, which might have been trimmed. */
void hf_sessions_revoke(struct hf_host *host, const json_t *list)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    add_revoked(sessions, list);
    (void)hf_message_send(host, &hf_sessions_module, json_incref(sessions->ended));
}

static void on_members(struct hf_host *host)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    if (host->members & ~sessions->members)
        sessions->send_in_s = SETTLE_S;
    sessions->members = host->members;
}

static void on_tick(struct hf_host *host)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    if (sessions->send_in_s && --sessions->send_in_s == 0 && json_array_size(sessions->ended) > 0)
        (void)hf_message_send(host, &hf_sessions_module, json_incref(sessions->ended));
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    add_revoked(sessions, json);
}

/* ---- Creating sessions ---- */

/* Fills a ticket for the client. Returns a refusal, or NULL. */
static json_t *fill_ticket(struct hf_sessions *sessions, uint64_t connection,
                           const struct hf_control_request *request, struct hf_ticket *ret)
{
    const struct hf_control *control = sessions->host->control;
    const char *account = hf_control_account(control, connection);
    const char *name = hf_control_user(control, connection);
    enum hf_user_role has = hf_control_role(control, connection);
    if (!account[0])
        return hf_control_error(
            "not-permitted",
            "only a user account on the node can create a session; another session cannot",
            "Log in to a node as a user that `id` recognizes.");
    if (request->role > has)
        return hf_control_errorf(
            "not-permitted", NULL,
            "%s has the role %s on %s and cannot create a session with a higher role", name,
            hf_role_word(has), sessions->host->node.name);
    *ret = (struct hf_ticket){.round = hf_ended_round(sessions->ended)};
    (void)snprintf(ret->account, sizeof(ret->account), "%s", account);
    (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
    (void)snprintf(ret->role, sizeof(ret->role), "%s",
                   hf_role_word(request->role ? request->role : has));
    return hf_ticket_draw(ret->id)
               ? NULL
               : hf_control_error("token", "cannot generate random bytes for the token", NULL);
}

static bool sign(struct hf_ticket *ticket)
{
    char statement[HF_TICKET_TEXT_MAX];
    uint8_t signature[HF_AUTHORITY_SIGNATURE_MAX];
    _Static_assert(sodium_base64_ENCODED_LEN(sizeof(signature), BASE64) <=
                       sizeof(ticket->signature),
                   "the longest signature fits");
    size_t length = hf_ticket_statement(ticket, statement)
                        ? hf_authority_sign(HF_COROSYNC_KEY_PATH, statement, signature)
                        : 0;
    return length && sodium_bin2base64(ticket->signature, sizeof(ticket->signature), signature,
                                       length, BASE64);
}

static json_t *begin(struct hf_ticket *ticket, uint32_t lasts_s, bool for_api)
{
    struct key KEY_CLEANUP key;
    char text[HF_TICKET_TEXT_MAX];
    ticket->until_ms = hf_wall_ms() + (uint64_t)lasts_s * 1000;
    if (!read_key(&key) || !hf_ticket_draw(ticket->id) || (for_api && !sign(ticket)) ||
        !hf_ticket_write(ticket, key.bytes, (size_t)key.length, text))
        return hf_control_error("token", "cannot create a session",
                                "Check that " HF_COROSYNC_KEY_PATH
                                " exists, and run `holdfast validate`.");
    hf_log("created a session for %s with the role %s, valid for %u s", ticket->name, ticket->role,
           lasts_s);
    return hf_control_ok(json_pack("{s:s, s:s, s:s, s:I}", "session", text, "name", ticket->name,
                                   "role", ticket->role, "expires_ms",
                                   (json_int_t)ticket->until_ms));
}

static json_t *make_token(struct hf_host *host, struct hf_ticket *ticket, uint32_t lasts_s)
{
    hf_console_pins(host, ticket->pins, sizeof(ticket->pins));
    return begin(ticket, lasts_s, true);
}

/* At the per-user limit, replaces that user's oldest link, so that other users keep theirs. */
static struct link *slot_for(struct link *links, const char *account)
{
    struct link *oldest = links, *own = NULL;
    unsigned has = 0;
    for (struct link *link = links; link < links + LINKS; link++) {
        if (link->until_ms < oldest->until_ms)
            oldest = link;
        if (!link->until_ms || strcmp(link->ticket.account, account) != 0)
            continue;
        has++;
        own = own && own->until_ms <= link->until_ms ? own : link;
    }
    return has >= LINKS_EACH ? own : oldest;
}

static json_t *make_link(struct hf_sessions *sessions, const struct hf_ticket *ticket,
                         uint32_t lasts_s)
{
    if (!sessions->links && !(sessions->links = calloc(LINKS, sizeof(struct link))))
        return NULL;
    *slot_for(sessions->links, ticket->account) =
        (struct link){*ticket, lasts_s, hf_boottime_ms() + LINK_MS};
    return hf_control_ok(json_pack("{s:s, s:i, s:o, s:s, s:i}", "token", ticket->id, "ttl_s",
                                   LINK_MS / 1000, "name", hf_control_text(ticket->name), "role",
                                   ticket->role, "lasts_s", (int)lasts_s));
}

static json_t *use_link(struct hf_sessions *sessions, const char *token)
{
    bool fits = sessions->links && strlen(token) == HF_TICKET_ID_TEXT - 1;
    for (unsigned l = 0; fits && l < LINKS; l++) {
        struct link link = sessions->links[l];
        if (link.until_ms <= hf_boottime_ms() ||
            sodium_memcmp(link.ticket.id, token, HF_TICKET_ID_TEXT) != 0)
            continue;
        sessions->links[l] = (struct link){0};
        if (hf_ended_has(sessions->ended, &link.ticket))
            return hf_control_error("no-session", "this login link was revoked by a logout",
                                    LOGIN_HINT);
        return begin(&link.ticket, link.lasts_s, false);
    }
    return hf_control_errorf("no-session", LOGIN_HINT,
                             "this login link was already used, is older than ten minutes, or was "
                             "created on a node other than %s",
                             sessions->host->node.name);
}

/* ---- Using and revoking sessions ---- */

/* An API token of the lost cluster that this one replaces. It gives only the role that a guard
 * needs, because the holder of the backup key can sign one. */
static bool read_inherited(const char *text, struct hf_ticket *ret)
{
    char statement[HF_TICKET_TEXT_MAX];
    uint8_t signature[HF_AUTHORITY_SIGNATURE_MAX];
    size_t length = 0;
    if (!hf_ticket_peek(text, ret) || !ret->signature[0] || !hf_ticket_statement(ret, statement) ||
        sodium_base642bin(signature, sizeof(signature), ret->signature, strlen(ret->signature),
                          NULL, &length, NULL, BASE64) != 0)
        return false;
    (void)snprintf(ret->role, sizeof(ret->role), "%s", hf_role_word(HF_ROLE_VIEW));
    return hf_authority_inherited_signature(HF_COROSYNC_KEY_PATH, statement, signature, length);
}

/* Returns an error text, or NULL if the session is valid. */
static const char *verify(const struct hf_sessions *sessions, const char *text,
                          struct hf_ticket *ret)
{
    struct key KEY_CLEANUP key;
    if (!read_key(&key) ||
        (!hf_ticket_read(text, key.bytes, (size_t)key.length, ret) && !read_inherited(text, ret)))
        return "this session is not valid for this cluster, or the cluster key has been renewed";
    if (ret->until_ms <= hf_wall_ms())
        return "this session has expired according to this node's clock";
    return hf_ended_has(sessions->ended, ret) ? "this session was ended by a logout" : NULL;
}

/* An invalid session ends the connection, so later commands cannot run as another user. */
static void authenticate(struct hf_sessions *sessions, uint64_t connection, const char *text)
{
    struct hf_ticket ticket;
    const char *fault = verify(sessions, text, &ticket);
    if (fault)
        hf_control_refuse(sessions->host->control, connection, "no-session", fault, LOGIN_HINT);
    else
        hf_control_become(sessions->host->control, connection, ticket.account, ticket.name,
                          hf_role_find(ticket.role));
}

/* These nodes get the revocation when they return. */
static json_t *absent_nodes(const struct hf_sessions *sessions)
{
    const struct hf_spec *spec = &hf_core_state(sessions->host->core)->spec;
    json_t *names = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (spec->nodes[n].name[0] && !(sessions->host->members >> n & 1) &&
            n + 1 != sessions->host->node.id)
            (void)json_array_append_new(names, hf_control_text(spec->nodes[n].name));
    return names;
}

/* Consumes entry. name "" means all users. */
static json_t *end(struct hf_sessions *sessions, json_t *entry, const char *name)
{
    json_t *list = json_pack("[o]", entry);
    hf_sessions_revoke(sessions->host, list);
    json_decref(list);
    return hf_control_ok(json_pack("{s:o, s:o}", "name", hf_control_text(name[0] ? name : NULL),
                                   "not_told", absent_nodes(sessions)));
}

static json_t *end_one(struct hf_sessions *sessions, const char *text)
{
    struct hf_ticket ticket;
    const char *fault = verify(sessions, text, &ticket);
    if (fault)
        return hf_control_error("no-session", fault, NULL);
    hf_log("ended a session of %s", ticket.name);
    return end(sessions, hf_ended_one(&ticket), ticket.name);
}

static json_t *end_all(struct hf_sessions *sessions, uint64_t connection,
                       const struct hf_control_request *request)
{
    const struct hf_control *control = sessions->host->control;
    const char *caller = hf_control_user(control, connection);
    const char *name = request->all ? "" : request->user[0] ? request->user : caller;
    if (strcmp(name, caller) != 0 && hf_control_role(control, connection) != HF_ROLE_ADMINISTER)
        return hf_control_error("not-permitted",
                                "ending other users' sessions requires the role administer", NULL);
    hf_log("%s ended all sessions of %s", caller, name[0] ? name : "all users");
    return end(sessions, hf_ended_all(sessions->ended, name, hf_wall_ms()), name);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    struct hf_ticket ticket;
    json_t *refusal;
    if (request->verb == HF_CONTROL_SESSION)
        authenticate(sessions, connection, request->token);
    else if (request->verb == HF_CONTROL_LOGIN)
        hf_host_answer(host, connection, use_link(sessions, request->token));
    else if (request->verb == HF_CONTROL_LOGOUT)
        hf_host_answer(host, connection,
                       request->token ? end_one(sessions, request->token)
                                      : end_all(sessions, connection, request));
    else if ((refusal = fill_ticket(sessions, connection, request, &ticket)))
        hf_host_answer(host, connection, refusal);
    else if (request->verb == HF_CONTROL_WEB_LINK)
        hf_host_answer(host, connection, make_link(sessions, &ticket, request->lasts_s));
    else
        hf_host_answer(host, connection, make_token(host, &ticket, request->lasts_s));
}

static int on_open(struct hf_host *host)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    if (asprintf(&sessions->path, "%s/ended-sessions.json", host->state_dir) < 0)
        return -ENOMEM;
    sessions->ended = json_array();
    json_t *stored = json_load_file(sessions->path, 0, NULL);
    (void)hf_ended_add(sessions->ended, stored, hf_wall_ms());
    json_decref(stored);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct hf_sessions *sessions = HF_STATE(host, sessions);
    json_decref(sessions->ended);
    free(sessions->links);
    free(sessions->path);
}

const struct hf_module hf_sessions_module = {
    .size = sizeof(struct hf_sessions),
    .tag = "HFWE",
    .commands = HF_COMMAND(WEB_LINK) | HF_COMMAND(WEB_TOKEN) | HF_COMMAND(LOGIN) |
                HF_COMMAND(SESSION) | HF_COMMAND(LOGOUT),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .members = on_members,
    .message = on_message,
    .command = on_command,
};
