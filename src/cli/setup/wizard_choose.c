#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/name.h"
#include "cli/answer.h"
#include "cli/setup/disks.h"
#include "cli/setup/wizard.h"
#include "cli/setup/wizard_address.h"
#include "cli/setup/wizard_check.h"
#include "config/config.h"

/* Nobody keeps a database on less; what is as small is there to be the witness. */
#define DATABASE_BYTES (INT64_C(256) << 20)
#define UNASKED "/unasked" /* until the question for the mount point */
/* Nobody is led to make a file system over data. */
#define PREPARE                                                                                    \
    "if the disk is empty, first create a file system and a database on it "                       \
    "(docs/how-to/postgresql.md)"

/* What a new instance is made from; questions are named INSTANCE.KEY. */
struct making {
    struct hf_ask *ask;
    const struct hf_validate_input *input;
    struct hf_spec *spec;
    const char *disks[HF_INSTANCES_MAX]; /* free ones that every node sees, with a file system */
    size_t disk_count;
    const char *bare; /* such a one without, and how many there are */
    size_t bare_count;
    const char *small; /* a free one that every node sees; NULL = none */
    char names[HF_ASK_VALUE_MAX];
    uint64_t passive;
};

/* ---- What is there ---- */

static bool is_small(const struct hf_found_disk *disk)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (disk->on[n])
            return hf_json_int(disk->on[n], "bytes") < DATABASE_BYTES;
    }
    return false;
}

static void take_disk(struct making *making, const char *device)
{
    char type[32];
    if (hf_wizard_filesystem(device, type, sizeof(type)) && !hf_wizard_mounts(type)) {
        making->bare = making->bare_count++ ? making->bare : device;
        return;
    }
    making->disks[making->disk_count++] = device; /* stands in the facts */
}

static int find_disks(struct making *making)
{
    size_t count = 0;
    struct hf_found_disk *list = hf_disks_find(making->input, &count);
    uint64_t all = hf_spec_nodes(making->spec);
    if (count && !list)
        return HF_EXIT_REFUSED;
    for (size_t d = 0; d < count && making->disk_count < HF_INSTANCES_MAX; d++) {
        const struct hf_found_disk *disk = &list[d];
        bool used =
            disk->witness || disk->instance != HF_INSTANCE_NONE || hf_found_disk_partitioned(disk);
        if (used || !disk->device || disk->unlike || (all & ~disk->seen) ||
            __builtin_popcountll(all) < 2)
            continue;
        if (is_small(disk))
            making->small = making->small ? making->small : disk->device;
        else
            take_disk(making, disk->device);
    }
    free(list);
    return HF_EXIT_OK;
}

/* The newest major version of PostgreSQL that every node has; 0 = none. */
static int common_version(const struct hf_validate_input *input)
{
    for (int version = 40; version > 8; version--) {
        bool all = true;
        for (unsigned n = 0; n < HF_NODES_MAX && all; n++) {
            size_t k = 0;
            json_t *engine = NULL;
            bool here = !input->facts[n];
            json_array_foreach(
                json_object_get(json_object_get(input->facts[n], "engines"), "postgresql"), k,
                engine) here |= hf_json_int(engine, "major") == version;
            all = here;
        }
        if (all)
            return version;
    }
    return 0;
}

/* ---- Questions ---- */

/* An answer about an instance, tried in the specification before it is taken. */
struct answer {
    const struct making *making;
    struct hf_instance_spec *instance;
    char *field;
    size_t room;
};

/* What was not asked yet is put so that nothing can be wrong with it. */
static void follow(const struct answer *answer)
{
    struct hf_instance_spec *instance = answer->instance;
    if (answer->field == instance->disks[0].mount)
        (void)snprintf(instance->engine.data, HF_PATH_MAX, "%.*s/data", (int)HF_PATH_MAX - 6,
                       instance->disks[0].mount);
}

static bool is_prepared(struct hf_disk_spec *disk, char *why, size_t room)
{
    char type[32];
    if (!hf_wizard_filesystem(disk->device, type, sizeof(type)))
        return true; /* it cannot be told from here */
    disk->type = strcmp(type, "xfs") == 0 ? HF_FS_XFS : HF_FS_EXT4;
    if (type[0])
        (void)snprintf(why, room, "the disk contains %s, not ext4 or xfs: choose another disk",
                       type);
    else
        (void)snprintf(why, room, "the disk has no file system: " PREPARE);
    return hf_wizard_mounts(type);
}

