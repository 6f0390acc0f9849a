/*
 * patching.c - runs this node's steps of a patch run.
 *
 * For each step, the module writes an `order` file and starts a systemd unit, which runs outside
 * the daemon's sandbox and survives its restart. The unit writes the result to a `note` file, which
 * is sent to the coordinator until the state has it. The step fails if the order cannot be written
 * or the unit does not start. An unfinished note without a lock holder means that the step was
 * interrupted.
 */
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/modules/patching/internal.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/patch/files.h"

#define START_MS 20000u
#define RETRY_S 3u
#define REFUSALS_MAX 3u
#define FRESH_MS 120000u

static void submit_outcome(struct hf_host *host, uint8_t outcome, const char *text)
{
    struct hf_event_request request = {.verb = HF_VERB_PATCH,
                                       .instance = HF_INSTANCE_NONE,
                                       .node = HF_NODE_NONE,
                                       .patch = {.op = HF_PATCH_OP_SAY,
                                                 .outcome = outcome,
                                                 .order = hf_core_state(host->core)->patch.order},
                                       .words = text};
    hf_command_submit(host, NULL, &request); /* the state shows the result */
}

/* ---- Packages ---- */

static void share_packages(struct hf_host *host)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    const struct hf_state *state = hf_core_state(host->core);
    json_t *packages = hf_patch_file_read(host->state_dir, "packages");
    bool current = hf_json_uint(packages, "run") == state->patch.begun_ms;
    if (!current || !packages || hf_message_send(host, &hf_patching_module, json_incref(packages)))
        patching->sent_epoch = state->epoch;

    json_decref(packages);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    json_decref(patching->packages[node]);
    patching->packages[node] = json_incref(json);
}

/* ---- Steps ---- */

static void started(void *user, int status, const char *output)
{
    struct hf_patching *patching = user;
    (void)output;
    patching->refusals = status != 0 ? patching->refusals + 1 : 0;
}

static void begin(struct hf_host *host)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    static const char *const argv[] = {"systemctl", "start", "--no-block", HF_PATCH_UNIT, NULL};

    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_patch_run *run = &state->patch;
    char text[HF_PATCH_DETAIL_MAX];
    if (patching->order != run->order)
        patching->refusals = patching->retry_in_s = 0;
    patching->order = run->order;
    if (patching->retry_in_s || patching->starter)
        return;
    patching->retry_in_s = RETRY_S;
    if (patching->refusals >= REFUSALS_MAX) {
        hf_patch_file_remove(host->state_dir, "order");
        submit_outcome(host, HF_PATCH_WENT_WRONG,
                       "systemd failed to start " HF_PATCH_UNIT
                       ": see systemctl status " HF_PATCH_UNIT);
        return;
    }
    json_t *order =
        json_pack("{s:I, s:I, s:I, s:i, s:s, s:s, s:i, s:i}", "run", (json_int_t)run->begun_ms,
                  "order", (json_int_t)run->order, "epoch", (json_int_t)state->epoch, "step",
                  (int)hf_patch_step_now(run), "node", host->node.name, "commands", run->commands,
                  "despite", (int)run->terms.despite, "reboot", (int)run->terms.reboot);
    patching->no_order = false;
    int rc = hf_patch_file_write(host->state_dir, "order", order, false);
    if (rc < 0) {
        (void)snprintf(text, sizeof(text), "cannot write %.128s/patch/order: %.64s",
                       host->state_dir, uv_strerror(rc));
        submit_outcome(host, HF_PATCH_WENT_WRONG, text);
    } else {
        hf_host_run(host, &patching->starter,
                    &(struct hf_task_options){
                        .argv = argv, .timeout_ms = START_MS, .done = started, .user = patching});
    }
}

static struct hf_patch_seen seen_in(const json_t *note, bool running)
{
    uint64_t outcome = hf_json_uint(note, "outcome");
    return (struct hf_patch_seen){
        .run = hf_json_uint(note, "run"),
        .order = hf_json_uint(note, "order"),
        .epoch = hf_json_uint(note, "epoch"),
        .outcome = outcome < HF_PATCH_OUTCOMES ? (uint8_t)outcome : (uint8_t)HF_PATCH_WENT_WRONG,
        .running = running,
        .rebooted = access(HF_PATCH_BOOT_MARK, F_OK) != 0,
        .fresh = hf_boottime_ms() < FRESH_MS,
    };
}

/* Reads the note twice, because the unit can start or finish while the lock is checked. */
static enum hf_patch_deed run_step(struct hf_host *host)
{
    json_t *earlier = hf_patch_file_read(host->state_dir, "note");
    bool running = hf_patch_is_locked(host->state_dir);
    json_t *note = hf_patch_file_read(host->state_dir, "note");
    running |= note && !json_equal(earlier, note);
    json_decref(earlier);
    struct hf_patch_seen seen = seen_in(note, running);
    uint8_t outcome = HF_PATCH_UNDER_WAY;
    enum hf_patch_deed action = hf_core_patch_deed(host->core, &seen, &outcome);
    if (action == HF_PATCH_BEGIN)
        begin(host);
    if (action == HF_PATCH_TELL && hf_json_uint(note, "step") == HF_PATCH_UPDATING)
        share_packages(host);
    if (action == HF_PATCH_TELL)
        submit_outcome(host, outcome, json_string_value(json_object_get(note, "text")));
    json_decref(note);
    return action;
}

static void on_tick(struct hf_host *host)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    const struct hf_state *state = hf_core_state(host->core);
    if (state->patch.state == HF_PATCH_NEVER)
        return;
    patching->retry_in_s -= patching->retry_in_s > 0;
    if (patching->sent_epoch != state->epoch && hf_core_condition(host->core) == HF_CORE_MEMBER)
        share_packages(host);
    bool due = hf_patch_awaits(state, hf_core_self(host->core)) && run_step(host) == HF_PATCH_BEGIN;
    if (due || patching->no_order)
        return;
    hf_patch_file_remove(host->state_dir, "order");
    patching->no_order = true;
}

static void on_close(struct hf_host *host)
{
    struct hf_patching *patching = HF_STATE(host, patching);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(patching->packages[n]);
}

const struct hf_module hf_patching_module = {
    .size = sizeof(struct hf_patching),
    .tag = "HFSU",
    .commands = HF_COMMAND(PATCH) | HF_COMMAND(PATCH_START) | HF_COMMAND(PATCH_PAUSE) |
                HF_COMMAND(PATCH_RESUME) | HF_COMMAND(PATCH_ABORT),
    .command = hf_command_patch,
    .close = on_close,
    .tick = on_tick,
    .message = on_message,
};
