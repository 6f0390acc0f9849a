/*
 * Who says what when, in drawn worlds: troubles one after the other, and through them daemons that
 * die at the worst moment, ways that are down, nodes that have none, or no alerts at all. Each
 * receiver must have got one letter for each trouble and one for its end, in order, and none twice
 * unless its carrier was lost before it could say so. HF_SEEDS says how many worlds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/alerts/planted.h"
#include "test_alerts_net.h"

#define EPISODES 5u
#define SEEDS 150u
#define S 1000u
#define NEVER UINT64_MAX
#define PATIENCE_MS (600 * S)

enum hf_alert_plant hf_alert_planted;

enum kind { POWER_CUT, CUT_OFF, HANG, STRANDED, DISK_FILLS, FAILOVER, NO_QUORUM, FULL_STOP, KINDS };

static struct world {
    struct net net;
    enum kind kinds[EPISODES + 1];
    bool lasts; /* the episode's trouble is there */
    unsigned victim, instances;
    uint64_t begun_ms, moved_ms, served_ms, follows_ms, forgotten_ms;
    uint64_t mark, moved_mark;
    /* A daemon is started anew. */
    unsigned restarts, restarted;
    uint64_t kill_ms, start_ms;
    char wrong[256];
} world;

static uint64_t draw(uint64_t below)
{
    return net_draw(&world.net, below);
}

static void scene(struct net *net, const struct hf_book *book, struct hf_scene *ret)
{
    enum kind kind = world.kinds[net->episode];
    uint64_t now_ms = net->now_ms;
    if (now_ms >= world.moved_ms) {
        world.moved_ms = NEVER;
        world.moved_mark = ++world.mark;
    }
    bool moved = book->mark && book->mark < world.moved_mark;
    bool tried = kind == STRANDED && (now_ms - world.begun_ms) / (15 * S) % 2;
    ret->mark = world.mark;
    ret->busy = moved && now_ms < world.served_ms;
    for (unsigned i = 0; moved && i < world.instances; i++)
        hf_scene_add(ret, "failover", HF_SIGN_EVENT, i);
    for (unsigned i = 0; ret->busy && i < world.instances; i++)
        hf_subjects_add(&ret->unsure, i);
    if (!world.lasts)
        return;
    if (kind <= HANG) {
        hf_scene_add(ret, HF_SIGN_NODE_DOWN, HF_SIGN_EXPLAINS, HF_SUBJECT_NODE(world.victim));
        hf_subjects_add(&ret->unsure, HF_SUBJECT_NODE(world.victim));
    }
    if (kind <= HANG && now_ms >= world.follows_ms)
        hf_scene_add(ret, "not-carried", HF_SIGN_FOLLOWS | HF_SIGN_SEEN, HF_SUBJECT_CLUSTER);
    if (kind == STRANDED)
        hf_subjects_add(&ret->unsure, HF_INSTANCES_MAX - 1);
    if (kind == STRANDED && !tried)
        hf_scene_add(ret, "not-served", HF_SIGN_GRAVE, HF_INSTANCES_MAX - 1);
    if (kind == DISK_FILLS && now_ms >= world.forgotten_ms)
        hf_scene_add(ret, "disk-fills", HF_SIGN_SEEN, HF_SUBJECT_NODE(world.victim));
}

/* ---- What goes on beside a trouble ---- */

static void restart(struct net *net, unsigned n)
{
    struct net_node *node = &net->nodes[n];
    if (!world.restarts || world.start_ms || !node->voice || node->frozen || node->side)
        return;
    world.restarts--;
    net->split |= world.lasts && world.kinds[net->episode] == NO_QUORUM && net->count > 3;
    world.restarted = n;
    world.kill_ms = net->now_ms + draw(4 * S);
    world.start_ms = world.kill_ms + S + draw(3 * S);
    node->mute = draw(2);
    if (node->mute)
        net_excuse(net, n);
}

static void delicate(struct net *net, unsigned node)
{
    if (!draw(4))
        restart(net, node);
}

static void step(void)
{
    struct net *net = &world.net;
    if (!draw(600))
        restart(net, draw(net->count));
    if (world.kill_ms && net->now_ms >= world.kill_ms) {
        world.kill_ms = 0;
        net_kill(net, world.restarted);
        if (world.restarted == world.victim)
            world.forgotten_ms = net->now_ms + 60 * S;
    } else if (world.start_ms && net->now_ms >= world.start_ms && !world.kill_ms) {
        world.start_ms = 0;
        net_start(net, world.restarted);
    }
    for (unsigned way = 0; way < HF_WAYS; way++)
        net->down[way] ^= net->episode <= EPISODES && world.kinds[net->episode] != KINDS &&
                          !draw(net->down[way] ? 1200 : 2400);
    net_step(net);
}

