#include "cli/plan/admit_installed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/pages.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/plan/admit_disks.h"
#include "cli/plan/admit_layout.h"
#include "cli/plan/admit_tried.h"
#include "cli/spec_text.h"
#include "cli/validate/source.h"
#include "config/address.h"
#include "config/config.h"

/* What refuses a file, and what is only told: it may never come to that. */
static const char *const refusing[] = {"engine.installed",
                                       "engine.services",
                                       "storage.checker",
                                       "identity.engine-user",
                                       "quorum.fence-agents",
                                       "storage.local-data",
                                       NULL};
static const char *const told_only[] = {"storage.filesystem", "engine.alike",      "engine.port",
                                        "storage.copy-apart", "engine.copy-login", NULL};

/* A new cluster has a configuration that is no whole file yet: it names nothing. */
static struct hf_spec *parse_or_empty(const char *text, size_t length)
{
    struct hf_spec *spec = hf_config_try_parse(text, length);
    return spec ? spec : hf_pages_calloc(sizeof(*spec));
}

/* The configuration that runs; NULL: none does, or it cannot be had. */
static struct hf_spec *running(void)
{
    struct hf_spec *spec = NULL;
    struct hf_error error = {""};
    json_t *request = json_pack("{s:s}", "verb", "export");
    json_t *reply = NULL;
    if (request && hf_control_call(request, &reply, &error) == 0) {
        const json_t *text = json_object_get(json_object_get(reply, "data"), "text");
        if (json_is_string(text))
            spec = parse_or_empty(json_string_value(text), json_string_length(text));
    }
    json_decref(request);
    json_decref(reply);
    return spec;
}

static bool same_disks(const struct hf_instance_spec *a, const struct hf_instance_spec *b)
{
    if (a->disk_count != b->disk_count)
        return false;
    for (unsigned d = 0; d < a->disk_count; d++) {
        if (a->disks[d].type != b->disks[d].type)
            return false;
    }
    return true;
}

/* Slots differ between the two: owners are compared by name. */
bool hf_admit_new_owner(const struct hf_spec *before, const struct hf_instance_spec *was,
                        const struct hf_spec *after, const struct hf_instance_spec *is)
{
    uint64_t had = hf_spec_possible(before, was), has = hf_spec_possible(after, is);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        uint8_t slot = has >> n & 1 ? hf_spec_find_node(before, after->nodes[n].name) : 0;
        if (has >> n & 1 && (slot == HF_NODE_NONE || !(had >> slot & 1)))
            return true;
    }
    return false;
}

/* Every node needs every agent. */
static bool new_agents(const struct hf_spec *before, const struct hf_spec *after)
{
    for (unsigned f = 0; f < after->cluster.agent_count; f++) {
        bool known = false;
        for (unsigned k = 0; k < before->cluster.agent_count; k++)
            known |= !strcmp(before->cluster.agents[k].program, after->cluster.agents[f].program);
        if (!known)
            return true;
    }
    return false;
}

static bool new_link(const struct hf_spec *before, const struct hf_spec *after)
{
    return hf_spec_public_first(before) && hf_spec_has_private(after);
}

/* Whether a subnet or a virtual IP address is new. An existing mismatch blocks no other change. */
static bool new_addresses(const struct hf_spec *before, const struct hf_spec *after)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *is = &after->instances[i];
        if (!is->name[0] || (!is->address[0] && !is->copies.follows && !is->copies.reader[0]))
            continue;
        uint16_t slot = hf_spec_find_instance(before, is->name);
        if (slot == HF_INSTANCE_NONE || !hf_spec_same_addresses(&before->instances[slot], is) ||
            strcmp(before->instances[slot].copies.reader, is->copies.reader) != 0 ||
            hf_admit_new_owner(before, &before->instances[slot], after, is))
            return true;
    }
    return new_link(before, after) ||
           strcmp(before->cluster.public_subnet, after->cluster.public_subnet) != 0 ||
           strcmp(before->cluster.private_subnet, after->cluster.private_subnet) != 0;
}

static bool archives(const struct hf_spec *spec)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0] && spec->instances[i].ship != HF_SHIP_NO)
            return true;
    return false;
}

