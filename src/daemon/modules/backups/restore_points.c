/*
 * restore_points.c - freezes several instances at one moment and records their log positions.
 *
 * The coordinator announces the instances. Each owner runs the job `part` and multicasts its steps:
 * ready, frozen, cut. Every step is a barrier, so no instance is told to thaw before all are
 * frozen. A job that thawed at its own deadline reports a failure instead of a cut. The coordinator
 * answers after writing the cuts to the archive.
 *
 * A failed job, a lost node or a change of owner fails the restore point. A freeze that timed out,
 * or a collision with another round, is retried.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/planted.h"
#include "daemon/modules/backups/internal.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"
#include "driver/ship/freeze.h"

#define PARTS_MAX 64u
#define ROUND_MS 45000u
#define TRIES_MS 30000u /* no attempt starts after this */
#define FREEZES 5u      /* at most, for one restore point */
#define RECORD_MS 30000u
#define RETRY_MS 60000u /* after a scheduled restore point failed */

enum step { BEGUN, READY, FROZEN, CUT };

struct part {
    struct hf_restore_points *points;
    uint16_t instance, serving;
    uint32_t generation;
    uint8_t node, step;
    struct hf_backup_job job; /* only on the instance's node */
    bool done;                /* the job has sent its last line */
};

struct hf_restore_points {
    struct hf_host *host;
    struct {           /* the current round, which all nodes track */
        json_int_t id; /* 0 = none */
        uint64_t until_ms;
        unsigned count;
        struct part parts[PARTS_MAX];
    } round;
    struct {                                     /* the restore point that this node coordinates */
        json_t *mark;                            /* the record to write, or NULL */
        json_int_t id;                           /* of its round; 0 between attempts */
        uint64_t connection, asked_ms, tried_ms; /* connection is 0 for the schedule */
        unsigned freezes;
        struct hf_backup_job record;
    } own;
    uint64_t slot, retry_ms; /* of the schedule */
};

static const struct hf_state *state_of(const struct hf_restore_points *points)
{
    return hf_core_state(points->host->core);
}

static const char *name_of(const struct part *part)
{
    return state_of(part->points)->spec.instances[part->instance].name;
}

/* ---- Coordinator ---- */

/* An empty fault means success, and `made` is then the result. */
static void conclude(struct hf_restore_points *points, const char *fault, json_t *made)
{
    struct hf_host *host = points->host;
    const char *name = hf_json_text(points->own.mark, "name");
    if (fault[0] || points->own.connection)
        hf_log_at(hf_warning_if(fault[0]), "restore point %s: %s%s", name,
                  fault[0] ? "failed: " : "created", fault);
    if (points->own.connection)
        hf_host_answer(host, points->own.connection,
                       fault[0] ? hf_control_errorf("no-mark", NULL,
                                                    "cannot create the restore point: %s", fault)
                                : hf_control_ok(json_incref(made)));
    else
        (void)hf_backups_send(host,
                              json_pack("{s:s, s:{s:o, s:s}}", "tell", "schedule", "said", "fault",
                                        hf_control_text(fault), "node", host->node.name));
    if (!fault[0])
        (void)hf_backups_send(host, json_pack("{s:s, s:{s:s, s:O}}", "tell", "mark", "said", "name",
                                              name, "time_ms", json_object_get(made, "time_ms")));
    else if (!points->own.connection)
        points->retry_ms = hf_host_now_ms(host) + RETRY_MS;
    hf_task_cancel(&points->own.record.task);
    json_decref(points->own.mark);
    memset(&points->own, 0, sizeof(points->own));
}

static void recorded(void *user, json_t *line)
{
    struct hf_restore_points *points = user;
    conclude(points, line ? hf_json_text(line, "fault") : HF_BACKUPS_NO_RESPONSE, line);
}

static void record(struct hf_restore_points *points)
{
    json_t *input = hf_order_cluster(&state_of(points)->spec);
    hf_order_add_writer(state_of(points), HF_INSTANCE_NONE, input);
    (void)json_object_set(input, "mark", points->own.mark);
    hf_backups_run(points->host, &points->own.record, "record", input, RECORD_MS, recorded, points);
}

