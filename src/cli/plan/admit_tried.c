#include "cli/plan/admit_tried.h"
#include "cli/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/pages.h"
#include "cli/exits.h"
#include "cli/plan/admit_installed.h"
#include "cli/validate/source.h"
#include "config/config.h"

/* ---- What a change touches ---- */

typedef bool changed_fn(const struct hf_instance_spec *was, const struct hf_instance_spec *is);

static bool other_engine(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    return was->engine.type != is->engine.type || was->engine.version != is->engine.version ||
           strcmp(was->engine.data, is->engine.data) != 0 ||
           strcmp(was->engine.unit, is->engine.unit) != 0 ||
           strcmp(was->engine.bindir, is->engine.bindir) != 0 ||
           strcmp(was->engine.user, is->engine.user) != 0;
}

static bool other_settings(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    return other_engine(was, is) || strcmp(was->engine.settings, is->engine.settings) != 0 ||
           strcmp(was->degraded_settings, is->degraded_settings) != 0 ||
           strcmp(was->tls.certificate, is->tls.certificate) != 0 ||
           strcmp(was->tls.key, is->tls.key) != 0 || strcmp(was->tls.ca, is->tls.ca) != 0;
}

/* Checks that are new, or count otherwise than before. */
static bool other_checks(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    bool other =
        was->health.level != is->health.level || was->health.check_count != is->health.check_count;
    for (unsigned c = 0; !other && c < is->health.check_count; c++) {
        const struct hf_check_spec *one = &was->health.checks[c], *two = &is->health.checks[c];
        other = strcmp(one->database, two->database) != 0 || strcmp(one->query, two->query) != 0 ||
                strcmp(one->expect, two->expect) != 0;
    }
    return other && is->health.check_count > 0;
}

static bool other_disks(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    bool other = was->disk_count != is->disk_count;
    for (unsigned d = 0; !other && d < is->disk_count; d++)
        other = was->disks[d].type != is->disks[d].type ||
                strcmp(was->disks[d].options, is->disks[d].options) != 0;
    return other;
}

static bool other_devices(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    bool other = was->disk_count != is->disk_count;
    for (unsigned d = 0; !other && d < is->disk_count; d++)
        other = strcmp(was->disks[d].device, is->disks[d].device) != 0;
    return other;
}

static bool other_layers(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    bool other = other_devices(was, is) || other_disks(was, is);
    for (unsigned d = 0; !other && d < is->disk_count; d++)
        other = strcmp(was->disks[d].key_file, is->disks[d].key_file) != 0;
    return other;
}

static bool other_address(const struct hf_instance_spec *was, const struct hf_instance_spec *is)
{
    return !hf_spec_same_addresses(was, is);
}

/* key: where it stands in the file, below the instance. A new owner has everything to try. */
static const struct tried {
    const char *check, *key;
    changed_fn *changed;
} tried[] = {
    {"engine.version", "engine.version", other_engine},
    {"engine.data-version", "engine.version", other_engine},
    {"engine.settings", "engine.settings", other_settings},
    {"engine.needs", "engine.settings", other_settings},
    {"engine.checks", "health.checks", other_checks},
    {"storage.identity", "disks", other_devices},
    {"storage.layers", "disks", other_layers},
    {"storage.mount-options", "disks", other_disks},
    {"network.virtual-address", "address", other_address},
};
#define TRIED (sizeof(tried) / sizeof(tried[0]))

static const struct hf_instance_spec *find(const struct hf_spec *spec, const char *name)
{
    uint16_t slot = hf_spec_find_instance(spec, name);
    return slot == HF_INSTANCE_NONE ? NULL : &spec->instances[slot];
}

/* An instance of the cluster answers for it as long as it has it. */
static bool was_given(const struct hf_spec *before, const char *address)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (before->instances[i].name[0] && hf_spec_has_address(&before->instances[i], address))
            return true;
    return false;
}

/* Each node tests a replicated instance with the settings of its own member. */
static bool other_merged(const struct hf_spec *before, const struct hf_spec *after,
                         const struct hf_instance_spec *is)
{
    const struct hf_instance_spec *root =
        is->copies.follows ? &after->instances[is->copies.follows - 1] : NULL;
    for (unsigned i = 0; (root || hf_spec_is_group(is)) && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &after->instances[i];
        bool counts = one == root ||
                      (hf_spec_is_member(one) && &after->instances[one->copies.follows - 1] == is);
        const struct hf_instance_spec *was = counts ? find(before, one->name) : NULL;
        if (was && strcmp(was->engine.settings, one->engine.settings) != 0)
            return true;
    }
    return false;
}

