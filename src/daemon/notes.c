/*
 * notes.c - what this node tells the others of itself, and what they told.
 *
 * Happy path: drivers' answers are noted as they come, this node's own file system is looked at
 * every half a minute, by a worker, which may hang; what is news is told within seconds.
 * Failure modes: a node that says nothing (an older version's, one that has just come) is shown
 * without it; more than a message holds: file systems with much room are left out,
 * and what databases read and lack, and what engines said of their files.
 */
#include "daemon/notes.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/finding_wire.h"
#include "core/hash.h"
#include "daemon/condition.h"
#include "daemon/daemon.h"
#include "daemon/disk_paths.h"
#include "daemon/examined.h"
#include "daemon/fence_files.h"
#include "daemon/figures.h"
#include "daemon/gather/said.h"
#include "daemon/journal/ballast.h"
#include "daemon/looks.h"
#include "daemon/measure/replays.h"
#include "daemon/patience.h"
#include "daemon/uses.h"
#include "daemon/words/reply.h"

#define LOOK_S 30u
#define RECOVERY_S 10u
#define PATHS_S 10u                                     /* while no disk has had paths */
#define LOOK_ID (HF_ASKED_BY(HF_ASKER_NOTES) | 0xffffu) /* of no instance */
#define NEW_S 8u    /* by then a node that has come has told of itself, if its version does */
#define SETTLE_S 3u /* after a change of the membership there are more urgent messages */

static const char magic[4] = {'H', 'F', 'S', 'O'};

/* The newest failure of an instance here. */
struct failure {
    uint64_t at_ms; /* wall clock, 0 = none */
    uint32_t op;    /* enum hf_driver_op */
    uint32_t count; /* of ends without having been asked to, since it last was started on purpose */
    uint64_t spec;  /* hash of its configuration then */
    enum hf_finding_code finding;
    char what[96];
    char text[HF_DRIVER_TEXT_MAX];
};

/* What is noted of an instance; it is another one's when the name is. */
struct noted {
    char name[HF_NAME_MAX];
    struct hf_driver_room rooms[HF_DRIVER_DISKS_MAX]; /* as they were told */
    struct failure failure;
    struct hf_condition condition;
    uint64_t recovery_ms; /* expected, as it was told; 0 = not known */
};

struct hf_notes {
    struct hf_daemon *daemon;
    json_t *unseen; /* hf_status_unseen_json, as it was a second ago */
    char dir[HF_DRIVER_PATH_MAX];
    uint64_t boot_ms;
    unsigned seconds, tell_in_s;      /* 0 = there is nothing to tell */
    bool looking;                     /* a worker does */
    bool stops;                       /* this node does */
    struct hf_driver_room own;        /* as it was told */
    bool ballast;                     /* the same: the journal has some */
    uint16_t pause_ms;                /* the same: so long it may stand still */
    char outlets[HF_DRIVER_TEXT_MAX]; /* what is wrong with the options of fence agents here */
    struct hf_disk_paths paths;
    struct hf_figures figures;
    uint64_t paths_version; /* of the configuration, at the last look */
    struct hf_uses_seen *uses;
    struct hf_examined *examined;
    struct hf_looks *looks;
    struct noted noted[HF_INSTANCES_MAX];
    json_t *told[HF_NODES_MAX];
    uint64_t members;
    unsigned came_s[HF_NODES_MAX]; /* of each of them: at that count of seconds */
};

static void is_news(struct hf_notes *notes, unsigned in_s)
{
    if (!notes->tell_in_s)
        notes->tell_in_s = in_s;
}

struct hf_examined *hf_notes_examined(const struct hf_notes *notes)
{
    return notes->examined;
}

static struct noted *noted_of(struct hf_notes *notes, uint16_t i)
{
    struct noted *noted = &notes->noted[i];
    const char *name = hf_core_state(notes->daemon->core)->spec.instances[i].name;
    if (strcmp(noted->name, name) != 0) {
        memset(noted, 0, sizeof(*noted));
        (void)snprintf(noted->name, sizeof(noted->name), "%s", name);
    }
    return noted;
}

/* ---- Room ---- */