static bool new_repository(const struct hf_spec *before, const struct hf_spec *after)
{
    const struct hf_shipping_spec *was = &before->cluster.shipping;
    const struct hf_shipping_spec *is = &after->cluster.shipping;
    return (is->folder[0] || is->key[0]) &&
           ((archives(after) && !archives(before)) || strcmp(was->folder, is->folder) != 0 ||
            strcmp(was->endpoint, is->endpoint) != 0 ||
            strcmp(was->credentials, is->credentials) != 0 || strcmp(was->key, is->key) != 0);
}

static bool names_news(const struct hf_spec *before, const struct hf_spec *after)
{
    if (new_agents(before, after) || hf_admit_new_disks(before, after) ||
        hf_admit_must_try(before, after) || new_addresses(before, after) ||
        new_repository(before, after) ||
        strcmp(before->cluster.shipping.scratch, after->cluster.shipping.scratch) != 0)
        return true;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *is = &after->instances[i];
        uint16_t slot = hf_spec_find_instance(before, is->name);
        const struct hf_instance_spec *was =
            slot == HF_INSTANCE_NONE ? NULL : &before->instances[slot];
        if (!is->name[0])
            continue;
        if (!was || was->engine.type != is->engine.type ||
            was->engine.version != is->engine.version || (is->ship && !was->ship) ||
            strcmp(was->engine.unit, is->engine.unit) != 0 ||
            strcmp(was->engine.bindir, is->engine.bindir) != 0 ||
            strcmp(was->copies.credentials, is->copies.credentials) != 0 ||
            strcmp(was->engine.user, is->engine.user) != 0 || !same_disks(was, is) ||
            memcmp(was->companions, is->companions, sizeof(is->companions)) != 0 ||
            hf_admit_new_owner(before, was, after, is))
            return true;
    }
    return false;
}

/* Of the instance that a finding speaks of, if any. */
static void tell_line(const struct hf_admit_text *file, const struct hf_check *check,
                      const struct hf_seen_about *about)
{
    if (!about->instance[0])
        return;
    const char *key = strstr(check->id, "storage.") ? "disks"
                      : about->companion            ? "companions"
                                                    : "engine";
    unsigned line = hf_config_line(file->text, file->length, about->instance, key);
    if (line)
        (void)fprintf(stderr, "%s:%u: ", file->name, line);
}

static unsigned tell_failures(const struct hf_admit_text *file, const struct hf_outcome *outcome,
                              bool first, unsigned *grave)
{
    unsigned told = 0;
    for (size_t k = 0; k < outcome->n_seen; k++) {
        const struct hf_seen *seen = &outcome->seen[k];
        if (seen->result != HF_RESULT_FAIL)
            continue;
        if (first && !told)
            (void)fprintf(stderr, "holdfast %s: some nodes cannot run this configuration:\n",
                          file->verb);
        (void)fputs("  ", stderr);
        tell_line(file, outcome->check, &seen->about);
        (void)fprintf(stderr, "%s%s%s\n", seen->node, seen->node[0] ? ": " : "", seen->text);
        told++;
        *grave += !seen->about.partial;
    }
    if (told)
        (void)fprintf(stderr, "  %s\n", hf_outcome_advice(outcome));
    return told;
}

/* Runs those checks; all that fails is told. Returns how many of those things would refuse;
 * ret_partly: one of them only leaves an instance fewer nodes. */
static unsigned run_checks(const struct hf_admit_text *file,
                           const struct hf_validate_source *source, const char *const *ids,
                           bool *ret_partly)
{
    size_t count = 0;
    const struct hf_check *all = hf_checks(&count);
    unsigned told = 0, grave = 0;
    for (size_t c = 0; c < count; c++) {
        struct hf_outcome outcome = {0};
        bool meant = false;
        for (size_t k = 0; ids[k]; k++)
            meant |= strcmp(all[c].id, ids[k]) == 0;
        if (meant && hf_check_run(&all[c], &source->input, &outcome) == 0)
            told += tell_failures(file, &outcome, told == 0, &grave);
        hf_outcome_release(&outcome);
    }
    *ret_partly = told > grave;
    return grave;
}