static bool touches(const struct tried *one, const struct hf_spec *before,
                    const struct hf_spec *after, const struct hf_instance_spec *is)
{
    const struct hf_instance_spec *was = find(before, is->name);
    bool given = one->changed == other_address;
    for (unsigned k = 0; given && hf_spec_address(is, k); k++)
        given = was_given(before, hf_spec_address(is, k));
    if (given)
        return false;
    if (one->changed == other_checks) /* those of members are run for their instance */
        return !hf_spec_is_member(is) && (was ? other_checks(was, is) : is->health.check_count > 0);
    return !was || one->changed(was, is) ||
           (one->changed == other_settings && other_merged(before, after, is)) ||
           (one->changed != other_address && hf_admit_new_owner(before, was, after, is));
}

bool hf_admit_must_try(const struct hf_spec *before, const struct hf_spec *after)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        for (size_t k = 0; after->instances[i].name[0] && k < TRIED; k++)
            if (touches(&tried[k], before, after, &after->instances[i]))
                return true;
    return false;
}

/* ---- What it comes to ---- */

struct trying {
    const struct hf_admit_text *file;
    const struct hf_spec *before;
    const struct hf_validate_input *input;
    struct hf_spec *alone;         /* the new configuration with one instance at a time */
    struct hf_validate_source now; /* the cluster as it is, asked when something fails */
    bool asked;
    unsigned told;
};

static int run(const struct tried *one, struct hf_validate_input input, struct hf_spec *alone,
               const struct hf_instance_spec *instance, struct hf_outcome *ret)
{
    size_t count = 0;
    const struct hf_check *all = hf_checks(&count);
    json_t *nobody = json_object(); /* who owns a new address? */
    size_t c = 0;
    while (c < count && strcmp(all[c].id, one->check) != 0)
        c++;
    alone->instances[0] = *instance;
    input.spec = alone;
    input.status = nobody;
    int r = c < count ? hf_check_run(&all[c], &input, ret) : -1;
    json_decref(nobody);
    return r;
}

static bool says(const struct hf_outcome *outcome, const struct hf_seen *seen)
{
    for (size_t k = 0; k < outcome->n_seen; k++)
        if (outcome->seen[k].result == HF_RESULT_FAIL &&
            strcmp(outcome->seen[k].node, seen->node) == 0 &&
            strcmp(outcome->seen[k].text, seen->text) == 0)
            return true;
    return false;
}

/* A copy in which no instance is left. */
static struct hf_spec *without_instances(const struct hf_spec *spec)
{
    struct hf_spec *copy = hf_pages_calloc(sizeof(*copy));
    if (copy)
        hf_spec_assign(copy, spec);
    for (unsigned i = 0; copy && i < HF_INSTANCES_MAX; i++)
        copy->instances[i].name[0] = '\0';
    return copy;
}

/* Asks the nodes as things are, once. */
static bool ask_now(struct trying *trying)
{
    struct hf_error error = {""};
    if (!trying->asked) {
        struct hf_progress progress = hf_progress_begin();
        trying->now.spec = without_instances(trying->before);
        if (trying->now.spec) {
            trying->now.input.spec = trying->now.spec;
            trying->now.input.configured = true;
            (void)hf_validate_ask(&trying->now, &progress, &error);
        }
        hf_progress_end(&progress);
    }
    trying->asked = true;
    return trying->now.spec != NULL;
}

static void tell(struct trying *trying, const struct tried *one, const struct hf_seen *seen,
                 const char *instance)
{
    const struct hf_admit_text *file = trying->file;
    char key[HF_PATH_MAX], setting[64] = "";
    const char *about = strstr(seen->text, ": ");
    if (about) /* "instance msgbox: ssl_key_file /etc/..." */
        (void)snprintf(setting, sizeof(setting), "%.*s", (int)strcspn(about + 2, " "), about + 2);
    (void)snprintf(key, sizeof(key), "%s.%s", one->key, setting);
    unsigned line = hf_config_line(file->text, file->length, instance, key);
    if (!trying->told++)
        (void)fprintf(
            stderr,
            "holdfast %s: this configuration failed a test on the nodes that would run it:\n",
            file->verb);
    (void)fprintf(stderr, "  %s:%u: %s%s%s\n", file->name, line, seen->node,
                  seen->node[0] ? ": " : "", seen->text);
}

