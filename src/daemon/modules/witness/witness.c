/*
 * witness.c - casts the witness disk's vote in Corosync (group/device.h).
 *
 * For each new ring, the disk process (driver/witness/witness.h) checks the disk or takes it from
 * nodes outside the ring. The resulting vote is repeated every second. If the disk is slow or
 * fails, a new ring gets a "no" at once, which a later answer can change. A vote that was already
 * won lasts for HF_WITNESS_HELD_MS. Errors are logged once and shown by `status`.
 */
#include "daemon/modules/witness/witness.h"

#include <stdio.h>
#include <string.h>

#include "core/force.h"
#include "daemon/module/system.h"
#include "daemon/modules/witness/internal.h"
#include "group/device.h"

#define GRACE_MS 1000u /* added to the deliberate delay before voting no */
#define REPEAT_MS 1000u

static void on_timeout(void *host);

static void vote(struct hf_host *host, bool yes)
{
    struct witness *w = HF_STATE(host, witness);
    uint64_t now = hf_host_now_ms(host);
    if (yes == w->status.votes && !w->vote_due && now - w->voted_ms < REPEAT_MS)
        return;
    w->status.votes = yes;
    w->vote_due = false;
    w->voted_ms = now;
    hf_host_timer(host, on_timeout, host, HF_TIMER_OFF);
    hf_device_vote(w->device, w->ring, yes);
}

/* Logs only changes. */
void hf_witness_log(struct hf_host *host, const char *text)
{
    struct witness *w = HF_STATE(host, witness);
    if (strcmp(w->status.text, text) == 0)
        return;
    (void)snprintf(w->status.text, sizeof(w->status.text), "%s", text);
    hf_log_at(hf_warning_if(!w->status.answers), "witness %s: %s",
              w->server.name[0] ? w->server.name : "disk", text);
}

static void outcome(struct hf_host *host, const struct hf_witness_report *report)
{
    struct witness *w = HF_STATE(host, witness);
    const struct hf_state *state = hf_core_state(host->core);
    const char *other = report->node < HF_NODES_MAX ? state->spec.nodes[report->node].name : "";
    char text[160] = "voting for this node's partition";
    if (w->status.behind)
        (void)snprintf(text, sizeof(text),
                       "reinitialized while this node was away; this node might have been removed "
                       "and is waiting for the other nodes");
    if (report->step == HF_WITNESS_LOST && report->node == hf_core_self(host->core))
        (void)snprintf(text, sizeof(text), "its vote would not give this partition quorum");
    else if (report->step == HF_WITNESS_LOST)
        (void)snprintf(text, sizeof(text), "held by %s and voting for the other partition", other);
    else if (report->step == HF_WITNESS_WAIT)
        return;
    hf_witness_log(host, text);
}

/* Whether the vote was won in this ring. A lost key revokes it, but a busy disk does not. */
static bool holds(const struct witness *w)
{
    return w->status.votes && !w->vote_due;
}

static void reported(void *user, const struct hf_witness_report *report, const uint8_t *found)
{
    struct hf_host *host = user;
    struct witness *w = HF_STATE(host, witness);
    if (report->kind == HF_WITNESS_WRITTEN) {
        hf_witness_state_written(host, report);
        return;
    }
    if (report->kind == HF_WITNESS_BEHIND) {
        w->status.behind = true;
        return;
    }
    if (report->kind == HF_WITNESS_READ) {
        w->status.behind = false;
        hf_witness_state_received(host, report, found);
        return;
    }
    w->status.answers = report->kind == HF_WITNESS_LOOKED;
    if (report->ring != w->ring.seq || report->ring_node != w->ring.node || !w->members)
        return;
    if (!w->status.answers)
        hf_witness_log(host, report->text);
    else
        outcome(host, report);
    w->waits = w->status.answers && report->step == HF_WITNESS_WAIT;
    /* Vote no while waiting, because no decision is possible until Corosync has a vote. */
    if (w->status.answers)
        vote(host, report->step == HF_WITNESS_VOTE);
    else if (!w->status.answers && !holds(w))
        vote(host, false);
}

