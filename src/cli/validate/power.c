/*
 * power.c - validate --power: the outlet of a drained node is switched off, and the cluster tells
 * which node went.
 *
 * With crossed cables that may be any one, this one too. So it begins only while each loss is
 * carried without the switch that is in doubt. However it ends, the outlet is switched on again.
 */
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/answer.h"
#include "cli/json_get.h"
#include "cli/spec_text.h"
#include "cli/validate/source.h"
#include "driver/power/fence_agent.h"

#define GONE_MS 10000u  /* for a switch to act, beside what corosync takes to notice */
#define BACK_MS 900000u /* for a server to boot, before the next agent is tried */
#define METADATA_MS 10000u
#define LOOK_MS 200

struct trial {
    const char *node;
    struct hf_spec *spec;
    json_t *status; /* NULL = the daemon does not answer */
    bool switched;
};

__attribute__((format(printf, 1, 2))) static int refuse(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)fputs("holdfast validate: ", stderr);
    (void)vfprintf(stderr, format, args);
    (void)fputs("\n", stderr);
    va_end(args);
    return HF_EXIT_REFUSED;
}

/* Replaces *data by that of the daemon's answer. */
static int get(const char *verb, json_t **data)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", verb), &reply);
    json_decref(*data);
    *data = code == HF_EXIT_OK ? json_incref(json_object_get(reply, "data")) : NULL;
    if (code == HF_EXIT_OK)
        json_decref(reply);
    return code;
}

/* A node that is not up, another than the one to be tried first; NULL = all are. */
static const char *who_is_gone(const struct trial *trial)
{
    const char *gone = NULL;
    size_t n = 0;
    json_t *node = NULL;
    json_array_foreach(json_object_get(trial->status, "nodes"), n, node)
    {
        if (strcmp(hf_json_str(node, "state"), "up") != 0 &&
            (!gone || strcmp(gone, trial->node) == 0))
            gone = hf_json_str(node, "name");
    }
    return gone;
}

static void wait_until(struct trial *trial, bool gone, uint64_t most_ms)
{
    uint64_t until_ms = hf_monotonic_ms() + most_ms;
    while (get("status", &trial->status) == HF_EXIT_OK && (who_is_gone(trial) != NULL) != gone &&
           hf_monotonic_ms() < until_ms)
        (void)poll(NULL, 0, LOOK_MS);
}

/* ---- Whether it may be done ---- */

static bool is_warned_of(const struct trial *trial, const char *instance)
{
    size_t k = 0;
    json_t *warning = NULL;
    json_array_foreach(json_object_get(trial->status, "warnings"), k, warning)
    {
        if (strcmp(hf_json_str(warning, "instance"), instance) == 0)
            return true;
    }
    return false;
}

static const char *at_risk(const struct trial *trial, const json_t *instance)
{
    const json_t *cluster = json_object_get(trial->status, "cluster");
    const char *name = hf_json_str(instance, "name");
    uint16_t i = hf_spec_find_instance(trial->spec, name);
    if (!hf_json_true(instance, "wanted") && !hf_json_str(instance, "owner")[0])
        return NULL;
    if (i == HF_INSTANCE_NONE || !hf_spec_reserves(trial->spec, i))
        return "no reservation protects it";
    if (hf_json_int(cluster, "votes") <= hf_json_int(cluster, "expected") / 2 + 1)
        return "the quorum would be lost";
    if (!hf_json_str(instance, "next")[0])
        return "no node is next in line";
    return is_warned_of(trial, name) ? "`holdfast status` warns of it" : NULL;
}

static int check(const struct trial *trial)
{
    const json_t *node = hf_json_named(json_object_get(trial->status, "nodes"), trial->node);
    size_t k = 0;
    json_t *instance = NULL;
    if (!node)
        return refuse("there is no node %s", trial->node);
    if (strcmp(hf_json_str(json_object_get(trial->status, "self"), "name"), trial->node) == 0)
        return refuse("this is %s: type it on another node, which switches it on again",
                      trial->node);
    if (who_is_gone(trial) || !hf_json_true(json_object_get(trial->status, "cluster"), "current"))
        return refuse("all nodes must be up, to see which one goes: holdfast status");
    if (!hf_json_true(node, "drained") || json_array_size(json_object_get(node, "instances")) > 0)
        return refuse("%s must run nothing; first: holdfast drain %s", trial->node, trial->node);
    json_array_foreach(json_object_get(trial->status, "instances"), k, instance)
    {
        const char *why = at_risk(trial, instance), *name = hf_json_str(instance, "name");
        if (why)
            return refuse(
                "with crossed cables the owner of %s could go, and %s; first: holdfast offline %s",
                name, why, name);
    }
    return HF_EXIT_OK;
}

static int confirm(const char *node, bool yes)
{
    char line[256] = "";
    (void)fprintf(
        stderr,
        "The outlet of %s is switched off, and on again. If the cables are crossed, whatever is\n"
        "plugged in there loses its power; a node's instances fail over. If this session ends,\n"
        "it was this node: switch that outlet on by hand.\n",
        node);
    if (yes)
        return HF_EXIT_OK;
    if (!isatty(STDIN_FILENO))
        return hf_answer_usage("validate", "there is no terminal to ask on; --yes does it");
    (void)fputs("Type the node's name to go on: ", stderr);
    if (fgets(line, sizeof(line), stdin))
        line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, node) == 0 ? HF_EXIT_OK : refuse("nothing was switched");
}

