/* operation_jobs.c - a model of the jobs of an operation, and what must hold while they run. */
#include <string.h>

#include "core/replication/gate.h"
#include "operations.h"

#define SLICE_US (10 * SIM_MS)
#define OWN_IDS (1ULL << 33) /* above the requests whose answers the world checks */
#define NODE_JOB HF_MEMBERS_MAX

enum result { WAITS, SUCCEEDS, FAILS };

struct work {
    struct sim_world *world;
    struct sim_operation *operation;
    uint8_t n;
    uint16_t i;
};

void sim_operation_ask(struct sim_world *world, struct sim_operation *operation, uint8_t n,
                       uint16_t instance, struct hf_operation_wish wish)
{
    struct hf_event event = {.type = HF_EVENT_REQUEST};
    event.request = (struct hf_event_request){.id = OWN_IDS + ++operation->last_request,
                                              .verb = HF_VERB_OPERATION,
                                              .instance = instance,
                                              .node = HF_NODE_NONE,
                                              .operation = wish,
                                              .words = "{}"};
    if (n != HF_NODE_NONE && world->node[n].daemon && !world->node[n].frozen)
        sim_step(world, n, &event);
}

static const struct hf_state *state_of(const struct work *w)
{
    return hf_core_state(w->world->node[w->n].core);
}

static bool is_new(const struct sim_operation *operation, const struct sim_log *log)
{
    return operation->new_data.count && sim_log_within(&operation->new_data, log);
}

static void expect_stopped(const struct work *w, const char *job)
{
    for (uint8_t n = 0; n < (uint8_t)w->world->nodes; n++) {
        if (w->world->node[n].real[w->i].engine && sim_disk_may_write(&w->world->disk[w->i], n))
            sim_violation(w->world, "I1: %s runs on member %u beside its server", job, w->i);
    }
}

static enum result stage(const struct work *w, const struct sim_log *log, uint32_t rows)
{
    struct sim_member built = {.log = *log, .writer = ++w->world->family->writers};
    sim_log_cut(&built.log, rows);
    sim_add_row(&built);
    w->operation->staging[w->i].log = w->operation->new_data = built.log;
    w->operation->staging[w->i].staged = true;
    return SUCCEEDS;
}

/* A primary that has stopped archives the rest of its log. Returns whether it has. */
static bool archive_rest(const struct work *w)
{
    struct sim_family *family = w->world->family;
    const struct sim_member *member = &family->member[w->i];
    if (hf_copy_leader(state_of(w), w->i) != w->i || member->half || w->operation->archive_stopped)
        return false;
    if (sim_log_within(&family->archive, &member->log))
        family->archive = member->log;
    return true;
}

/* A restore that stops the primary first has the target `latest`. */
static enum result build(const struct work *w)
{
    struct sim_family *family = w->world->family;
    bool latest = w->operation->kind == HF_OPERATION_RESTORE && hf_is_held(state_of(w), w->i);
    w->operation->built_held = latest;
    if (latest)
        (void)archive_rest(w);
    return stage(w, &family->archive, latest ? UINT32_MAX : sim_log_rows(&family->archive) / 2);
}

static enum result convert(const struct work *w)
{
    const struct sim_member *members = w->world->family->member;
    uint16_t source = hf_operation_member(state_of(w), w->i, HF_PART_SOURCE);
    if (source != w->i)
        return sim_log_within(&members[source].log, &members[w->i].log) ? SUCCEEDS : WAITS;
    expect_stopped(w, "convert");
    return stage(w, &members[source].log, UINT32_MAX);
}

static enum result receive(const struct work *w)
{
    const struct hf_state *state = state_of(w);
    uint16_t source = hf_operation_member(state, w->i, HF_PART_SOURCE);
    if (state->instances[w->i].part.role == HF_PART_KEEPER)
        return SUCCEEDS;
    uint8_t m = state->instances[source].owner;
    if (source == w->i || m == HF_NODE_NONE || !w->operation->job[m][source].name ||
        !w->world->link[w->n][m] || !w->world->link[m][w->n])
        return WAITS;
    w->operation->staging[w->i].log = w->operation->staging[source].log;
    w->operation->staging[w->i].staged = true;
    return SUCCEEDS;
}

static void install(const struct work *w)
{
    struct sim_family *family = w->world->family;
    struct sim_member *member = &family->member[w->i];
    struct sim_staging *staging = &w->operation->staging[w->i];
    const struct hf_part *part = &state_of(w)->instances[w->i].part;
    bool leads = hf_copy_leader(state_of(w), w->i) == w->i;
    staging->complete = leads && (w->operation->kind == HF_OPERATION_UPGRADE || archive_rest(w));
    staging->parked =
        !leads && part->role != HF_PART_SOURCE && part->previous == HF_PREVIOUS_FOLLOWED;
    staging->previous = *member;
    sim_set_aside(family, &member->log);
    staging->aside = family->asides;
    staging->staged = false;
    staging->installed = true;
    member->log = staging->log;
    member->edition = 0;
    member->half = false;
    member->accepted = family->site.newest = false; /* its next start is no promotion */
    member->start_fault = w->operation->start_fault;
    member->writer = ++family->writers;
}

