/*
 * copy_gate.c - locks and unlocks the logins with which replicas acknowledge.
 *
 * Logins are locked before others are unlocked, so every intermediate set is part of the old or the
 * new one. Failure mode: an account table is locked -> the rule is not reported as in force.
 */
#include "driver/engines/mariadb/copy_gate.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"

#define ASK_MS 2000U
#define BRIEF_S 1U
#define REPLICATION_SLAVE (1U << 19U)

unsigned hf_gate_needed(const struct hf_driver_copy *copy)
{
    unsigned awaited = (unsigned)__builtin_popcount(copy->awaited);
    return awaited > copy->slack ? awaited - copy->slack : 0;
}

uint8_t hf_gate_admitted(const struct hf_driver_request *request)
{
    const struct hf_driver_copy *copy = &request->copy;
    bool countable = hf_gate_needed(copy) < 2 || !hf_engine(hf_dialect(request)->kind)->single_ack;
    return copy->role == HF_COPY_PRIMARY && countable ? copy->awaited : 0;
}

/* Unlike k, the slot in a member's name stays when another member is removed. */
struct hf_gate_name hf_gate_name(const struct hf_driver_copy *copy, unsigned k, const char *what)
{
    struct hf_gate_name name = {""};
    const char *slot = copy->members[k] + strcspn(copy->members[k], "0123456789");
    hf_cut(name.text, sizeof(name.text), HF_COPY_PREFIX "%s_%lu", what, strtoul(slot, NULL, 10));
    return name;
}

int hf_gate_login(const struct hf_driver_request *request, bool acknowledges,
                  struct hf_credentials *ret, struct hf_error *error)
{
    const struct hf_driver_copy *copy = &request->copy;
    int r = hf_mariadb_copy_login(request, ret, error);
    if (r >= 0 && acknowledges && hf_gate_applies(copy))
        hf_cut(ret->login, sizeof(ret->login), "%s",
               hf_gate_name(copy, copy->self, HF_GATE_LOGIN).text);
    return r;
}

/* The accounts of all members. Without the gate there are none. */
struct accounts {
    struct hf_credentials login;
    struct hf_gate_name names[HF_MEMBERS_MAX];
    struct hf_mariadb_account of[HF_MEMBERS_MAX];
    unsigned count;
};

/* `own` is NULL before the start. */
static bool list_accounts(struct hf_mariadb *own, const struct hf_driver_request *request,
                          struct accounts *ret, struct hf_error *error)
{
    const struct hf_driver_copy *copy = &request->copy;
    struct hf_mariadb_account usual = {.password = ret->login.password,
                                       .privileges = REPLICATION_SLAVE,
                                       .grants = "REPLICATION SLAVE, SERVICE_CONNECTION_ADMIN"};
    ret->count = 0;
    if (!hf_gate_applies(copy))
        return true;
    if (hf_mariadb_copy_login(request, &ret->login, error) < 0)
        return false;
    if (own)
        hf_mariadb_fit_account(own, request, &usual);
    for (unsigned k = 1; k < copy->count; k++) {
        struct hf_mariadb_account *account = &ret->of[ret->count++];
        ret->names[k] = hf_gate_name(copy, k, HF_GATE_LOGIN);
        *account = usual;
        account->name = ret->names[k].text;
        account->hosts[0] = copy->nodes[k];
        account->locked = !(hf_gate_admitted(request) >> k & 1);
    }
    return true;
}

void hf_gate_add_init(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct accounts accounts = {0};
    struct hf_error error;
    (void)list_accounts(NULL, request, &accounts, &error);
    for (unsigned n = 0; n < accounts.count; n++)
        hf_mariadb_account_sql(hf_dialect(request), &accounts.of[n], out);
    explicit_bzero(&accounts.login, sizeof(accounts.login));
}

