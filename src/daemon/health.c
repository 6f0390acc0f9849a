/* health.c - collects the input of the health verdict. */
#include "daemon/health.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon/daemon.h"
#include "daemon/words/reply.h"

#define CACHE_MS 1000U
#define WEB_CHECK_S 4U
#define WEB_MISSES 2U /* so that a restart causes no warning */
#define WEB_ENABLED "/etc/systemd/system/multi-user.target.wants/holdfast-web.service"
#define WEB_LOCK "/run/holdfast-web/address" /* see web/address.h */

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
static void record(struct hf_daemon *daemon, json_t **problems, const char *name,
                   enum hf_warning_code code, const char *text)
{
    if (!code) {
        if (json_object_del(*problems, name) == 0)
            hf_notes_news(daemon->notes);
        return;
    }
    json_t *problem =
        json_pack("{s:s, s:o}", "code", hf_warning_name(code), "text", hf_control_text(text));
    if (!*problems)
        *problems = json_object();
    if (!json_equal(problem, json_object_get(*problems, name)))
        hf_notes_news(daemon->notes);
    (void)json_object_set_new(*problems, name, problem);
}

void hf_health_replied(struct hf_daemon *daemon, uint16_t instance,
                       const struct hf_driver_reply *reply)
{
    const struct hf_instance_spec *spec = &hf_core_state(daemon->core)->spec.instances[instance];
    struct hf_health *health = &daemon->health;
    if (!(hf_engine(spec->engine.type)->is & HF_IS_DATABASE))
        return;
    if (reply->op == HF_OP_ENGINE_PROBE && reply->more) {
        record(daemon, &health->probe, spec->name, probe_code(reply), reply->text);
        if (spec->health.level < 3) /* no disk check will clear it */
            record(daemon, &health->disk, spec->name, HF_WARNING_NONE, NULL);
    } else if (reply->op == HF_OP_DISK_CHECK) {
        bool full = reply->status == HF_DRV_DISK_FULL || reply->status == HF_DRV_DISK_CRAMMED;
        record(daemon, &health->disk, spec->name,
               full ? HF_WARNING_COMMITS_BLOCKED : HF_WARNING_NONE, "a disk is full");
    } else if (reply->op == HF_OP_ENGINE_START || reply->op == HF_OP_ENGINE_STOP) {
        record(daemon, &health->probe, spec->name, HF_WARNING_NONE, NULL);
        record(daemon, &health->disk, spec->name, HF_WARNING_NONE, NULL);
    }
}

json_t *hf_health_note(const struct hf_daemon *daemon, bool brief)
{
    const struct hf_health *health = &daemon->health;
    json_t *probe = json_deep_copy(health->probe);
    for (void *at = json_object_iter(probe); brief && at; at = json_object_iter_next(probe, at))
        (void)json_object_set_new(json_object_iter_value(at), "text", json_string(""));
    return json_pack("{s:o*, s:O*, s:b}", "probe", probe, "disk", health->disk, "web_down",
                     health->web_misses == WEB_MISSES);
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

void hf_health_follow(struct hf_daemon *daemon)
{
    struct hf_health *health = &daemon->health;
    unsigned before = health->web_misses;
    if (++health->seconds % WEB_CHECK_S == 0)
        health->web_misses = web_is_down() ? before + (before < WEB_MISSES) : 0;
    if ((before == WEB_MISSES) != (health->web_misses == WEB_MISSES))
        hf_notes_news(daemon->notes);
    hf_tolerance_follow(daemon);
}

void hf_health_end(struct hf_health *health)
{
    hf_tolerance_end(&health->tolerance);
    json_decref(health->probe);
    json_decref(health->disk);
    json_decref(health->cached);
}

static void add_modules(struct hf_daemon *daemon, const struct hf_status_input *input,
                        json_t *warnings)
{
    hf_warn_health(input, warnings);
    hf_tolerance_warn(daemon, warnings);
    hf_permit_warn(daemon, warnings);
    hf_renew_warn(daemon->renew, warnings);
    hf_pooling_warn(daemon->pooling, warnings);
}

json_t *hf_health_warnings(struct hf_daemon *daemon, const struct hf_status_input *input)
{
    json_t *warnings = hf_status_warnings_json(input);
    add_modules(daemon, input, warnings);
    return warnings;
}

static void add_all(struct hf_daemon *daemon, const struct hf_status_input *input, json_t *status)
{
    add_modules(daemon, input, json_object_get(status, "warnings"));
    hf_alerting_warn(daemon->alerting, json_object_get(status, "warnings"));
    hf_forced_tell(daemon->forced, status);
}

void hf_health_status(struct hf_daemon *daemon, const struct hf_status_input *input, json_t *status)
{
    add_all(daemon, input, status);
    hf_verdict_status(input, status);
    (void)json_object_set_new(json_object_get(status, "health"), "checking",
                              json_boolean(hf_tolerance_pending(daemon)));
}

json_t *hf_health_serving(struct hf_daemon *daemon, const struct hf_status_input *input)
{
    struct hf_health *health = &daemon->health;
    uint64_t index = hf_status_current(input) ? input->state->index : 0;
    if (!health->cached || health->cached_index != index ||
        input->now_ms >= health->cached_ms + CACHE_MS) {
        json_decref(health->cached);
        health->cached = json_pack("{s:o}", "warnings", hf_status_warnings_json(input));
        health->cached_index = index;
        health->cached_ms = input->now_ms;
        add_all(daemon, input, health->cached);
    }
    json_t *serving = hf_status_serving_json(input);
    hf_verdict_serving(input, json_object_get(health->cached, "warnings"), serving);
    return serving;
}