static void request_round(struct hf_restore_points *points)
{
    struct hf_host *host = points->host;
    json_t *names = json_array(), *cut;
    const char *name;
    json_object_foreach(json_object_get(points->own.mark, "instances"), name, cut)
    {
        (void)json_array_append_new(names, json_string(name));
    }
    points->own.id = (json_int_t)hf_wall_ms() * HF_NODES_MAX + hf_core_self(host->core);
    points->own.tried_ms = hf_host_now_ms(host);
    if (!hf_backups_send(host, json_pack("{s:I, s:o}", "id", points->own.id, "begin", names)))
        conclude(points, "the other nodes cannot be reached", NULL);
}

static bool is_named(const char *only, const char *name)
{
    for (size_t n; *only; only += n + (only[n] == ','))
        if ((n = strcspn(only, ",")) == strlen(name) && strncmp(only, name, n) == 0)
            return true;
    return false;
}

static bool follows_site(const struct hf_state *state, uint16_t i)
{
    return state->spec.instances[i].copies.site[0] &&
           state->instances[hf_order_serving(state, i)].copy.role == HF_COPY_FOLLOWS;
}

/* A primary that stops for a switchover was not taken offline. */
static bool should_be_online(const struct hf_state *state, uint16_t i)
{
    const struct hf_instance_state *serving = &state->instances[hf_order_serving(state, i)];
    return serving->wanted || (serving->copy.turn == HF_TURN_GIVES_WAY && serving->copy.was_wanted);
}

static void find_obstacle(const struct hf_restore_points *points, uint16_t i, char *ret,
                          size_t size)
{
    const struct hf_instance_spec *spec = &state_of(points)->spec.instances[i];
    const struct hf_engine *engine = hf_engine(spec->engine.type);
    if (!(engine->is & HF_IS_SHIPPED))
        (void)snprintf(ret, size, "restore points are not supported for %s", engine->name);
    else if (spec->copies.follows)
        (void)snprintf(
            ret, size,
            "the instance is a replica; restore points use the name %.63s, even after a promotion",
            state_of(points)->spec.instances[spec->copies.follows - 1].name);
    else if (follows_site(state_of(points), i))
        (void)snprintf(ret, size,
                       "the instance replicates from another site; create restore points there");
    else
        (void)snprintf(
            ret, size, "%s",
            spec->ship == HF_SHIP_NO ? "log archiving is not enabled (`backup` in cluster.yaml)"
            : hf_backups_node(points->host, i) == HF_NODE_NONE ? "the instance is not online"
                                                               : "");
}

/* Selects the instances and records why others are omitted. Replicas of another site are always
 * omitted. The schedule also omits instances that an administrator took offline. */
static int choose(struct hf_restore_points *points, const char *only, struct hf_error *error)
{
    const struct hf_state *state = state_of(points);
    json_t *chosen = json_object_get(points->own.mark, "instances");
    for (const char *rest = only; rest && *rest; rest += strcspn(rest, ","), rest += *rest == ',') {
        char name[HF_NAME_MAX];
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(rest, ","), rest);
        hf_error_set(error, "instance '%s' does not exist", name);
        if (!name[0] || hf_spec_find_instance(&state->spec, name) == HF_INSTANCE_NONE)
            return -ENOENT;
    }
    bool standby = false;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        char why[160];
        if (!spec->name[0] || (spec->copies.follows && !(only && is_named(only, spec->name))))
            continue;
        find_obstacle(points, i, why, sizeof(why));
        standby |= follows_site(state, i);
        bool wanted = only ? is_named(only, spec->name)
                           : spec->ship != HF_SHIP_NO && !follows_site(state, i) &&
                                 (points->own.connection || should_be_online(state, i));
        hf_error_set(error, "%s: %s%s", spec->name, why,
                     only ? "" : " (use --only to select the other instances)");
        if (wanted && why[0])
            return -EINVAL;
        (void)json_object_set_new(wanted ? chosen : json_object_get(points->own.mark, "left_out"),
                                  spec->name,
                                  json_string(why[0] ? why : "the instance was not selected"));
    }
    hf_error_set(error,
                 "a restore point requires 1 to %u instances that are online and have `backup` set "
                 "in cluster.yaml%s",
                 PARTS_MAX,
                 standby ? "; create restore points of a standby at the other site" : "");
    return json_object_size(chosen) && json_object_size(chosen) <= PARTS_MAX ? 0 : -EINVAL;
}

static void begin(struct hf_restore_points *points, uint64_t connection, const char *name,
                  const char *only)
{
    struct hf_error error;
    points->own.connection = connection;
    points->own.asked_ms = hf_host_now_ms(points->host);
    points->own.mark =
        json_pack("{s:s, s:o, s:{}, s:{}}", "name", name, "by",
                  hf_control_text(connection ? hf_control_user(points->host->control, connection)
                                             : "the schedule"),
                  "instances", "left_out");
    if (choose(points, only, &error) < 0)
        conclude(points, error.text, NULL);
    else
        request_round(points);
}

