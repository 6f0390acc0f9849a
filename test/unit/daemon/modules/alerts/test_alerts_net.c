#include "test_alerts_net.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t net_draw(struct net *net, uint64_t below)
{
    net->random = net->random * 6364136223846793005u + 1442695040888963407u;
    return (net->random >> 33) % below;
}

static const char *key_of(unsigned way, const json_t *letter)
{
    static char key[128];
    snprintf(key, sizeof(key), "%u %s", way, json_string_value(json_object_get(letter, "id")));
    return key;
}

bool net_is_excused(const struct net *net, unsigned way, const json_t *letter)
{
    return json_object_get(net->excused, key_of(way, letter)) != NULL;
}

static void excuse(struct net *net, unsigned way, const json_t *letter)
{
    if (letter)
        json_object_set_new(net->excused, key_of(way, letter), json_true());
}

void net_excuse(struct net *net, unsigned node)
{
    for (unsigned way = 0; way < HF_WAYS; way++) {
        excuse(net, way, net->nodes[node].errands[way].letter);
        excuse(net, way, net->nodes[node].errands[way].exposed);
    }
}

/* ---- Hands ---- */

static bool say(void *user, const json_t *message)
{
    struct net_node *node = user;
    json_array_append(node->outbox, (json_t *)message);
    if (json_object_get(message, "book") && node->net->delicate)
        node->net->delicate(node->net, node->id);
    return true;
}

static void keep(void *user, const json_t *all)
{
    struct net_node *node = user;
    node->writing = json_incref((json_t *)all);
    node->written_ms = node->net->now_ms + net_draw(node->net, 600);
}

static void carry(void *user, unsigned way, const json_t *letter)
{
    struct net_node *node = user;
    struct net *net = node->net;
    struct net_errand *errand = &node->errands[way];
    errand->letter = json_incref((json_t *)letter);
    errand->taken = false;
    errand->take_ms = net->now_ms + net_draw(net, net_draw(net, 3) ? 500 : 12000);
    errand->done_ms = errand->take_ms + net_draw(net, 500);
    if (node->mute || (net->split && json_is_true(json_object_get(letter, "quorum"))))
        excuse(net, way, letter);
    if (net->delicate)
        net->delicate(net, node->id);
}

static json_t *head(void *user, const struct hf_watch *watch, uint64_t number)
{
    struct net_node *node = user;
    bool quorum = strcmp(watch->fresh[0].code, HF_SIGN_NO_QUORUM) == 0;
    return json_pack("{s:I, s:i, s:b}", "trouble", (json_int_t)(quorum ? node->net->index : number),
                     "episode", node->net->episode, "quorum", quorum);
}

static json_t *body(void *user, enum hf_letter_kind kind, const struct hf_trouble *trouble,
                    const struct hf_watch *watch, const struct hf_book *book)
{
    (void)user, (void)watch;
    json_t *letter = json_copy(trouble->head);
    json_t *id =
        json_sprintf("%lld-%d", json_integer_value(json_object_get(letter, "trouble")), kind);
    json_object_update_new(letter, json_pack("{s:o, s:i, s:I}", "id", id, "kind", kind, "number",
                                             (json_int_t)book->last));
    return letter;
}

/* ---- The group ---- */

static uint64_t members_of(const struct net *net, unsigned side)
{
    uint64_t members = 0;
    for (unsigned n = 0; n < net->count; n++)
        members |= (uint64_t)(net->nodes[n].up && net->nodes[n].side == side) << n;
    return members;
}

static void regroup(struct net *net)
{
    net->index += 2 * (unsigned)__builtin_popcountll(members_of(net, 0)) > net->count;
    for (struct net_node *node = net->nodes; node < net->nodes + net->count; node++)
        if (node->voice)
            json_array_append_new(node->inbox, json_integer(members_of(net, node->side)));
}

static void multicast(struct net *net, struct net_node *from)
{
    json_t *message = json_array_get(from->outbox, 0);
    for (struct net_node *to = net->nodes; to < net->nodes + net->count; to++)
        if (to->voice && to->side == from->side && (to == from || (!to->mute && !from->mute)))
            json_array_append_new(to->inbox, json_pack("[i, O]", from->id, message));
    json_array_remove(from->outbox, 0);
    for (unsigned way = 0; way < HF_WAYS && !json_array_size(from->outbox) && !from->mute; way++)
        if (!from->errands[way].letter) {
            json_decref(from->errands[way].exposed);
            from->errands[way].exposed = NULL;
        }
}

static void hear(struct net *net, struct net_node *node)
{
    while (node->voice && !node->frozen && json_array_size(node->inbox)) {
        json_t *one = json_incref(json_array_get(node->inbox, 0));
        json_array_remove(node->inbox, 0);
        if (json_is_integer(one))
            hf_voice_members(node->voice, json_integer_value(one), net->now_ms);
        else
            hf_voice_heard(node->voice, json_integer_value(json_array_get(one, 0)),
                           json_array_get(one, 1), net->now_ms);
        json_decref(one);
    }
}

