/*
 * holdfast upgrade-check: before each node's turn in a rolling upgrade. Can it be taken out now,
 * what would move where, which versions run side by side, and what is the next thing to do? Reads
 * only.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/plan/source.h"
#include "cli/plan/words.h"
#include "cli/verbs.h"

#define VERB "upgrade-check"

struct looking {
    const char *name;
    const json_t *data, *node; /* of status */
    struct hf_plan_input *input;
    struct hf_plan *plan; /* with the node drained */
    json_t *checks, *moves;
    bool safe;
};

__attribute__((format(printf, 4, 5))) static void note(struct looking *look, const char *id,
                                                       bool good, const char *format, ...)
{
    char text[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    look->safe &= good;
    (void)json_array_append_new(look->checks,
                                json_pack("{s:s, s:b, s:s}", "id", id, "good", good, "text", text));
}

static bool is_up(const json_t *node)
{
    return hf_json_is(node, "state", "up");
}

/* ---- The checks ---- */

static void check_quorum(struct looking *look)
{
    const json_t *cluster = json_object_get(look->data, "cluster");
    int64_t left = hf_json_int(cluster, "votes") - (is_up(look->node) ? 1 : 0);
    int64_t needed = hf_json_int(cluster, "expected") / 2 + 1;
    note(look, "quorum", hf_json_bool(cluster, "quorate") && left >= needed,
         "without %s, the cluster has %lld of %lld votes; quorum requires %lld", look->name,
         (long long)left, (long long)hf_json_int(cluster, "expected"), (long long)needed);
}

static void check_others(struct looking *look)
{
    size_t i = 0;
    json_t *node = NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    json_array_foreach(json_object_get(look->data, "nodes"), i, node)
    {
        bool whole =
            is_up(node) && !hf_json_bool(node, "drained") && !hf_json_bool(node, "quarantined");
        if (node != look->node && !whole)
            hf_strbuf_addf(&out, "%s%s", out.length ? ", " : "", hf_json_text(node, "name"));
    }
    if (out.length)
        note(look, "others", false, "upgrade one node at a time: %s %s not in service", out.data,
             strchr(out.data, ',') ? "are" : "is");
    else
        note(look, "others", true, "all other nodes are in service");
}

static void check_settled(struct looking *look)
{
    size_t i = 0;
    json_t *instance = NULL;
    unsigned moving = 0;
    json_array_foreach(json_object_get(look->data, "instances"), i, instance)
    {
        bool online = hf_json_is(instance, "phase", "online");
        if (!hf_json_bool(instance, "wanted") || online)
            continue;
        moving++;
        note(look, "instances", false, "%s is %s; resolve this first (holdfast why %s)",
             hf_json_text(instance, "name"), hf_json_text(instance, "phase"),
             hf_json_text(instance, "name"));
    }
    if (!moving)
        note(look, "instances", true, "every instance is online");
}

static void check_ties(struct looking *look)
{
    size_t i = 0;
    const json_t *warning = NULL;
    json_array_foreach(json_object_get(look->data, "warnings"), i, warning)
    {
        if (hf_plan_is_tie(warning) && hf_json_is(warning, "node", look->name))
            note(look, "instances", false, "%s", hf_json_text(warning, "text"));
    }
}

static void check_places(struct looking *look)
{
    const struct hf_plan_case *now = &look->plan->cases[0];
    int self = hf_plan_find_node(look->input, look->name);
    for (unsigned i = 0; i < look->input->n_instances; i++) {
        const struct hf_plan_instance *instance = &look->input->instances[i];
        if (instance->now != self || now->place[i] < 0)
            continue;
        (void)json_array_append_new(look->moves,
                                    json_pack("{s:s, s:s}", "instance", instance->name, "to",
                                              look->input->nodes[now->place[i]].name));
    }
    for (unsigned k = 0; k < now->n_left_out; k++)
        note(look, "places", false,
             now->proved ? "%s cannot run on any node without %s; run holdfast plan for suggestions"
                         : "no node was found for %s without %s, but the placement search stopped "
                           "early and may have missed one",
             look->input->instances[now->left_out[k].instance].name, look->name);
    if (!now->n_left_out)
        note(look, "places", true, "all instances can run without %s%s", look->name,
             now->crowded
                 ? ", but may be slow because their measured demand exceeds the remaining capacity"
                 : "");
}

static int64_t newest_spoken(const struct looking *look)
{
    size_t i = 0;
    json_t *node = NULL;
    int64_t newest = 1;
    json_array_foreach(json_object_get(look->data, "nodes"), i, node)
    {
        int64_t speaks = hf_json_int(node, "speaks");
        newest = speaks > newest ? speaks : newest;
    }
    return newest;
}

/* Side by side they all use the oldest one's format; whoever is behind is not finished. */
static void check_formats(struct looking *look, struct hf_strbuf *older)
{
    size_t i = 0;
    json_t *node = NULL;
    int64_t newest = newest_spoken(look);
    int64_t used = hf_json_int(json_object_get(look->data, "cluster"), "format");
    json_array_foreach(json_object_get(look->data, "nodes"), i, node)
    {
        if (hf_json_int(node, "speaks") < newest)
            hf_strbuf_addf(older, "%s%s", older->length ? ", " : "", hf_json_text(node, "name"));
    }
    if (older->length)
        note(look, "formats", true,
             "the cluster uses protocol format %lld and will switch to %lld after these nodes are "
             "upgraded: %s",
             (long long)used, (long long)newest, older->data);
    else
        note(look, "formats", true, "all nodes support protocol format %lld", (long long)newest);
}

/* ---- What to do ---- */

static void next_step(const struct looking *look, const char *older, struct hf_strbuf *out)
{
    bool carries = json_array_size(json_object_get(look->node, "instances")) > 0 ||
                   json_array_size(json_object_get(look->node, "replicas")) > 0;
    bool drained = hf_json_bool(look->node, "drained");
    bool done = older[0] && hf_json_int(look->node, "speaks") == newest_spoken(look);
    if (drained && !carries && !done)
        hf_strbuf_addf(out,
                       "install the new version on %s and run systemctl restart holdfastd there, "
                       "unless you already have; then holdfast resume %s",
                       look->name, look->name);
    else if (drained && done)
        hf_strbuf_addf(out, "holdfast resume %s", look->name);
    else if (!look->safe)
        hf_strbuf_addf(out, "fix the problems marked with !, then holdfast " VERB " %s",
                       look->name);
    else if (done)
        hf_strbuf_addf(out, "%s is already upgraded; continue with holdfast " VERB " %.*s",
                       look->name, (int)strcspn(older, ","), older);
    else
        hf_strbuf_addf(out, "holdfast drain %s, then holdfast " VERB " %s", look->name, look->name);
}

static int tell(const struct looking *look, const char *next)
{
    size_t i = 0;
    json_t *one = NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "%s %s be taken out of service now\n", look->name,
                   look->safe ? "can" : "should not");
    json_array_foreach(look->checks, i, one) hf_strbuf_addf(
        &out, "  %s %s\n", hf_json_bool(one, "good") ? " " : "!", hf_json_text(one, "text"));
    json_array_foreach(look->moves, i, one) hf_strbuf_addf(
        &out, "    %s would move to %s\n", hf_json_text(one, "instance"), hf_json_text(one, "to"));
    hf_strbuf_addf(&out, "next: %s\n", next);
    return hf_answer_print(&out);
}

