/* engine_kinds.c - tracks the engine types that each node supports. A daemon exits if the
 * configuration has a type that it lacks, so `apply` refuses a type until all nodes have it. */
#include "daemon/modules/engine_kinds/engine_kinds.h"

#include "base/engine.h"
#include "daemon/words/reply.h"

#define BASE_KINDS 4u /* supported by a version that does not report */

struct hf_kinds {
    struct hf_host *host;
    uint64_t members;
    uint8_t supported[HF_NODES_MAX]; /* number of types; 0 = not reported */
};

static void on_members(struct hf_host *host)
{
    struct hf_kinds *kinds = HF_STATE(host, engine_kinds);
    uint64_t joined = host->members & ~kinds->members;
    kinds->members = host->members;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (joined >> n & 1)
            kinds->supported[n] = 0;
    if (joined)
        (void)hf_message_send(host, &hf_engine_kinds_module,
                              json_pack("{s:i}", "kinds", (int)HF_ENGINE_KINDS));
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct hf_kinds *kinds = HF_STATE(host, engine_kinds);
    json_int_t count = hf_json_int(json, "kinds");
    if (count > 0 && count <= UINT8_MAX)
        kinds->supported[node] = (uint8_t)count;
}

/* The instance with the newest engine type, or NULL. */
static const struct hf_instance_spec *newest(const struct hf_spec *spec)
{
    const struct hf_instance_spec *found = NULL;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (one->name[0] && (!found || one->engine.type > found->engine.type))
            found = one;
    }
    return found;
}

/* If the current configuration has an equally new type, no older daemon is running. */
json_t *hf_kinds_refuse(struct hf_host *host, const struct hf_spec *from, const struct hf_spec *to,
                        uint8_t self, bool force)
{
    struct hf_kinds *kinds = HF_STATE(host, engine_kinds);
    const struct hf_instance_spec *had = newest(from), *has = newest(to);
    if (!has || has->engine.type < BASE_KINDS || (had && had->engine.type >= has->engine.type))
        return NULL;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        bool up = kinds->members >> n & 1;
        if (n == self || !from->nodes[n].name[0] || kinds->supported[n] > has->engine.type ||
            (!up && force))
            continue;
        return hf_control_errorf(
            "bad-file", NULL,
            "instance %s: %s %s engine type %s, so holdfastd would exit on that node.\n"
            "  %s",
            has->name, from->nodes[n].name,
            up ? "runs an older version that does not support"
               : "is down and might run a version that does not support",
            hf_engine(has->engine.type)->word,
            up ? "Upgrade Holdfast on all nodes first."
               : "Apply the file when the node is up. Use --force only if the node has this "
                 "version or will be upgraded before it starts.");
    }
    return NULL;
}

const struct hf_module hf_engine_kinds_module = {
    .size = sizeof(struct hf_kinds),
    .tag = "HFSE",
    .disconnected = on_members,
    .members = on_members,
    .message = on_message,
};