static void pass(uint64_t ms)
{
    for (uint64_t until_ms = world.net.now_ms + ms; world.net.now_ms < until_ms || world.start_ms;)
        step();
}

/* ---- Troubles ---- */

/* Of the node that is up and has the most. */
static unsigned count_of(enum hf_book_kind kind, bool troubles)
{
    unsigned most = 0;
    for (struct net_node *node = world.net.nodes; node < world.net.nodes + world.net.count;
         node++) {
        const struct hf_book *book = node->voice ? hf_voice_book(node->voice, kind) : NULL;
        unsigned count = book && troubles ? book->trouble_count : 0;
        for (unsigned l = 0; book && !troubles && l < book->letter_count; l++)
            count += hf_voice_waits(node->voice, kind, &book->letters[l]) != 0;
        most = count > most ? count : most;
    }
    return most;
}

static bool is_told(void)
{
    return !world.start_ms &&
           count_of(world.kinds[world.net.episode] == NO_QUORUM ? HF_BOOK_QUORUM : HF_BOOK_CLUSTER,
                    true) > 0;
}

static bool is_over(void)
{
    return !count_of(HF_BOOK_CLUSTER, true) && !count_of(HF_BOOK_QUORUM, true);
}

static bool is_sent(void)
{
    return !count_of(HF_BOOK_CLUSTER, false) && !count_of(HF_BOOK_QUORUM, false);
}

static void await(bool (*is_so)(void), const char *what)
{
    uint64_t until_ms = world.net.now_ms + PATIENCE_MS;
    while (!is_so() && world.net.now_ms < until_ms)
        step();
    if (!is_so() && !world.wrong[0])
        snprintf(world.wrong, sizeof(world.wrong), "episode %u is never %s", world.net.episode,
                 what);
}

static void lose_nodes(unsigned left)
{
    for (unsigned n = world.net.count; n-- > left;)
        net_kill(&world.net, (world.victim + n) % world.net.count);
}

static void begin_trouble(enum kind kind)
{
    struct net *net = &world.net;
    do
        world.victim = draw(2) ? 0 : draw(net->count);
    while (kind == NO_QUORUM && net->nodes[world.victim].old);
    world.lasts = true;
    net->split = false;
    world.begun_ms = net->now_ms;
    world.forgotten_ms = 0;
    world.follows_ms = net->now_ms + draw(30 * S);
    if (kind <= HANG || kind == FAILOVER) {
        world.instances = draw(20) ? 1 + draw(3) : 1000;
        world.moved_ms = net->now_ms + draw(4 * S);
        world.served_ms = world.moved_ms + draw(10 * S);
    }
    if (kind == POWER_CUT)
        net_kill(net, world.victim);
    if (kind == CUT_OFF)
        net_set_side(net, world.victim, 1);
    if (kind == HANG)
        net_excuse(net, world.victim);
    net->nodes[world.victim].frozen = kind == HANG;
    if (kind == NO_QUORUM || kind == FULL_STOP)
        lose_nodes(kind == FULL_STOP ? 0 : net->count / 2);
}

static void end_trouble(void)
{
    struct net *net = &world.net;
    world.lasts = false;
    net->nodes[world.victim].frozen = false;
    if (net->nodes[world.victim].side)
        net_set_side(net, world.victim, 0);
    for (unsigned n = 0; n < net->count; n++)
        if (!net->nodes[n].up)
            net_start(net, n);
}

static void run_episode(void)
{
    enum kind kind = world.kinds[world.net.episode] = draw(KINDS);
    begin_trouble(kind);
    world.restarts = draw(4);
    for (unsigned round = 0; round < 2; round++) { /* who has written it may be lost with it */
        if (kind != FAILOVER && kind != FULL_STOP)
            await(is_told, "told");
        pass(30 * S + draw(30 * S));
    }
    end_trouble();
    await(is_over, "over");
    pass(20 * S);
    world.restarts = 0;
    pass(15 * S);
}

/* ---- What the receivers got ---- */

static uint64_t field(const json_t *letter, const char *key)
{
    return json_integer_value(json_object_get(letter, key));
}

static bool came_before(unsigned t)
{
    const struct net_taken *taken = world.net.taken;
    for (unsigned before = 0; before < t; before++)
        if (taken[before].way == taken[t].way &&
            json_equal(json_object_get(taken[before].letter, "id"),
                       json_object_get(taken[t].letter, "id")))
            return true;
    return false;
}

#define WRONG(...) (snprintf(world.wrong, sizeof(world.wrong), __VA_ARGS__), false)

