/*
 * pooling.c - the notes of pauses, which every node keeps, and the release of what they say.
 *
 * Happy path: an instance's address comes to be served here -> the poolers are released, and all
 * nodes are told how it went. Failure modes: this node cannot -> it says so, and all try until one
 * can; the instance is stranded, offline or gone, or takes too long -> all do; the daemon that
 * paused ends -> the others have the note, and it finds its own on its disk; a node comes with an
 * old note -> it gets the newer one before it acts.
 */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/family.h"
#include "daemon/gather/said.h"
#include "daemon/pooling_impl.h"
#include "daemon/words/json.h"

#define RELEASE_MS 5000u
#define HELD_MS_MAX 90000u /* less than PgBouncer's query_wait_timeout */
#define AGAIN_MS 1000u     /* times the failures, */
#define AGAIN_TIMES_MAX 5u /* up to so many */
#define READ_MS 3000u      /* a note from the disk may be outdated */
#define AWAIT_MS 8000u
#define RUNS_MAX 32u

static const char magic[4] = {'H', 'F', 'S', 'Z'};

uint16_t hf_pooling_face(const struct hf_state *state, uint16_t instance)
{
    if (instance >= HF_INSTANCES_MAX || !hf_family_address(state, instance)[0])
        return HF_INSTANCE_NONE;
    bool leads = hf_copy_leader(state, instance) == instance;
    uint16_t face = leads ? hf_copy_root(state, instance) : instance;
    return hf_pooler_may_lead(&state->spec.instances[face]) ? face : HF_INSTANCE_NONE;
}

uint16_t hf_pooling_server(const struct hf_state *state, const char *face)
{
    uint16_t i = hf_spec_find_instance(&state->spec, face);
    return i == HF_INSTANCE_NONE ? i : hf_copy_meant(state, i);
}

struct hf_pooled *hf_pooled_find(const struct hf_pooling *pooling, const char *name)
{
    struct hf_pooled *pooled = pooling->pooled;
    while (pooled && strcmp(pooled->name, name) != 0)
        pooled = pooled->next;
    return pooled;
}

struct hf_pooled *hf_pooled_get(struct hf_pooling *pooling, const char *name)
{
    struct hf_pooled *pooled = hf_pooled_find(pooling, name);
    if (pooled || strlen(name) >= HF_NAME_MAX || !(pooled = calloc(1, sizeof(*pooled))))
        return pooled;
    (void)snprintf(pooled->name, sizeof(pooled->name), "%s", name);
    pooled->pooling = pooling;
    pooled->next = pooling->pooled;
    return pooling->pooled = pooled;
}

bool hf_pooling_tell(struct hf_pooling *pooling, json_t *message)
{
    static char data[HF_SAID_MAX];
    size_t length = message ? hf_said_write(magic, message, data) : 0;
    json_decref(message);
    return length && hf_group_send(pooling->daemon->group, data, length) >= 0;
}

/* ---- Notes ---- */

void hf_pooled_path(const struct hf_pooled *pooled, char *ret, size_t size)
{
    (void)snprintf(ret, size, "%.300s/" HF_POOLING_FOLDER "/%s", pooled->pooling->daemon->state_dir,
                   pooled->name);
}

static bool is_of_run(const struct hf_pooling *pooling, const json_t *note)
{
    const struct hf_patch_run *run = &hf_pooling_state(pooling)->patch;
    uint64_t stamp = (uint64_t)json_integer_value(json_object_get(note, "stamp"));
    return note && run->state != HF_PATCH_NEVER && stamp >= run->begun_ms &&
           (hf_patch_is_open(run) || stamp <= run->ended_ms);
}

static void keep_missed(struct hf_pooled *pooled, json_t *note)
{
    if (!hf_pause_has_missed(note) || !hf_pause_is_newer(note, pooled->missed))
        return;
    json_decref(pooled->missed);
    pooled->missed = json_incref(note);
}