/* A failover may never bring that about. */
static void tell_doubts(const struct hf_admit_text *file, const struct hf_validate_source *source)
{
    size_t count = 0;
    const struct hf_check *all = hf_checks(&count);
    for (size_t c = 0; c < count; c++) {
        struct hf_outcome outcome = {0};
        if ((strcmp(all[c].id, "engine.memory") != 0 && strcmp(all[c].id, "engine.needs") != 0) ||
            hf_check_run(&all[c], &source->input, &outcome) != 0)
            continue;
        for (const struct hf_seen *seen = outcome.seen; seen < outcome.seen + outcome.n_seen;
             seen++)
            if (seen->result == HF_RESULT_WARNING)
                (void)fprintf(stderr, "holdfast %s: warning: %s%s%s\n", file->verb, seen->node,
                              seen->node[0] ? ": " : "", seen->text);
        if (outcome.result == HF_RESULT_WARNING)
            (void)fprintf(stderr, "  %s\n", hf_outcome_advice(&outcome));
        hf_outcome_release(&outcome);
    }
}

/* An outage of an unchanged backup repository must not block other changes. */
static int judge(const struct hf_admit_text *file, const struct hf_validate_source *source,
                 bool repository, bool force, bool *ret_partly)
{
    tell_doubts(file, source);
    /* These commands expect blank disks, so they skip the first check, storage.filesystem. */
    bool formats = strcmp(file->verb, "create") == 0 || strcmp(file->verb, "adopt") == 0;
    (void)run_checks(file, source, formats ? told_only + 1 : told_only, &(bool){false});
    const char *const access[] = {"storage.repository",
                                  force || !archives(source->spec) ? NULL : "storage.backup-write",
                                  NULL};
    if (!run_checks(file, source, refusing, ret_partly) &&
        !(repository && run_checks(file, source, access, &(bool){false})))
        return HF_EXIT_OK;
    (void)fputs("nothing was changed.\n", stderr);
    return HF_EXIT_REFUSED;
}

static bool all_answered(const char *verb, const struct hf_validate_source *source)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (source->spec->nodes[n].name[0] && !source->input.facts[n]) {
            (void)fprintf(stderr,
                          "holdfast %s: cannot add the private network, because the address of %s "
                          "cannot be checked\n"
                          "  Try again when all nodes are up.\n",
                          verb, source->spec->nodes[n].name);
            return false;
        }
    }
    return true;
}

/* An address outside networks.public needs at least one possible owner to report its subnets. */
static bool report_unchecked(const char *verb, const struct hf_validate_input *input,
                             const struct hf_instance_spec *instance, const char *ip)
{
    const char *subnet = input->spec->cluster.public_subnet;
    uint64_t nodes = hf_spec_serving_nodes(input->spec, instance);
    if (!ip[0] || !subnet[0] || hf_subnet_has(subnet, ip) || hf_spec_address_agent(instance, ip))
        return false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (nodes >> n & 1 && json_object_get(input->facts[n], "interfaces"))
            return false;
    (void)fprintf(stderr,
                  "holdfast %s: address %s of %s is not in the public network %s, and no possible "
                  "owner reported its other subnets\n"
                  "  Correct the address, or try again when the nodes respond.\n",
                  verb, ip, instance->name, subnet);
    return true;
}

static bool addresses_fit(const struct hf_admit_text *file, const struct hf_validate_source *source)
{
    static const char *const ids[] = {"network.virtual-network", NULL};
    bool fit = !run_checks(file, source, ids, &(bool){false});
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *is = &source->spec->instances[i];
        if (!is->name[0])
            continue;
        for (unsigned k = 0; hf_spec_address(is, k); k++)
            fit &= !report_unchecked(file->verb, &source->input, is, hf_spec_address(is, k));
        fit &= !report_unchecked(file->verb, &source->input, is, is->copies.reader);
    }
    return fit;
}

static int check_networks(const struct hf_admit_text *file, const struct hf_validate_source *source,
                          bool link, bool force)
{
    static const char *const ids[] = {"network.prefix", NULL};
    static const char *const link_ids[] = {"network.address", "network.address-twice", NULL};
    /* Corosync does not start if it cannot bind a link, so --force does not skip these. */
    if (link &&
        (!all_answered(file->verb, source) || run_checks(file, source, link_ids, &(bool){false}))) {
        (void)fputs("nothing was changed.\n", stderr);
        return HF_EXIT_REFUSED;
    }
    bool fit = addresses_fit(file, source);
    if ((!run_checks(file, source, ids, &(bool){false}) && fit) || force)
        return HF_EXIT_OK;
    (void)fputs("  To skip this check, use --force.\nnothing was changed.\n", stderr);
    return fit ? HF_EXIT_REFUSED : HF_EXIT_FILE;
}