/* A node that is cut off may have told so itself, beside the others. */
static bool check_counts(unsigned way, unsigned e, unsigned count[HF_BOOKS][4])
{
    enum kind kind = world.kinds[e];
    const unsigned *cluster = count[HF_BOOK_CLUSTER], *quorum = count[HF_BOOK_QUORUM];
    unsigned troubles = kind < FAILOVER, lost = kind == NO_QUORUM;
    if (kind == CUT_OFF)
        lost = quorum[HF_LETTER_TROUBLE] > 0;
    if (cluster[HF_LETTER_TROUBLE] != troubles || cluster[HF_LETTER_OVER] != troubles ||
        cluster[HF_LETTER_PAST] != (kind == FAILOVER) || quorum[HF_LETTER_TROUBLE] != lost ||
        quorum[HF_LETTER_OVER] != lost)
        return WRONG("way %u, episode %u of kind %d: %u told, %u past, %u over; of quorum %u, %u",
                     way, e, kind, cluster[HF_LETTER_TROUBLE], cluster[HF_LETTER_PAST],
                     cluster[HF_LETTER_OVER], quorum[HF_LETTER_TROUBLE], quorum[HF_LETTER_OVER]);
    return true;
}

static unsigned letters, twice;

static bool check_way(unsigned way)
{
    unsigned count[EPISODES + 1][HF_BOOKS][4] = {0};
    uint64_t newest[HF_BOOKS] = {0};
    for (unsigned t = 0; t < world.net.taken_count; t++) {
        const json_t *letter = world.net.taken[t].letter;
        unsigned book = json_is_true(json_object_get(letter, "quorum"));
        if (world.net.taken[t].way != way)
            continue;
        letters++;
        twice += came_before(t);
        if (came_before(t) && !net_is_excused(&world.net, way, letter))
            return WRONG("way %u: a letter of episode %d came twice", way,
                         (int)field(letter, "episode"));
        if (came_before(t))
            continue;
        bool lone = book && field(letter, "kind") == HF_LETTER_TROUBLE; /* passes what waits */
        if (field(letter, "number") < newest[book])
            return WRONG("way %u: a letter came after a later one", way);
        newest[book] = lone ? newest[book] : field(letter, "number");
        count[field(letter, "episode")][book][field(letter, "kind")]++;
    }
    for (unsigned e = 0; e < EPISODES; e++)
        if (!check_counts(way, e, count[e]))
            return false;
    return true;
}

static bool run_world(uint64_t seed)
{
    struct net *net = &world.net;
    world = (struct world){.moved_ms = NEVER, .mark = 1};
    net_begin(net, seed, seed % 2 ? 3 : 5);
    net->scene = scene;
    net->delicate = delicate;
    net->nodes[net->count - 1].old = !draw(4);
    net->nodes[draw(net->count)].walled = !draw(3);
    for (unsigned n = 0; n < net->count; n++)
        net_start(net, n);
    pass(20 * S);
    for (; net->episode < EPISODES && !world.wrong[0]; net->episode++)
        run_episode();
    world.kinds[net->episode] = KINDS;
    memset(net->down, 0, sizeof(net->down));
    await(is_sent, "sent");
    for (unsigned way = 0; way < HF_WAYS && !world.wrong[0]; way++)
        check_way(way);
    net_end(net);
    return !world.wrong[0];
}

static void each_trouble_is_told_once(void **unused)
{
    (void)unused;
    unsigned seeds = getenv("HF_SEEDS") ? strtoul(getenv("HF_SEEDS"), NULL, 10) : SEEDS, wrong = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        if (!run_world(seed) && wrong++ < 10)
            print_error("seed %llu: %s\n", (unsigned long long)seed, world.wrong);
    print_message("%u worlds, %u letters, %u twice in the window\n", seeds, letters, twice);
    assert_int_equal(wrong, 0);
}

static void planted_faults_are_found(void **unused)
{
    (void)unused;
#define ROW(name, what) {HF_ALERT_PLANT_##name, what},
    static const struct {
        enum hf_alert_plant plant;
        const char *what;
    } plants[] = {HF_ALERT_PLANTS_LIST(ROW)};
    unsigned missed = 0;
    for (size_t p = 0; p < sizeof(plants) / sizeof(plants[0]); p++) {
        uint64_t seed = 1;
        hf_alert_planted = plants[p].plant;
        while (seed <= SEEDS && run_world(seed))
            seed++;
        hf_alert_planted = HF_ALERT_PLANT_NONE;
        missed += seed > SEEDS;
        print_message("%s: seed %llu: %s\n", plants[p].what, (unsigned long long)seed,
                      seed > SEEDS ? "NOT FOUND" : world.wrong);
    }
    assert_int_equal(missed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_trouble_is_told_once),
                                       cmocka_unit_test(planted_faults_are_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