static void keep(struct hf_pooled *pooled, json_t *note)
{
    char path[400];
    if (!hf_pause_is_same_pause(note, pooled->note)) {
        pooled->heard_ms = hf_monotonic_ms();
        pooled->due_ms = pooled->awaited_ms = pooled->failures = 0;
    }
    hf_pooled_path(pooled, path, sizeof(path));
    if (hf_pause_is_owed(pooled->note) && !hf_pause_is_owed(note))
        (void)unlink(path);
    json_decref(pooled->note);
    pooled->note = note;
    pooled->pooling->notes_taken++;
    if (pooled->pooling->following && is_of_run(pooled->pooling, note))
        keep_missed(pooled, note);
}

bool hf_pooled_note(struct hf_pooled *pooled, json_t *note)
{
    if (!note)
        return false;
    keep(pooled, note);
    return hf_pooling_tell(pooled->pooling, json_pack("{s:O}", "note", note));
}

static void hear_note(struct hf_pooling *pooling, unsigned node, json_t *note)
{
    const char *name = hf_pause_instance(note);
    struct hf_pooled *pooled = name ? hf_pooled_get(pooling, name) : NULL;
    if (!pooled)
        return;
    if (node == hf_core_self(pooling->daemon->core)) {
        if (hf_pause_is_same_pause(note, pooled->note))
            hf_hold_told(pooled);
    } else if (hf_pause_is_newer(note, pooled->note)) {
        if (!hf_pause_is_same_pause(note, pooled->note) && !pooled->anew && !pooled->hold.stage)
            hf_pooling_abandon(&pooled->run); /* its RESUME would end the new pause */
        keep(pooled, json_incref(note));
    } else if (hf_pause_is_owed(note) && hf_pause_is_newer(pooled->note, note)) {
        (void)hf_pooling_tell(pooling, json_pack("{s:O}", "note", pooled->note));
    }
    hf_pooled_consider(pooled);
    hf_daemon_tell(pooling->daemon);
}

static void read_notes(struct hf_pooling *pooling)
{
    char path[400];
    (void)snprintf(path, sizeof(path), "%.300s/" HF_POOLING_FOLDER, pooling->daemon->state_dir);
    DIR *folder = opendir(path);
    for (const struct dirent *file; folder && (file = readdir(folder)) != NULL;) {
        struct hf_pooled *pooled =
            strchr(file->d_name, '.') ? NULL : hf_pooled_get(pooling, file->d_name);
        if (!pooled)
            continue;
        hf_pooled_path(pooled, path, sizeof(path));
        json_t *note = json_load_file(path, 0, NULL);
        if (hf_pause_instance(note))
            keep(pooled, json_incref(note));
        pooled->due_ms = hf_monotonic_ms() + READ_MS;
        json_decref(note);
    }
    if (folder)
        (void)closedir(folder);
}

/* ---- Releasing ---- */

json_t *hf_pooled_task(const struct hf_pooled *pooled, const char *what, uint64_t within_ms,
                       json_t *instance)
{
    json_t *task =
        hf_pooler_task(&hf_pooling_state(pooled->pooling)->spec.cluster, what, within_ms);
    (void)json_array_append_new(
        json_object_get(task, "instances"),
        instance ? instance : json_deep_copy(json_object_get(pooled->note, "instance")));
    hf_pause_into_task(pooled->note, task, strcmp(what, "pause") == 0);
    return task;
}

static void lend(struct hf_pooling *pooling, const json_t *answers)
{
    json_int_t most_ms = 0;
    for (size_t a = 0; a < json_array_size(answers); a++) {
        json_int_t ms = json_integer_value(json_object_get(json_array_get(answers, a), "lent_ms"));
        most_ms = ms > most_ms ? ms : most_ms;
    }
    if (most_ms)
        (void)hf_pooling_tell(pooling, json_pack("{s:I}", "lent_ms", most_ms));
}

