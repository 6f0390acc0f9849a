/*
 * delegate.c - runs the job `base` on a replica's node, with the control command backup-job.
 *
 * Only root may send that command, and the tidy job is the engine's user by the time it knows that
 * a backup is due. It therefore starts a child beforehand, which waits for one request.
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "cli/control_client.h"
#include "ship/jobs.h"

#define SILENT_MS 10000U
#define POLL_MS 50U
#define POLL_MAX_MS 2000U

/* Consumes the message. Returns the output of each node, or NULL. */
static json_t *send_message(json_int_t id, json_t *message, struct hf_error *error)
{
    json_auto_t *reply = NULL;
    (void)json_object_set_new(message, "id", json_integer(id));
    char *text = json_dumps(message, JSON_COMPACT);
    json_auto_t *request = json_pack("{s:s, s:s}", "verb", "backup-job", "text", text ? text : "");
    free(text);
    json_decref(message);
    if (hf_control_call(request, &reply, error) != 0)
        return NULL;
    if (!hf_json_bool(reply, "ok"))
        hf_error_set(error, "%s", hf_json_text(json_object_get(reply, "error"), "message"));
    return hf_json_bool(reply, "ok") ? json_incref(json_object_get(reply, "data")) : NULL;
}

/* Each message renews the job's lease. The parent closes fd when it ends. */
static json_t *await_output(json_int_t id, const char *node, int fd, struct hf_error *error)
{
    uint64_t began_ms = hf_monotonic_ms();
    uint64_t heard_ms = began_ms;
    uint64_t advanced_ms = 0; /* on the replica's clock */
    for (uint64_t now_ms = began_ms; now_ms < heard_ms + SILENT_MS; now_ms = hf_monotonic_ms()) {
        uint64_t pause_ms = POLL_MS + (now_ms - began_ms) / 100;
        if (hf_file_wait(fd, POLLIN, now_ms + (pause_ms < POLL_MAX_MS ? pause_ms : POLL_MAX_MS)))
            break;
        json_auto_t *outputs = send_message(id, json_object(), error);
        json_t *output = json_object_get(outputs, node);
        if (hf_json_bool(output, "done"))
            return json_incref(output);
        if (json_object_get(output, "progress") &&
            hf_json_uint(output, "advanced_ms") != advanced_ms) {
            advanced_ms = hf_json_uint(output, "advanced_ms");
            hf_ship_stage(hf_ship_path("%s (on %s)", hf_json_text(output, "progress"), node).text,
                          0, NULL);
        }
        heard_ms = output ? hf_monotonic_ms() : heard_ms;
    }
    hf_error_set(error, "its node does not respond");
    return NULL;
}

static int serve(void *user, int fd)
{
    const struct hf_ship *ship = user;
    const json_t *replica = json_object_get(ship->order, "replica");
    const char *node = hf_json_text(replica, "node");
    struct hf_error error = {""};
    uint32_t id = 0;
    json_auto_t *request = json_loadfd(fd, JSON_DISABLE_EOF_CHECK, NULL);
    if (!request || getrandom(&id, sizeof(id), 0) < 0)
        return 0;
    json_auto_t *accepted = send_message(
        id | 1U,
        json_pack("{s:s, s:s, s:s, s:[s], s:O}", "job", "base", "instance", ship->name, "member",
                  hf_json_text(replica, "member"), "nodes", node, "request", request),
        &error);
    json_auto_t *output = accepted ? await_output(id | 1U, node, fd, &error) : NULL;
    if (!output)
        output = json_pack("{s:o}", "fault", hf_ship_string(error.text));
    if (accepted)
        json_decref(send_message(id | 1U, json_pack("{s:b}", "cancel", true), &error));
    return json_dumpfd(output, fd, JSON_COMPACT) < 0;
}

void hf_delegate_start(struct hf_ship *ship, struct hf_delegate *ret)
{
    const struct hf_child_spec spec = {.run = serve,
                                       .user = ship,
                                       .name = "hf:delegate",
                                       .out = HF_CHILD_NULL,
                                       .err = HF_CHILD_NULL,
                                       .fd = HF_CHILD_STREAM,
                                       .flags = HF_CHILD_NO_SIGPIPE};
    *ret = (struct hf_delegate){.child.fd = -1};
    if (json_object_get(ship->order, "replica"))
        (void)hf_child_spawn(&spec, &ret->child);
}

json_t *hf_delegate_run(struct hf_ship *ship, struct hf_delegate *delegate, const json_t *request)
{
    json_auto_t *output = json_dumpfd(request, delegate->child.fd, JSON_COMPACT) == 0
                              ? json_loadfd(delegate->child.fd, JSON_DISABLE_EOF_CHECK, NULL)
                              : NULL;
    if (json_object_get(output, "manifest"))
        return json_incref(output);
    (void)hf_ship_fail(ship, "%s", output ? hf_json_text(output, "fault") : "the job was killed");
    return NULL;
}

void hf_delegate_end(struct hf_delegate *delegate)
{
    hf_ship_close(&delegate->child.fd);
    (void)hf_child_wait(&delegate->child, HF_CHILD_FOREVER);
}