void net_start(struct net *net, unsigned n)
{
    struct net_node *node = &net->nodes[n];
    struct hf_pen pen = {.head = head, .body = body, .user = node};
    struct hf_hands hands = {say, keep, carry, {pen, pen}, node};
    node->up = true;
    node->voice = node->old ? NULL : hf_voice_new(n, &hands, node->disk, net->now_ms);
    regroup(net);
}

/* With nobody left to remember, what is not on its disk is lost with it. */
static void excuse_unkept(struct net *net, struct net_node *node)
{
    unsigned others = 0;
    for (struct net_node *other = net->nodes; other < net->nodes + net->count; other++)
        others += other != node && other->voice && !other->frozen && other->side == node->side;
    json_t *unkept = !others && node->voice ? hf_voice_unkept(node->voice) : NULL;
    bool lost = !others && (unkept || json_array_size(node->inbox));
    for (unsigned way = 0; lost && way < HF_WAYS; way++)
        for (unsigned t = net->taken_count; t-- > 0;)
            if (net->taken[t].way == way) {
                excuse(net, way, net->taken[t].letter);
                break;
            }
    json_decref(unkept);
}

void net_kill(struct net *net, unsigned n)
{
    struct net_node *node = &net->nodes[n];
    excuse_unkept(net, node);
    for (unsigned way = 0; way < HF_WAYS; way++) {
        excuse(net, way, node->errands[way].exposed);
        json_decref(node->errands[way].letter);
        json_decref(node->errands[way].exposed);
    }
    memset(node->errands, 0, sizeof(node->errands));
    hf_voice_free(node->voice);
    json_decref(node->writing);
    json_array_clear(node->outbox);
    json_array_clear(node->inbox);
    node->voice = NULL;
    node->writing = NULL;
    node->up = node->mute = node->frozen = false;
    regroup(net);
}

void net_set_side(struct net *net, unsigned node, unsigned side)
{
    net_excuse(net, node);
    net->nodes[node].side = side;
    regroup(net);
}

/* ---- Time ---- */

static void run_errand(struct net *net, struct net_node *node, unsigned way)
{
    struct net_errand *errand = &node->errands[way];
    if (errand->letter && errand->take_ms && net->now_ms >= errand->take_ms) {
        errand->take_ms = 0;
        errand->taken = !net->down[way] && !node->walled && net->taken_count < NET_TAKEN_MAX;
        if (errand->taken) {
            net->taken[net->taken_count++] = (struct net_taken){way, json_incref(errand->letter)};
            json_decref(errand->exposed);
            errand->exposed = json_incref(errand->letter);
        }
    }
    if (!errand->letter || errand->take_ms || net->now_ms < errand->done_ms || node->frozen)
        return;
    json_decref(errand->letter);
    errand->letter = NULL;
    hf_voice_carried(node->voice, way, errand->taken ? NULL : "down", net->now_ms);
}

static void run_node(struct net *net, struct net_node *node)
{
    static struct hf_scene scene;
    for (unsigned way = 0; way < HF_WAYS; way++)
        run_errand(net, node, way);
    if (node->frozen)
        return;
    if (node->writing && net->now_ms >= node->written_ms) {
        json_decref(node->disk);
        node->disk = node->writing;
        node->writing = NULL;
        hf_voice_kept(node->voice, NULL, net->now_ms);
    }
    if (net->now_ms / NET_STEP_MS % 4 != node->id % 4)
        return;
    bool fit = 2 * (unsigned)__builtin_popcountll(members_of(net, node->side)) > net->count;
    struct hf_standing standing = {fit, (1u << HF_WAYS) - 1, net->index, NET_EPOCH_MS + net->now_ms,
                                   &scene};
    scene.count = 0;
    scene.unsure = (struct hf_subjects){{0}};
    scene.wall_ms = standing.wall_ms;
    net->scene(net, hf_voice_book(node->voice, HF_BOOK_CLUSTER), &scene);
    hf_voice_tick(node->voice, &standing, net->now_ms);
}

void net_step(struct net *net)
{
    net->now_ms += NET_STEP_MS;
    for (struct net_node *node = net->nodes; node < net->nodes + net->count; node++)
        if (node->voice)
            run_node(net, node);
    for (unsigned turns = 4 * net->count; turns > 0; turns--) {
        struct net_node *node = &net->nodes[net_draw(net, net->count)];
        if (json_array_size(node->outbox))
            multicast(net, node);
        hear(net, node);
    }
}

void net_begin(struct net *net, uint64_t seed, unsigned count)
{
    *net = (struct net){.random = seed * 0x9e3779b97f4a7c15u,
                        .now_ms = 1000,
                        .count = count,
                        .excused = json_object()};
    for (unsigned n = 0; n < count; n++)
        net->nodes[n] =
            (struct net_node){.net = net, .id = n, .outbox = json_array(), .inbox = json_array()};
}

void net_end(struct net *net)
{
    for (unsigned n = 0; n < net->count; n++) {
        net_kill(net, n);
        json_decref(net->nodes[n].disk);
        json_decref(net->nodes[n].outbox);
        json_decref(net->nodes[n].inbox);
    }
    for (unsigned t = 0; t < net->taken_count; t++)
        json_decref(net->taken[t].letter);
    json_decref(net->excused);
}