static void hear_lent(struct hf_pooling *pooling, unsigned node, json_int_t ms)
{
    uint64_t until_ms = hf_monotonic_ms() + (uint64_t)ms;
    pooling->lent_ms = until_ms > pooling->lent_ms ? until_ms : pooling->lent_ms;
    if (node == hf_core_self(pooling->daemon->core) && pooling->watch_ms > pooling->lent_ms)
        pooling->watch_ms = pooling->lent_ms;
}

static void log_note(const struct hf_pooled *pooled)
{
    json_t *told = hf_pause_told(pooled->note);
    const json_t *findings = json_object_get(told, "findings");
    if (told)
        hf_log("%s: %s", pooled->name, json_string_value(json_object_get(told, "text")));
    for (size_t f = 0; f < json_array_size(findings); f++)
        hf_log("%s: %s", pooled->name,
               json_string_value(json_object_get(json_array_get(findings, f), "text")));
    json_decref(told);
}

/* An heir serves before the state says so. */
static uint32_t generation_of(const struct hf_pooled *pooled)
{
    const struct hf_state *state = hf_pooling_state(pooled->pooling);
    uint16_t i = hf_pooling_server(state, pooled->name);
    struct hf_local_view here;
    if (i == HF_INSTANCE_NONE)
        return 0;
    hf_core_local_view(pooled->pooling->daemon->core, i, &here);
    return here.phase == HF_ONLINE ? here.generation : state->instances[i].generation;
}

static void released(void *user, const json_t *answers)
{
    struct hf_pooled *pooled = user;
    json_t *note = hf_pause_released(pooled->note, answers, generation_of(pooled));
    bool news = hf_pause_is_open(pooled->note) ||
                !json_equal(json_object_get(note, "held"), json_object_get(pooled->note, "held"));
    pooled->anew = false;
    pooled->failures += pooled->failures < AGAIN_TIMES_MAX;
    pooled->due_ms = hf_monotonic_ms() + (uint64_t)AGAIN_MS * pooled->failures;
    if (news && note) {
        (void)hf_pooled_note(pooled, json_incref(note));
        log_note(pooled);
    }
    json_decref(note);
    lend(pooled->pooling, answers);
}

static bool is_due(const struct hf_pooled *pooled)
{
    const struct hf_core *core = pooled->pooling->daemon->core;
    const struct hf_state *state = hf_core_state(core);
    if (pooled->anew || hf_monotonic_ms() > pooled->heard_ms + HELD_MS_MAX)
        return true;
    if (hf_core_condition(core) != HF_CORE_MEMBER)
        return false;
    uint16_t i = hf_pooling_server(state, pooled->name);
    if (i != HF_INSTANCE_NONE && state->instances[i].copy.turn != HF_TURN_NONE)
        return false; /* its successor will */
    if (i == HF_INSTANCE_NONE || !state->instances[i].wanted || hf_gave_up(&state->instances[i]))
        return true;
    const struct hf_instance_state *now = &state->instances[i];
    return now->phase == HF_ONLINE && now->goal == HF_GOAL_RUN &&
           (now->owner == hf_core_self(core) || !hf_pause_is_open(pooled->note));
}

void hf_pooled_consider(struct hf_pooled *pooled)
{
    if (!hf_pause_is_owed(pooled->note) || pooled->run || pooled->hold.stage ||
        pooled->pooling->run_count >= RUNS_MAX || hf_monotonic_ms() < pooled->due_ms ||
        !is_due(pooled))
        return;
    json_t *task = hf_pooled_task(pooled, "release", RELEASE_MS, NULL);
    (void)json_object_set_new(task, "anew", json_boolean(pooled->anew));
    hf_pooling_run(pooled->pooling, &pooled->run, task, released, pooled);
}

static void is_served_anew(struct hf_pooling *pooling, const struct hf_instance_spec *spec)
{
    struct hf_pooled *pooled = hf_pooled_get(pooling, spec->name);
    if (!pooled)
        return;
    hf_hold_end(pooled);
    hf_pooling_abandon(&pooled->run);
    if (!hf_pause_is_owed(pooled->note)) {
        json_t *note = hf_pause_none(pooled->note, hf_pooler_instance(spec),
                                     hf_daemon_wall_ms(pooling->daemon));
        if (note)
            keep(pooled, note);
    }
    /* At once: a pooler that hangs delays the word of how long the others' delay stays short. */
    (void)hf_pooling_tell(pooling, json_pack("{s:i}", "lent_ms", (int)AWAIT_MS));
    pooled->anew = true;
    pooled->due_ms = 0;
}

