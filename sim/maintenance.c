/*
 * maintenance.c - maintenance mode and requested restarts, for a replicated instance and for one on
 * shared disks with a replica. The administrator stops and starts servers behind the daemon's back.
 */
#include "core/maintenance.h"
#include "prefixes.h"
#include "replicated.h"

#define VARIANTS 8U
#define RANDOM_RUNS 160U

static void pass(struct sim_world *world, uint64_t ms)
{
    sim_run(world, world->now + ms * SIM_MS);
}

static void expect(struct sim_world *world, bool holds, const char *what)
{
    if (!holds)
        sim_violation(world, "maintenance: expected that %s", what);
}

static bool ask(struct sim_world *world, enum hf_verb verb, uint16_t i)
{
    uint8_t n = sim_member(world);
    return n != HF_NODE_NONE &&
           sim_wait_reply(world, sim_ask(world, n, verb, i, HF_NODE_NONE, NULL), 10 * SIM_S);
}

struct server {
    uint16_t i;
    struct hf_instance_state before;
};

static struct server primary(const struct sim_world *world)
{
    uint16_t i = hf_copy_leader(sim_state_of(world), 0);
    return (struct server){i, sim_state_of(world)->instances[i]};
}

static struct server enter(struct sim_world *world, unsigned variant)
{
    expect(world, ask(world, HF_VERB_MAINTENANCE_ON, variant & 4 ? HF_INSTANCE_NONE : 0),
           "the mode is entered");
    pass(world, 1000);
    return primary(world);
}

static void leave(struct sim_world *world)
{
    expect(world, ask(world, HF_VERB_MAINTENANCE_OFF, HF_INSTANCE_NONE), "the mode is left");
    pass(world, 20000);
    expect(world, !hf_in_maintenance(sim_state_of(world), 0), "supervision resumes");
}

static void stop_manually(struct sim_world *world, const struct server *server)
{
    sim_engine_exit(world, server->before.owner, server->i);
    world->family->server[server->before.owner][server->i].pending = 0;
    pass(world, 100);
}

static void start_manually(struct sim_world *world, const struct server *server)
{
    struct sim_node *node = &world->node[server->before.owner];
    sim_engine_set(node, server->i, server->before.generation + 1);
    node->real[server->i].ready = true;
}

static void expect_in_place(struct sim_world *world, const struct server *server, unsigned restarts)
{
    const struct hf_instance_state *now = &sim_state_of(world)->instances[server->i];
    expect(world,
           now->phase == HF_ONLINE && now->generation == server->before.generation &&
               now->copy.role == server->before.copy.role,
           "the instance stays online on its node");
    expect(world, now->attempt == server->before.attempt + restarts && !now->restart_count,
           "only planned restarts happen");
}

static void stopped_manually(struct sim_world *world, unsigned variant)
{
    struct server server = enter(world, variant);
    stop_manually(world, &server);
    if (variant & 1) {
        sim_daemon_kill(world, server.before.owner);
        pass(world, 500);
        sim_daemon_start(world, server.before.owner);
    }
    pass(world, 60000);
    expect(world, !ask(world, HF_VERB_MOVE, 0), "a move is refused");
    expect_in_place(world, &server, 0);
    if (variant & 2)
        start_manually(world, &server);
    leave(world);
    expect_in_place(world, &server, variant & 2 ? 0 : 1);
    stop_manually(world, &server); /* the run must end with a working primary */
}

static void owner_is_isolated(struct sim_world *world, unsigned variant)
{
    struct server server = enter(world, variant);
    stop_manually(world, &server);
    start_manually(world, &server);
    sim_part(world, sim_bit(server.before.owner), false);
    pass(world, 60000);
    sim_heal(world);
    pass(world, 20000);
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++)
        expect(world, !sim_server_runs(world, n, server.i) || world->nodes == 2,
               "the isolated server is stopped, and nothing replaces it");
    leave(world);
}

/* The checker of family_steps.c reports a promotion that loses these commits. */
static void primary_commits_alone(struct sim_world *world, unsigned variant)
{
    struct server server = enter(world, variant);
    struct sim_family *family = world->family;
    struct sim_server *manual = &family->server[server.before.owner][server.i];
    manual->unmanaged = true;
    pass(world, 300); /* the restart */
    manual->awaited = manual->slack = family->required = 0;
    for (unsigned k = 0; k < family->count; k++)
        family->member[k].cut = k != server.i;
    pass(world, 3000);
    sim_power_off(world, server.before.owner);
    pass(world, 20000);
    leave(world);
}

