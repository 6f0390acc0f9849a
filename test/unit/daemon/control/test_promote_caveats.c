/* promote warns when it cannot verify that a synchronized replica has every commit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/control/copy_verbs.h"
#include "unit/daemon/status/test_copies_world.h"

static void expect_promotion(enum hf_phase primary, uint16_t format, bool verified)
{
    struct hf_state *state = world_new();
    world_family(state);
    state->format = format;
    state->instances[MSGBOX].phase = primary;
    struct hf_status_input input = world_input(state);
    struct hf_control_request request = {.verb = HF_CONTROL_PROMOTE, .dry_run = true};
    struct hf_event_request event = {.instance = COPY};
    json_auto_t *reply = hf_copy_verb_judge(&input, &request, &event);
    const json_t *data = json_object_get(reply, "data");
    const json_t *caveats = json_object_get(data, "caveats");
    assert_non_null(data);
    assert_string_equal(event.text, "");
    assert_int_equal(json_array_size(caveats), !verified);
    /* Only a verified switchover may promise that no data is lost. */
    const char *text = str(data, "text");
    assert_int_equal(strstr(text, "lost") || strstr(text, "loss"), verified);
    if (!verified)
        assert_string_equal(str(json_array_get(caveats, 0), "code"), "unverified");
    free(state);
}

static void only_a_running_upgraded_primary_is_verified(void **unused)
{
    (void)unused;
    expect_promotion(HF_ONLINE, HF_FORMAT_NEWEST, true);
    expect_promotion(HF_OFFLINE, HF_FORMAT_NEWEST, false);
    expect_promotion(HF_STRANDED, HF_FORMAT_NEWEST, false);
    expect_promotion(HF_ONLINE, HF_FORMAT_SECOND, false);
}

/* A request for a required MariaDB replica. Takes over the primary's figures, which may be NULL. */
static json_t *judge_mariadb(struct hf_control_request request, enum hf_phase both, json_t *primary)
{
    struct hf_state *state = world_new();
    const struct hf_instance_state *now = &state->instances[MSGBOX];
    struct hf_event_request event = {.instance = COPY};
    world_family(state);
    state->spec.instances[COPY].engine.type = HF_ENGINE_MARIADB;
    state->spec.instances[MSGBOX].copies.required = 1;
    state->instances[MSGBOX].phase = state->instances[COPY].phase = both;
    json_object_update_new(primary,
                           json_pack("{s:i, s:I, s:i, s:I}", "role", now->copy.role, "edition",
                                     (json_int_t)now->copy.edition, "generation", now->generation,
                                     "at_ms", (json_int_t)WORLD_NOW_MS));
    json_auto_t *figures = json_pack("{s:o*}", "msgbox", primary);
    struct hf_status_input input = world_input(state);
    input.figures = figures;
    json_t *reply = hf_copy_verb_judge(&input, &request, &event);
    free(state);
    return reply;
}

static void crashed_myisam_tables_need_consent(void **unused)
{
    struct hf_control_request request = {.verb = HF_CONTROL_PROMOTE};
    json_auto_t *myisam = json_pack("{s:s}", "unprotected", "table d.words (MyISAM)");
    (void)unused;
    assert_null(judge_mariadb(request, HF_STRANDED, json_object()));
    json_auto_t *refused = judge_mariadb(request, HF_STRANDED, json_incref(myisam));
    const json_t *error = json_object_get(refused, "error");
    assert_string_equal(str(error, "code"), "not-accepted");
    (void)snprintf(request.lose, sizeof(request.lose), "%s", str(error, "lose"));
    assert_null(judge_mariadb(request, HF_STRANDED, json_incref(myisam)));
    request = (struct hf_control_request){.verb = HF_CONTROL_PROMOTE, .dry_run = true};
    json_auto_t *unknown = judge_mariadb(request, HF_STRANDED, NULL);
    assert_non_null(
        by(json_object_get(json_object_get(unknown, "data"), "caveats"), "code", "crash-unsafe"));
}

static void a_required_replica_is_rebuilt_only_if_a_dump_works(void **unused)
{
    const struct hf_control_request request = {.verb = HF_CONTROL_RECOPY, .lose = "standby"};
    (void)unused;
    assert_null(judge_mariadb(request, HF_ONLINE, json_object()));
    json_auto_t *refused =
        judge_mariadb(request, HF_ONLINE, json_pack("{s:i}", "said", HF_SAID_NO_DUMP));
    assert_string_equal(str(json_object_get(refused, "error"), "code"), "config-running");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_running_upgraded_primary_is_verified),
        cmocka_unit_test(crashed_myisam_tables_need_consent),
        cmocka_unit_test(a_required_replica_is_rebuilt_only_if_a_dump_works),
    };
    return cmocka_run_group_tests_name("promote caveats", tests, NULL, NULL);
}
