/*
 * What status says of the votes that are left, and of a node that is down.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/path.h"
#include "daemon/status/status.h"
#include "test_control_world.h"

/* The hint of that warning; "" = there is none. */
static const char *hint_of(const struct hf_status_input *input, const char *code)
{
    static char hint[512];
    json_t *list = hf_status_warnings_json(input);
    size_t at = 0;
    json_t *one = NULL;
    hint[0] = '\0';
    json_array_foreach(list, at, one)
    {
        if (strcmp(str(one, "code"), code) == 0)
            (void)snprintf(hint, sizeof(hint), "%s", str(one, "hint"));
    }
    json_decref(list);
    return hint;
}

/* db1 is down, as in every world of these. */
static void votes_that_are_left(void **unused)
{
    static const struct {
        uint32_t votes, expected;
        const char *hint;
    } cases[] = {
        {3, 3, ""}, {3, 4, "node remove"}, {2, 3, "node remove"}, {4, 5, ""}, {0, 0, ""},
    };
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        input.view.votes = cases[c].votes;
        input.view.expected = cases[c].expected;
        const char *hint = hint_of(&input, "last-vote");
        assert_non_null(strstr(hint, cases[c].hint));
        assert_int_equal(hint[0] != 0, cases[c].hint[0] != 0);
    }
    input.view.votes = 2;
    input.view.condition = HF_CORE_NO_QUORUM;
    assert_string_equal(hint_of(&input, "last-vote"), "");
    free(state);
}

/* Nobody is down, and either takes the other along. */
static void a_pair_without_a_witness(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    memset(&state->spec.nodes[DB1], 0, sizeof(state->spec.nodes[DB1]));
    input.view.members = hf_spec_nodes(&state->spec);
    input.view.votes = input.view.expected = 2;
    assert_non_null(strstr(hint_of(&input, "last-vote"), "witness"));
    free(state);
}

static void assumption_02_status_tells_a_shut_path(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    state->spec.cluster.fencing_count = state->spec.cluster.agent_count = 1;
    state->spec.cluster.fencing[0] = HF_FENCING_AGENT;
    assert_string_equal(hint_of(&input, "path-shut"), "");
    state->nodes[DB1].power_level = HF_PATH_FIRST | HF_PATH_SURE;
    assert_non_null(strstr(hint_of(&input, "path-shut"), "holdfast confirm-fenced db1"));
    input.view.members |= 1u << DB1;
    assert_non_null(strstr(hint_of(&input, "path-shut"), "once it has unmounted"));
    state->spec.cluster.agents[0].leave_off = true;
    assert_non_null(strstr(hint_of(&input, "path-shut"), "Restore access manually"));
    free(state);
}

static void assumption_15_status_tells_the_watchdogs_time(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {[DB2] = json_pack("{s:i}", "watchdog_s", 60)};
    input.notes = notes;
    state->spec.cluster.watchdog_ms = 15000;
    assert_non_null(strstr(hint_of(&input, "watchdog-time"), "timings: {watchdog: 60s}"));
    state->spec.cluster.watchdog_ms = 60000;
    assert_string_equal(hint_of(&input, "watchdog-time"), "");
    json_decref(notes[DB2]);
    free(state);
}

/* After a power cut of all one stays off: it looks as if its daemon were missing. */
static void a_node_of_which_nothing_answers(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    struct hf_status_links links = {.known = {~0ull, ~0ull}, .up = {~0ull, ~0ull}};
    state->nodes[DB1].reason = hf_reason_node(HF_REASON_DAEMON_LOST, DB1);
    assert_non_null(strstr(hint_of(&input, "node-down"), "systemctl status"));
    input.links = &links;
    assert_non_null(strstr(hint_of(&input, "node-down"), "systemctl status"));
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++)
        links.up[network] &= ~(1ull << DB1);
    assert_non_null(strstr(hint_of(&input, "node-down"), "power"));
    free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(votes_that_are_left),
        cmocka_unit_test(assumption_02_status_tells_a_shut_path),
        cmocka_unit_test(assumption_15_status_tells_the_watchdogs_time),
        cmocka_unit_test(a_pair_without_a_witness),
        cmocka_unit_test(a_node_of_which_nothing_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
