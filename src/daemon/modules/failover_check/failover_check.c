/*
 * failover_check.c - one database after the other, each about once a minute (round.h), by a worker,
 * which may hang; at once what was just started, or reads something else of its node than before;
 * within seconds what this node lacks something for, which a person may be mending. In between,
 * what runs elsewhere has a quicker round, which starts no process.
 *
 * Failure modes: it could not be looked at -> what was known of it stays; it came or went meanwhile
 * -> the answer is dropped, and the next look tells.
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
#define AGAIN_S 3u
#define DEADLINE_MS 20000u

struct seen {
    char name[HF_NAME_MAX]; /* another instance's when the name is */
    bool here;
    bool served;   /* on this node, as the last look began */
    json_t *found; /* lists of texts by the words below; NULL = nothing */
    json_t *needs; /* of its server, as the other node that runs it, or did, told last */
    bool news;     /* there was no look since */
};

struct hf_looks {
    struct hf_host *host;
    unsigned seconds;
    uint16_t next, again; /* the last one of the round, and of those that lack something */
    uint16_t standby;     /* and of the quicker round, */
    unsigned standby_s;   /* so long ago */
    uint16_t end;         /* of the slots that have had an instance */
    bool looking, here;   /* here: as the look began */
    json_t *now;          /* as far as it was told */
    struct seen of[HF_INSTANCES_MAX];
};

static const char *const words[] = {
    [HF_LOOK_ELSEWHERE] = "elsewhere", [HF_LOOK_NEEDS] = "needs", [HF_LOOK_LACKS] = "lacks"};

static bool is_hanging(struct hf_host *host, uint16_t i)
{
    return hf_host_driver_hangs(host, hf_module_id(host, &hf_failover_check_module) | i);
}

static const struct hf_spec *spec_of(const struct hf_looks *looks)
{
    return &hf_core_state(looks->host->core)->spec;
}

static bool runs_here(const struct hf_looks *looks, uint16_t i)
{
    struct hf_local_view view;
    hf_core_local_view(looks->host->core, i, &view);
    return view.engine_up;
}

static bool is_served(const struct hf_looks *looks, uint16_t i)
{
    return runs_here(looks, i) && hf_core_state(looks->host->core)->instances[i].phase == HF_ONLINE;
}

/* The slot, emptied when another instance has it. */
static struct seen *seen_of(struct hf_looks *looks, uint16_t i)
{
    struct seen *seen = &looks->of[i];
    const char *name = spec_of(looks)->instances[i].name;
    if (strcmp(seen->name, name) != 0) {
        json_decref(seen->found);
        json_decref(seen->needs);
        *seen = (struct seen){.name = ""};
        (void)snprintf(seen->name, sizeof(seen->name), "%s", name);
    }
    return seen;
}

/* Another one may come under the same name. */
static void forget_removed(struct hf_looks *looks)
{
    uint16_t end = hf_core_state(looks->host->core)->instance_end;
    looks->end = end > looks->end ? end : looks->end;
    for (uint16_t i = 0; i < looks->end; i++)
        if (!spec_of(looks)->instances[i].name[0])
            (void)seen_of(looks, i);
}

/* What the owner told of it. NULL: a node that is gone, has not looked yet, has no room for all in
 * its message, or is of a version that does not tell leaves what was known. */
static json_t *told_needs(const struct hf_looks *looks, uint16_t i, json_t *const *told)
{
    uint8_t owner = hf_core_state(looks->host->core)->instances[i].owner;
    const json_t *engines = owner < HF_NODES_MAX ? json_object_get(told[owner], "engines") : NULL;
    const char *name = spec_of(looks)->instances[i].name;
    return json_object_get(json_object_get(engines, name), words[HF_LOOK_NEEDS]);
}

/* Also on a node that may not own it: the next configuration may want to know. What ran here last
 * has all that it needs. */
static void remember_needs(struct hf_looks *looks, json_t *const *told)
{
    for (uint16_t i = 0; i < hf_core_state(looks->host->core)->instance_end; i++) {
        if (!spec_of(looks)->instances[i].name[0])
            continue;
        struct seen *seen = seen_of(looks, i);
        bool here = runs_here(looks, i);
        json_t *needs = here ? NULL : told_needs(looks, i, told);
        if (!here && (!needs || json_equal(needs, seen->needs)))
            continue;
        json_decref(seen->needs);
        seen->needs = json_incref(needs);
        seen->news |= !here;
    }
}

/* A service may be a database that its distribution keeps below /var/lib. */
static bool keeps_data(const struct hf_instance_spec *instance)
{
    const struct hf_engine *kind = hf_engine(instance->engine.type);
    const struct hf_engine_driver *engine = hf_engine_driver_find(kind->word);
    return kind->is & HF_IS_DATABASE || (instance->disk_count && engine && engine->examine);
}