/* Small changes are no news: a hundredth of it, or an eighth of what is left. */
static bool is_as_told(uint64_t all, uint64_t told, uint64_t now)
{
    uint64_t moved = now > told ? now - told : told - now;
    return moved <= all / 100 && moved <= told / 8;
}

static void note_room(struct hf_notes *notes, struct hf_driver_room *told,
                      const struct hf_driver_room *now)
{
    if (now->bytes == told->bytes && now->read_only == told->read_only &&
        is_as_told(now->bytes, told->free, now->free) &&
        is_as_told(now->files, told->files_free, now->files_free))
        return;
    *told = *now;
    is_news(notes, 1);
}

/* What a failover of what runs here would take, which only this node can tell. */
static void look_at_recoveries(struct hf_notes *notes)
{
    for (uint16_t i = 0; i < hf_core_state(notes->daemon->core)->instance_end; i++) {
        struct hf_recovery_estimate expected = {0};
        bool known = hf_recovery_now(notes->daemon, i, &expected);
        uint64_t *told = &noted_of(notes, i)->recovery_ms;
        uint64_t now_ms = known ? expected.total_ms : 0;
        uint64_t moved = now_ms > *told ? now_ms - *told : *told - now_ms;
        if (notes->tell_in_s != 1 && (now_ms > 0) == (*told > 0) && moved <= *told / 8 + 100)
            continue;
        *told = now_ms;
        is_news(notes, 1);
    }
}

static void look_here(struct hf_notes *notes)
{
    struct hf_driver_request request = {
        .id = LOOK_ID, .op = HF_OP_ROOM, .deadline_ms = LOOK_S * 1000u, .disk_count = 2};
    if (notes->looking)
        return;
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "%s", notes->dir);
    (void)snprintf(request.disks[1].mount, sizeof(request.disks[1].mount),
                   "%.100s/" HF_JOURNAL_BALLAST, notes->dir);
    notes->looking = true;
    hf_pool_submit(notes->daemon->pool, &request);
}

/* A slip that is typed after they were applied would have the wrong node switched off. */
static void look_at_outlets(struct hf_notes *notes)
{
    char found[HF_DRIVER_TEXT_MAX] = "";
    json_t *refusal = hf_fence_files_refuse(&hf_core_state(notes->daemon->core)->spec);
    const char *text =
        json_string_value(json_object_get(json_object_get(refusal, "error"), "text"));
    if (text)
        (void)snprintf(found, sizeof(found), "%.*s", (int)strcspn(text, "\n"), text);
    json_decref(refusal);
    if (strcmp(found, notes->outlets) == 0)
        return;
    memcpy(notes->outlets, found, sizeof(found));
    is_news(notes, 1);
}

bool hf_notes_looked(struct hf_notes *notes, const struct hf_driver_reply *reply)
{
    bool news;
    if (hf_uses_looked(notes->uses, reply, &news) || hf_looks_replied(notes->looks, reply, &news) ||
        hf_examined_looked(notes->examined, reply, &news)) {
        if (news)
            is_news(notes, 1);
        return true;
    }
    if (reply->id != LOOK_ID)
        return false;
    notes->looking = false;
    if (reply->status != HF_DRV_OK || !reply->room[0].bytes)
        return true;
    note_room(notes, &notes->own, &reply->room[0]);
    bool ballast = reply->room[1].bytes > 0;
    if (ballast != notes->ballast)
        is_news(notes, 1);
    notes->ballast = ballast;
    return true;
}

/* ---- Failures ---- */

/* Steps by which an instance comes or goes; of the others the core says what follows. */
static bool is_step(uint32_t op)
{
    return op == HF_OP_ACQUIRE || op == HF_OP_MOUNT || op == HF_OP_ADDRESS_UP ||
           op == HF_OP_ENGINE_START || op == HF_OP_ENGINE_STOP || op == HF_OP_UNMOUNT;
}

/* ---- Telling ---- */

static bool has_few_files(const struct hf_driver_room *room)
{
    return room->files_free < room->files / 4;
}