void hf_restore_points_create(struct hf_restore_points *points, uint64_t connection,
                              const struct hf_control_request *request)
{
    struct hf_host *host = points->host;
    json_t *refusal =
        hf_core_condition(host->core) != HF_CORE_MEMBER
            ? hf_control_error("no-quorum",
                               "cannot create the restore point: this node has no quorum",
                               "Run `holdfast status` to see the cause.")
        : points->own.mark
            ? hf_control_error("busy", "another restore point is being created", "Try again.")
            : NULL;
    if (refusal)
        hf_host_answer(host, connection, refusal);
    else
        begin(points, connection, request->mark, request->only);
}

/* ---- Rounds ---- */

/* again is "busy" or "late" if another attempt might succeed, otherwise "". */
static void give_up(const struct hf_restore_points *points, json_int_t id, const char *name,
                    const char *text, const char *again)
{
    (void)hf_backups_send(points->host,
                          json_pack("{s:I, s:o, s:s}", "id", id, "fault",
                                    json_sprintf("%s%s%s", name, name[0] ? ": " : "", text),
                                    "again", again));
}

static void end_round(struct hf_restore_points *points)
{
    for (unsigned p = 0; p < points->round.count; p++) {
        struct part *part = &points->round.parts[p];
        hf_task_cancel(&part->job.task);
        if (part->node == hf_core_self(points->host->core) && part->step < CUT &&
            !HF_PLANTED(FREEZE_NOT_ENDED))
            hf_thaw_anyway(state_of(points)->spec.instances[part->serving].name);
    }
    points->round.id = points->round.count = 0;
}

static void part_output(void *user, json_t *line)
{
    struct part *part = user;
    json_int_t id = part->points->round.id;
    const char *fault = line ? hf_json_text(line, "fault") : HF_BACKUPS_NO_RESPONSE;
    if (part->done)
        return;
    part->done = fault[0] || json_object_get(line, "cut");
    if (!fault[0] && !hf_backups_send(part->points->host,
                                      json_pack("{s:I, s:s, s:O*}", "id", id, "part", name_of(part),
                                                "cut", json_object_get(line, "cut"))))
        fault = "cannot send the result to the other nodes";
    if (fault[0])
        give_up(part->points, id, name_of(part), fault, hf_json_text(line, "again"));
}

