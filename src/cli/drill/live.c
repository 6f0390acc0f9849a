#include "cli/drill/live.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/members_json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/drill/client.h"
#include "cli/drill/engine.h"
#include "cli/drill/family.h"
#include "cli/status_poll.h"

enum { ROWS = 50, ROWS_WAIT_MS = 60000, COMMAND_MS = 180000, LOOK_MS = 50, NAME_MAX_ = 64 };

struct live {
    const char *instance;
    struct hf_drill_client *client; /* NULL: none speaks to its engine */
    json_t *scenarios;
    char self[NAME_MAX_], home[NAME_MAX_], cluster[NAME_MAX_], copy[NAME_MAX_];
    char server[NAME_MAX_]; /* the instance, or its primary member */
    int64_t nodes, restarts;
    bool replicated, redundant; /* redundant: all replicas that should be synchronized are */
    bool unverified;            /* a synchronized replica has restarted, and may lack commits */
    bool drained;               /* its node, by us */
    int64_t acknowledged;
    int64_t since_ms; /* wall clock: the start of the current step */
};

/* ---- Asking the daemon ---- */

static bool any_line(void *user, const json_t *line)
{
    (void)user;
    (void)line;
    return true;
}

/* What happened before now is not part of the step. */
static void start_timing(struct live *live)
{
    int64_t end_ms = 0;
    if (live->client)
        (void)hf_drill_client_gap(live->client, &end_ms);
    live->since_ms = (int64_t)hf_wall_ms();
}

static bool lacks_ready_replica(const json_t *reply)
{
    const json_t *error = json_object_get(reply, "error");
    return hf_json_is(error, "code", "no-replica-ready") ||
           hf_json_is(error, "code", "replica-backlog");
}

/* Sends a command and waits until it is carried out. why: room for what is wrong. A switchover can
 * be refused although status shows the replica as ready. It is then repeated, and only the last
 * attempt is timed. */
static bool command(struct live *live, json_t *request, char *why, size_t room)
{
    struct hf_error error = {0};
    json_t *reply = NULL;
    (void)json_object_set_new(request, "follow", json_true());
    uint64_t end_ms = hf_monotonic_ms() + ROWS_WAIT_MS;
    int r = 0;
    bool repeated = false;
    while ((r = hf_control_stream(request, COMMAND_MS, any_line, NULL, &reply, &error)) == 0 &&
           lacks_ready_replica(reply) && hf_left_ms(end_ms) > 0) {
        if (!repeated)
            (void)fprintf(stderr,
                          "holdfast drill: the step was refused (%s); retrying until a replica is "
                          "ready\n",
                          hf_json_text(json_object_get(reply, "error"), "code"));
        repeated = true;
        json_decref(reply);
        reply = NULL;
        (void)poll(NULL, 0, 5 * LOOK_MS);
        start_timing(live);
    }
    json_decref(request);
    bool good = r == 0 && hf_json_bool(reply, "ok");
    if (r != 0)
        (void)snprintf(why, room, "%s", error.text);
    else if (!good)
        (void)snprintf(why, room, "%s", hf_json_text(json_object_get(reply, "error"), "text"));
    json_decref(reply);
    return good;
}

static bool is_redundant(const json_t *instance)
{
    const json_t *members = json_object_get(instance, "members"),
                 *copy = json_object_get(instance, "copy");
    for (size_t k = 0; k < json_array_size(members); k++) {
        const json_t *member = json_array_get(members, k);
        if (hf_json_bool(member, "wanted") && !hf_json_int(member, "delay_ms") &&
            !hf_json_is(member, "state", "running") && !hf_json_is(member, "state", "streaming"))
            return false;
    }
    return !members || hf_json_int(copy, "safe_copies") >= hf_json_int(copy, "wanted");
}

static bool has_unverified(const json_t *instance)
{
    const json_t *members = json_object_get(instance, "members");
    for (size_t k = 0; k < json_array_size(members); k++) {
        if (hf_json_bool(json_array_get(members, k), "unverified"))
            return true;
    }
    return false;
}