static json_t *room_json(const char *key, const char *path, const struct hf_driver_room *room)
{
    json_t *json = json_pack("{s:o, s:I, s:I}", key, hf_control_text(path), "bytes",
                             (json_int_t)room->bytes, "free", (json_int_t)room->free);
    if (has_few_files(room))
        (void)json_object_update_new(json, json_pack("{s:I, s:I}", "files", (json_int_t)room->files,
                                                     "files_free", (json_int_t)room->files_free));
    return json;
}

/* Of what runs here. low: only where less than a quarter is free. */
static json_t *rooms_json(const struct hf_notes *notes, uint16_t i, bool low)
{
    const struct hf_state *state = hf_core_state(notes->daemon->core);
    const struct hf_instance_spec *spec = &state->spec.instances[i];
    json_t *list = json_array();
    bool here = state->instances[i].owner == hf_core_self(notes->daemon->core);
    for (unsigned d = 0; here && d < spec->disk_count; d++) {
        const struct hf_driver_room *room = &notes->noted[i].rooms[d];
        if (room->bytes && (!low || room->free < room->bytes / 4 || has_few_files(room)))
            (void)json_array_append_new(list, room_json("mount", spec->disks[d].mount, room));
    }
    return list;
}

/* Where the rest of it stands: what the engine said, or what the daemon did, also when the engine
 * did not come to say anything. */
static void log_of(const struct hf_instance_spec *spec, uint32_t op, char *text, size_t room)
{
    const struct hf_engine *kind = hf_engine(spec->engine.type);
    bool engine = op == HF_OP_ENGINE_START || op == HF_OP_ENGINE_STOP;
    (void)snprintf(text, room, "/var/log/holdfast/%s-%s.log", spec->name, kind->word);
    if (engine && kind->is & HF_IS_UNIT)
        (void)snprintf(text, room, "journalctl -u %s", spec->engine.unit);
    else if (!engine || access(text, F_OK) < 0)
        (void)snprintf(text, room, "journalctl -u holdfastd");
}

static void add_failure(const struct hf_instance_spec *spec, const struct failure *failure,
                        json_t *list)
{
    char log[HF_PATH_MAX + HF_NAME_MAX];
    if (!failure->at_ms)
        return;
    log_of(spec, failure->op, log, sizeof(log));
    json_t *json = json_pack("{s:s, s:I, s:i, s:s, s:o, s:s}", "instance", spec->name, "time_ms",
                             (json_int_t)failure->at_ms, "ended", (int)failure->count, "what",
                             failure->what, "text", hf_control_text(failure->text), "log", log);
    (void)json_array_append_new(list, hf_finding_attach(json, "text", failure->finding));
}

static json_t *own_room_json(const struct hf_notes *notes)
{
    json_t *room = room_json("path", notes->dir, &notes->own);
    (void)json_object_set_new(room, "ballast", json_boolean(notes->ballast));
    (void)json_object_set_new(room, "read_only", json_boolean(notes->own.read_only));
    return room;
}

static json_t *notes_json(struct hf_notes *notes, int brief)
{
    const struct hf_spec *spec = &hf_core_state(notes->daemon->core)->spec;
    json_t *rooms = json_object(), *failures = json_array(), *recovery = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!spec->instances[i].name[0])
            continue;
        const struct noted *noted = noted_of(notes, i);
        json_t *room = rooms_json(notes, i, brief > 0);
        if (json_array_size(room) > 0)
            (void)json_object_set(rooms, spec->instances[i].name, room);
        json_decref(room);
        add_failure(&spec->instances[i], &noted->failure, failures);
        if (noted->recovery_ms)
            (void)json_object_set_new(recovery, spec->instances[i].name,
                                      json_integer((json_int_t)noted->recovery_ms));
    }
    return json_pack(
        "{s:I, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "boot_ms",
        (json_int_t)notes->boot_ms, "stops", notes->stops, "room", own_room_json(notes), "rooms",
        rooms, "recovery", recovery, "failures", failures, "uses", hf_uses_json(notes->uses),
        "versions", hf_uses_versions_json(notes->uses), "examined",
        brief > 1 ? json_object() : hf_examined_json(notes->examined), "outlets",
        hf_control_text(notes->outlets), "engines", hf_looks_json(notes->looks, brief));
}

