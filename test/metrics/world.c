/*
 * world.c - metrics of a made-up cluster, through the daemon's own status and history.
 *
 *     metrics_world STEP...
 *
 * It begins as test_control_world.h has it; the steps are in the table at the end.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "daemon/status/verdict.h"
#include "unit/daemon/status/test_control_world.h"
#include "unit/daemon/status/test_health_world.h"
#include "web/metrics.h"

static struct hf_state *state;
static struct hf_status_input input;
static json_t *tally, *plan, *notes[HF_NODES_MAX];
static uint64_t now_ms = WORLD_NOW_MS;

static void decide(struct hf_change change)
{
    state->index++;
    HF_ASSERT(hf_instance_apply(state, &change, now_ms));
}

static void take_over(uint16_t i, uint8_t to, enum hf_reason_code cause)
{
    uint32_t generation = state->instances[i].generation + 1;
    struct hf_change change = {.type = HF_CHANGE_ASSIGN,
                               .instance = i,
                               .node = to,
                               .generation = generation,
                               .noticed_ms = now_ms,
                               .reason = hf_reason_node(cause, state->instances[i].owner)};
    now_ms += 20;
    decide(change);
    now_ms += 800;
    decide((struct hf_change){.type = HF_CHANGE_PHASE,
                              .instance = i,
                              .generation = generation,
                              .phase = HF_ONLINE,
                              .timings = {8, 68, 4, 700}});
}

static void to_the_other(enum hf_reason_code cause)
{
    take_over(MSGBOX, state->instances[MSGBOX].owner == DB3 ? DB2 : DB3, cause);
}

static void failover(void)
{
    to_the_other(HF_REASON_NODE_LOST);
}

static void quorum_back(void)
{
    take_over(MSGBOX, state->instances[MSGBOX].owner, HF_REASON_QUORUM_LOST);
}

static void no_failovers(void)
{
    take_over(MSGBOX, state->instances[MSGBOX].owner, HF_REASON_RETRY);
    to_the_other(HF_REASON_COLD_START);
    to_the_other(HF_REASON_MOVES_ALONG);
    to_the_other(HF_REASON_MAKES_ROOM);
    to_the_other(HF_REASON_REQUESTED_MOVE);
}

static void move(void)
{
    state->instances[MSGBOX].takeover.to = HF_NODE_NONE; /* it was stopped */
    state->instances[MSGBOX].takeover.timings[HF_TIMING_STOP] = 15;
    to_the_other(HF_REASON_REQUESTED_MOVE);
}

static void restart(void)
{
    decide((struct hf_change){.type = HF_CHANGE_RESTART,
                              .instance = MSGBOX,
                              .generation = state->instances[MSGBOX].generation,
                              .reason = hf_reason_node(HF_REASON_RESTARTED_IN_PLACE, DB3)});
}

static void forget(void)
{
    for (unsigned k = 0; k < HF_HISTORY_MAX; k++)
        decide((struct hf_change){.type = HF_CHANGE_WANTED, .instance = SSO});
}

static void measured(void)
{
    static struct hf_status_use uses[HF_INSTANCES_MAX];
    static struct hf_status_machine machine;
    static const struct hf_status_links links = {.known = {3, 3}, .up = {2, 0}};
    static const struct hf_status_witness witness = {.answers = true, .votes = true};
    struct hf_status_used used = {.at_ms = now_ms, .known = (1u << HF_MEASURES) - 1};
    for (unsigned m = 0; m < HF_MEASURES; m++)
        used.amount[m] = 1500;
    uses[MSGBOX].used = machine.used = used;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        state->spec.nodes[DB3].capacity[r] = 8000;
        state->spec.instances[MSGBOX].demand[r] = 2000;
    }
    notes[DB3] = json_loads("{\"recovery\":{\"msgbox\":1250},\"rooms\":{\"msgbox\":[{\"mount\":"
                            "\"/srv/msgbox\",\"bytes\":1000,\"free\":900}]}}",
                            0, NULL);
    input.uses = uses;
    input.machine = &machine;
    input.links = &links;
    input.witness = &witness;
    input.notes = notes;
}

static void hour(void)
{
    now_ms += 3600000;
}

static void no_quorum(void)
{
    input.view = (struct hf_core_view){
        .condition = HF_CORE_NO_QUORUM, .members = 1u << DB3, .votes = 1, .expected = 4};
}

static void on_db2(void)
{
    input.self = DB2;
    input.self_name = "db2";
    input.uses = NULL;
}

static void odd_names(void)
{
    (void)snprintf(state->spec.instances[MSGBOX].name, HF_NAME_MAX, "a\"} 1\nb\\ <é>");
    (void)snprintf(state->spec.cluster.name, HF_NAME_MAX, "c\\");
}

static void largest(void)
{
    for (unsigned n = 3; n < 64; n++) {
        state->spec.nodes[n] = state->spec.nodes[DB2];
        state->nodes[n] = state->nodes[DB2];
        (void)snprintf(state->spec.nodes[n].name, HF_NAME_MAX, "db%u", n + 1);
    }
    for (unsigned i = 3; i < 1000; i++) {
        state->spec.instances[i] = state->spec.instances[MSGBOX];
        state->instances[i] = state->instances[MSGBOX];
        (void)snprintf(state->spec.instances[i].name, HF_NAME_MAX, "i%u", i);
        take_over(i, 3 + i % 61, HF_REASON_NODE_LOST);
    }
}