/* Where it is, and on which node we are. */
static int look(struct live *live, char *ret_owner, size_t room)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    size_t i = 0;
    json_t *instance = NULL;
    code = HF_EXIT_REFUSED;
    ret_owner[0] = '\0';
    (void)snprintf(live->self, sizeof(live->self), "%s",
                   hf_json_text(json_object_get(reply, "self"), "name"));
    const json_t *cluster = json_object_get(json_object_get(reply, "data"), "cluster");
    (void)snprintf(live->cluster, sizeof(live->cluster), "%s", hf_json_text(cluster, "name"));
    live->nodes = hf_json_int(cluster, "nodes");
    json_array_foreach(json_object_get(json_object_get(reply, "data"), "instances"), i, instance)
    {
        if (!hf_json_is(instance, "name", live->instance))
            continue;
        bool online = hf_json_is(instance, "phase", "online");
        (void)snprintf(ret_owner, room, "%s", hf_json_text(instance, "owner"));
        live->restarts = hf_json_int(instance, "restarts");
        live->replicated = json_object_get(instance, "members") != NULL;
        live->redundant = is_redundant(instance);
        live->unverified = has_unverified(instance);
        (void)snprintf(live->server, sizeof(live->server), "%s",
                       hf_json_text(instance, live->replicated ? "primary" : "name"));
        code = online ? HF_EXIT_OK : HF_EXIT_REFUSED;
    }
    json_decref(reply);
    return code;
}

/* Without a client the daemon's word counts, which asks the server itself. */
static bool wait_online(struct live *live)
{
    char owner[NAME_MAX_];
    uint64_t end_ms = hf_monotonic_ms() + COMMAND_MS;
    int code;
    while ((code = look(live, owner, sizeof(owner))) == HF_EXIT_REFUSED && hf_left_ms(end_ms) > 0)
        (void)poll(NULL, 0, LOOK_MS);
    return code == HF_EXIT_OK;
}

/* The former primary of a replicated instance must rejoin before the next step. */
static void wait_redundant(struct live *live)
{
    char owner[NAME_MAX_];
    uint64_t end_ms = hf_monotonic_ms() + COMMAND_MS;
    while (live->replicated &&
           (look(live, owner, sizeof(owner)) == HF_EXIT_REFUSED || !live->redundant ||
            live->unverified) &&
           hf_left_ms(end_ms) > 0)
        (void)poll(NULL, 0, 5 * LOOK_MS);
}

/* Until the daemon knows of an end, it says online of the server that was. */
static bool wait_noticed(struct live *live)
{
    char owner[NAME_MAX_];
    int64_t restarts = live->restarts;
    uint64_t end_ms = hf_monotonic_ms() + ROWS_WAIT_MS;
    while (look(live, owner, sizeof(owner)) == HF_EXIT_OK && live->restarts == restarts &&
           strcmp(owner, live->self) == 0) {
        if (hf_left_ms(end_ms) == 0)
            return false;
        (void)poll(NULL, 0, LOOK_MS);
    }
    return true;
}

/* ---- Records ---- */

/* What `why` knows of the change of owner that began after since_ms. */
static json_t *phases_since(const struct live *live, int64_t since_ms)
{
    json_t *reply = NULL, *phases = json_array(), *entry = NULL;
    struct hf_error error;
    size_t i = 0;
    json_t *request = json_pack("{s:s, s:s}", "verb", "why", "instance", live->instance);
    if (hf_control_call(request, &reply, &error) != 0)
        reply = NULL;
    json_decref(request);
    json_array_foreach(json_object_get(json_object_get(reply, "data"), "timeline"), i, entry)
    {
        int64_t at_ms = hf_json_int(entry, "time_ms") - since_ms;
        const json_t *took = json_object_get(entry, "took_ms");
        json_t *phase = json_pack("{s:s, s:I}", "name", hf_json_text(entry, "kind"), "at_ms",
                                  (json_int_t)at_ms);
        if (took)
            (void)json_object_set(phase, "took_ms", (json_t *)(uintptr_t)took);
        if (at_ms < -1000 || json_array_append(phases, phase) < 0)
            (void)at_ms;
        json_decref(phase);
    }
    json_decref(reply);
    return phases;
}

static json_t *record_new(const struct live *live, const char *name, const char *title,
                          const char *expected)
{
    json_t *record = json_pack("{s:s, s:s, s:s, s:s, s:s, s:I}", "name", name, "title", title,
                               "expected", expected, "instance", live->instance, "topology",
                               "current configuration", "nodes", (json_int_t)live->nodes);
    if (!live->client)
        (void)json_object_set_new(record, "counted", json_false());
    return record;
}

