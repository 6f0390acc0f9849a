/*
 * copy_senders.c - reads the primary's process list.
 *
 * The list has a host name instead of an address if the server resolves names. A session with the
 * common login is therefore identified by the peer of its socket.
 */
#include "driver/engines/mariadb/copy_senders.h"

#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy_receipt.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/pace.h"

#define ASK_MS 2000U

enum { ID, PORT, LEVEL, REPEATS, SENDS, KILLED, COLUMNS };

static const char question[] =
    "SELECT CONCAT_WS(' ', ID, IF(HOST LIKE '%:%', SUBSTRING_INDEX(HOST, ':', -1), 0), "
    "IFNULL(STATE LIKE '%has sent all binlog%', 0), DB <=> '" HF_MARIADB_RECEIPT_DB "', "
    "COMMAND LIKE 'Binlog Dump%', COMMAND = 'Killed'), USER FROM information_schema.PROCESSLIST "
    "WHERE COMMAND LIKE 'Binlog Dump%' OR COMMAND = 'Killed' OR USER LIKE " HF_GATE_LOGINS
    " ORDER BY ID";

struct listing {
    const struct hf_driver_request *request;
    const struct hf_senders *before;
    struct hf_senders *now;
    const char *login; /* the common one */
};

uint8_t hf_senders_expected(const struct hf_driver_copy *copy)
{
    unsigned all = (1U << copy->count) - 1;
    return (uint8_t)(all & ~(1U << copy->self) & ~(unsigned)copy->replicated);
}

/* Returns HF_MEMBERS_MAX if no member matches. */
static unsigned find_by_login(const struct hf_driver_copy *copy, const char *login)
{
    for (unsigned k = 1; hf_gate_applies(copy) && k < copy->count; k++) {
        if (strcmp(login, hf_gate_name(copy, k, HF_GATE_LOGIN).text) == 0)
            return k;
    }
    return HF_MEMBERS_MAX;
}

/* Two nodes can use the same source port, so a member without a sender comes first. */
static unsigned find_by_peer(const struct listing *listing, const uint64_t *row)
{
    const struct hf_driver_copy *copy = &listing->request->copy;
    for (unsigned k = 1; k < copy->count; k++) {
        if (listing->before->of[k].id == row[ID])
            return k;
    }
    unsigned found = HF_MEMBERS_MAX;
    for (unsigned k = 1; row[PORT] && k < copy->count; k++) {
        if (!hf_socket_find(0, copy->nodes[k], (uint16_t)row[PORT]).family)
            continue;
        if (!listing->before->of[k].id && !listing->now->of[k].id)
            return k;
        found = k;
    }
    return found;
}

/* The only replica can still be connected with an earlier login. */
static void take_only(const struct listing *listing, const uint64_t *row, const char *login)
{
    uint8_t replicas = hf_senders_expected(&listing->request->copy);
    struct hf_sender *sender = &listing->now->of[replicas ? __builtin_ctz(replicas) : 0];
    sender->level = row[LEVEL] ? row[ID] : sender->level;
    if (strcmp(login, listing->login) == 0) {
        sender->id = row[ID];
        sender->port = (uint16_t)row[PORT];
    }
}

static void take(const struct listing *listing, const uint64_t *row, const char *login)
{
    const struct hf_driver_copy *copy = &listing->request->copy;
    struct hf_senders *now = listing->now;
    bool syncs = strncmp(login, HF_COPY_PREFIX HF_GATE_LOGIN "_",
                         strlen(HF_COPY_PREFIX HF_GATE_LOGIN "_")) == 0;
    unsigned k = find_by_login(copy, login);
    now->forbidden |= syncs && !row[KILLED] && !(hf_gate_admitted(listing->request) >> k & 1);
    now->syncing += syncs && (row[SENDS] || row[KILLED]);
    now->repeats += !syncs && (row[SENDS] || row[KILLED]) && row[REPEATS];
    if (!row[SENDS] || row[REPEATS])
        return;
    if (!hf_gate_applies(copy)) {
        take_only(listing, row, login);
        return;
    }
    if (!syncs && strcmp(login, listing->login) == 0)
        k = find_by_peer(listing, row);
    if (k < HF_MEMBERS_MAX)
        now->of[k] =
            (struct hf_sender){row[ID], row[LEVEL] ? row[ID] : 0, (uint16_t)row[PORT], syncs};
}

bool hf_senders_list(struct hf_mariadb *own, const struct hf_driver_request *request,
                     struct hf_senders *senders)
{
    const struct hf_senders before = *senders;
    struct hf_credentials login = {.login = HF_MEMBER_LOGIN};
    const struct listing listing = {request, &before, senders, login.login};
    struct hf_strbuf HF_STRBUF_CLEANUP cells;
    struct hf_error error;
    hf_strbuf_init(&cells);
    if (!hf_mariadb_read(own, request, question, hf_monotonic_ms() + ASK_MS, &cells))
        return false;
    if (request->copy.credentials[0] || !request->copy.replicated)
        (void)hf_mariadb_copy_login(request, &login, &error);
    explicit_bzero(login.password, sizeof(login.password));
    memset(senders, 0, sizeof(*senders));
    for (char *rest = cells.data; rest && rest[0];) {
        uint64_t row[COLUMNS];
        const char *numbers = strsep(&rest, "\n");
        const char *user = strsep(&rest, "\n");
        if (user && hf_pace_numbers(numbers, row, COLUMNS))
            take(&listing, row, user);
    }
    return true;
}
