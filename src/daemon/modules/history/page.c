/* page.c - builds one page of history by visiting all stored records, newest first. */
#include "daemon/modules/history/page.h"

#include "daemon/journal/store.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/words/group.h"
#include "daemon/words/history.h"

struct page {
    uint64_t count; /* of all records ever made */
    const struct hf_control_request *request;
    json_t *recent, *subjects, *records;
    uint64_t visited;               /* number of the last visited record */
    uint64_t complete, complete_ms; /* no record is missing from this one on */
    uint64_t first, first_ms;       /* the oldest record of this page */
    uint64_t end_ms;                /* time of the record at which the newer page starts */
    bool more;
};

static void rename_members(const struct hf_state *state, const json_t *records)
{
    for (size_t r = 0; r < json_array_size(records); r++)
        hf_group_rename(state, json_array_get(records, r));
}

json_t *hf_history_recent(struct hf_host *host, uint16_t instance, uint32_t count,
                          const struct hf_control_request *request)
{
    json_t *history = hf_history_json(hf_core_state(host->core), instance, count);
    hf_audit_sign(host, history);
    if (request)
        hf_audit_add_undecided(host, history, request);
    rename_members(hf_core_state(host->core), json_object_get(history, "records"));
    return history;
}

static bool matches(const char *instance, const char *subject)
{
    size_t length = strlen(instance);
    return !length || (strncmp(subject, instance, length) == 0 &&
                       (!subject[length] || subject[length] == '@'));
}

/* Returns whether the record belongs on the page. Times are not ordered if a clock was set back. */
static bool visit(struct page *page, uint64_t number, uint64_t wall_ms, const char *subject)
{
    const struct hf_control_request *request = page->request;
    page->visited = number;
    if (number + 1 == page->complete) {
        page->complete = number;
        page->complete_ms = number ? wall_ms : 0;
    }
    if (request->before && number >= request->before) {
        page->end_ms = wall_ms;
        return false;
    }
    if (wall_ms / 1000 < request->since_s || !matches(request->instance, subject))
        return false;
    page->more = json_array_size(page->records) == request->count;
    if (!page->more) {
        page->first = number;
        page->first_ms = wall_ms;
    }
    return !page->more;
}

static void visit_recent(struct page *page, uint64_t down_to)
{
    uint64_t oldest = page->count - json_array_size(page->recent);
    while (page->visited > down_to && page->visited > oldest) {
        uint64_t n = page->visited - 1;
        json_t *record = json_array_get(page->recent, n - oldest);
        const char *subject = json_string_value(json_array_get(page->subjects, n - oldest));
        if (subject && visit(page, n, hf_json_count(record, "time_ms"), subject))
            (void)json_array_insert(page->records, 0, record);
    }
}

/* The archived form is preferred: it was written while the start of its outage was still known. */
static void visit_archived(void *user, const struct hf_journal_event *event)
{
    struct page *page = user;
    if (event->number + HF_HISTORY_UNSETTLED >= page->count)
        return;
    visit_recent(page, event->number + 1);
    if (visit(page, event->number, event->wall_ms, event->subject))
        (void)json_array_insert_new(page->records, 0, json_loads(event->json, 0, NULL));
}

/* Actions that changed no state have no number, so their time assigns them to a page. */
static void add_actions(const struct page *page, const json_t *actions)
{
    uint64_t from_ms = page->more ? page->first_ms : page->request->since_s * UINT64_C(1000);
    for (size_t a = 0, at = 0; a < json_array_size(actions); a++) {
        uint64_t time_ms = hf_json_count(json_array_get(actions, a), "time_ms");
        while (at < json_array_size(page->records) &&
               hf_json_count(json_array_get(page->records, at), "time_ms") <= time_ms)
            at++;
        if (time_ms >= from_ms && time_ms < page->end_ms)
            (void)json_array_insert(page->records, at, json_array_get(actions, a));
    }
}

json_t *hf_history_snapshot(struct hf_host *host, const struct hf_control_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_control_request all = *request;
    json_t *history = hf_history_recent(host, HF_INSTANCE_NONE, HF_HISTORY_MAX, NULL);
    json_t *subjects = json_array();
    json_auto_t *actions = json_pack("{s:[]}", "records");
    for (uint64_t age = hf_json_count(history, "kept"); age > 0; age--)
        (void)json_array_append_new(
            subjects, json_string(hf_history_subject(state, state->history_count - age)));
    all.count = UINT32_MAX;
    hf_audit_add_undecided(host, actions, &all);
    rename_members(state, json_object_get(actions, "records"));
    return json_pack("{s:o, s:o, s:O}", "history", history, "subjects", subjects, "actions",
                     json_object_get(actions, "records"));
}

json_t *hf_history_page(const char *state_dir, json_t *snapshot,
                        const struct hf_control_request *request)
{
    json_t *history = json_object_get(snapshot, "history");
    uint64_t count = hf_json_count(history, "ever");
    json_auto_t *records = json_array();
    struct page page = {.count = count,
                        .subjects = json_object_get(snapshot, "subjects"),
                        .request = request,
                        .recent = json_object_get(history, "records"),
                        .records = records,
                        .visited = count,
                        .complete = count,
                        .end_ms = UINT64_MAX};
    if (hf_store_read_events(state_dir, visit_archived, &page) < 0)
        return NULL;
    visit_recent(&page, 0);
    add_actions(&page, json_object_get(snapshot, "actions"));
    (void)json_object_update_new(
        history, json_pack("{s:O, s:o, s:I}", "records", records, "before",
                           page.more ? json_integer((json_int_t)page.first) : json_null(),
                           "complete_since_ms", (json_int_t)page.complete_ms));
    return json_incref(history);
}