static json_t *conditions_json(struct hf_notes *notes, int brief)
{
    const struct hf_state *state = hf_core_state(notes->daemon->core);
    json_t *all = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_condition *one = &noted_of(notes, i)->condition;
        if (one->text[0] && brief < 2)
            (void)json_object_set_new(all, state->spec.instances[i].name, hf_condition_json(one));
    }
    return all;
}

static void tell(struct hf_notes *notes)
{
    static char data[HF_SAID_MAX];
    size_t length = 0;
    for (int brief = 0; brief < 3 && length == 0; brief++) {
        json_t *json = notes_json(notes, brief);
        (void)json_object_set_new(json, "addresses", hf_addresses_json(notes->daemon->addresses));
        (void)json_object_set_new(json, "patience_ms", json_integer(notes->pause_ms));
        (void)json_object_set_new(json, "patience",
                                  hf_patient_json(notes->daemon->patient, brief > 1));
        if (notes->daemon->watchdog.fd >= 0)
            (void)json_object_set_new(json, "watchdog_s",
                                      json_integer(notes->daemon->watchdog.timeout_s));
        (void)json_object_set_new(json, "conditions", conditions_json(notes, brief));
        (void)json_object_set_new(json, "targets",
                                  hf_targets_json(notes->daemon->targets, brief > 0));
        if (brief < 2)
            (void)json_object_set_new(json, HF_REPLAYS_NOTE,
                                      hf_recovery_replays_json(notes->daemon));
        (void)json_object_set_new(json, "roles", hf_roles_watch_json(notes->daemon->roles));
        (void)json_object_set_new(json, "alerts", json_true()); /* this version knows them */
        (void)json_object_set_new(json, HF_BEATS_NOTE, hf_beats_json(&notes->daemon->beats));
        (void)json_object_set_new(json, HF_HEALTH_NOTE, hf_health_note(notes->daemon, brief > 0));
        (void)json_object_set(json, "unseen", notes->unseen);
        (void)json_object_set(json, "paths", notes->paths.lacking);
        (void)json_object_set(json, "volumes", notes->paths.volumes);
        (void)json_object_set_new(json, "paths_most", json_integer(notes->paths.highest));
        length = json ? hf_said_write(magic, json, data) : 0;
        json_decref(json);
    }
    if (length > 0)
        (void)hf_group_send(notes->daemon->group, data, length);
}

void hf_notes_news(struct hf_notes *notes)
{
    is_news(notes, 1);
}

void hf_notes_stop(struct hf_notes *notes)
{
    notes->stops = true;
    hf_examined_stop(notes->examined);
    tell(notes);
}

bool hf_notes_stops(const struct hf_notes *notes, unsigned node)
{
    return node < HF_NODES_MAX && json_is_true(json_object_get(notes->told[node], "stops"));
}

/* ---- What drivers say ---- */

void hf_notes_replied(struct hf_notes *notes, uint16_t instance,
                      const struct hf_driver_reply *reply)
{
    struct noted *noted = noted_of(notes, instance);
    struct failure *failure = &noted->failure;
    bool started = reply->op == HF_OP_ENGINE_START && !reply->more;
    for (unsigned d = 0; reply->op == HF_OP_DISK_CHECK && d < HF_DRIVER_DISKS_MAX; d++)
        if (reply->room[d].bytes)
            note_room(notes, &noted->rooms[d], &reply->room[d]);
    hf_health_replied(notes->daemon, instance, reply);
    if (reply->op == HF_OP_ENGINE_PROBE && reply->more)
        hf_examined_probed(notes->examined, instance, reply->probe.doubts);
    const struct hf_spec *spec = &hf_core_state(notes->daemon->core)->spec;
    if (hf_condition_note(&noted->condition, spec->instances[instance].health.level, reply))
        is_news(notes, 1);
    if (reply->op == HF_OP_ENGINE_COPIES &&
        hf_figures_note(&notes->figures, hf_core_state(notes->daemon->core), instance, reply,
                        hf_wall_ms()))
        hf_log("%s: replication: %s", noted->name, reply->text[0] ? reply->text : "no problems");
    /* One that is under way, or tried again at once, has not failed. */
    if (!is_step(reply->op) || reply->status == HF_DRV_RECOVERS || reply->status == HF_DRV_NEWER)
        return;
    if (reply->status == HF_DRV_OK) {
        bool mended = failure->at_ms && !failure->count && !reply->more &&
                      (started || failure->op == reply->op);
        if (mended) {
            memset(failure, 0, sizeof(*failure));
            is_news(notes, 1);
        }
        return;
    }
    *failure = (struct failure){
        .at_ms = hf_wall_ms(),
        .op = reply->op,
        .finding = reply->finding,
        .spec = hf_hash_instance_spec(hf_core_state(notes->daemon->core), instance)};
    bool vague = reply->status == HF_DRV_FAILED;
    (void)snprintf(failure->what, sizeof(failure->what), "%s%s%s",
                   hf_driver_op_name((enum hf_driver_op)reply->op), vague ? " " : ": ",
                   hf_driver_status_text((enum hf_driver_status)reply->status));
    (void)snprintf(failure->text, sizeof(failure->text), "%s", reply->text);
    tell(notes); /* before the core does: who waits for the command is told why it failed */
}