static void each_member_restarts(struct sim_world *world, unsigned variant)
{
    if (variant & 1)
        (void)enter(world, variant);
    for (uint16_t i = world->family->replicated; i < (uint16_t)world->family->count; i++) {
        struct server server = {i, sim_state_of(world)->instances[i]};
        expect(world, ask(world, HF_VERB_RESTART, i), "the restart is accepted");
        pass(world, 20000);
        expect_in_place(world, &server, 1);
    }
    leave(world);
}

static void commands_meet_faults(struct sim_world *world, unsigned variant)
{
    static const enum hf_verb verbs[] = {HF_VERB_MAINTENANCE_ON, HF_VERB_MAINTENANCE_OFF,
                                         HF_VERB_RESTART};
    static const uint8_t kinds[] = {SIM_F_POWER, SIM_F_DAEMON, SIM_F_ENGINE, SIM_F_FREEZE,
                                    SIM_F_PARTITION};
    for (unsigned round = 0; round < 4; round++) {
        uint8_t node = (uint8_t)sim_between(&world->rng, 0, world->nodes - 1);
        struct sim_fault fault = {
            .kind = kinds[sim_between(&world->rng, 0, 4)], .a = node, .b = sim_bit(node)};
        enum hf_verb verb = verbs[(variant + sim_between(&world->rng, 0, 2)) % 3];
        uint16_t i = (uint16_t)sim_between(&world->rng, 0, world->family->count - 1);
        if (sim_member(world) != HF_NODE_NONE)
            (void)sim_ask(world, sim_member(world), verb, i, HF_NODE_NONE, NULL);
        pass(world, UINT64_C(1) << sim_between(&world->rng, 0, 10));
        sim_fault_start(world, &fault);
        pass(world, sim_between(&world->rng, 100, 15000));
        sim_fault_end(world, &fault);
        pass(world, sim_between(&world->rng, 100, 15000));
    }
    sim_heal(world);
    pass(world, 60000);
    leave(world);
}

static void older_format_refuses(struct sim_world *world, unsigned variant)
{
    (void)variant;
    expect(world, !ask(world, HF_VERB_MAINTENANCE_ON, 0) && !ask(world, HF_VERB_RESTART, 0),
           "format 2 refuses both commands");
}

static void run_on_both(struct sim_world *world, sim_family_story *story, unsigned variant)
{
    const struct sim_layout layout = {.nodes = 3,
                                      .members = 3,
                                      .required = 1,
                                      .preferred = 2,
                                      .holder = 1,
                                      .quorum = variant % 3,
                                      .watchdog = variant % 3 == 2};
    sim_saved_forget(world);
    sim_replicated_boot(world, &layout, variant);
    sim_replicated_build(world);
    if (!world->violation[0])
        story(world, variant);
    if (!world->violation[0])
        sim_replicated_finish(world);
    if (!world->violation[0]) /* these clusters use format 3 or 4 */
        sim_family_tell(world, story, (4 * variant + 3) * SIM_FAMILY_ALIKE + variant);
}

unsigned sim_maintenance(struct sim_world *world)
{
    static sim_family_story *const stories[] = {stopped_manually, owner_is_isolated,
                                                primary_commits_alone, each_member_restarts};
    const unsigned scripted = VARIANTS * sizeof(stories) / sizeof(stories[0]);
    sim_saved_forget(world);
    sim_family_tell(world, older_format_refuses, 0);
    unsigned bad = world->violation[0] != '\0';
    for (unsigned run = 0; run < scripted + RANDOM_RUNS && !(bad && world->hunting); run++) {
        run_on_both(world, run < scripted ? stories[run / VARIANTS] : commands_meet_faults, run);
        bad += world->violation[0] != '\0';
        if (world->violation[0])
            printf("     maintenance, run %u, %s: %s\n", run,
                   world->family->replicated ? "replicated" : "shared", world->violation);
    }
    sim_saved_forget(world);
    return bad;
}
