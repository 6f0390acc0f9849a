/* failures.c - reports the latest failure of each instance on this node, and servers that are
 * recovering or unhealthy. */
#include "daemon/modules/failures/failures.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "core/hash.h"
#include "daemon/modules/failures/condition.h"
#include "daemon/modules/node_report/node_report.h"

/* The latest failure of an instance on this node. */
struct failure {
    uint64_t at_ms; /* wall clock, 0 = none */
    uint32_t op;    /* enum hf_driver_op */
    uint32_t count; /* recent unexpected exits */
    uint64_t spec;  /* hash of the configuration that failed */
    enum hf_finding_code finding;
    char what[96];
    char text[HF_DRIVER_TEXT_MAX];
};

struct entry {
    char name[HF_NAME_MAX]; /* detects that another instance has taken the slot */
    struct failure failure;
    struct hf_condition condition;
};

struct failures {
    struct hf_host *host;
    struct entry entries[HF_INSTANCES_MAX];
};

static struct entry *entry_of(struct failures *failures, uint16_t i)
{
    struct entry *entry = &failures->entries[i];
    const char *name = hf_core_state(failures->host->core)->spec.instances[i].name;
    if (strcmp(entry->name, name) != 0) {
        memset(entry, 0, sizeof(*entry));
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    }
    return entry;
}

/* The steps of a start or stop. The core reports failures of other operations. */
static bool is_step(uint32_t op)
{
    return op == HF_OP_ACQUIRE || op == HF_OP_MOUNT || op == HF_OP_ADDRESS_UP ||
           op == HF_OP_ENGINE_START || op == HF_OP_ENGINE_STOP || op == HF_OP_UNMOUNT;
}

/* Where to find details: the server log if it applies and exists, or else the daemon's log. */
static void log_of(const struct hf_instance_spec *spec, uint32_t op, char *text, size_t size)
{
    const struct hf_engine *kind = hf_engine(spec->engine.type);
    bool engine = op == HF_OP_ENGINE_START || op == HF_OP_ENGINE_STOP;
    (void)snprintf(text, size, "/var/log/holdfast/%s-%s.log", spec->name, kind->word);
    if (engine && kind->is & HF_IS_UNIT)
        (void)snprintf(text, size, "journalctl -u %s", spec->engine.unit);
    else if (!engine || access(text, F_OK) < 0)
        (void)snprintf(text, size, "journalctl -u holdfastd");
}

static void add_failure(const struct hf_instance_spec *spec, const struct failure *failure,
                        json_t *list)
{
    char log[HF_PATH_MAX + HF_NAME_MAX];
    if (!failure->at_ms)
        return;
    log_of(spec, failure->op, log, sizeof(log));
    json_t *json = json_pack("{s:s, s:I, s:i, s:s, s:o, s:s}", "instance", spec->name, "time_ms",
                             (json_int_t)failure->at_ms, "ended", (int)failure->count, "what",
                             failure->what, "text", hf_control_text(failure->text), "log", log);
    (void)json_array_append_new(list, hf_finding_attach(json, "text", failure->finding));
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct failures *failures = HF_STATE(host, failures);
    const struct hf_state *state = hf_core_state(host->core);
    json_t *all = json_object(), *list = json_array();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_condition *one = &entry_of(failures, i)->condition;
        add_failure(&state->spec.instances[i], &failures->entries[i].failure, list);
        if (one->text[0] || one->holds || one->progress[0])
            (void)json_object_set_new(all, state->spec.instances[i].name, hf_condition_json(one));
    }
    (void)json_object_set_new(report, "conditions", all);
    (void)json_object_set_new(report, "failures", list);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct failures *failures = HF_STATE(host, failures);
    struct entry *entry = entry_of(failures, instance);
    struct failure *failure = &entry->failure;
    bool started = reply->op == HF_OP_ENGINE_START && !reply->more;

    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    if (hf_condition_note(&entry->condition, spec->instances[instance].health.level, reply))
        hf_report_changed(host);

    /* A step that is in progress or is retried at once has not failed. */
    if (!is_step(reply->op) || reply->status == HF_DRV_RECOVERS || reply->status == HF_DRV_NEWER)
        return;
    if (reply->status == HF_DRV_OK) {
        bool fixed = failure->at_ms && !failure->count && !reply->more &&
                     (started || failure->op == reply->op);
        if (fixed) {
            memset(failure, 0, sizeof(*failure));
            hf_report_changed(host);
        }
        return;
    }
    *failure = (struct failure){.at_ms = hf_wall_ms(),
                                .op = reply->op,
                                .finding = reply->finding,
                                .spec = hf_hash_instance_spec(hf_core_state(host->core), instance)};
    bool vague = reply->status == HF_DRV_FAILED;
    (void)snprintf(failure->what, sizeof(failure->what), "%s%s%s",
                   hf_driver_op_name((enum hf_driver_op)reply->op), vague ? " " : ": ",
                   hf_driver_status_text((enum hf_driver_status)reply->status));
    (void)snprintf(failure->text, sizeof(failure->text), "%s", reply->text);
    hf_report_send(host); /* before the core fails the command */
}

/* Clears failures that happened with a previous configuration. */
static void on_tick(struct hf_host *host)
{
    struct failures *failures = HF_STATE(host, failures);
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct failure *failure = &entry_of(failures, i)->failure;
        if (!failure->at_ms || failure->count || failure->spec == hf_hash_instance_spec(state, i))
            continue;
        memset(failure, 0, sizeof(*failure));
        hf_report_changed(host);
    }
}

void hf_failures_clear(struct hf_host *host, uint16_t instance)
{
    struct failures *failures = HF_STATE(host, failures);
    struct failure *failure = &entry_of(failures, instance)->failure;
    if (!failure->at_ms || failure->count)
        return;
    memset(failure, 0, sizeof(*failure));
    hf_report_send(host);
}

static void on_exited(struct hf_host *host, uint16_t instance)
{
    struct failures *failures = HF_STATE(host, failures);
    struct failure *failure = &entry_of(failures, instance)->failure;
    uint64_t now_ms = hf_wall_ms();
    uint32_t before = now_ms < failure->at_ms + HF_STATUS_ENDED_MS ? failure->count : 0;
    *failure = (struct failure){.at_ms = now_ms, .op = HF_OP_ENGINE_START, .count = before + 1};
    (void)snprintf(failure->what, sizeof(failure->what), "the server exited unexpectedly");
    hf_report_changed(host);
}

const struct hf_module hf_failures_module = {
    .size = sizeof(struct failures),
    .tick = on_tick,
    .observe = on_observe,
    .exited = on_exited,
    .report = on_report,
};
