/* Whether the new definition lacks something is for admit_installed.c and admit_disks.c to find. */
#include "cli/plan/admit_lacks.h"

#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/exits.h"
#include "cli/spec_text.h"
#include "core/reason.h"

static bool same_disks(const struct hf_instance_spec *a, const struct hf_instance_spec *b)
{
    for (unsigned d = 0; a->disk_count == b->disk_count && d < a->disk_count; d++)
        if (strcmp(a->disks[d].device, b->disks[d].device) != 0 ||
            strcmp(a->disks[d].mount, b->disks[d].mount) != 0)
            return false;
    return a->disk_count == b->disk_count;
}

/* The data may be what says the version. */
static bool same_server(const struct hf_engine_spec *a, const struct hf_engine_spec *b)
{
    return a->type == b->type && a->version == b->version && strcmp(a->unit, b->unit) == 0 &&
           (a->version || strcmp(a->data, b->data) == 0);
}

static bool same_start(const struct hf_instance_spec *a, const struct hf_instance_spec *b)
{
    const struct hf_engine_spec *x = &a->engine, *y = &b->engine;
    return same_disks(a, b) && same_server(x, y) && x->port == y->port &&
           strcmp(x->data, y->data) == 0 && strcmp(x->user, y->user) == 0 &&
           strcmp(x->settings, y->settings) == 0 && strcmp(a->address, b->address) == 0;
}

static bool still_holds(const json_t *lack, const struct hf_instance_spec *was,
                        const struct hf_instance_spec *will)
{
    const char *code = hf_json_text(json_object_get(lack, "reason"), "code");
    if (strcmp(code, hf_reason_word(HF_REASON_NODE_NO_SERVER)) == 0)
        return same_server(&was->engine, &will->engine);
    if (strcmp(code, hf_reason_word(HF_REASON_NODE_UNFIT)) == 0)
        return same_start(was, will);
    return same_disks(was, will);
}

static void forget(const struct hf_spec *was, const struct hf_spec *will, json_t *instance)
{
    const char *name = hf_json_text(instance, "name");
    uint16_t i = hf_spec_find_instance(was, name), j = hf_spec_find_instance(will, name);
    json_t *lacks = json_object_get(instance, "could_not");
    if (i == HF_INSTANCE_NONE || j == HF_INSTANCE_NONE)
        return;
    for (size_t k = json_array_size(lacks); k-- > 0;)
        if (!still_holds(json_array_get(lacks, k), &was->instances[i], &will->instances[j]))
            (void)json_array_remove(lacks, k);
}

void hf_admit_forget_lacks(const char *in_force, const struct hf_admit_action *action,
                           json_t *status)
{
    struct hf_spec *was = NULL, *will = NULL;
    size_t k = 0;
    json_t *one = NULL;
    if (hf_spec_in_force(action->verb, in_force, &was) == HF_EXIT_OK &&
        hf_spec_as_it_is(action->verb, action->name, action->text, action->length, &will) ==
            HF_EXIT_OK)
        json_array_foreach(json_object_get(status, "instances"), k, one) forget(was, will, one);
    free(was);
    free(will);
}
