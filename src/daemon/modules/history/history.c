/*
 * history.c - answers `holdfast history`, and copies records to the journal before the replicated
 * state overwrites them. A child process reads that archive, because the disk can hang.
 */
#include <stdio.h>

#include "daemon/journal/journal.h"
#include "daemon/module/system.h"
#include "daemon/modules/history/page.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/words/history.h"
#include "daemon/words/reply.h"

#define BATCH 32U
#define URGENT_BATCH 192U /* a burst of events must not wait for the next tick */
#define QUERIES_MAX 8U
#define QUERY_MS 10000U

struct query {
    struct hf_host *host;
    uint64_t connection;
    struct hf_control_request request;
    json_t *snapshot; /* valid only in the child */
    struct hf_task *child;
};

struct history {
    struct hf_host *host;
    uint64_t next; /* number of the first record that this process has not archived */
    struct query queries[QUERIES_MAX];
};

static void archive(struct hf_host *host, unsigned batch)
{
    struct history *history = HF_STATE(host, history);
    const struct hf_state *state = hf_core_state(host->core);
    uint64_t count = state->history_count;
    if (count < history->next || count - history->next > HF_HISTORY_MAX)
        history->next = count > HF_HISTORY_MAX ? count - HF_HISTORY_MAX : 0;
    if (count < history->next + HF_HISTORY_UNSETTLED + batch || !hf_host_journal(host))
        return;
    json_auto_t *recent =
        hf_history_recent(host, HF_INSTANCE_NONE, (uint32_t)(count - history->next), NULL);
    const json_t *records = json_object_get(recent, "records");
    for (size_t r = 0; r + HF_HISTORY_UNSETTLED < json_array_size(records); r++) {
        const json_t *record = json_array_get(records, r);
        struct hf_journal_event event = {.number = history->next++,
                                         .wall_ms = hf_json_count(record, "time_ms")};
        (void)snprintf(event.subject, sizeof(event.subject), "%s",
                       hf_history_subject(state, event.number));
        if (json_dumpb(record, event.json, sizeof(event.json), JSON_COMPACT) < sizeof(event.json))
            hf_journal_event(hf_host_journal(host), &event);
    }
}

static void on_tick(struct hf_host *host)
{
    archive(host, BATCH);
}

static void on_stepped(struct hf_host *host)
{
    archive(host, URGENT_BATCH);
}

static int print_page(void *user)
{
    const struct query *query = user;
    json_auto_t *page = hf_history_page(query->host->state_dir, query->snapshot, &query->request);
    return !page || json_dumpf(page, stdout, JSON_COMPACT) != 0 || fflush(stdout) != 0;
}

static void answer_page(void *user, int status, const char *output)
{
    const struct query *query = user;
    json_t *page = hf_task_json(status, output);
    hf_host_answer(query->host, query->connection,
                   page ? hf_control_ok(page)
                        : hf_control_error(
                              "journal", "cannot read older events from this node's journal",
                              "Check the disk that holds /var/lib/holdfast, or use another node."));
}

static void start_query(struct hf_host *host, uint64_t connection,
                        const struct hf_control_request *request)
{
    struct history *history = HF_STATE(host, history);
    for (struct query *query = history->queries; query < history->queries + QUERIES_MAX; query++) {
        if (query->child)
            continue;
        json_auto_t *snapshot = hf_history_snapshot(host, request);
        *query = (struct query){host, connection, *request, snapshot, NULL};
        hf_host_run(host, &query->child,
                    &(struct hf_task_options){.function = print_page,
                                              .timeout_ms = QUERY_MS,
                                              .done = answer_page,
                                              .user = query});
        return;
    }
    hf_host_answer(host, connection,
                   hf_control_error("busy", "too many history queries are in progress",
                                    "Wait for them to finish, then try again."));
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    uint16_t i = HF_INSTANCE_NONE;
    if (request->instance[0] &&
        (i = hf_command_instance(host, connection, request->instance)) == HF_INSTANCE_NONE)
        return;
    if (request->since_s || request->before)
        start_query(host, connection, request);
    else
        hf_host_answer(host, connection,
                       hf_control_ok(hf_history_recent(host, i, request->count, request)));
}

const struct hf_module hf_history_module = {
    .size = sizeof(struct history),
    .commands = HF_COMMAND(HISTORY),
    .tick = on_tick,
    .stepped = on_stepped,
    .command = on_command,
};