/* After an upgrade at the other site, a standby needs the new version before it is copied again. */
static bool awaits_recopy(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    const struct hf_instance_spec *root =
        instance->copies.follows ? &spec->instances[instance->copies.follows - 1] : instance;
    json_auto_t *answer = NULL;
    if (!root->copies.site[0] ||
        hf_answer_get(json_pack("{s:s}", "verb", "status"), &answer) != HF_EXIT_OK)
        return false;
    const json_t *found =
        hf_json_named(json_object_get(json_object_get(answer, "data"), "instances"), root->name);
    const json_t *copy = json_object_get(found, "copy");
    return (hf_json_bool(copy, "standby") && !hf_json_is(found, "phase", "online")) ||
           hf_json_is(copy, "role", "kept");
}

/* `adopt` stops the original server, which usually has the instance's port. */
static bool is_original(const struct trying *trying, const struct hf_seen *seen)
{
    return seen->about.port && strcmp(trying->file->verb, "adopt") == 0 &&
           hf_json_is(json_object_get(trying->input->status, "self"), "name", seen->node);
}

static void try_one(struct trying *trying, const struct tried *one,
                    const struct hf_instance_spec *instance)
{
    const struct hf_instance_spec *was = find(trying->before, instance->name);
    struct hf_outcome outcome = {0}, before = {0};
    unsigned told = trying->told;
    if (run(one, *trying->input, trying->alone, instance, &outcome) == 0 &&
        outcome.result == HF_RESULT_FAIL &&
        (strcmp(one->check, "engine.data-version") != 0 ||
         !awaits_recopy(trying->input->spec, instance))) {
        if (was && ask_now(trying))
            (void)run(one, trying->now.input, trying->now.spec, was, &before);
        for (size_t k = 0; k < outcome.n_seen; k++)
            if (outcome.seen[k].result == HF_RESULT_FAIL && !says(&before, &outcome.seen[k]) &&
                !is_original(trying, &outcome.seen[k]))
                tell(trying, one, &outcome.seen[k], instance->name);
    }
    for (size_t k = 0; one->changed == other_checks && k < outcome.n_seen; k++)
        if (outcome.seen[k].result != HF_RESULT_PASS && outcome.seen[k].result != HF_RESULT_FAIL)
            (void)fprintf(stderr, "holdfast %s: %s\n", trying->file->verb, outcome.seen[k].text);
    for (size_t k = 0; strcmp(one->check, "engine.needs") == 0 && k < outcome.n_seen; k++)
        if (outcome.seen[k].result == HF_RESULT_WARNING)
            (void)fprintf(stderr, "holdfast %s: warning: %s: %s\n", trying->file->verb,
                          outcome.seen[k].node, outcome.seen[k].text);
    if (trying->told > told)
        (void)fprintf(stderr, "    %s\n", hf_outcome_advice(&outcome));
    hf_outcome_release(&outcome);
    hf_outcome_release(&before);
}

int hf_admit_tried(const struct hf_admit_text *file, const struct hf_spec *before,
                   const struct hf_validate_input *input, bool force)
{
    const struct hf_spec *after = input->spec;
    struct trying trying = {.file = file, .before = before, .input = input};
    trying.now.verb = file->verb;
    trying.alone = without_instances(after);
    for (unsigned i = 0; trying.alone && i < HF_INSTANCES_MAX; i++)
        for (size_t k = 0; after->instances[i].name[0] && k < TRIED; k++)
            if (touches(&tried[k], before, after, &after->instances[i]))
                try_one(&trying, &tried[k], &after->instances[i]);
    free(trying.alone);
    hf_validate_release(&trying.now);
    if (!trying.told)
        return HF_EXIT_OK;
    (void)fputs(force ? "  Continuing because of --force.\n"
                      : "  To skip this check, use --force.\n"
                        "nothing was changed.\n",
                stderr);
    return force ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