bool hf_agents_fence(const struct hf_spec *spec)
{
    bool all = true;
    for (unsigned a = 0; a < spec->cluster.agent_count; a++) {
        struct hf_agent agent = {.program = spec->cluster.agents[a].program};
        struct hf_agent_traits traits;
        (void)hf_agent_meet(&agent, hf_monotonic_ms() + METADATA_MS, &traits, NULL);
        const char *refusal = hf_agent_refusal(&traits);
        if (refusal)
            (void)fprintf(stderr, "the fence agent %s %s\n", agent.program, refusal);
        all = all && !refusal;
    }
    return all;
}

/* ---- Doing it ---- */

static bool tell(struct hf_agent *agent, const struct hf_agent_spec *spec, const char *action)
{
    return hf_agent_ask(agent, action, hf_monotonic_ms() + spec->timeout_ms) == HF_AGENT_DONE;
}

static int see_who_goes(struct trial *trial, const char *agent)
{
    const struct hf_cluster_spec *cluster = &trial->spec->cluster;
    wait_until(trial, true, GONE_MS + 3 * (uint64_t)cluster->token_ms + cluster->consensus_ms);
    const char *gone = who_is_gone(trial);
    if (!trial->status)
        return refuse("which node went could not be seen");
    bool proved = gone && strcmp(gone, trial->node) == 0;
    if (proved)
        (void)printf("pass: %s: the outlet of %s is its own\n", agent, gone);
    else if (gone)
        (void)printf("fail: %s: the outlet of %s switched %s off. Correct the cables, or the "
                     "options on every node\n",
                     agent, trial->node, gone);
    else
        (void)printf("fail: %s: the outlet of %s was off, and no node went: it feeds something "
                     "else, or the node has a second supply\n",
                     agent, trial->node);
    return proved ? HF_EXIT_OK : HF_EXIT_CHECK_FAILED;
}

static int try_agent(struct trial *trial, const struct hf_agent_spec *spec)
{
    struct hf_agent agent = {.program = spec->program};
    struct hf_error error;
    struct hf_agent_traits traits;
    sigset_t all, before;
    if (hf_fence_options_read(spec->options_file, trial->node, &agent.options, &error) < 0)
        return refuse("%s", error.text);
    if (!hf_agent_meet(&agent, hf_monotonic_ms() + spec->timeout_ms, &traits, NULL))
        return refuse("%s does not say what it is; nothing was switched. %s", spec->program,
                      agent.said);
    if (hf_agent_refusal(&traits))
        return refuse("%s %s", spec->program, hf_agent_refusal(&traits));
    if (traits.kind == HF_AGENT_FABRIC) {
        (void)printf("not run: %s switches no power: it shuts a path to the disks\n",
                     spec->program);
        return HF_EXIT_OK;
    }
    if (traits.status && !tell(&agent, spec, "status"))
        return refuse("%s does not say that %s is on; nothing was switched. %s", spec->program,
                      trial->node, agent.said);
    (void)sigfillset(&all); /* neither Ctrl-C nor a lost session leaves it off */
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    trial->switched = true;
    int code = tell(&agent, spec, traits.off ? "off" : "reboot")
                   ? see_who_goes(trial, spec->program)
                   : refuse("%s did not switch it off. %s", spec->program, agent.said);
    if (traits.off && traits.on && !tell(&agent, spec, "on"))
        code =
            refuse("%s did not switch it on again: do that by hand. %s", spec->program, agent.said);
    (void)fflush(stdout);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return code;
}

/* Checked anew each time: the question, or a boot, may have taken long. */
static int try_all(struct trial *trial)
{
    const struct hf_cluster_spec *cluster = &trial->spec->cluster;
    int code = HF_EXIT_OK;
    for (unsigned a = 0; a < cluster->agent_count && code == HF_EXIT_OK; a++) {
        if (a > 0)
            (void)fprintf(stderr, "waiting until %s is back, for the next agent\n", trial->node);
        wait_until(trial, false, a > 0 ? BACK_MS : 0);
        code = trial->status ? check(trial) : HF_EXIT_REFUSED;
        if (code == HF_EXIT_OK)
            code = try_agent(trial, &cluster->agents[a]);
    }
    if (code == HF_EXIT_OK && !trial->switched)
        return refuse("no fence agent switches power; nothing was switched");
    if (code == HF_EXIT_OK)
        (void)printf("It is switched on again. When it is up: holdfast resume %s\n", trial->node);
    return code;
}

int hf_validate_power(const struct hf_options *options)
{
    struct trial trial = {.node = options->power};
    json_t *exported = NULL;
    if (options->argument_count || options->facts_count || options->storage || options->only ||
        options->list || options->json || options->html || options->instance)
        return hf_answer_usage("validate", "--power goes with nothing but --yes");
    if (geteuid() != 0) {
        (void)fputs("holdfast validate: --power runs the fence agents here, which takes root; no "
                    "role is enough. Nothing was done\n  Use sudo.\n",
                    stderr);
        return HF_EXIT_NOT_PERMITTED;
    }
    int code = get("export", &exported);
    const char *text = hf_json_str(exported, "text");
    if (code == HF_EXIT_OK)
        code = hf_spec_in_force("validate", text, &trial.spec);
    if (code == HF_EXIT_OK)
        code = trial.spec->cluster.agent_count ? get("status", &trial.status)
                                               : refuse("no fence agent is configured");
    if (code == HF_EXIT_OK)
        code = check(&trial);
    if (code == HF_EXIT_OK)
        code = confirm(trial.node, options->yes);
    if (code == HF_EXIT_OK)
        code = try_all(&trial);
    json_decref(exported);
    json_decref(trial.status);
    free(trial.spec);
    return code;
}
