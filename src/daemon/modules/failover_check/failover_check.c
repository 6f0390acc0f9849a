/*
 * failover_check.c - schedules the failover readiness checks (driver/look.c).
 *
 * A worker checks each database about once a minute (round.h), at once after a start or a change of
 * its required files, and every few seconds while this node lacks something. Instances on other
 * nodes also get a more frequent check that starts no process. The previous result remains if a
 * check fails or the instance moves during it.
 *
 * In the node report, "engines" has {INSTANCE: {"elsewhere": [], "needs": []}} for local instances
 * and {INSTANCE: {"lacks": []}} for the others.
 */
#include "daemon/modules/failover_check/failover_check.h"

#include <stdio.h>
#include <string.h>

#include "base/finding_wire.h"
#include "daemon/module/round.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"
#include "driver/engines/kind.h"

#define ROUND_S 60u
#define STANDBY_S 20u
#define RECHECK_S 3u
#define DEADLINE_MS 20000u

struct entry {
    char name[HF_NAME_MAX]; /* detects reuse of the slot */
    bool here;
    bool served;   /* online here when the last check began */
    json_t *found; /* lists of texts by keys[], or NULL */
    json_t *needs; /* required files, as last reported by another owner */
    bool due;      /* needs a check at once */
};

struct checks {
    struct hf_host *host;
    unsigned seconds;
    uint16_t next, again; /* last instance of the regular checks and of the rechecks */
    uint16_t standby;     /* last instance of the standby checks */
    unsigned standby_s;   /* seconds since that check */
    uint16_t end;         /* highest instance_end so far */
    bool checking, here;  /* here: the server ran here when the check began */
    json_t *now;          /* partial result */
    struct entry of[HF_INSTANCES_MAX];
};

static const char *const keys[] = {
    [HF_LOOK_ELSEWHERE] = "elsewhere", [HF_LOOK_NEEDS] = "needs", [HF_LOOK_LACKS] = "lacks"};

static bool is_hanging(struct hf_host *host, uint16_t i)
{
    return hf_host_driver_hangs(host, hf_module_id(host, &hf_failover_check_module) | i);
}

static const struct hf_spec *spec_of(const struct checks *checks)
{
    return &hf_core_state(checks->host->core)->spec;
}

static bool runs_here(const struct checks *checks, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(checks->host->core, i, &view);
    return view.engine_up;
}

static bool is_served(const struct checks *checks, uint16_t i)
{
    return runs_here(checks, i) &&
           hf_core_state(checks->host->core)->instances[i].phase == HF_ONLINE;
}

/* Resets the entry if another instance has taken the slot. */
static struct entry *entry_of(struct checks *checks, uint16_t i)
{
    struct entry *entry = &checks->of[i];
    const char *name = spec_of(checks)->instances[i].name;
    if (strcmp(entry->name, name) != 0) {
        json_decref(entry->found);
        json_decref(entry->needs);
        *entry = (struct entry){.name = ""};
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    }
    return entry;
}

/* A new instance can reuse the name. */
static void forget_removed(struct checks *checks)
{
    uint16_t end = hf_core_state(checks->host->core)->instance_end;
    checks->end = end > checks->end ? end : checks->end;
    for (uint16_t i = 0; i < checks->end; i++)
        if (!spec_of(checks)->instances[i].name[0])
            (void)entry_of(checks, i);
}

/* Returns NULL if the owner is down, has not checked yet, or did not report the list. */
static json_t *reported_needs(const struct checks *checks, uint16_t i, json_t *const *reports)
{
    uint8_t owner = hf_core_state(checks->host->core)->instances[i].owner;
    const json_t *engines =
        owner < HF_NODES_MAX ? json_object_get(reports[owner], "engines") : NULL;
    const char *name = spec_of(checks)->instances[i].name;
    return json_object_get(json_object_get(engines, name), keys[HF_LOOK_NEEDS]);
}

/*
 * Also on nodes that are not possible owners, because the configuration can change. The node that
 * last ran the instance lacks nothing.
 */
static void remember_needs(struct checks *checks, json_t *const *reports)
{
    for (uint16_t i = 0; i < hf_core_state(checks->host->core)->instance_end; i++) {
        if (!spec_of(checks)->instances[i].name[0])
            continue;
        struct entry *entry = entry_of(checks, i);
        bool here = runs_here(checks, i);
        json_t *needs = here ? NULL : reported_needs(checks, i, reports);
        if (!here && (!needs || json_equal(needs, entry->needs)))
            continue;
        json_decref(entry->needs);
        entry->needs = json_incref(needs);
        entry->due |= !here;
    }
}

static bool may_run_on(const struct hf_spec *spec, uint16_t i, uint8_t node)
{
    return !hf_spec_is_group(&spec->instances[i]) &&
           hf_spec_possible(spec, &spec->instances[i]) >> node & 1;
}

