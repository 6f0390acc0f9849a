/* health.c - collects the input of the health verdict. */
#include "daemon/modules/health/health.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/tolerance/tolerance.h"
#include "daemon/status/verdict.h"
#include "daemon/words/reply.h"

#define CACHE_MS 1000U
#define WEB_CHECK_S 4U
#define WEB_MISSES 2U /* so that a restart causes no warning */
#define WEB_ENABLED "/etc/systemd/system/multi-user.target.wants/holdfast-web.service"
#define WEB_LOCK "/run/holdfast-web/address" /* see web/address.h */

struct hf_health {
    struct hf_host *host;
    json_t *probe, *disk; /* by instance name: {"code","text"} */
    json_t *own;          /* refers to both */
    unsigned seconds, web_misses;
    json_t *cached; /* warnings, because load balancers ask many times a second */
    uint64_t cached_ms, cached_index;
    uint64_t started_ms;
    bool lost_quorum; /* at any time since the daemon started */
    json_t *final;    /* the answer to `serving` when the daemon was told to exit */
};

/* The errors are described in driver/engines/server/probe.h. */
static enum hf_warning_code probe_code(const struct hf_driver_reply *reply)
{
    switch (reply->error) {
    case ECONNREFUSED:
        return HF_WARNING_CONNECTIONS_FAIL;
    case EUSERS:
        return HF_WARNING_CONNECTIONS_FULL;
    case ETIMEDOUT:
        return HF_WARNING_NOT_RESPONDING;
    case EROFS:
        return HF_WARNING_COMMITS_BLOCKED;
    case EACCES:
        return HF_WARNING_HEALTH_UNCHECKED;
    default:
        return HF_WARNING_NONE;
    }
}

/* HF_WARNING_NONE clears the problem. */
static void record(struct hf_host *host, json_t **problems, const char *name,
                   enum hf_warning_code code, const char *text)
{
    if (!code) {
        if (json_object_del(*problems, name) == 0)
            hf_report_changed(host);
        return;
    }
    json_t *problem =
        json_pack("{s:s, s:o}", "code", hf_warning_name(code), "text", hf_control_text(text));
    if (!*problems) {
        struct hf_health *health = HF_STATE(host, health);
        *problems = json_object();
        json_decref(health->own);
        health->own = json_pack("{s:O*, s:O*}", "probe", health->probe, "disk", health->disk);
    }
    if (!json_equal(problem, json_object_get(*problems, name)))
        hf_report_changed(host);
    (void)json_object_set_new(*problems, name, problem);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_health *health = HF_STATE(host, health);
    const struct hf_instance_spec *spec = &hf_core_state(host->core)->spec.instances[instance];

    if (!(hf_engine(spec->engine.type)->is & HF_IS_DATABASE))
        return;
    if (reply->op == HF_OP_ENGINE_PROBE && reply->more) {
        record(host, &health->probe, spec->name, probe_code(reply), reply->text);
        if (spec->health.level < 3) /* no disk check will clear it */
            record(host, &health->disk, spec->name, HF_WARNING_NONE, NULL);
    } else if (reply->op == HF_OP_DISK_CHECK) {
        bool full = reply->status == HF_DRV_DISK_FULL || reply->status == HF_DRV_DISK_CRAMMED;
        record(host, &health->disk, spec->name, full ? HF_WARNING_COMMITS_BLOCKED : HF_WARNING_NONE,
               "a disk is full");
    } else if (reply->op == HF_OP_ENGINE_START || reply->op == HF_OP_ENGINE_STOP) {
        record(host, &health->probe, spec->name, HF_WARNING_NONE, NULL);
        record(host, &health->disk, spec->name, HF_WARNING_NONE, NULL);
    }
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct hf_health *health = HF_STATE(host, health);
    (void)json_object_set_new(report, HF_HEALTH_NOTE,
                              json_pack("{s:O*, s:O*, s:b}", "probe", health->probe, "disk",
                                        health->disk, "web_down",
                                        health->web_misses == WEB_MISSES));
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct hf_health *health = HF_STATE(host, health);
    input->own_health = health->own;
}

static bool web_is_down(void)
{
    if (access(WEB_ENABLED, F_OK) != 0)
        return false;
    int fd = open(WEB_LOCK, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT;
    bool unlocked = flock(fd, LOCK_SH | LOCK_NB) == 0;
    (void)close(fd);
    return unlocked;
}

/* The check of a hung disk sends no reply. Its next reply clears the problem. */
static void record_hung_disks(struct hf_host *host, struct hf_health *health)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        struct hf_local_view here;
        hf_core_local_view(host->core, i, &here);
        if (here.disk_hangs && hf_engine(spec->engine.type)->is & HF_IS_DATABASE)
            record(host, &health->disk, spec->name, HF_WARNING_COMMITS_BLOCKED,
                   "a test write to its disk hangs");
    }
}

static void on_tick(struct hf_host *host)
{
    struct hf_health *health = HF_STATE(host, health);
    unsigned before = health->web_misses;
    record_hung_disks(host, health);
    if (++health->seconds % WEB_CHECK_S == 0)
        health->web_misses = web_is_down() ? before + (before < WEB_MISSES) : 0;
    if ((before == WEB_MISSES) != (health->web_misses == WEB_MISSES))
        hf_report_changed(host);
}