/* What failed was another configuration. */
static void forget_corrected(struct hf_notes *notes)
{
    const struct hf_state *state = hf_core_state(notes->daemon->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        struct failure *failure = &noted_of(notes, i)->failure;
        if (!failure->at_ms || failure->count || failure->spec == hf_hash_instance_spec(state, i))
            continue;
        memset(failure, 0, sizeof(*failure));
        is_news(notes, 1);
    }
}

void hf_notes_forgive(struct hf_notes *notes, uint16_t instance)
{
    struct failure *failure = &noted_of(notes, instance)->failure;
    if (!failure->at_ms || failure->count)
        return;
    memset(failure, 0, sizeof(*failure));
    tell(notes);
}

void hf_notes_exited(struct hf_notes *notes, uint16_t instance)
{
    struct failure *failure = &noted_of(notes, instance)->failure;
    uint64_t now_ms = hf_wall_ms();
    uint32_t before = now_ms < failure->at_ms + HF_STATUS_ENDED_MS ? failure->count : 0;
    *failure = (struct failure){.at_ms = now_ms, .op = HF_OP_ENGINE_START, .count = before + 1};
    (void)snprintf(failure->what, sizeof(failure->what), "the server exited unexpectedly");
    is_news(notes, 1);
}

uint8_t hf_notes_disk_used(const struct hf_notes *notes, uint16_t instance)
{
    return hf_uses_hinder(notes->uses, instance);
}

bool hf_notes_unfit(const struct hf_notes *notes, uint16_t instance)
{
    return hf_looks_unfit(notes->looks, instance);
}

void hf_notes_needs(const struct hf_notes *notes, uint16_t instance, char *ret, size_t size)
{
    hf_looks_needs(notes->looks, instance, ret, size);
}

uint16_t hf_notes_data_version(const struct hf_notes *notes, uint16_t instance)
{
    return hf_uses_data_version(notes->uses, instance);
}

static void look_at_patience(struct hf_notes *notes)
{
    uint16_t pause_ms = hf_daemon_pause_ms(notes->daemon);
    if (hf_patient_follow(notes->daemon->patient))
        is_news(notes, 1);
    if (pause_ms != notes->pause_ms)
        is_news(notes, SETTLE_S);
    notes->pause_ms = pause_ms;
}

static void look_at_paths(struct hf_notes *notes)
{
    unsigned highest = notes->paths.highest;
    uint64_t version = hf_core_state(notes->daemon->core)->config_version;
    if (!highest && notes->seconds % PATHS_S != 0 && version == notes->paths_version)
        return;
    notes->paths_version = version;
    if (hf_disk_paths_follow(&notes->paths, &hf_core_state(notes->daemon->core)->spec) ||
        highest != notes->paths.highest)
        is_news(notes, 1);
    const char *deed = hf_disk_paths_deed(&notes->paths);
    if (deed)
        hf_asked_deed(notes->daemon->asked, deed, "", notes->daemon->node.name);
}

bool hf_notes_pathless(const struct hf_notes *notes, const char *device)
{
    return hf_disk_paths_none(&notes->paths, device);
}