static void step_begin(struct live *live)
{
    wait_redundant(live);
    start_timing(live);
}

/* Whether it serves again; adds when. */
static bool record_served(struct live *live, json_t *record)
{
    bool serves =
        live->client ? hf_drill_client_wait(live->client, ROWS, ROWS_WAIT_MS) : wait_online(live);
    int64_t end_ms = (int64_t)hf_wall_ms();
    if (live->client)
        (void)json_object_set_new(record, "outage_ms",
                                  json_integer(hf_drill_client_gap(live->client, &end_ms)));
    (void)json_object_set_new(record, "served_ms", json_integer(end_ms - live->since_ms));
    return serves;
}

static void record_end(struct live *live, json_t *record, bool good, const char *why)
{
    bool flows = record_served(live, record);
    char owner[NAME_MAX_], seen[160];
    bool online = look(live, owner, sizeof(owner)) == HF_EXIT_OK;
    (void)snprintf(seen, sizeof(seen), "%s is %s%s", live->instance,
                   online ? "online on " : "not online", online ? owner : "");
    (void)json_object_set_new(record, "verdict",
                              json_string(good && flows && online ? "passed" : "failed"));
    (void)json_object_set_new(record, "seen", json_string(seen));
    (void)json_object_set_new(record, "phases", phases_since(live, live->since_ms));
    if (!good || !online)
        (void)json_object_set_new(record, "why",
                                  json_string(why[0] ? why : "the instance is not online"));
    else if (!flows)
        (void)json_object_set_new(
            record, "why",
            json_string(live->client ? hf_drill_client_trouble(live->client)
                                     : "timed out waiting for the instance to come online"));
    (void)json_array_append_new(live->scenarios, record);
}

static void not_run(struct live *live, json_t *record, const char *why)
{
    (void)json_object_set_new(record, "verdict", json_string("not run"));
    (void)json_object_set_new(record, "why", json_string(why));
    (void)json_array_append_new(live->scenarios, record);
}

static void say(const char *what)
{
    (void)fprintf(stderr, "%s ...\n", what);
}

/* ---- Steps ---- */

static bool move_to(struct live *live, const char *node, char *why, size_t room)
{
    json_t *request = json_pack("{s:s, s:s}", "verb", "move", "instance", live->instance);
    if (node)
        (void)json_object_set_new(request, "node", json_string(node));
    return command(live, request, why, room);
}

/* Without a client, the drill cannot check for lost rows. */
static const char *promotion_result(const struct live *live)
{
    return live->client ? "a synchronized replica is promoted, and no row is lost"
                        : "a synchronized replica is promoted";
}

static void step_move(struct live *live, const char *name, const char *title, const char *node)
{
    char why[HF_ERROR_TEXT_MAX] = "";
    say(title);
    step_begin(live);
    json_t *record = record_new(live, name, title,
                                live->client ? "clients are interrupted briefly, and no row is lost"
                                             : "the instance comes online on the target node");
    bool good = move_to(live, node, why, sizeof(why));
    record_end(live, record, good, why);
}

static void step_kill(struct live *live)
{
    char why[HF_ERROR_TEXT_MAX] = "", owner[NAME_MAX_] = "";
    json_t *record = record_new(live, "engine-killed", "The server's main process is killed",
                                live->replicated ? promotion_result(live)
                                                 : "the instance restarts on the same node");
    (void)look(live, owner, sizeof(owner));
    if (strcmp(owner, live->self) != 0 || geteuid() != 0) {
        (void)snprintf(why, sizeof(why),
                       "this scenario must be run as root on %s, the node that runs %s", owner,
                       live->instance);
        not_run(live, record, why);
        return;
    }
    say("The server's main process is killed");
    step_begin(live);
    pid_t pid = hf_drill_engine_pid(live->server);
    bool good = pid > 0 && kill(pid, SIGKILL) == 0;
    if (!good)
        (void)snprintf(why, sizeof(why), "cannot find or kill the server process: %s",
                       strerror(errno));
    else if ((!live->client || live->replicated) && !(good = wait_noticed(live)))
        (void)snprintf(why, sizeof(why),
                       "the cluster did not detect that the server process was killed");
    record_end(live, record, good, why);
}