static void on_quorum(struct hf_host *host, struct hf_event_quorum *quorum)
{
    struct hf_health *health = HF_STATE(host, health);
    health->lost_quorum |= !quorum->quorate;
}

static void on_disconnected(struct hf_host *host)
{
    struct hf_health *health = HF_STATE(host, health);
    health->lost_quorum = true;
}

/* Lets holdfast-web recognise a restart, and tells it how long the other nodes wait for one. They
 * do not wait for a node that has lost quorum. */
static void add_validity(struct hf_host *host, json_t *serving)
{
    struct hf_health *health = HF_STATE(host, health);
    uint64_t now_ms = hf_boottime_ms();
    health->started_ms = health->started_ms ? health->started_ms : now_ms;
    (void)json_object_update_new(
        serving,
        json_pack("{s:b, s:I, s:I}", "lost_quorum", health->lost_quorum, "started_ms",
                  (json_int_t)health->started_ms, "valid_until_ms",
                  (json_int_t)now_ms + hf_core_state(host->core)->spec.cluster.daemon_grace_ms));
}

/* After a shutdown, as opposed to a restart, the servers are no longer running. */
static void leave_final_answer(struct hf_host *host, json_t *final)
{
    const struct hf_state *state = hf_core_state(host->core);
    char path[HF_PATH_MAX + 16];
    bool runs = false, any = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_local_view here;
        hf_core_local_view(host->core, i, &here);
        any |= hf_spec_is_member(&state->spec.instances[i]);
        runs |= hf_spec_is_member(&state->spec.instances[i]) && here.phase == HF_ONLINE;
    }
    if (!any)
        return;
    if (!runs || state->nodes[hf_core_self(host->core)].drained)
        (void)json_object_clear(final);
    add_validity(host, final);
    (void)snprintf(path, sizeof(path), "%s.serving", host->socket_path);
    if (json_dump_file(final, path, JSON_COMPACT) == 0)
        (void)chmod(path, 0644);
}

static void on_close(struct hf_host *host)
{
    struct hf_health *health = HF_STATE(host, health);
    if (health->final)
        leave_final_answer(host, health->final);
    json_decref(health->final);
    json_decref(health->own);
    json_decref(health->probe);
    json_decref(health->disk);
    json_decref(health->cached);
}

static void add_modules(struct hf_host *host, const struct hf_status_input *input, json_t *warnings)
{
    hf_warn_health(input, warnings);
    HF_NOTIFY(host, warn, host, warnings);
}

json_t *hf_health_warnings(struct hf_host *host, const struct hf_status_input *input)
{
    json_t *warnings = hf_status_warnings_json(input);
    add_modules(host, input, warnings);
    return warnings;
}

static void add_all(struct hf_host *host, const struct hf_status_input *input, json_t *status)
{
    add_modules(host, input, json_object_get(status, "warnings"));
    HF_NOTIFY(host, status, host, status);
}

static json_t *serving_json(struct hf_host *host, const struct hf_status_input *input)
{
    struct hf_health *health = HF_STATE(host, health);
    uint64_t index = hf_status_current(input) ? input->state->index : 0;
    if (!health->cached || health->cached_index != index ||
        input->now_ms >= health->cached_ms + CACHE_MS) {
        json_decref(health->cached);
        health->cached = json_pack("{s:o}", "warnings", hf_status_warnings_json(input));
        health->cached_index = index;
        health->cached_ms = input->now_ms;
        add_all(host, input, health->cached);
    }
    json_t *serving = hf_status_serving_json(input);
    hf_verdict_serving(input, json_object_get(health->cached, "warnings"), serving);
    (void)json_object_set_new(serving, "routes", hf_status_routes_json(input));
    add_validity(host, serving);
    return serving;
}

static void on_terminate(struct hf_host *host)
{
    struct hf_health *health = HF_STATE(host, health);
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    json_decref(health->final);
    health->final = serving_json(host, &input);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    if (request->verb == HF_CONTROL_SERVING) {
        hf_host_answer(host, connection, hf_control_ok(serving_json(host, &input)));
        return;
    }
    json_t *reply = hf_status_reply(&input), *status = json_object_get(reply, "data");
    (void)json_object_set_new(
        status, "you",
        json_pack("{s:o, s:s}", "name", hf_control_text(hf_control_user(host->control, connection)),
                  "role", hf_role_word(hf_control_role(host->control, connection))));
    add_all(host, &input, status);
    hf_verdict_status(&input, status);
    (void)json_object_set_new(status, "routes", hf_status_routes_json(&input));
    (void)json_object_set_new(json_object_get(status, "health"), "checking",
                              json_boolean(hf_tolerance_pending(host)));
    hf_host_answer(host, connection, reply);
}

const struct hf_module hf_health_module = {
    .size = sizeof(struct hf_health),
    .commands = HF_COMMAND(STATUS) | HF_COMMAND(SERVING),
    .close = on_close,
    .tick = on_tick,
    .terminate = on_terminate,
    .quorum = on_quorum,
    .disconnected = on_disconnected,
    .observe = on_observe,
    .report = on_report,
    .describe = on_describe,
    .command = on_command,
};