static bool fits(void *user, const char *value, char *why, size_t room)
{
    const struct answer *answer = user;
    if (strlen(value) >= answer->room) {
        (void)snprintf(why, room, "the value is longer than %zu bytes", answer->room - 1);
        return false;
    }
    (void)snprintf(answer->field, answer->room, "%s", value);
    follow(answer);
    return hf_wizard_fits(answer->making->spec, answer->instance->name, why, room) &&
           (answer->field != answer->instance->disks[0].device ||
            is_prepared(&answer->instance->disks[0], why, room));
}

static int ask_of(struct making *making, struct hf_instance_spec *instance, const char *key,
                  const char *text, const char *fallback, char *ret, size_t room)
{
    char name[96], question[200], value[HF_ASK_VALUE_MAX];
    struct answer answer = {making, instance, ret, room};
    (void)snprintf(name, sizeof(name), "%.63s.%s", instance->name, key);
    (void)snprintf(question, sizeof(question), "%.63s: %s", instance->name, text);
    return hf_ask(
        making->ask,
        &(struct hf_ask_question){
            .name = name, .text = question, .fallback = fallback, .check = fits, .user = &answer},
        value);
}

static bool is_version(void *user, const char *value, char *why, size_t room)
{
    struct answer *answer = user;
    if (strlen(value) > 3 || value[strspn(value, "0123456789")]) {
        (void)snprintf(why, room, "the major version must be an integer, such as 15");
        return false;
    }
    answer->instance->engine.version = (uint16_t)strtol(value, NULL, 10);
    return hf_wizard_fits(answer->making->spec, answer->instance->name, why, room);
}

static int ask_version(struct making *making, struct hf_instance_spec *instance)
{
    char name[96], question[200], fallback[16] = "", value[HF_ASK_VALUE_MAX];
    struct answer answer = {.making = making, .instance = instance};
    int found = common_version(making->input);
    if (found)
        (void)snprintf(fallback, sizeof(fallback), "%d", found);
    (void)snprintf(name, sizeof(name), "%.63s.version", instance->name);
    (void)snprintf(question, sizeof(question), "%.63s: major version of PostgreSQL",
                   instance->name);
    return hf_ask(making->ask,
                  &(struct hf_ask_question){.name = name,
                                            .text = question,
                                            .fallback = fallback,
                                            .check = is_version,
                                            .user = &answer},
                  value);
}

static int ask_engine(struct making *making, struct hf_instance_spec *instance)
{
    char mount[HF_PATH_MAX], data[HF_PATH_MAX];
    int code = ask_version(making, instance);
    (void)snprintf(mount, sizeof(mount), "/srv/%.63s", instance->name);
    if (code == HF_EXIT_OK)
        code = ask_of(making, instance, "mount", "mount point", mount, instance->disks[0].mount,
                      HF_PATH_MAX);
    (void)snprintf(data, sizeof(data), "%s", instance->engine.data);
    return code != HF_EXIT_OK ? code
                              : ask_of(making, instance, "data", "data directory", data,
                                       instance->engine.data, HF_PATH_MAX);
}

/* The first that no instance has: another one may have been typed than was proposed. */
static const char *next_disk(const struct making *making)
{
    for (size_t d = 0; d < making->disk_count; d++) {
        bool taken = strcmp(making->disks[d], making->spec->cluster.witness_disk) == 0;
        for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
            taken |= strcmp(making->disks[d], making->spec->instances[i].disks[0].device) == 0;
        if (!taken)
            return making->disks[d];
    }
    return "";
}

static int ask_instance(struct making *making, struct hf_instance_spec *instance)
{
    char disk[HF_PATH_MAX], name[HF_NAME_MAX];
    (void)snprintf(name, sizeof(name), "%s", instance->name);
    (void)snprintf(disk, sizeof(disk), "%s", next_disk(making));
    instance->disk_count = 1;
    hf_wizard_choose_port(making->spec, instance); /* until its address is known */
    (void)snprintf(instance->disks[0].mount, HF_PATH_MAX, UNASKED "/%s", name);
    (void)snprintf(instance->engine.data, HF_PATH_MAX, UNASKED "/%s/data", name);
    int code = ask_of(making, instance, "disk", "shared disk", disk, instance->disks[0].device,
                      HF_PATH_MAX);
    if (code == HF_EXIT_OK)
        code = ask_engine(making, instance);
    return code == HF_EXIT_OK
               ? hf_wizard_ask_address(making->ask, making->input, making->spec, instance)
               : code;
}