static void step_drain(struct live *live)
{
    char why[HF_ERROR_TEXT_MAX] = "";
    say("The instance's node is drained");
    step_begin(live);
    json_t *record =
        record_new(live, "drain", "Maintenance: the instance's node is drained and resumed",
                   "all instances move off the node, and none moves back automatically");
    live->drained = true;
    bool good = command(live, json_pack("{s:s, s:s}", "verb", "drain", "node", live->home), why,
                        sizeof(why));
    record_end(live, record, good, why);
}

/* Waits for it. wanted: NULL = any. False: there is none; *ret_meant: whether one is to be. */
static bool safe_copy(const struct live *live, const char *wanted, char ret[NAME_MAX_],
                      bool *ret_meant)
{
    uint64_t end_ms = hf_monotonic_ms() + ROWS_WAIT_MS;
    for (;;) {
        json_t *reply = NULL;
        if (hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply) != HF_EXIT_OK)
            return false;
        const json_t *status = json_object_get(reply, "data");
        const json_t *all = json_object_get(status, "instances");
        size_t copies = 0;
        for (size_t i = 0; i < json_array_size(all); i++) {
            const json_t *copy = json_object_get(json_array_get(all, i), "copy");
            copies += hf_json_is(copy, "leader", live->instance) &&
                      hf_json_is(copy, "role", "copy") && hf_json_int(copy, "wanted") &&
                      hf_json_is_candidate(copy);
        }
        *ret_meant = copies > 0;
        (void)snprintf(ret, NAME_MAX_, "%s", hf_drill_safe_copy(status, live->instance, wanted));
        json_decref(reply);
        if (ret[0] || !copies || hf_left_ms(end_ms) == 0)
            return ret[0];
        (void)poll(NULL, 0, LOOK_MS);
    }
}

/* Only a safe one is promoted: the daemon refuses any other. */
static bool step_promote(struct live *live, const char *name, const char *title, const char *copy)
{
    char why[HF_ERROR_TEXT_MAX] = "";
    say(title);
    step_begin(live);
    json_t *record = record_new(live, name, title, promotion_result(live));
    bool good = command(live, json_pack("{s:s, s:s}", "verb", "promote", "instance", copy), why,
                        sizeof(why));
    live->instance = good ? copy : live->instance;
    record_end(live, record, good, why);
    return good;
}

/* False: another one leads now. */
static bool step_swap(struct live *live)
{
    static const char *const titles[] = {"Switchover to the synchronized replica",
                                         "Switchover back to the original primary"};
    const char *primary = live->instance;
    char back[NAME_MAX_];
    bool meant = false;
    if (!safe_copy(live, NULL, live->copy, &meant) && meant)
        not_run(live, record_new(live, "swap", titles[0], promotion_result(live)),
                "no replica is synchronized; see holdfast status");
    if (!live->copy[0] || !step_promote(live, "swap", titles[0], live->copy))
        return true;
    (void)safe_copy(live, primary, back, &meant);
    if (step_promote(live, "swap-back", titles[1], primary))
        return true;
    (void)fprintf(stderr,
                  "holdfast drill: %s remains the primary. When %s is synchronized, switch back "
                  "with: holdfast promote %s\n",
                  live->copy, primary, primary);
    return false;
}

/* As it was at the beginning. */
static void put_back(struct live *live)
{
    char owner[NAME_MAX_] = "", why[256] = "";
    if (live->drained &&
        !command(live, json_pack("{s:s, s:s}", "verb", "resume", "node", live->home), why,
                 sizeof(why)))
        (void)fprintf(stderr,
                      "holdfast drill: cannot resume node %s: %s\n"
                      "  To try again, run: holdfast resume %s\n",
                      live->home, why, live->home);
    if (look(live, owner, sizeof(owner)) == HF_EXIT_OK && strcmp(owner, live->home) == 0)
        return;
    step_move(live, "move-home", "Move back to the original node", live->home);
}