/* It leads, and runs all the time; the state says when it takes writes, and has the address. */
static bool is_being_promoted(const struct hf_instance_state *now, const struct hf_local_view *here)
{
    return now->copy.turn == HF_TURN_PROMOTED ||
           (now->copy.role == HF_COPY_PRIMARY && now->phase != HF_ONLINE &&
            now->generation == here->generation);
}

/* What a new daemon finds running, or ran before poolers were stated, is nothing new to them. */
static void follow_served(struct hf_pooling *pooling)
{
    const struct hf_state *state = hf_pooling_state(pooling);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct hf_local_view here;
        hf_core_local_view(pooling->daemon->core, i, &here);
        uint16_t face = here.phase == HF_ONLINE && here.address_up ? hf_pooling_face(state, i)
                                                                   : HF_INSTANCE_NONE;
        uint16_t served = (uint16_t)(face + 1);
        if (served != pooling->served[i] && is_being_promoted(&state->instances[i], &here))
            served = 0;
        if (served && served != pooling->served[i] && pooling->seen[i] && pooling->following)
            is_served_anew(pooling, &state->spec.instances[face]);
        pooling->served[i] = served;
        pooling->seen[i] |= here.phase == HF_ONLINE;
        pooling->starts[i] &= here.phase != HF_ONLINE;
    }
}

void hf_pooling_stepped(struct hf_pooling *pooling)
{
    bool stated = hf_pooling_state(pooling)->spec.cluster.pooler_count > 0;
    if (stated)
        follow_served(pooling);
    pooling->following = stated;
    for (struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next)
        hf_pooled_consider(pooled);
}

void hf_pooling_follow(struct hf_pooling *pooling)
{
    bool awaited = false;
    for (struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next) {
        hf_hold_follow(pooled);
        hf_pooled_consider(pooled);
        awaited |= pooled->awaited_ms && hf_pause_is_open(pooled->note);
    }
    hf_asking_follow(pooling);
    hf_pooling_watch_follow(pooling);
    if (awaited)
        hf_daemon_tell(pooling->daemon);
}

/* ---- The others ---- */

void hf_pooling_members(struct hf_pooling *pooling)
{
    for (const struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next)
        if (hf_pause_is_owed(pooled->note) && !pooled->anew)
            (void)hf_pooling_tell(pooling, json_pack("{s:O}", "note", pooled->note));
    /* The nodes of a run reboot one after the other: each hands it on. */
    for (const struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next)
        if (is_of_run(pooling, pooled->missed))
            (void)hf_pooling_tell(pooling, json_pack("{s:O}", "missed", pooled->missed));
    hf_asking_members(pooling);
    hf_pooling_watch_members(pooling);
}

static void hear(struct hf_pooling *pooling, uint8_t node, const json_t *message)
{
    json_t *troubles = json_object_get(message, "troubles");
    json_int_t lent_ms = json_integer_value(json_object_get(message, "lent_ms"));
    if (json_object_get(message, "note"))
        hear_note(pooling, node, json_object_get(message, "note"));
    json_t *missed = json_object_get(message, "missed");
    struct hf_pooled *pooled =
        hf_pause_instance(missed) ? hf_pooled_get(pooling, hf_pause_instance(missed)) : NULL;
    if (pooled)
        keep_missed(pooled, missed);
    if (json_object_get(message, "ask") && json_is_true(json_object_get(message, "watch")))
        hf_pooling_watch_asked(pooling, node, message);
    else if (json_object_get(message, "ask"))
        hf_hold_asked(pooling, node, message);
    if (json_object_get(message, "answer"))
        hf_asking_answered(pooling, node, message);
    if (json_object_get(message, "decided"))
        hf_hold_decided(pooling, node, message);
    if (lent_ms > 0)
        hear_lent(pooling, node, lent_ms);
    if (troubles) {
        json_decref(pooling->troubles[node]);
        pooling->troubles[node] = json_incref(troubles);
    }
}