static int add_instance(struct making *making, const char *name)
{
    uint16_t slot = 0;
    if (hf_spec_find_instance(making->spec, name) != HF_INSTANCE_NONE)
        return HF_EXIT_OK; /* it is there already, and stays as it is */
    while (slot < HF_INSTANCES_MAX && making->spec->instances[slot].name[0])
        slot++;
    if (slot == HF_INSTANCES_MAX || strlen(name) >= HF_NAME_MAX) {
        (void)fprintf(stderr,
                      "cannot add %s: the name is too long, or the cluster has the maximum number "
                      "of instances\n"
                      "nothing was changed.\n",
                      name);
        return HF_EXIT_FILE;
    }
    struct hf_instance_spec *instance = &making->spec->instances[slot];
    hf_instance_spec_init(instance);
    (void)snprintf(instance->name, HF_NAME_MAX, "%s", name);
    return ask_instance(making, instance);
}

static int ask_names(struct making *making)
{
    char fallback[HF_ASK_VALUE_MAX] = "";
    size_t length = 0;
    for (size_t d = 0; d < making->disk_count && length < sizeof(fallback) - 16; d++)
        length += (size_t)snprintf(fallback + length, sizeof(fallback) - length, "%spg%zu",
                                   d ? " " : "", d + 1);
    (void)printf("%zu free disk%s visible on all nodes%s\n", making->disk_count,
                 making->disk_count == 1 ? " is" : "s are",
                 making->disk_count ? ". Each database instance needs its own disk." : ".");
    if (making->bare_count)
        (void)printf("Other disks that have no ext4 or XFS file system and cannot be used yet: %zu "
                     "(including %s).\n"
                     "  " PREPARE ".\n",
                     making->bare_count, making->bare);
    return hf_ask(
        making->ask,
        &(struct hf_ask_question){
            .name = "instances",
            .text = "Names of the new database instances (separated by spaces; - for none)",
            .fallback = fallback,
            .optional = true,
            .check = hf_wizard_are_names},
        making->names);
}

static bool is_witness(void *user, const char *value, char *why, size_t room)
{
    struct making *making = user;
    char *disk = making->spec->cluster.witness_disk;
    if (strlen(value) >= sizeof(making->spec->cluster.witness_disk)) {
        (void)snprintf(why, room, "the path is too long");
        return false;
    }
    (void)snprintf(disk, sizeof(making->spec->cluster.witness_disk), "%s", value);
    return hf_wizard_fits(making->spec, "witness", why, room);
}

/* Half of an even number is no majority: a witness adds the vote that decides. */
static int ask_witness(struct making *making)
{
    struct hf_cluster_spec *cluster = &making->spec->cluster;
    char value[HF_ASK_VALUE_MAX];
    int nodes = __builtin_popcountll(hf_spec_nodes(making->spec));
    if (nodes % 2 || cluster->witness_disk[0] || cluster->witness_host[0])
        return HF_EXIT_OK;
    if (!making->small && nodes == 2)
        (void)printf("No small free disk was found for a witness. Without a witness, a two-node "
                     "cluster cannot tolerate a node failure.\n");
    int code = hf_ask(making->ask,
                      &(struct hf_ask_question){
                          .name = "witness",
                          .text = "Witness disk for the tie-breaking quorum vote (- for none)",
                          .fallback = making->small ? making->small : "",
                          .optional = true,
                          .check = is_witness,
                          .user = making},
                      value);
    if (code == HF_EXIT_OK && !value[0])
        cluster->witness_disk[0] = '\0'; /* none, after one that would not do */
    return code;
}

/* ---- Who runs what ---- */