void hf_notes_unseen(struct hf_notes *notes, json_t *unseen)
{
    if ((json_object_size(unseen) || json_object_size(notes->unseen)) &&
        !json_equal(unseen, notes->unseen))
        is_news(notes, 1);
    json_decref(notes->unseen);
    notes->unseen = unseen;
}

void hf_notes_follow(struct hf_notes *notes)
{
    hf_figures_follow(&notes->figures, hf_core_state(notes->daemon->core), notes->daemon->group);
    hf_uses_follow(notes->uses);
    hf_examined_follow(notes->examined);
    hf_looks_follow(notes->looks, notes->told);
    forget_corrected(notes);
    look_at_patience(notes);
    look_at_paths(notes);
    if (notes->seconds % LOOK_S == 0)
        look_here(notes);
    if (notes->seconds % RECOVERY_S == 0 || notes->tell_in_s == 1) /* nothing stale is told */
        look_at_recoveries(notes);
    if (notes->seconds++ % RECOVERY_S == 0)
        look_at_outlets(notes);
    if (notes->tell_in_s && --notes->tell_in_s == 0)
        tell(notes);
}

/* ---- What the others told ---- */

bool hf_notes_message(struct hf_notes *notes, unsigned node, const void *data, size_t length)
{
    json_t *json;
    if (!hf_said_read(magic, data, length, &json))
        return hf_figures_hear(&notes->figures, data, length);
    if (node < HF_NODES_MAX && json_is_object(json)) {
        json_decref(notes->told[node]);
        notes->told[node] = json_incref(json);
        hf_past_hear(&notes->daemon->past, hf_core_state(notes->daemon->core), (uint8_t)node, json);
        hf_uses_take_versions(notes->uses, json_object_get(json, "versions"));
    }
    json_decref(json);
    return true;
}

void hf_notes_members(struct hf_notes *notes, uint64_t members)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(notes->members >> n & 1))
            notes->came_s[n] = notes->seconds;
        if (members >> n & 1)
            continue;
        json_decref(notes->told[n]);
        notes->told[n] = NULL;
    }
    notes->members = members;
    hf_figures_members(&notes->figures);
    if (members) /* whoever is new has not heard it */
        is_news(notes, SETTLE_S);
}

bool hf_notes_may_have(const struct hf_notes *notes, unsigned node, const char *part)
{
    if (node >= HF_NODES_MAX || !(notes->daemon->members >> node & 1))
        return false;
    return notes->told[node] ? json_object_get(notes->told[node], part) != NULL
                             : notes->seconds < notes->came_s[node] + NEW_S;
}

json_t *const *hf_notes_told(const struct hf_notes *notes)
{
    return notes->told;
}

const json_t *hf_notes_figures(const struct hf_notes *notes)
{
    return notes->figures.told;
}

struct hf_notes *hf_notes_new(struct hf_daemon *daemon, const char *state_dir)
{
    struct hf_notes *notes = calloc(1, sizeof(*notes));
    if (!notes)
        return NULL;
    notes->daemon = daemon;
    notes->uses = hf_uses_new(daemon);
    notes->examined = hf_examined_new(daemon);
    notes->looks = hf_looks_new(daemon);
    daemon->patient = hf_patient_new(daemon, state_dir);
    if (!notes->uses || !notes->examined || !notes->looks || !daemon->patient) {
        hf_notes_free(notes);
        return NULL;
    }
    notes->boot_ms = hf_wall_ms() - hf_boottime_ms();
    notes->seconds = LOOK_S - SETTLE_S; /* a start needs the workers for what runs here */
    (void)snprintf(notes->dir, sizeof(notes->dir), "%s", state_dir);
    return notes;
}

void hf_notes_free(struct hf_notes *notes)
{
    if (!notes)
        return;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(notes->told[n]);
    hf_disk_paths_end(&notes->paths);
    hf_figures_end(&notes->figures);
    hf_uses_free(notes->uses);
    hf_examined_free(notes->examined);
    hf_looks_free(notes->looks);
    hf_patient_free(notes->daemon->patient);
    json_decref(notes->unseen);
    free(notes);
}
