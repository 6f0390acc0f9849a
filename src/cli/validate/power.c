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
#include "base/json.h"
#include "cli/answer.h"
#include "cli/result.h"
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
        if (!hf_json_is(node, "state", "up") && (!gone || strcmp(gone, trial->node) == 0))
            gone = hf_json_text(node, "name");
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
        if (hf_json_is(warning, "instance", instance))
            return true;
    }
    return false;
}

static const char *at_risk(const struct trial *trial, const json_t *instance)
{
    const json_t *cluster = json_object_get(trial->status, "cluster");
    const char *name = hf_json_text(instance, "name");
    uint16_t i = hf_spec_find_instance(trial->spec, name);
    if (!hf_json_bool(instance, "wanted") && !hf_json_text(instance, "owner")[0])
        return NULL;
    if (i == HF_INSTANCE_NONE || !hf_spec_reserves(trial->spec, i))
        return "the instance is not protected by a disk reservation";
    if (hf_json_int(cluster, "votes") <= hf_json_int(cluster, "expected") / 2 + 1)
        return "the cluster would lose quorum";
    if (!hf_json_text(instance, "next")[0])
        return "the instance has no failover target";
    return is_warned_of(trial, name) ? "`holdfast status` shows a warning for the instance" : NULL;
}

static int check(const struct trial *trial)
{
    const json_t *node = hf_json_named(json_object_get(trial->status, "nodes"), trial->node);
    size_t k = 0;
    json_t *instance = NULL;
    if (!node)
        return refuse("node %s does not exist", trial->node);
    if (hf_json_is(json_object_get(trial->status, "self"), "name", trial->node))
        return refuse("cannot power-cycle the local node %s; run this command on another node",
                      trial->node);
    if (who_is_gone(trial) || !hf_json_bool(json_object_get(trial->status, "cluster"), "current"))
        return refuse("all nodes must be up so that the test can detect which one loses power; see "
                      "`holdfast status`");
    if (!hf_json_bool(node, "drained") || json_array_size(json_object_get(node, "instances")) > 0 ||
        json_array_size(json_object_get(node, "replicas")) > 0)
        return refuse("node %s must be drained first; run `holdfast drain %s`", trial->node,
                      trial->node);
    json_array_foreach(json_object_get(trial->status, "instances"), k, instance)
    {
        const char *why = at_risk(trial, instance), *name = hf_json_text(instance, "name");
        if (why)
            return refuse("incorrect wiring could power off the node that runs %s, and %s; run "
                          "`holdfast offline %s` first",
                          name, why, name);
    }
    return HF_EXIT_OK;
}

static int confirm(const char *node, bool yes)
{
    char line[256] = "";
    (void)fprintf(stderr,
                  "This test power-cycles the outlet configured for %s. If the wiring is wrong, "
                  "another device\n"
                  "loses power instead; if that is a node, its instances fail over. If this "
                  "session disconnects,\n"
                  "the local node lost power and you must turn the outlet back on manually.\n",
                  node);
    if (yes)
        return HF_EXIT_OK;
    if (!isatty(STDIN_FILENO))
        return hf_answer_usage(
            "validate", "cannot ask for confirmation without a terminal; use --yes to confirm");
    (void)fputs("Type the node's name to continue: ", stderr);
    if (fgets(line, sizeof(line), stdin))
        line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, node) == 0 ? HF_EXIT_OK : refuse("cancelled; nothing was powered off");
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
    hf_result_changed();
    wait_until(trial, true, GONE_MS + 3 * (uint64_t)cluster->token_ms + cluster->consensus_ms);
    const char *gone = who_is_gone(trial);
    if (!trial->status)
        return refuse("cannot determine which node lost power: holdfastd is not responding");
    bool proved = gone && strcmp(gone, trial->node) == 0;
    if (proved)
        (void)printf("pass: %s: the configured outlet powers %s\n", agent, gone);
    else if (gone)
        (void)printf("fail: %s: the outlet configured for %s powered off %s. Correct the wiring, "
                     "or the options file on every node\n",
                     agent, trial->node, gone);
    else
        (void)printf(
            "fail: %s: the outlet configured for %s was turned off, but no node went down. The "
            "outlet powers another device, or the node has a second power supply\n",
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
        return refuse("cannot read the metadata of fence agent %s; nothing was powered off. %s",
                      spec->program, agent.said);
    if (hf_agent_refusal(&traits))
        return refuse("%s %s", spec->program, hf_agent_refusal(&traits));
    if (traits.kind == HF_AGENT_FABRIC) {
        (void)printf("not run: %s controls storage ports, not power\n", spec->program);
        return HF_EXIT_OK;
    }
    if (traits.status && !tell(&agent, spec, "status"))
        return refuse("%s does not report that %s is on; nothing was powered off. %s",
                      spec->program, trial->node, agent.said);
    (void)sigfillset(&all); /* neither Ctrl-C nor a lost session leaves it off */
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    trial->switched = true;
    int code = tell(&agent, spec, traits.off ? "off" : "reboot")
                   ? see_who_goes(trial, spec->program)
                   : refuse("%s failed to turn the outlet off. %s", spec->program, agent.said);
    if (traits.off && traits.on && !tell(&agent, spec, "on"))
        code = refuse("%s failed to turn the outlet back on; turn it on manually. %s",
                      spec->program, agent.said);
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
            (void)fprintf(stderr, "waiting for %s to rejoin before testing the next fence agent\n",
                          trial->node);
        wait_until(trial, false, a > 0 ? BACK_MS : 0);
        code = trial->status ? check(trial) : HF_EXIT_REFUSED;
        if (code == HF_EXIT_OK)
            code = try_agent(trial, &cluster->agents[a]);
    }
    if (code == HF_EXIT_OK && !trial->switched)
        return refuse("none of the fence agents controls power; nothing was powered off");
    if (code == HF_EXIT_OK)
        (void)printf("The outlet is on again. When the node is up, run `holdfast resume %s`.\n",
                     trial->node);
    return code;
}

int hf_validate_power(const struct hf_options *options)
{
    struct trial trial = {.node = options->power};
    json_t *exported = NULL;
    if (options->argument_count || options->facts_count || options->storage || options->only ||
        options->list || options->html || options->instance)
        return hf_answer_usage("validate",
                               "--power can only be combined with --yes, --dry-run and --json");
    if (geteuid() != 0) {
        (void)fputs("holdfast validate: --power requires root because it runs the fence agents on "
                    "this node. Nothing was done\n"
                    "  Use sudo; a Holdfast role is not sufficient.\n",
                    stderr);
        return HF_EXIT_NOT_PERMITTED;
    }
    int code = get("export", &exported);
    const char *text = hf_json_text(exported, "text");
    if (code == HF_EXIT_OK)
        code = hf_spec_in_force("validate", text, &trial.spec);
    if (code == HF_EXIT_OK)
        code = trial.spec->cluster.agent_count ? get("status", &trial.status)
                                               : refuse("no fence agent is configured");
    if (code == HF_EXIT_OK)
        code = check(&trial);
    if (code == HF_EXIT_OK && options->dry_run)
        (void)printf("The test would power-cycle %s.\n", trial.node);
    else if (code == HF_EXIT_OK)
        code = confirm(trial.node, options->yes);
    if (code == HF_EXIT_OK)
        code = options->dry_run ? hf_answer_dry_run(options->json, true) : try_all(&trial);
    json_decref(exported);
    json_decref(trial.status);
    free(trial.spec);
    return code;
}