static void tell_missing(const char *verb, const struct hf_validate_source *source)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (source->spec->nodes[n].name[0] && !source->input.facts[n])
            (void)fprintf(stderr, "holdfast %s: cannot check the software and disks on %s: %s\n",
                          verb, source->spec->nodes[n].name, source->input.missing[n]);
    }
}

static int ask_nodes(const struct hf_admit_text *file, const struct hf_spec *before,
                     struct hf_spec *spec, bool force, bool *ret_partly)
{
    const char *verb = file->verb;
    struct hf_validate_source source = {.verb = verb,
                                        .proposed = file->text,
                                        .proposed_length = file->length,
                                        .spec = spec,
                                        .input = {.spec = spec, .configured = true}};
    struct hf_progress progress = hf_progress_begin();
    struct hf_error error = {""};
    int code = HF_EXIT_OK;
    bool asked = hf_validate_ask(&source, &progress, &error);
    hf_progress_end(&progress);
    if (asked) {
        tell_missing(verb, &source);
        code = judge(file, &source, new_repository(before, spec), force, ret_partly);
        if (code == HF_EXIT_OK && new_addresses(before, spec))
            code = check_networks(file, &source, new_link(before, spec), force);
        if (code == HF_EXIT_OK)
            code = hf_admit_disks(verb, before, &source.input, force);
        if (code == HF_EXIT_OK)
            code = hf_admit_tried(file, before, &source.input, force);
        if (code == HF_EXIT_OK && !force)
            code = hf_admit_layout(file, before, spec);
    } else {
        (void)fprintf(stderr,
                      "holdfast %s: cannot check whether the required software is installed: %s\n",
                      verb, error.text);
        if (new_addresses(before, spec))
            code = check_networks(file, &source, new_link(before, spec), force);
    }
    hf_validate_release(&source);
    return code;
}

/* The disk of a new instance is not mounted yet, so its configuration files cannot be checked. */
static void warn_archive_command(const char *verb, const struct hf_spec *before,
                                 const struct hf_spec *after)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *is = &after->instances[i];
        if (!is->name[0] || is->ship != HF_SHIP_FOLDER || is->engine.type != HF_ENGINE_POSTGRESQL)
            continue;
        uint16_t was = hf_spec_find_instance(before, is->name);
        if (was == HF_INSTANCE_NONE && strcmp(verb, "create") == 0) /* its database is new */
            continue;
        if (was == HF_INSTANCE_NONE || before->instances[was].ship != HF_SHIP_FOLDER)
            (void)fprintf(
                stderr,
                "holdfast %s: warning: `backup: true` replaces any archive_command of %s "
                "at its next start. To keep an existing archive, use `backup: commands`.\n",
                verb, is->name);
    }
}

static void warn_key(const char *verb, const struct hf_spec *before, const struct hf_spec *after)
{
    const char *key = after->cluster.shipping.key;
    if (key[0] && strcmp(key, before->cluster.shipping.key) != 0)
        (void)fprintf(
            stderr,
            "holdfast %s: warning: keep a copy of %s outside this cluster, for example in "
            "a password manager. Without it, nobody can restore the backups.\n",
            verb, key);
}

int hf_admit_installed(const char *verb, const char *name, const char *text, size_t length,
                       bool force, bool *ret_partly)
{
    struct hf_spec *after = NULL;
    struct hf_spec *before = running();
    bool parsed = before && hf_spec_as_it_is(verb, name, text, length, &after) == HF_EXIT_OK;
    if (parsed) {
        warn_archive_command(verb, before, after);
        warn_key(verb, before, after);
        hf_spec_print_doubts(verb, before, text, length);
    }
    if (!parsed || !names_news(before, after)) {
        free(before);
        free(after);
        return HF_EXIT_OK;
    }
    const struct hf_admit_text file = {verb, name, text, length};
    int code = ask_nodes(&file, before, after, force, ret_partly); /* takes the latter over */
    free(before);
    return code;
}
