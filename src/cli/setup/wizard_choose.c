#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/name.h"
#include "cli/answer.h"
#include "cli/setup/wizard.h"
#include "cli/setup/wizard_address.h"
#include "cli/setup/wizard_check.h"
#include "cli/setup/wizard_storage.h"
#include "config/config.h"

/* What a new instance is made from; questions are named INSTANCE.KEY. */
struct making {
    struct hf_ask *ask;
    const struct hf_validate_input *input;
    struct hf_spec *spec;
    struct hf_wizard_storage storage;
    char names[HF_ASK_VALUE_MAX];
    uint64_t passive;
};

/* ---- What is there ---- */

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
};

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

static int ask_instance(struct making *making, struct hf_instance_spec *instance)
{
    hf_wizard_choose_port(making->spec, instance); /* until its address is known */
    int code = hf_wizard_ask_devices(&making->storage, instance);
    if (code == HF_EXIT_OK)
        code = ask_version(making, instance);
    if (code == HF_EXIT_OK)
        code = hf_wizard_ask_paths(&making->storage, instance);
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
    size_t proposed = hf_wizard_show_storage(&making->storage);
    for (size_t d = 0; d < proposed && length < sizeof(fallback) - 16; d++)
        length += (size_t)snprintf(fallback + length, sizeof(fallback) - length, "%spg%zu",
                                   d ? " " : "", d + 1);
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
    return hf_wizard_fits(making->spec, "witness", why, room) &&
           hf_wizard_is_blank(value, why, room);
}

/* Half of an even number is no majority: a witness adds the vote that decides. */
static int ask_witness(struct making *making)
{
    struct hf_cluster_spec *cluster = &making->spec->cluster;
    char value[HF_ASK_VALUE_MAX];
    int nodes = __builtin_popcountll(hf_spec_nodes(making->spec));
    if (nodes % 2 || cluster->witness_disk[0] || cluster->witness_host[0])
        return HF_EXIT_OK;
    if (!making->storage.witness && nodes == 2)
        (void)printf("No small free disk was found for a witness. Without a witness, a two-node "
                     "cluster cannot tolerate a node failure.\n");
    int code = hf_ask(making->ask,
                      &(struct hf_ask_question){
                          .name = "witness",
                          .text = "Witness disk for the tie-breaking quorum vote (- for none)",
                          .fallback = making->storage.witness ? making->storage.witness : "",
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
        code = hf_wizard_find_storage(ask, input, spec, &making->storage);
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
    if (making)
        hf_disks_free(making->storage.disks, making->storage.count);
    free(making);
    return code;
}