static bool are_nodes(void *user, const char *value, char *why, size_t room)
{
    const struct making *making = user;
    char names[HF_ASK_VALUE_MAX];
    uint64_t left = hf_spec_nodes(making->spec);
    (void)snprintf(names, sizeof(names), "%s", value);
    char *rest = NULL;
    for (char *at = strtok_r(names, " ,", &rest); at; at = strtok_r(NULL, " ,", &rest)) {
        uint8_t node = hf_spec_find_node(making->spec, at);
        (void)snprintf(why, room, "unknown node %.63s", at);
        if (node == HF_NODE_NONE)
            return false;
        left &= ~(1ull << node);
    }
    (void)snprintf(why, room, "at least one node must be active");
    return left != 0;
}

/* With three nodes and more the last one is kept free: whatever fails has room then. */
static int ask_passive(struct making *making)
{
    struct hf_spec *spec = making->spec;
    char fallback[HF_ASK_VALUE_MAX] = "", value[HF_ASK_VALUE_MAX];
    const char *last = "";
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        last = spec->nodes[n].name[0] ? spec->nodes[n].name : last;
        if (spec->nodes[n].name[0] && spec->nodes[n].role == HF_ROLE_PASSIVE)
            (void)snprintf(fallback + strlen(fallback), sizeof(fallback) - strlen(fallback), "%s%s",
                           fallback[0] ? " " : "", spec->nodes[n].name);
    }
    if (!fallback[0] && __builtin_popcountll(hf_spec_nodes(spec)) > 2)
        (void)snprintf(fallback, sizeof(fallback), "%s", last);
    struct hf_ask_question question = {.name = "passive",
                                       .text = "Passive nodes, reserved for failover (- for none)",
                                       .fallback = fallback,
                                       .optional = true,
                                       .check = are_nodes,
                                       .user = making};
    int code = hf_ask(making->ask, &question, value);
    char *rest = NULL;
    for (char *at = strtok_r(value, " ,", &rest); at && code == HF_EXIT_OK;
         at = strtok_r(NULL, " ,", &rest))
        making->passive |= 1ull << hf_spec_find_node(spec, at);
    for (unsigned n = 0; n < HF_NODES_MAX && code == HF_EXIT_OK; n++) {
        if (spec->nodes[n].name[0])
            spec->nodes[n].role = making->passive >> n & 1 ? HF_ROLE_PASSIVE : HF_ROLE_ACTIVE;
    }
    return code;
}

/* The active nodes take turns; the next in line are those that are kept free, then the others. */
static void prefer(const struct making *making, struct hf_instance_spec *instance, unsigned turn)
{
    uint64_t active = hf_spec_nodes(making->spec) & ~making->passive;
    unsigned home = turn % (unsigned)__builtin_popcountll(active);
    for (; home; home--)
        active &= active - 1;
    instance->preferred[instance->preferred_count++] = (uint8_t)__builtin_ctzll(active);
    for (uint64_t rest = making->passive; rest; rest &= rest - 1)
        instance->preferred[instance->preferred_count++] = (uint8_t)__builtin_ctzll(rest);
}

static void prefer_all(struct making *making, const struct hf_spec *before)
{
    unsigned turn = 0;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *instance = &making->spec->instances[i];
        if (!instance->name[0])
            continue;
        if (hf_spec_find_instance(before, instance->name) == HF_INSTANCE_NONE)
            prefer(making, instance, turn);
        turn++;
    }
}

int hf_wizard_choose(struct hf_ask *ask, const struct hf_validate_input *input,
                     struct hf_spec *spec)
{
    struct making *making = calloc(1, sizeof(*making));
    int code = making ? HF_EXIT_OK : HF_EXIT_REFUSED;
    if (making) {
        *making = (struct making){.ask = ask, .input = input, .spec = spec};
        code = find_disks(making);
    }
    if (code == HF_EXIT_OK)
        code = ask_witness(making);
    if (code == HF_EXIT_OK)
        code = ask_names(making);
    char *rest = NULL;
    for (char *at = making ? strtok_r(making->names, " ,", &rest) : NULL; at && code == HF_EXIT_OK;
         at = strtok_r(NULL, " ,", &rest))
        code = add_instance(making, at);
    if (code == HF_EXIT_OK)
        code = ask_passive(making);
    if (code == HF_EXIT_OK)
        prefer_all(making, input->spec);
    free(making);
    return code;
}
