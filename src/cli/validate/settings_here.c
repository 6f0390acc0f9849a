/*
 * Would the engines take the settings of a new configuration? `apply` asks this before it changes
 * anything: `holdfast inspect settings -` does it, for the drivers need libraries that apply itself
 * does not load.
 *
 * Only instances whose settings differ from those in force are looked at, and what an engine says
 * of the latter as well is no news: a server may know more than its program alone (plugins that
 * were installed in it). A node without that engine says nothing, and validate asks all nodes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/finding_wire.h"
#include "base/json.h"
#include "base/pages.h"
#include "cli/exits.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "cli/validate/source.h"
#include "config/config.h"
#include "config/member_settings.h"

static bool is_as_before(const struct hf_instance_spec *new, const struct hf_instance_spec *old)
{
    return old && old->engine.type == new->engine.type &&
           old->engine.version ==
               new->engine.version &&strcmp(old->engine.settings, new->engine.settings) == 0 &&
           strcmp(old->engine.bindir, new->engine.bindir) == 0 &&
           strcmp(old->degraded_settings, new->degraded_settings) == 0;
}

static bool has(const json_t *list, const json_t *text)
{
    for (size_t k = 0; k < json_array_size(list); k++)
        if (json_equal(json_array_get(list, k), text))
            return true;
    return false;
}

static bool try_one(const struct hf_instance_spec *new, const struct hf_instance_spec *old)
{
    json_t *says = hf_engine_takes(new);
    json_t *said = old ? hf_engine_takes(old) : NULL;
    size_t i = 0;
    json_t *one = NULL;
    const struct hf_engine *engine = hf_engine(new->engine.type);
    bool fine = true;
    json_array_foreach(json_object_get(says, "settings"), i, one)
    {
        struct hf_finding found = hf_finding_get(says, "settings", i);
        if (has(json_object_get(said, "settings"), one))
            continue;
        bool doubt = hf_finding_severity(found.code) == HF_FINDING_IS_WARNING;
        if (doubt)
            (void)fprintf(stderr, "warning: instance %s: %s\n", new->name, found.text);
        else
            (void)fprintf(stderr, "instance %s: %s rejects the settings: %s\n", new->name,
                          engine->name, found.text);
        fine &= doubt;
    }
    if (!fine && engine->advice.settings)
        (void)fprintf(stderr, "  %s\n", engine->advice.settings);
    json_decref(says);
    json_decref(said);
    return fine;
}

/* Replicas without settings of their own are covered by the test of their primary. */
static void merge_overrides(struct hf_spec *spec)
{
    char merged[HF_SETTINGS_MAX];
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *one = &spec->instances[i];
        if (one->name[0] && hf_settings_own(spec, one)[0] && hf_settings_merge(spec, one, merged))
            memcpy(one->engine.settings, merged, strlen(merged) + 1);
        if (one->name[0] && one->copies.follows && !one->engine.bindir[0])
            memcpy(one->engine.bindir, spec->instances[one->copies.follows - 1].engine.bindir,
                   sizeof(one->engine.bindir));
    }
}

int hf_inspect_settings(const char *file)
{
    size_t length = 0;
    int code = HF_EXIT_OK;
    char *text = hf_read_file("inspect", file ? file : "-", &length, "");
    struct hf_spec *spec = text ? hf_config_try_parse(text, length) : NULL;
    free(text);
    if (!spec)
        return HF_EXIT_FILE;
    struct hf_spec *before = hf_spec_of_cluster();
    merge_overrides(before);
    merge_overrides(spec);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *new = &spec->instances[i];
        uint16_t k =
            before && new->name[0] ? hf_spec_find_instance(before, new->name) : HF_INSTANCE_NONE;
        const struct hf_instance_spec *old = k == HF_INSTANCE_NONE ? NULL : &before->instances[k];
        if (new->name[0] && (hf_engine(new->engine.type)->is & HF_IS_DATABASE) &&
            !hf_spec_is_member(new) && !is_as_before(new, old) && !try_one(new, old))
            code = HF_EXIT_CHECK_FAILED;
    }
    if (code == HF_EXIT_OK && !hf_agents_fence(spec))
        code = HF_EXIT_REFUSED;
    free(before);
    free(spec);
    return code;
}