static void copies(void)
{
    world_family(state);
}

static void lag(void)
{
    const struct hf_instance_state *replica = &state->instances[COPY];
    input.figures =
        json_pack("{s:{s:i, s:I, s:i, s:I, s:b, s:i, s:i, s:i, s:i}}", "standby", "role",
                  HF_COPY_FOLLOWS, "edition", (json_int_t)replica->copy.edition, "generation",
                  (int)replica->generation, "at_ms", (json_int_t)now_ms, "streams", true,
                  "position", 100, "source_position", 300, "unapplied", 50, "apply_lag_ms", 2000);
    const struct hf_instance_state *primary = &state->instances[MSGBOX];
    (void)json_object_set_new((json_t *)input.figures, "msgbox",
                              json_pack("{s:i, s:I, s:i, s:I, s:i, s:i}", "role", HF_COPY_PRIMARY,
                                        "edition", (json_int_t)primary->copy.edition, "generation",
                                        (int)primary->generation, "at_ms", (json_int_t)now_ms,
                                        "position", 300, "prepared_ms", 4000));
}

/* After `lag`: the primary has a second site. */
static void site(void)
{
    (void)snprintf(state->spec.instances[MSGBOX].copies.site, HF_ADDRESS_MAX, "10.9.0.1");
    (void)json_object_update_new(json_object_get(input.figures, "msgbox"),
                                 json_pack("{s:[{}, {}, {}, {}, {s:b, s:i}], s:i}", "of", "streams",
                                           true, "behind", 700, "site_lag_ms", 3000));
}

static void backups(void)
{
    state->spec.instances[MSGBOX].ship = HF_SHIP_FOLDER;
    state->spec.cluster.shipping.drill_ms = 3600000;
    input.shipping = json_pack(
        "{s:{s:i, s:i, s:i}, s:{s:i, s:i, s:i}, s:{s:i}, s:{s:i}}", "look msgbox", "lag_ms", 1000,
        "waiting_bytes", 16, "free_bytes", 900, "tidy msgbox", "used_bytes", 100, "base_ms", 1000,
        "verified_ms", 2000, "mark ", "time_ms", 3000, "drill ", "time_ms", 4000);
}

static void commits_wait(void)
{
    state->spec.instances[MSGBOX].copies.required = 1;
    state->instances[COPY].phase = HF_FAILED;
}

static void promotion(void)
{
    now_ms = world_promote(state, now_ms, HF_REASON_GIVES_WAY, 0);
}

static void switchover(void)
{
    now_ms = world_promote(state, now_ms, HF_REASON_REQUESTED_PROMOTION, 0);
}

static void web_starts(void)
{
    json_decref(tally);
    tally = hf_web_tally_new(now_ms);
}

/* Each text ends with a form feed. */
static void print(const struct hf_web_picture *picture)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_web_metrics(picture, &out);
    HF_ASSERT(hf_strbuf_ok(&out));
    printf("%s\f", out.data);
}

static void scrape_with(json_t *history)
{
    input.wall_ms = now_ms;
    json_t *status = hf_status_json(&input);
    hf_verdict_status(&input, status);
    print(&(struct hf_web_picture){status, history, plan, tally});
    json_decref(status);
    json_decref(history);
}

static void scrape(void)
{
    scrape_with(hf_history_json(state, HF_INSTANCE_NONE, HF_HISTORY_MAX));
}

static void scrape_no_history(void)
{
    scrape_with(NULL);
}

static void scrape_no_daemon(void)
{
    print(&(struct hf_web_picture){.plan = plan, .tally = tally});
}

static void read_plan(void)
{
    plan = json_loadf(stdin, 0, NULL);
}

static const struct {
    const char *word;
    void (*run)(void);
} steps[] = {
    {"failover", failover},
    {"no-failovers", no_failovers},
    {"quorum-back", quorum_back},
    {"move", move},
    {"restart", restart},
    {"forget", forget},
    {"measured", measured},
    {"hour", hour},
    {"no-quorum", no_quorum},
    {"on-db2", on_db2},
    {"odd-names", odd_names},
    {"largest", largest},
    {"copies", copies},
    {"lag", lag},
    {"site", site},
    {"backups", backups},
    {"commits-wait", commits_wait},
    {"promotion", promotion},
    {"switchover", switchover},
    {"web-starts", web_starts},
    {"plan", read_plan},
    {"scrape", scrape},
    {"scrape-no-history", scrape_no_history},
    {"scrape-no-daemon", scrape_no_daemon},
};

int main(int argc, char **argv)
{
    state = world_new();
    input = world_input(state);
    web_starts();
    for (int a = 1; a < argc; a++) {
        size_t s = 0;
        while (strcmp(steps[s].word, argv[a]) != 0)
            HF_ASSERT(++s < sizeof(steps) / sizeof(steps[0]));
        steps[s].run();
    }
    return 0;
}
