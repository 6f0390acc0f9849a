/* copy_settings.c - what the server of a member is told, and as whom a copy logs in. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy_member.h"

static const char *const of_all[] = {"sync-binlog=1",
                                     "innodb-flush-log-at-trx-commit=1",
                                     "log-slave-updates=1",
                                     "gtid-strict-mode=1",
                                     "skip-slave-start=1",
                                     "init-rpl-role=MASTER",
                                     "rpl-semi-sync-slave-enabled=0",
                                     "rpl-semi-sync-master-wait-point=AFTER_SYNC",
                                     "rpl-semi-sync-master-wait-no-slave=1",
                                     "rpl-semi-sync-master-timeout=" HF_MARIADB_FOR_EVER};

static const char *const of_copy[] = {"read-only=1",
                                      "event-scheduler=OFF",
                                      "relay-log=" HF_MARIADB_RELAY,
                                      "relay-log-index=" HF_MARIADB_RELAY ".index",
                                      "relay-log-recovery=0",
                                      "replicate-annotate-row-events=0",
                                      "slave-skip-errors=OFF"};

/* Another one with each edition: what is made anew numbers its binary logs from 1 again. */
uint32_t hf_mariadb_server_id(const struct hf_driver_copy *copy, uint64_t edition)
{
    return (uint32_t)((edition % 536870909u + 1) * HF_SHARED_MEMBERS_MAX + copy->self);
}

bool hf_mariadb_copy_arguments(const struct hf_driver_request *request,
                               struct hf_server_command *command)
{
    const struct hf_driver_copy *copy = &request->copy;
    if (copy->role == HF_COPY_NONE)
        return true;
    bool leads = copy->role == HF_COPY_PRIMARY;
    bool is_copy = !leads || hf_copy_data_look(request) != HF_FOUND_OWN;
    bool fits =
        hf_server_add(command, "--server-id=%" PRIu32, hf_mariadb_server_id(copy, copy->edition)) &&
        hf_server_add(command, "--report-host=%s", copy->members[copy->self]) &&
        hf_server_add(command, "--rpl-semi-sync-master-enabled=%d", !is_copy && copy->awaited);
    for (size_t a = 0; fits && a < sizeof(of_all) / sizeof(of_all[0]); a++)
        fits = hf_server_add(command, "--%s", of_all[a]);
    for (size_t a = 0; fits && is_copy && a < sizeof(of_copy) / sizeof(of_copy[0]); a++)
        fits = hf_server_add(command, "--%s", of_copy[a]);
    /* A named time zone is unknown until the dump has filled the time zone tables. */
    if (fits && !leads && hf_copy_data_look(request) == HF_FOUND_HALF)
        fits = hf_server_add(command, "--default-time-zone=SYSTEM");
    return fits;
}

int hf_mariadb_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                          struct hf_error *error)
{
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(ret->login, sizeof(ret->login), "%s", request->engine.user);
    return request->copy.credentials[0] || request->copy.replicated
               ? hf_copy_login(request, ret, error)
               : 0;
}

void hf_mariadb_quote(const char *value, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "\"");
    for (; *value; value++)
        hf_strbuf_addf(out, "%s%c", strchr("\\\"", *value) ? "\\" : "", *value);
    hf_strbuf_add(out, "\"");
}

bool hf_mariadb_do(struct hf_mariadb *own, const struct hf_driver_request *request,
                   const char *statement, uint64_t until_ms)
{
    enum hf_answer answer = HF_ANSWER_YES;
    if (own->state == HF_MARIADB_CLOSED) {
        answer = hf_mariadb_open(own, request->instance, until_ms);
        if (answer == HF_ANSWER_YES)
            answer = hf_mariadb_ask(own, HF_MARIADB_SESSION, until_ms);
    }
    if (answer == HF_ANSWER_YES)
        answer = hf_mariadb_ask(own, statement, until_ms);
    if (answer == HF_ANSWER_YES)
        return true;
    if (answer == HF_ANSWER_NOT_YET)
        hf_cut(own->text, sizeof(own->text), "the server is not responding");
    hf_mariadb_close(own);
    return false;
}

bool hf_mariadb_await(struct hf_mariadb *own, const struct hf_driver_request *request,
                      uint64_t until_ms)
{
    static const char waits[] =
        "SET GLOBAL sync_binlog = 1, GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC, "
        "GLOBAL rpl_semi_sync_master_wait_no_slave = 1, "
        "GLOBAL rpl_semi_sync_master_timeout = " HF_MARIADB_FOR_EVER;
    if (!request->copy.awaited)
        return hf_mariadb_do(own, request, "SET GLOBAL rpl_semi_sync_master_enabled = 0", until_ms);
    if (!hf_mariadb_do(own, request, "SELECT @@rpl_semi_sync_master_enabled", until_ms))
        return false;
    /* One that waits already is left as it is: what people have changed is to be seen. */
    return own->value[0] == '1' ||
           (hf_mariadb_do(own, request, waits, until_ms) &&
            hf_mariadb_do(own, request, "SET GLOBAL rpl_semi_sync_master_enabled = 1", until_ms));
}