/* From the first replacement on, only the commits in the new data are promised. */
static enum result replace(const struct work *w)
{
    struct sim_family *family = w->world->family;
    struct sim_staging *staging = &w->operation->staging[w->i];
    expect_stopped(w, "replace");
    if (state_of(w)->instances[w->i].part.role == HF_PART_KEEPER || staging->installed)
        return SUCCEEDS;
    if (!staging->staged || !is_new(w->operation, &staging->log))
        sim_violation(w->world, "I12: member %u is to install data that it lacks", w->i);
    if (w->operation->kind == HF_OPERATION_UPGRADE &&
        !sim_log_within(w->operation->replaced ? &w->operation->promised : &family->acknowledged,
                        &staging->log))
        sim_violation(w->world, "I12: the upgraded data lacks acknowledged rows");
    if (w->operation->latest && !w->operation->built_held)
        sim_violation(w->world, "I12: a restore to latest was built while the primary served");
    install(w);
    if (!w->operation->replaced) {
        w->operation->promised = family->acknowledged;
        sim_log_cut(&family->acknowledged, sim_log_rows(&staging->log) - 1);
    }
    w->operation->replaced = true;
    return SUCCEEDS;
}

static enum result inspect(const struct work *w)
{
    const struct sim_member *member = &w->world->family->member[w->i];
    const struct sim_staging *staging = &w->operation->staging[w->i];
    bool served = hf_part_has_served(&state_of(w)->instances[w->i].part);
    expect_stopped(w, "inspect");
    return sim_log_within(&member->log, &w->operation->new_data) &&
                   !(served && staging->previous.half)
               ? SUCCEEDS
               : FAILS;
}

static enum result revert(const struct work *w)
{
    struct sim_family *family = w->world->family;
    struct sim_member *member = &family->member[w->i];
    struct sim_staging *staging = &w->operation->staging[w->i];
    expect_stopped(w, "revert");
    if (staging->reverted)
        return SUCCEEDS;
    if (staging->previous.half)
        return FAILS;
    member->log = staging->previous.log;
    member->edition = staging->previous.edition;
    member->start_fault = SIM_STARTS;
    family->aside[staging->aside - 1].count = 0;
    staging->parked = false;
    staging->reverted = w->operation->reverted = true;
    sim_check_rows(w->world);
    return SUCCEEDS;
}

static bool may_delete(bool contained)
{
    const struct hf_data_case data = {.contents = HF_CONTENTS_EARLIER,
                                      .relation = contained ? HF_RELATION_CONTAINED
                                                            : HF_RELATION_INCOMPARABLE,
                                      .space = HF_SPACE_BESIDE,
                                      .unusable = true};
    return hf_data_judge(&data).action != HF_VERDICT_SET_ASIDE;
}

/* An outdated member's data goes here, because its rebuild would count as an administrator's. */
static enum result clean(const struct work *w)
{
    struct sim_family *family = w->world->family;
    struct sim_member *member = &family->member[w->i];
    struct sim_staging *staging = &w->operation->staging[w->i];
    const struct hf_part *part = &state_of(w)->instances[w->i].part;
    bool contained = part->previous == HF_PREVIOUS_CONTAINED;
    bool outdated = part->flags & HF_PART_OUTDATED;
    if (staging->parked && may_delete(contained && !outdated))
        family->aside[staging->aside - 1].count = 0;
    staging->staged = staging->parked = false;
    if (outdated) {
        expect_stopped(w, "the removal of old data");
        if (member->log.count && !may_delete(contained))
            sim_set_aside(family, &member->log);
        member->log.count = 0;
        member->edition = 0;
        member->start_fault = SIM_STARTS;
        if (state_of(w)->instances[w->i].copy.data == HF_DATA_REJOIN) /* `recopy` gave it up */
            sim_excuse_lost_rows(family);
    }
    sim_check_rows(w->world);
    return SUCCEEDS;
}

static enum result run(const struct work *w, const char *name)
{
    struct sim_operation *operation = w->operation;
    const struct sim_member *member = &w->world->family->member[w->i % HF_MEMBERS_MAX];
    if (!strcmp(name, "build"))
        return build(w);
    if (!strcmp(name, "convert"))
        return convert(w);
    if (!strcmp(name, "send"))
        return receive(w);
    if (!strcmp(name, "replace"))
        return replace(w);
    if (!strcmp(name, "inspect"))
        return inspect(w);
    if (!strcmp(name, "revert"))
        return revert(w);
    if (!strcmp(name, HF_JOB_CLEANUP))
        return clean(w);
    operation->verified |= !strcmp(name, "verify") && is_new(operation, &member->log);
    operation->restarted |= !strcmp(name, "restart-primary");
    operation->configured |= !strcmp(name, "configure") && operation->provisioned;
    operation->provisioned |= !strcmp(name, "provision");
    operation->provisioned &= strcmp(name, HF_JOB_UNDO) != 0;
    return SUCCEEDS;
}