/* The next database that runs here, or instance that could: one that is due, else the next in the
 * round. */
static uint16_t choose(struct hf_looks *looks, bool *ret_due, unsigned *ret_count)
{
    const struct hf_spec *spec = spec_of(looks);
    uint8_t self = hf_core_self(looks->host->core);
    uint16_t found = HF_INSTANCE_NONE;
    *ret_count = 0;
    *ret_due = false;
    unsigned end = hf_core_state(looks->host->core)->instance_end;
    for (unsigned k = 1; k <= end && !*ret_due; k++) {
        uint16_t i = (uint16_t)((looks->next + k) % end);
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (!instance->name[0] ||
            !(runs_here(looks, i) ? keeps_data(instance)
                                  : hf_spec_possible(spec, instance) >> self & 1) ||
            is_hanging(looks->host, i))
            continue;
        *ret_due = looks->of[i].news || looks->of[i].served != is_served(looks, i);
        found = found == HF_INSTANCE_NONE || *ret_due ? i : found;
        ++*ret_count;
    }
    return found;
}

bool hf_failover_check_failed(struct hf_host *host, uint16_t instance)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);
    const struct seen *seen = &looks->of[instance];
    return json_array_size(json_object_get(seen->found, words[HF_LOOK_LACKS])) > 0 &&
           strcmp(seen->name, spec_of(looks)->instances[instance].name) == 0;
}

void hf_failover_check_needs(struct hf_host *host, uint16_t instance, char *ret, size_t size)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);
    const struct seen *seen = &looks->of[instance];
    size_t at = 0, used = 0;
    json_t *one = NULL;
    ret[0] = '\0';
    if (strcmp(seen->name, spec_of(looks)->instances[instance].name) != 0)
        return;
    json_array_foreach(seen->needs, at, one)
    {
        const char *line = json_string_value(one);
        if (line && used + strlen(line) + 2 < size)
            used += (size_t)snprintf(ret + used, size - used, "%s\n", line);
    }
}

/* All of a family listen at one address, and one that has this node gives it up for the other. */
static bool kin_is_here(const struct hf_looks *looks, uint16_t i)
{
    const struct hf_state *state = hf_core_state(looks->host->core);
    uint16_t members[HF_MEMBERS_MAX];
    bool here = false;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++)
        here |= members[k] != i &&
                (runs_here(looks, members[k]) ||
                 state->instances[members[k]].owner == hf_core_self(looks->host->core));
    return here;
}

static void look(struct hf_looks *looks, uint16_t i, bool glance)
{
    struct hf_driver_request request;
    const struct hf_action action = {.id = hf_module_id(looks->host, &hf_failover_check_module) | i,
                                     .type = HF_ACTION_STEP,
                                     .step = HF_STEP_INSPECT,
                                     .instance = i,
                                     .deadline_ms = DEADLINE_MS};
    struct seen *seen = seen_of(looks, i);
    hf_host_request(looks->host, &action, &request);
    request.op = HF_OP_ENGINE_LOOK;
    request.glance = glance;
    request.here = looks->here = runs_here(looks, i);
    if (!request.here && kin_is_here(looks, i))
        request.engine.port = 0;
    /* Keys change while it changes hands, and are anybody's while it is offline. */
    request.reserve &= hf_core_state(looks->host->core)->instances[i].phase == HF_ONLINE;
    seen->served = is_served(looks, i);
    seen->news = false;
    hf_failover_check_needs(looks->host, i, request.needs, sizeof(request.needs));
    json_decref(looks->now);
    looks->now = json_object();
    looks->looking = true;
    hf_host_driver_start(looks->host, &request);
}

static void look_again(struct hf_looks *looks)
{
    const struct hf_spec *spec = spec_of(looks);
    uint8_t self = hf_core_self(looks->host->core);
    unsigned end = hf_core_state(looks->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((looks->again + k) % end);
        if (!hf_failover_check_failed(looks->host, i) ||
            !(hf_spec_possible(spec, &spec->instances[i]) >> self & 1) ||
            is_hanging(looks->host, i))
            continue;
        looks->again = i;
        look(looks, i, false);
        return;
    }
}

static void look_as_standby(struct hf_looks *looks)
{
    const struct hf_spec *spec = spec_of(looks);
    uint8_t self = hf_core_self(looks->host->core);
    uint16_t next = HF_INSTANCE_NONE;
    unsigned count = 0;
    unsigned end = hf_core_state(looks->host->core)->instance_end;
    for (unsigned k = 1; k <= end; k++) {
        uint16_t i = (uint16_t)((looks->standby + k) % end);
        if (!spec->instances[i].name[0] || runs_here(looks, i) ||
            hf_failover_check_failed(looks->host, i) ||
            !(hf_spec_possible(spec, &spec->instances[i]) >> self & 1) ||
            is_hanging(looks->host, i))
            continue;
        next = count++ ? next : i;
    }
    if (!count || ++looks->standby_s < STANDBY_S / count || looks->looking)
        return;
    looks->standby = next;
    looks->standby_s = 0;
    look(looks, next, !(hf_engine(spec->instances[next].engine.type)->is & HF_IS_DATABASE));
}