/* A generic service can be a database with its data in /var/lib. */
static bool keeps_data(const struct hf_instance_spec *instance)
{
    const struct hf_engine *kind = hf_engine(instance->engine.type);
    const struct hf_engine_driver *engine = hf_engine_driver_find(kind->word);
    return kind->is & HF_IS_DATABASE || (instance->disk_count && engine && engine->examine);
}

/* Picks a local database or an instance that could move here. An urgent one comes first. */
static uint16_t choose(struct checks *checks, bool *ret_due, unsigned *ret_count)
{
    const struct hf_spec *spec = spec_of(checks);
    uint8_t self = hf_core_self(checks->host->core);
    uint16_t found = HF_INSTANCE_NONE;
    *ret_count = 0;
    *ret_due = false;
    unsigned end = hf_core_state(checks->host->core)->instance_end;
    for (unsigned k = 1; k <= end && !*ret_due; k++) {
        uint16_t i = (uint16_t)((checks->next + k) % end);
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (!instance->name[0] ||
            !(runs_here(checks, i) ? keeps_data(instance) : may_run_on(spec, i, self)) ||
            is_hanging(checks->host, i))
            continue;
        *ret_due = checks->of[i].due || checks->of[i].served != is_served(checks, i);
        found = found == HF_INSTANCE_NONE || *ret_due ? i : found;
        ++*ret_count;
    }
    return found;
}

bool hf_failover_check_failed(struct hf_host *host, uint16_t instance)
{
    struct checks *checks = HF_STATE(host, failover_check);
    const struct entry *entry = &checks->of[instance];
    return json_array_size(json_object_get(entry->found, keys[HF_LOOK_LACKS])) > 0 &&
           strcmp(entry->name, spec_of(checks)->instances[instance].name) == 0;
}

void hf_failover_check_needs(struct hf_host *host, uint16_t instance, char *ret, size_t size)
{
    struct checks *checks = HF_STATE(host, failover_check);
    const struct entry *entry = &checks->of[instance];
    size_t at = 0, used = 0;
    json_t *one = NULL;
    ret[0] = '\0';
    if (strcmp(entry->name, spec_of(checks)->instances[instance].name) != 0)
        return;
    json_array_foreach(entry->needs, at, one)
    {
        const char *line = json_string_value(one);
        if (line && used + strlen(line) + 2 < size)
            used += (size_t)snprintf(ret + used, size - used, "%s\n", line);
    }
}

/* A primary and its replicas share a listen address, which the local one would release. */
static bool has_local_peer(const struct checks *checks, uint16_t i)
{
    const struct hf_state *state = hf_core_state(checks->host->core);
    uint16_t members[HF_MEMBERS_MAX];
    bool here = false;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        here |= members[k] != i &&
                (runs_here(checks, members[k]) ||
                 state->instances[members[k]].owner == hf_core_self(checks->host->core));
    return here;
}

static void start_check(struct checks *checks, uint16_t i, bool glance)
{
    struct hf_driver_request request;
    const struct hf_action action = {.id =
                                         hf_module_id(checks->host, &hf_failover_check_module) | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_INSPECT,
                                     .instance = i,
                                     .deadline_ms = DEADLINE_MS};
    struct entry *entry = entry_of(checks, i);
    hf_host_request(checks->host, &action, &request);
    request.op = HF_OP_ENGINE_LOOK;
    request.glance = glance;
    request.here = checks->here = runs_here(checks, i);
    if (!request.here && has_local_peer(checks, i))
        request.engine.port = 0;
    /* Reservation keys change during a move, and are arbitrary while offline. */
    request.reserve &= hf_core_state(checks->host->core)->instances[i].phase == HF_ONLINE;
    entry->served = is_served(checks, i);
    entry->due = false;
    hf_failover_check_needs(checks->host, i, request.needs, sizeof(request.needs));
    json_decref(checks->now);
    checks->now = json_object();
    checks->checking = true;
    hf_host_driver_start(checks->host, &request);
}

static void recheck_failed(struct checks *checks)
{
    const struct hf_spec *spec = spec_of(checks);
    uint8_t self = hf_core_self(checks->host->core);
    unsigned end = hf_core_state(checks->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((checks->again + k) % end);
        if (!hf_failover_check_failed(checks->host, i) || !may_run_on(spec, i, self) ||
            is_hanging(checks->host, i))
            continue;
        checks->again = i;
        start_check(checks, i, false);
        return;
    }
}

static void check_standby(struct checks *checks)
{
    const struct hf_spec *spec = spec_of(checks);
    uint8_t self = hf_core_self(checks->host->core);
    uint16_t next = HF_INSTANCE_NONE;
    unsigned count = 0;
    unsigned end = hf_core_state(checks->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((checks->standby + k) % end);
        if (!spec->instances[i].name[0] || runs_here(checks, i) ||
            hf_failover_check_failed(checks->host, i) || !may_run_on(spec, i, self) ||
            is_hanging(checks->host, i))
            continue;
        next = count++ ? next : i;
    }
    if (!count || ++checks->standby_s < STANDBY_S / count || checks->checking)
        return;
    checks->standby = next;
    checks->standby_s = 0;
    start_check(checks, next, !(hf_engine(spec->instances[next].engine.type)->is & HF_IS_DATABASE));
}