static void begin_round(struct hf_restore_points *points, json_int_t id, const json_t *names)
{
    struct hf_host *host = points->host;
    const struct hf_state *state = state_of(points);
    if (hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    if (points->round.id) {
        give_up(points, id, "", "another restore point is being created", "busy");
        return;
    }
    points->round.id = id;
    points->round.until_ms = hf_host_now_ms(host) + ROUND_MS;
    for (size_t n = 0; n < json_array_size(names) && n < PARTS_MAX; n++) {
        const char *name = json_string_value(json_array_get(names, n));
        uint16_t i = hf_spec_find_instance(&state->spec, name ? name : "?");
        if (i == HF_INSTANCE_NONE || hf_backups_node(host, i) == HF_NODE_NONE) {
            give_up(points, id, name ? name : "", "the instance is not online", "");
            return;
        }
        uint16_t serving = hf_order_serving(state, i);
        struct part *part = &points->round.parts[points->round.count++];
        *part = (struct part){.points = points,
                              .instance = i,
                              .serving = serving,
                              .generation = state->instances[serving].generation,
                              .node = hf_backups_node(host, i)};
        if (part->node == hf_core_self(host->core))
            hf_backups_run(host, &part->job, "part", hf_backups_input(host, i), ROUND_MS,
                           part_output, part);
    }
}

static void round_failed(struct hf_restore_points *points, json_int_t id, const char *fault,
                         const char *again)
{
    if (id == points->round.id)
        end_round(points);
    if (id != points->own.id || points->own.record.task)
        return;
    points->own.id = 0;
    points->own.freezes += strcmp(again, "late") == 0;
    if (!again[0] || points->own.freezes >= FREEZES ||
        hf_host_now_ms(points->host) >= points->own.asked_ms + TRIES_MS)
        conclude(points, fault, NULL);
}

/* Fails the round if it timed out, or an instance has stopped or moved. */
static bool check_round(struct hf_restore_points *points)
{
    struct hf_host *host = points->host;
    for (unsigned p = 0; p < points->round.count; p++) {
        const struct part *part = &points->round.parts[p];
        char fault[HF_NAME_MAX + 80];
        bool late = part->step < CUT && hf_host_now_ms(host) >= points->round.until_ms;
        if (!late && hf_core_condition(host->core) == HF_CORE_MEMBER &&
            host->members >> part->node & 1 &&
            hf_backups_node(host, part->instance) == part->node &&
            hf_order_serving(state_of(points), part->instance) == part->serving &&
            state_of(points)->instances[part->serving].generation == part->generation)
            continue;
        (void)snprintf(fault, sizeof(fault), "%s: %s", name_of(part),
                       late ? "timed out waiting for all instances to reach the restore point"
                            : "the instance, its node or holdfastd stopped during the operation");
        round_failed(points, points->round.id, fault, "");
        return false;
    }
    return true;
}

static void take_step(struct hf_restore_points *points, const char *name, json_t *cut)
{
    bool own = points->round.id == points->own.id;
    unsigned least = CUT, step = BEGUN;
    if (!check_round(points))
        return;
    for (unsigned p = 0; p < points->round.count; p++) {
        struct part *part = &points->round.parts[p];
        if (strcmp(name_of(part), name) == 0)
            step = ++part->step;
        least = part->step < least ? part->step : least;
    }
    if (own && step == CUT)
        (void)json_object_set(json_object_get(points->own.mark, "instances"), name, cut);
    if ((step != least && !(step == FROZEN && HF_PLANTED(FREEZE_WITHOUT_BARRIER))) || step == BEGUN)
        return;
    for (unsigned p = 0; step < CUT && p < points->round.count; p++)
        if (points->round.parts[p].job.task)
            hf_task_write(points->round.parts[p].job.task, "go\n");
    if (own && step == FROZEN)
        (void)json_object_set_new(points->own.mark, "time_ms",
                                  json_integer((json_int_t)hf_wall_ms()));
    if (step == CUT)
        end_round(points);
    if (own && step == CUT)
        record(points);
}

void hf_restore_points_message(struct hf_restore_points *points, json_t *message)
{
    json_int_t id = hf_json_int(message, "id");
    if (id && json_object_get(message, "begin"))
        begin_round(points, id, json_object_get(message, "begin"));
    else if (id && hf_json_text(message, "fault")[0])
        round_failed(points, id, hf_json_text(message, "fault"), hf_json_text(message, "again"));
    else if (id && id == points->round.id)
        take_step(points, hf_json_text(message, "part"), json_object_get(message, "cut"));
}

/* ---- Schedule ---- */

/* Runs at multiples of marks.every since 1970, so any node can take over the schedule. Restore
 * points use the unfiltered system clock, like the databases and base backups. */
static void run_schedule(struct hf_restore_points *points)
{
    uint64_t every_ms = state_of(points)->spec.cluster.shipping.mark_ms, now_ms = hf_wall_ms();
    uint64_t before = points->slot;
    if (points->own.mark)
        return;
    points->slot = every_ms ? now_ms / every_ms : 0;
    bool again = points->retry_ms && hf_host_now_ms(points->host) >= points->retry_ms;
    if (!every_ms || (points->slot == before && !again) || !before)
        return;
    points->retry_ms = 0;
    if (!hf_backups_runs_schedules(points->host))
        return;
    char name[HF_NAME_MAX];
    struct tm at;
    (void)strftime(name, sizeof(name), "%Y%m%d-%H%M%SZ",
                   gmtime_r(&(time_t){(time_t)(now_ms / 1000)}, &at));
    begin(points, 0, name, NULL);
}

void hf_restore_points_tick(struct hf_restore_points *points)
{
    (void)check_round(points);
    if (points->own.mark && !points->own.id)
        request_round(points);
    else if (points->own.mark && !points->own.record.task &&
             hf_host_now_ms(points->host) >= points->own.tried_ms + ROUND_MS + TRIES_MS)
        conclude(points, "the other nodes did not respond", NULL);
    run_schedule(points);
}

struct hf_restore_points *hf_restore_points_new(struct hf_host *host)
{
    struct hf_restore_points *points = calloc(1, sizeof(*points));
    if (points)
        points->host = host;
    return points;
}

void hf_restore_points_free(struct hf_restore_points *points)
{
    end_round(points);
    hf_task_cancel(&points->own.record.task);
    json_decref(points->own.mark);
    free(points);
}
