/* operation_jobs.c - a model of the jobs of an operation, and what must hold while they run. */
#include <string.h>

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

static enum result stage(const struct work *w, uint32_t rows)
{
    struct sim_member built = {.log = w->world->family->member[w->i].log,
                               .writer = ++w->world->family->writers};
    sim_log_cut(&built.log, rows);
    sim_add_row(&built);
    w->operation->staging[w->i].log = w->operation->new_data = built.log;
    w->operation->staging[w->i].staged = true;
    return SUCCEEDS;
}

static enum result convert(const struct work *w)
{
    const struct sim_member *members = w->world->family->member;
    uint16_t source = hf_operation_member(state_of(w), w->i, HF_PART_SOURCE);
    if (source != w->i)
        return sim_log_within(&members[source].log, &members[w->i].log) ? SUCCEEDS : WAITS;
    expect_stopped(w, "convert");
    return stage(w, UINT32_MAX);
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

/* From the first replacement on, only the commits in the new data are promised. */
static enum result replace(const struct work *w)
{
    struct sim_family *family = w->world->family;
    struct sim_staging *staging = &w->operation->staging[w->i];
    expect_stopped(w, "replace");
    if (!staging->installed && state_of(w)->instances[w->i].part.flags & HF_PART_KEEPS)
        sim_set_aside(family, &family->member[w->i].log);
    if (state_of(w)->instances[w->i].part.role == HF_PART_KEEPER || staging->installed)
        return SUCCEEDS;
    if (!staging->staged || !is_new(w->operation, &staging->log))
        sim_violation(w->world, "I12: member %u is to install data that it lacks", w->i);
    if (w->operation->kind == HF_OPERATION_UPGRADE &&
        !sim_log_within(&family->acknowledged, &staging->log))
        sim_violation(w->world, "I12: the upgraded data lacks acknowledged rows");
    family->member[w->i].log = staging->log;
    family->member[w->i].edition = 0;
    family->member[w->i].half = false;
    family->member[w->i].writer = ++family->writers;
    if (!w->operation->replaced)
        sim_log_cut(&family->acknowledged, sim_log_rows(&staging->log) - 1);
    *staging = (struct sim_staging){.installed = true};
    w->operation->replaced = true;
    return SUCCEEDS;
}

static enum result clean(const struct work *w)
{
    struct sim_member *member = &w->world->family->member[w->i];
    struct sim_staging *staging = &w->operation->staging[w->i];
    staging->staged = false;
    if (state_of(w)->instances[w->i].part.flags & HF_PART_OUTDATED) {
        expect_stopped(w, "the removal of old data");
        if (state_of(w)->instances[w->i].part.flags & HF_PART_KEEPS)
            sim_set_aside(w->world->family, &member->log);
        member->log.count = 0;
        member->edition = 0;
    }
    return SUCCEEDS;
}

static enum result run(const struct work *w, const char *name)
{
    struct sim_operation *operation = w->operation;
    const struct sim_member *member = &w->world->family->member[w->i % HF_MEMBERS_MAX];
    if (!strcmp(name, "build"))
        return stage(w, sim_log_rows(&member->log) / 2);
    if (!strcmp(name, "convert"))
        return convert(w);
    if (!strcmp(name, "send"))
        return receive(w);
    if (!strcmp(name, "replace"))
        return replace(w);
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
    sim_operation_ask(
        world, w->operation, w->n, w->i == NODE_JOB ? HF_INSTANCE_NONE : w->i,
        (struct hf_operation_wish){.what = due.operation ? what : HF_OPERATION_CLEANED,
                                   .id = due.operation ? due.operation->id : 0,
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
        is_new(w->operation, &family->member[w->i].log))
        return;
    if (family->server[w->n][w->i].role == HF_COPY_PRIMARY &&
        sim_disk_may_write(&w->world->disk[w->i], w->n))
        sim_violation(w->world, "I12: member %u serves the old data after its replacement", w->i);
}

void sim_operation_pass(struct sim_world *world, struct sim_operation *operation, uint64_t us)
{
    for (uint64_t until = world->now + us; world->now < until && !world->violation[0];) {
        sim_run(world, world->now + SLICE_US);
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            look(&(struct work){world, operation, n, NODE_JOB});
            for (uint16_t i = 0; i < (uint16_t)world->family->count; i++) {
                look(&(struct work){world, operation, n, i});
                check_server(&(struct work){world, operation, n, i});
            }
        }
    }
}