bool hf_pooling_message(struct hf_pooling *pooling, unsigned node, const void *data, size_t length)
{
    json_t *message;
    if (!hf_said_read(magic, data, length, &message))
        return false;
    if (node < HF_NODES_MAX)
        hear(pooling, (uint8_t)node, message);
    json_decref(message);
    return true;
}

/* ---- For people ---- */

/* Of how the instance came to be where it is, or of now. */
static json_t *told_of(const struct hf_pooling *pooling, uint16_t i)
{
    const struct hf_state *state = hf_pooling_state(pooling);
    uint16_t face = hf_pooling_face(state, i);
    const struct hf_pooled *pooled =
        face == HF_INSTANCE_NONE ? NULL : hf_pooled_find(pooling, state->spec.instances[face].name);
    const json_t *note = pooled ? pooled->note : NULL;
    json_int_t generation = json_integer_value(json_object_get(note, "generation"));
    return hf_pause_is_owed(note) || generation == state->instances[i].generation
               ? hf_pause_told(note)
               : NULL;
}

void hf_pooling_why(struct hf_pooling *pooling, uint16_t instance, json_t *why)
{
    json_t *told = told_of(pooling, instance);
    if (told)
        (void)json_object_set_new(why, "poolers", told);
}

void hf_pooling_report(const struct hf_pooling *pooling, json_t *report)
{
    json_t *all = json_array();
    for (const struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next)
        if (is_of_run(pooling, pooled->missed))
            (void)json_array_append_new(all, hf_pause_told(pooled->missed));
    if (json_array_size(all))
        (void)json_object_set(report, "poolers", all);
    json_decref(all);
}

bool hf_pooling_end(struct hf_pooling *pooling, const struct hf_command *command, json_t *end)
{
    const struct hf_control_follow *follow = &command->follow;
    json_t *data = json_object_get(end, "data"), *all = NULL;
    bool known = true;
    if (!data || (follow->verb != HF_CONTROL_MOVE && follow->verb != HF_CONTROL_DRAIN))
        return true;
    for (struct hf_pooled *pooled = pooling->pooled; pooled; pooled = pooled->next) {
        uint16_t i = hf_pooling_server(hf_pooling_state(pooling), pooled->name);
        if (!hf_control_follow_wants(follow, i))
            continue;
        if (!pooled->awaited_ms)
            pooled->awaited_ms = hf_monotonic_ms();
        known &= !hf_pause_is_open(pooled->note) || hf_left_ms(pooled->awaited_ms + AWAIT_MS) == 0;
        json_t *told = told_of(pooling, i);
        if (told && !all)
            all = json_array();
        (void)json_array_append_new(all, told);
    }
    if (all)
        (void)json_object_set_new(data, "poolers", all);
    return known;
}

struct hf_pooling *hf_pooling_new(struct hf_daemon *daemon)
{
    struct hf_pooling *pooling = calloc(1, sizeof(*pooling));
    if (!pooling)
        return NULL;
    pooling->daemon = daemon;
    read_notes(pooling);
    return pooling;
}

void hf_pooling_free(struct hf_pooling *pooling)
{
    if (!pooling)
        return;
    hf_pooling_runs_free(pooling);
    hf_asking_free(pooling);
    while (pooling->pooled) {
        struct hf_pooled *pooled = pooling->pooled;
        pooling->pooled = pooled->next;
        json_decref(pooled->note);
        json_decref(pooled->missed);
        json_decref(pooled->hold.looked);
        free(pooled->hold.stop);
        free(pooled);
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(pooling->troubles[n]);
    json_decref(pooling->wait_next);
    json_decref(pooling->wait_now);
    free(pooling);
}