/* Those of removed members, and of nodes whose address has changed. */
static bool drop_others(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const struct accounts *accounts)
{
    struct hf_strbuf HF_STRBUF_CLEANUP query;
    struct hf_strbuf HF_STRBUF_CLEANUP drops;
    hf_strbuf_init(&query);
    hf_strbuf_init(&drops);
    hf_strbuf_addf(&query, "%s",
                   HF_SQL_NO_WAIT "SELECT CONCAT('DROP USER ', QUOTE(User), '@', QUOTE(Host)) "
                                  "FROM mysql.user WHERE User LIKE " HF_GATE_LOGINS);
    for (unsigned n = 0; n < accounts->count; n++) {
        hf_strbuf_addf(&query, " AND (User <> '%s' OR Host <> ", accounts->of[n].name);
        hf_mariadb_quote(accounts->of[n].hosts[0], &query);
        hf_strbuf_add(&query, ")");
    }
    return hf_strbuf_ok(&query) &&
           hf_mariadb_read(own, request, query.data, hf_monotonic_ms() + ASK_MS, &drops) &&
           (!drops.length || hf_dialect(request)->write(own, &drops));
}

static bool end_locked(struct hf_mariadb *own, const struct hf_driver_request *request,
                       const struct accounts *accounts)
{
    struct hf_strbuf HF_STRBUF_CLEANUP condition;
    hf_strbuf_init(&condition);
    hf_strbuf_add(&condition, "USER LIKE " HF_GATE_LOGINS);
    for (unsigned n = 0; n < accounts->count; n++) {
        if (!accounts->of[n].locked)
            hf_strbuf_addf(&condition, " AND USER <> '%s'", accounts->of[n].name);
    }
    return hf_strbuf_ok(&condition) &&
           hf_mariadb_end_sessions(own, request, condition.data, hf_monotonic_ms() + ASK_MS);
}

/* A failed repair can have changed the table, but not what the server has in memory. */
static bool set_accounts(struct hf_mariadb *own, const struct accounts *accounts, bool locked)
{
    static bool failed[HF_MEMBERS_MAX];
    for (unsigned n = 0; n < accounts->count; n++) {
        if (accounts->of[n].locked != locked)
            continue;
        failed[n] = !hf_mariadb_account_apply(own, &accounts->of[n], failed[n]);
        if (failed[n])
            return false;
    }
    return true;
}

bool hf_gate_apply(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct accounts accounts = {0};
    struct hf_error error;
    if (!list_accounts(own, request, &accounts, &error)) {
        hf_cut(own->text, sizeof(own->text), "%s", error.text);
        return false;
    }
    bool done = own->state == HF_MARIADB_IDLE && drop_others(own, request, &accounts) &&
                set_accounts(own, &accounts, true) && end_locked(own, request, &accounts) &&
                set_accounts(own, &accounts, false);
    explicit_bzero(&accounts.login, sizeof(accounts.login));
    return done;
}

/* Without an answer, the server keeps trying the login, and so needs no help from holdfastd. */
bool hf_gate_enter(const struct hf_driver_request *request, MYSQL *source)
{
    struct hf_error error;
    MYSQL *own_login = NULL;
    enum hf_source_said said = HF_SOURCE_SILENT;
    if (source)
        hf_mariadb_source_end_senders(request, source);
    if (source && hf_gate_applies(&request->copy))
        said = hf_mariadb_source_open_as(request, true, BRIEF_S, BRIEF_S, &own_login, &error);
    if (said == HF_SOURCE_ADMITS)
        hf_mariadb_source_end_senders(request, own_login);
    mysql_close(own_login);
    return said != HF_SOURCE_REFUSES;
}

bool hf_gate_bars(const struct hf_driver_request *request, const struct hf_replica *replica)
{
    const struct hf_driver_copy *copy = &request->copy;
    return hf_gate_applies(copy) &&
           strcmp(replica->login, hf_gate_name(copy, copy->self, HF_GATE_LOGIN).text) != 0;
}