static int answer(struct looking *look, bool json)
{
    struct hf_strbuf HF_STRBUF_CLEANUP older;
    struct hf_strbuf HF_STRBUF_CLEANUP next;
    hf_strbuf_init(&older);
    hf_strbuf_init(&next);
    check_quorum(look);
    check_others(look);
    check_settled(look);
    check_ties(look);
    check_places(look);
    check_formats(look, &older);
    next_step(look, older.data, &next);
    int code = HF_EXIT_OK;
    if (json) {
        json_t *reply =
            json_pack("{s:{s:s, s:b, s:O, s:O, s:s}}", "data", "node", look->name, "safe",
                      look->safe, "checks", look->checks, "moves", look->moves, "next", next.data);
        code = hf_answer_print_json(reply);
        json_decref(reply);
    } else {
        code = tell(look, next.data);
    }
    return code == HF_EXIT_OK && !look->safe ? HF_EXIT_NOT_NOW : code;
}

static int plan_without(struct looking *look, const json_t *configuration, const json_t *status)
{
    struct hf_plan_options options = {.no_pairs = true};
    int code = hf_plan_from_replies(configuration, status, look->input);
    if (code != HF_EXIT_OK)
        return code;
    int node = hf_plan_find_node(look->input, look->name);
    if (node >= 0)
        hf_plan_act_drain(look->input, (unsigned)node);
    if (node < 0 || hf_plan_make(look->input, &options, &look->plan) < 0) {
        (void)fprintf(stderr, "holdfast " VERB ": out of memory\n");
        return HF_EXIT_REFUSED;
    }
    return HF_EXIT_OK;
}

static int look_at(struct looking *look, const json_t *configuration, const json_t *status,
                   const struct hf_options *options)
{
    look->data = json_object_get(status, "data");
    look->name = options->argument_count
                     ? options->arguments[0]
                     : hf_json_text(json_object_get(look->data, "self"), "name");
    look->node = hf_json_named(json_object_get(look->data, "nodes"), look->name);
    if (!look->node) {
        (void)fprintf(
            stderr, "holdfast " VERB ": unknown node %s; run `holdfast status` to list the nodes\n",
            look->name);
        return HF_EXIT_REFUSED;
    }
    int code = plan_without(look, configuration, status);
    return code == HF_EXIT_OK ? answer(look, options->json) : code;
}

int verb_upgrade_check(int argc, char **argv)
{
    struct hf_options options;
    json_t *status = NULL, *configuration = NULL;
    int code = hf_options_parse(argc, argv, HF_OPTION_JSON, 0, 1, "", &options);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &status);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &configuration);
    struct looking look = {.checks = json_array(),
                           .moves = json_array(),
                           .safe = true,
                           .input = malloc(sizeof(*look.input))};
    if (code == HF_EXIT_OK && look.input)
        code = look_at(&look, configuration, status, &options);
    hf_plan_free(look.plan);
    free(look.input);
    json_decref(look.checks);
    json_decref(look.moves);
    json_decref(status);
    json_decref(configuration);
    return code;
}