static unsigned count_here(const struct checks *checks)
{
    unsigned count = 0;
    for (uint16_t i = 0; i < hf_core_state(checks->host->core)->instance_end; i++)
        count += runs_here(checks, i);
    return count;
}

static void on_tick(struct hf_host *host)
{
    struct checks *checks = HF_STATE(host, failover_check);
    unsigned count;
    bool due;
    forget_removed(checks);
    remember_needs(checks, hf_report_all(host));
    uint16_t i = choose(checks, &due, &count);
    unsigned round_s = hf_round_s(count_here(checks), ROUND_S);
    unsigned every_s = !due && count && count < round_s ? round_s / count : 1;
    if (++checks->seconds % every_s == 0 && i != HF_INSTANCE_NONE && !checks->checking) {
        checks->next = i;
        start_check(checks, i, false);
    }
    if (checks->seconds % RECHECK_S == 1 && !checks->checking) /* between regular checks */
        recheck_failed(checks);
    check_standby(checks);
}

/* ---- Results ---- */

static void add_finding(const struct checks *checks, const struct hf_driver_reply *reply)
{
    const char *word = keys[reply->look.about <= HF_LOOK_LACKS ? reply->look.about : 0];
    json_t *list = json_object_get(checks->now, word);
    if (!list) {
        list = json_array();
        (void)json_object_set_new(checks->now, word, list);
    }
    if (reply->text[0] && json_array_append_new(list, hf_control_text(reply->text)) == 0)
        (void)hf_finding_attach(checks->now, word, reply->finding);
}

static void log_changes(const struct checks *checks, const struct entry *was)
{
    static const char *const labels[] = {
        [HF_LOOK_ELSEWHERE] = "found data outside the shared disks",
        [HF_LOOK_LACKS] = "this node lacks something that the instance needs"};
    for (unsigned about = 0; about <= HF_LOOK_LACKS; about++) {
        const json_t *list = json_object_get(checks->now, keys[about]);
        size_t at = 0;
        json_t *one = NULL;
        if (!labels[about] || json_equal(list, json_object_get(was->found, keys[about])))
            continue;
        json_array_foreach(list, at, one)
            hf_log_warning("%s: %s: %s", was->name, labels[about],
                           hf_finding_get(checks->now, keys[about], at).text);
    }
}

/*
 * Keeps the last list if the server cannot be queried, unless a directory for temporary files might
 * now contain tables.
 */
static void keep_needs(struct checks *checks, const struct entry *entry)
{
    const char *word = keys[HF_LOOK_NEEDS];
    json_t *before = entry->here ? json_object_get(entry->found, word) : NULL;
    bool elsewhere = json_array_size(json_object_get(checks->now, keys[HF_LOOK_ELSEWHERE])) > 0;
    if (checks->here && before && !json_object_get(checks->now, word))
        (void)json_object_set_new(checks->now, word,
                                  elsewhere ? json_array() : json_incref(before));
}

static bool store_result(struct checks *checks, uint16_t i)
{
    struct entry *entry = entry_of(checks, i);
    keep_needs(checks, entry);
    if (checks->here != runs_here(checks, i) ||
        (entry->here == checks->here && json_equal(entry->found, checks->now)))
        return false;
    log_changes(checks, entry);
    entry->here = checks->here;
    json_decref(entry->found);
    entry->found = json_incref(checks->now);
    return true;
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct checks *checks = HF_STATE(host, failover_check);
    if (reply->more) {
        add_finding(checks, reply);
        return;
    }
    checks->checking = false;
    if (reply->status == HF_DRV_OK && store_result(checks, i))
        hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct checks *checks = HF_STATE(host, failover_check);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct entry *entry = &checks->of[i];
        const char *name = spec_of(checks)->instances[i].name;
        if (!name[0] || strcmp(entry->name, name) != 0 || entry->here != runs_here(checks, i))
            continue;
        if (json_object_size(entry->found) > 0)
            (void)json_object_set(all, name, entry->found);
    }
    (void)json_object_set_new(report, "engines", all);
}

static void on_close(struct hf_host *host)
{
    struct checks *checks = HF_STATE(host, failover_check);
    json_decref(checks->now);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        json_decref(checks->of[i].found);
        json_decref(checks->of[i].needs);
    }
}

static void on_prepare(struct hf_host *host, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    if (action->step == HF_STEP_ENGINE_START)
        hf_failover_check_needs(host, action->instance, request->needs, sizeof(request->needs));
}

void hf_failover_check_soon(struct hf_host *host, uint16_t instance)
{
    struct checks *checks = HF_STATE(host, failover_check);
    checks->of[instance].due = true;
}

const struct hf_module hf_failover_check_module = {
    .size = sizeof(struct checks),
    .close = on_close,
    .tick = on_tick,
    .prepare = on_prepare,
    .reply = on_reply,
    .report = on_report,
};