static unsigned count_here(const struct hf_looks *looks)
{
    unsigned count = 0;
    for (uint16_t i = 0; i < hf_core_state(looks->host->core)->instance_end; i++)
        count += runs_here(looks, i);
    return count;
}

static void on_tick(struct hf_host *host)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);
    unsigned count;
    bool due;
    forget_removed(looks);
    remember_needs(looks, hf_report_all(host));
    uint16_t i = choose(looks, &due, &count);
    unsigned round_s = hf_round_s(count_here(looks), ROUND_S);
    unsigned every_s = !due && count && count < round_s ? round_s / count : 1;
    if (++looks->seconds % every_s == 0 && i != HF_INSTANCE_NONE && !looks->looking) {
        looks->next = i;
        look(looks, i, false);
    }
    if (looks->seconds % AGAIN_S == 1 && !looks->looking) /* between the turns of the round */
        look_again(looks);
    look_as_standby(looks);
}

/* ---- What came of it ---- */

static void take_line(const struct hf_looks *looks, const struct hf_driver_reply *reply)
{
    const char *word = words[reply->look.about <= HF_LOOK_LACKS ? reply->look.about : 0];
    json_t *list = json_object_get(looks->now, word);
    if (!list) {
        list = json_array();
        (void)json_object_set_new(looks->now, word, list);
    }
    if (reply->text[0] && json_array_append_new(list, hf_control_text(reply->text)) == 0)
        (void)hf_finding_attach(looks->now, word, reply->finding);
}

static void log_news(const struct hf_looks *looks, const struct seen *was)
{
    static const char *const says[] = {[HF_LOOK_ELSEWHERE] = "found data outside the shared disks",
                                       [HF_LOOK_LACKS] =
                                           "this node lacks something that the instance needs"};
    for (unsigned about = 0; about <= HF_LOOK_LACKS; about++) {
        const json_t *list = json_object_get(looks->now, words[about]);
        size_t at = 0;
        json_t *one = NULL;
        if (!says[about] || json_equal(list, json_object_get(was->found, words[about])))
            continue;
        json_array_foreach(list, at, one) hf_log("%s: %s: %s", was->name, says[about],
                                                 hf_finding_get(looks->now, words[about], at).text);
    }
}

/* Of a server that lets nobody ask the last answer holds, unless tables may have come to where
 * there were temporary files. */
static void keep_needs(struct hf_looks *looks, const struct seen *seen)
{
    const char *word = words[HF_LOOK_NEEDS];
    json_t *before = seen->here ? json_object_get(seen->found, word) : NULL;
    bool elsewhere = json_array_size(json_object_get(looks->now, words[HF_LOOK_ELSEWHERE])) > 0;
    if (looks->here && before && !json_object_get(looks->now, word))
        (void)json_object_set_new(looks->now, word, elsewhere ? json_array() : json_incref(before));
}

static bool take_all(struct hf_looks *looks, uint16_t i)
{
    struct seen *seen = seen_of(looks, i);
    keep_needs(looks, seen);
    if (looks->here != runs_here(looks, i) ||
        (seen->here == looks->here && json_equal(seen->found, looks->now)))
        return false;
    log_news(looks, seen);
    seen->here = looks->here;
    json_decref(seen->found);
    seen->found = json_incref(looks->now);
    return true;
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);

    if (reply->more) {
        take_line(looks, reply);
        return;
    }
    looks->looking = false;
    if (reply->status == HF_DRV_OK && take_all(looks, i))
        hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);
    json_t *all = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct seen *seen = &looks->of[i];
        const char *name = spec_of(looks)->instances[i].name;
        if (!name[0] || strcmp(seen->name, name) != 0 || seen->here != runs_here(looks, i))
            continue;
        if (json_object_size(seen->found) > 0)
            (void)json_object_set(all, name, seen->found);
    }
    (void)json_object_set_new(report, "engines", all);
}

static void on_close(struct hf_host *host)
{
    struct hf_looks *looks = HF_STATE(host, failover_check);

    json_decref(looks->now);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        json_decref(looks->of[i].found);
        json_decref(looks->of[i].needs);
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
    struct hf_looks *looks = HF_STATE(host, failover_check);
    looks->of[instance].news = true;
}

const struct hf_module hf_failover_check_module = {
    .size = sizeof(struct hf_looks),
    .close = on_close,
    .tick = on_tick,
    .prepare = on_prepare,
    .reply = on_reply,
    .report = on_report,
};