static void finish(const struct work *w, struct sim_job *job)
{
    bool may_fail = strcmp(job->name, HF_JOB_CLEANUP) != 0 && strcmp(job->name, HF_JOB_UNDO) != 0;
    enum result result = may_fail && w->operation->failing_job == 1 ? FAILS : run(w, job->name);
    if (result == WAITS && w->world->now < job->expires_us)
        return;
    w->operation->failing_job -= may_fail && w->operation->failing_job;
    job->finished = true;
    job->failed = result != SUCCEEDS;
    job->reported_us = w->world->now + sim_between(&w->world->rng, 0, 30 * SIM_MS);
    sim_trace(w->world, "JOB %s of %u on %s %s", job->name, w->i, sim_node_name(w->world, w->n),
              job->failed ? "fails" : "succeeds");
}

/* A cluster that restarts must not find the disks ahead of its state. */
static void expect_durable(const struct work *w, uint64_t index, const char *what)
{
    unsigned synced = 0;
    for (unsigned n = 0; n < w->world->nodes; n++) {
        const struct sim_journal *journal = &w->world->node[n].journal;
        synced += journal->synced && journal->records[journal->synced - 1].index >= index;
    }
    if (2 * synced <= w->world->nodes)
        sim_violation(w->world, "I12: %s begins before its decision is durable", what);
}

static void begin(const struct work *w, struct sim_job *job, const struct hf_job *due)
{
    struct sim_world *world = w->world;
    bool slow =
        w->operation->slow && (!strcmp(due->name, "build") || !strcmp(due->name, "prepare"));
    uint64_t ends_us =
        world->now + (slow ? 40 * SIM_S : sim_between(&world->rng, 0, 2) * 60 * SIM_MS);
    *job = (struct sim_job){.name = due->name,
                            .order = due->order,
                            .incarnation = world->node[w->n].incarnation,
                            .ends_us = ends_us,
                            .expires_us = ends_us + 10 * SIM_S};
    if (due->operation)
        expect_durable(w, due->order, due->name);
}

static void look(const struct work *w)
{
    struct sim_world *world = w->world;
    const struct sim_node *node = &world->node[w->n];
    struct sim_job *job = &w->operation->job[w->n][w->i];
    struct hf_job due = {0};
    if (node->frozen && node->daemon)
        return;
    if (!node->daemon || !(w->i == NODE_JOB ? hf_core_node_job(node->core, 0, &due)
                                            : hf_core_member_job(node->core, w->i, &due))) {
        job->name = NULL;
        return;
    }
    if (!job->name || strcmp(job->name, due.name) != 0 || job->order != due.order ||
        job->incarnation != node->incarnation)
        begin(w, job, &due);
    if (!job->finished && !due.serves && world->now >= job->ends_us)
        finish(w, job);
    if (!job->finished || world->now < job->reported_us)
        return;
    job->reported_us = world->now + 500 * SIM_MS;
    uint8_t what = job->failed ? HF_OPERATION_JOB_FAILED : HF_OPERATION_SUCCEEDED;
    bool complete =
        w->i != NODE_JOB && !strcmp(job->name, "replace") && w->operation->staging[w->i].complete;
    sim_operation_ask(
        world, w->operation, w->n, w->i == NODE_JOB ? HF_INSTANCE_NONE : w->i,
        (struct hf_operation_wish){.what = due.operation ? what : HF_OPERATION_CLEANED,
                                   .id = due.operation ? due.operation->id : 0,
                                   .options = complete ? HF_WITH_PREVIOUS_COMPLETE : 0,
                                   .order = due.order});
}

static void check_server(const struct work *w)
{
    const struct sim_family *family = w->world->family;
    const struct hf_operation *recorded =
        w->world->node[w->n].daemon ? state_of(w)->operations : NULL;
    if (recorded && recorded->state == HF_OPERATION_UNDOING && recorded->done)
        expect_durable(w, recorded->order, "the old data's release");
    if (!sim_server_runs(w->world, w->n, w->i) || !w->operation->replaced ||
        w->operation->reverted || is_new(w->operation, &family->member[w->i].log))
        return;
    /* Runs with two sites strike the primary before the operation, and can promote the other site
     * afterwards. A deposed primary that waits for replicas acknowledges nothing (I2). */
    const struct sim_server *server = &family->server[w->n][w->i];
    if (family->site.pair &&
        (__builtin_popcount(server->awaited) > server->slack || w->operation->demoted ||
         server->term < family->excused || (recorded && !hf_operation_is_open(recorded))))
        return;
    if (server->role == HF_COPY_PRIMARY && sim_disk_may_write(&w->world->disk[w->i], w->n))
        sim_violation(w->world, "I12: member %u serves the old data after its replacement", w->i);
}

void sim_operation_pass(struct sim_world *world, struct sim_operation *operation, uint64_t us)
{
    for (uint64_t until = world->now + us; world->now < until && !world->violation[0];) {
        sim_run(world, world->now + SLICE_US);
        sim_operation_tend(world, operation);
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            look(&(struct work){world, operation, n, NODE_JOB});
            for (uint16_t i = 0; i < (uint16_t)world->family->count; i++) {
                look(&(struct work){world, operation, n, i});
                check_server(&(struct work){world, operation, n, i});
            }
        }
    }
}