/* Repeats the vote while the disk is busy, because Corosync would expire it. */
static void quiet(void *user, uint64_t since_ms)
{
    struct hf_host *host = user;
    struct witness *w = HF_STATE(host, witness);
    bool held = holds(w) && since_ms < HF_WITNESS_HELD_MS;
    if (since_ms >= HF_WITNESS_STALE_MS && w->status.answers) {
        w->status.answers = false;
        hf_witness_log(host, "not responding");
    }
    if (held || since_ms >= HF_WITNESS_STALE_MS)
        vote(host, held);
}

static void on_timeout(void *host)
{
    vote(host, false);
}

/* Corosync requests a vote. Answers no at once if the vote is irrelevant or unavailable. */
static void ring(void *user, struct hf_group_ring id, uint64_t nodes)
{
    struct hf_host *host = user;
    struct witness *w = HF_STATE(host, witness);
    uint32_t delay_ms = hf_core_witness_delay_ms(host->core);
    w->ring = id;
    w->members = nodes;
    w->vote_due = true;
    w->waits = false;
    w->order = (struct hf_witness_order){
        .able = hf_core_witness_helps(host->core, nodes),
        .ring = id.seq,
        .ring_node = id.node,
        .members = nodes,
        .delay_ms = delay_ms,
    };
    if (w->disk)
        hf_witness_ring(w->disk, &w->order);
    if (!w->disk || !w->status.answers || !hf_core_witness_decides(host->core, nodes))
        vote(host, false);
    else
        hf_host_timer(host, on_timeout, host, delay_ms + GRACE_MS);
}

static void start(struct hf_host *host, const char *device)
{
    struct witness *w = HF_STATE(host, witness);
    struct hf_witness_options options = {
        .tag = hf_state_tag(hf_core_state(host->core)),
        .self = hf_core_self(host->core),
        .report = reported,
        .quiet = quiet,
        .user = host,
    };
    (void)snprintf(options.device, sizeof(options.device), "%s", device);
    int rc = hf_witness_new(hf_host_loop(host), &options, &w->disk);
    if (rc < 0)
        hf_log_error("witness disk: cannot start the witness process: %s", uv_strerror(rc));
}

/* A local fault found during the other partition's head start extends the delay. */
static void update_delay(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    uint32_t delay_ms = hf_core_witness_delay_ms(host->core);
    if (!(w->vote_due || w->waits) || !w->disk || delay_ms == w->order.delay_ms)
        return;
    w->order.delay_ms = delay_ms;
    hf_witness_ring(w->disk, &w->order);
}

/* Without Corosync, this node is in no ring and stops its heartbeat on the disk. */
static void update_group(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    bool there = hf_core_condition(host->core) != HF_CORE_NO_GROUP;
    hf_device_want(w->device, there && w->device_path[0]);
    if (there || !w->members)
        return;
    w->members = 0;
    w->status.votes = false;
    if (w->disk)
        hf_witness_ring(w->disk, &(struct hf_witness_order){0});
}

static void on_stepped(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    const char *disk = hf_core_witness_disk(host->core), *device = disk ? disk : "";
    hf_witness_host_update(host);
    update_group(host);
    update_delay(host);
    if (strcmp(w->device_path, device) == 0)
        return;
    hf_witness_free(w->disk);
    w->disk = NULL;
    w->status = (struct hf_status_witness){0};
    (void)snprintf(w->device_path, sizeof(w->device_path), "%s", device);
    if (device[0])
        start(host, device);
    update_group(host);
    if (device[0] && w->members) /* the disk changed within a ring */
        ring(host, w->ring, w->members);
}

static int on_open(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    int rc = hf_witness_host_open(host);
    return rc < 0 ? rc : hf_device_new(hf_host_loop(host), ring, host, &w->device);
}

static void on_close(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    hf_device_free(w->device);
    hf_witness_free(w->disk);
    hf_witness_host_close(host);
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    if (action->type == HF_ACTION_WITNESS_READ)
        hf_witness_state_read(host, action);
    else if (action->type == HF_ACTION_WITNESS_WRITE)
        hf_witness_state_write(host, action);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct witness *w = HF_STATE(host, witness);
    input->witness = &w->status;
    input->view.votes += w->status.votes; /* Corosync counts only the nodes */
}

bool hf_witness_is_voting(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    return w->status.votes;
}

const struct hf_module hf_witness_module = {
    .size = sizeof(struct witness),
    .open = on_open,
    .close = on_close,
    .action = on_action,
    .stepped = on_stepped,
    .describe = on_describe,
};