static void steps(struct live *live)
{
    if (!step_swap(live))
        return;
    step_kill(live);
    char owner[NAME_MAX_];
    if (live->replicated && look(live, owner, sizeof(owner)) == HF_EXIT_OK &&
        strcmp(owner, live->home) != 0)
        step_move(live, "rejoin", "Switchover to the former primary after it has rejoined",
                  live->home);
    step_move(live, "move", "Planned move to the failover target", NULL);
    step_move(live, "move-back", "Planned move back", live->home);
    step_drain(live);
    put_back(live);
}

/* ---- The whole ---- */

/* What the client counted belongs to no single step: it stands with the last one. */
static void add_counts(struct live *live, struct hf_drill_count count)
{
    size_t last = json_array_size(live->scenarios);
    json_t *record = last ? json_array_get(live->scenarios, last - 1) : NULL;
    int64_t present = count.present < 0 ? 0 : count.present;
    (void)json_object_set_new(record, "acknowledged", json_integer(count.acknowledged));
    (void)json_object_set_new(record, "present", json_integer(present));
    (void)json_object_set_new(record, "lost", json_integer(count.acknowledged - present));
    (void)json_object_set_new(record, "doubled", json_integer(0));
    if (count.present == count.acknowledged)
        return;
    (void)json_object_set_new(record, "verdict", json_string("failed"));
    (void)json_object_set_new(record, "why",
                              json_string(count.present < 0
                                              ? "cannot read the test rows back from the database"
                                              : "acknowledged rows are missing"));
}

static int start_client(struct live *live, const struct hf_drill_login *login)
{
    int r = hf_drill_client_start(login->protocol, login->conninfo, &live->client);
    if (r < 0) {
        (void)fprintf(stderr, "holdfast drill: cannot start the test client: %s\n", strerror(-r));
        return HF_EXIT_REFUSED;
    }
    if (hf_drill_client_wait(live->client, ROWS, 15000))
        return HF_EXIT_OK;
    (void)fprintf(stderr,
                  "holdfast drill: cannot commit test rows using the connection string\n"
                  "    %s\n"
                  "  %s\n"
                  "  %s. Set the connection string with --connect, and put the password in %s.\n",
                  login->conninfo, hf_drill_client_trouble(live->client),
                  login->optional ? "The drill continues, but will not check for lost rows"
                                  : "No scenario was run",
                  login->protocol->password_file);
    (void)hf_drill_client_end(live->client);
    live->client = NULL;
    return login->optional ? HF_EXIT_OK : HF_EXIT_REFUSED;
}

static int look_until_redundant(struct live *live)
{
    uint64_t end_ms = hf_monotonic_ms() + HF_RECONNECT_MS;
    int code;
    while ((code = look(live, live->home, sizeof(live->home))) == HF_EXIT_OK && !live->redundant &&
           hf_left_ms(end_ms) > 0)
        (void)poll(NULL, 0, 5 * LOOK_MS);
    return code;
}

static int begin(struct live *live, const struct hf_drill_login *login)
{
    int code = look_until_redundant(live);
    if (code == HF_EXIT_REFUSED)
        (void)fprintf(stderr,
                      "holdfast drill: instance %s is not online or does not exist.\n"
                      "  A drill needs an online instance; see holdfast status\n",
                      live->instance);
    if (code == HF_EXIT_OK && !live->redundant) {
        (void)fprintf(stderr,
                      "holdfast drill: not all replicas of %s are ready, so a drill could cause a "
                      "long outage.\n"
                      "  See holdfast status\n",
                      live->instance);
        return HF_EXIT_REFUSED;
    }
    return code == HF_EXIT_OK && login->protocol ? start_client(live, login) : code;
}

int hf_drill_live(const char *instance, const struct hf_drill_login *login, json_t **ret_report)
{
    struct live live = {.instance = instance, .scenarios = json_array()};
    int64_t began_ms = (int64_t)hf_wall_ms();
    int code = begin(&live, login);
    if (code == HF_EXIT_OK)
        steps(&live);
    if (code != HF_EXIT_OK) {
        json_decref(live.scenarios);
        return code;
    }
    if (live.client)
        add_counts(&live, hf_drill_client_end(live.client));
    *ret_report =
        json_pack("{s:{s:I, s:I, s:s}, s:o}", "drill", "began_ms", (json_int_t)began_ms, "ended_ms",
                  (json_int_t)hf_wall_ms(), "cluster", live.cluster, "scenarios", live.scenarios);
    return *ret_report ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
