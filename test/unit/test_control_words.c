/*
 * What status and why say is so: what nodes told of themselves, who was fenced, where advice leads.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <stdio.h>

#include "base/finding_wire.h"
#include "daemon/status/warning.h"
#include "daemon/words/hint.h"
#include "daemon/words/history.h"
#include "test_control_world.h"

/* What db2 and db3 told of themselves; the rest is what another version may say. */
static json_t *told(const char *text)
{
    json_t *json = json_loads(text, 0, NULL);
    assert_non_null(json);
    return json;
}

static void room_is_told_and_warned_of_early(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = told("{\"room\":{\"path\":\"/var/lib/holdfast\",\"bytes\":107374182400,"
                      "\"free\":1073741824},\"rooms\":{\"msgbox\":[{\"mount\":\"/old\","
                      "\"bytes\":1,\"free\":0}]}}");
    notes[DB3] = told("{\"room\":7,\"rooms\":{\"main\":4,\"msgbox\":[1,{},{\"mount\":"
                      "\"/srv/msgbox\",\"bytes\":10737418240,\"free\":966367641}]}}");
    input.notes = notes;
    json_t *data = hf_status_json(&input);
    const json_t *room =
        json_object_get(by(json_object_get(data, "instances"), "name", "msgbox"), "space");
    assert_int_equal(json_array_size(room), 1); /* by its owner alone */
    assert_string_equal(str(json_array_get(room, 0), "mount"), "/srv/msgbox");
    assert_int_equal(json_integer_value(json_object_get(json_array_get(room, 0), "free_bytes")),
                     966367641);
    const json_t *nodes = json_object_get(data, "nodes");
    assert_string_equal(str(json_object_get(by(nodes, "name", "db2"), "space"), "path"),
                        "/var/lib/holdfast");
    assert_true(json_is_null(json_object_get(by(nodes, "name", "db3"), "space")));
    const json_t *warnings = json_object_get(data, "warnings");
    const json_t *of_node = by(warnings, "node", "db2"),
                 *of_disk = by(warnings, "code", "disk-fills");
    assert_string_equal(str(of_node, "text"),
                        "db2: /var/lib/holdfast has 1 GiB free of 100 GiB (1 %)");
    assert_ptr_equal(of_disk, of_node);
    assert_non_null(strstr(str(of_node, "hint"), "holdfastd might fail to restart"));
    assert_non_null(by(warnings, "text", "msgbox: /srv/msgbox has 921.6 MiB free of 10 GiB (9 %)"));
    json_decref(data);
    json_decref(notes[DB3]); /* a tenth; or much, though it is a small share of a large disk */
    notes[DB3] = told("{\"rooms\":{\"msgbox\":[{\"mount\":\"/a\",\"bytes\":1000,\"free\":100},"
                      "{\"mount\":\"/b\",\"bytes\":10995116277760,\"free\":109951162777}]}}");
    json_t *list = hf_status_warnings_json(&input);
    for (size_t i = 0; i < json_array_size(list); i++)
        assert_true(strcmp(str(json_array_get(list, i), "code"), "disk-fills") != 0 ||
                    strcmp(str(json_array_get(list, i), "node"), "db2") == 0);
    json_decref(list);
    json_object_set_new(json_object_get(notes[DB2], "room"), "ballast", json_true());
    list = hf_status_warnings_json(&input);
    assert_non_null(strstr(str(by(list, "node", "db2"), "hint"), "enough to restart holdfastd"));
    json_decref(list);
    json_decref(notes[DB3]);
    notes[DB3] = told("{\"rooms\":{\"msgbox\":[{\"mount\":\"/a\",\"bytes\":1000,\"free\":900,"
                      "\"files\":500,\"files_free\":3}]},\"room\":{\"read_only\":true}}");
    list = hf_status_warnings_json(&input);
    assert_non_null(by(list, "text", "msgbox: /a has only 3 free inodes out of 500 (df -i)"));
    assert_string_equal(str(by(list, "code", "node-read-only"), "node"), "db3");
    json_decref(list);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
}

/* After a power cut of all the state says since when nodes were up before it. */
static void no_node_is_up_longer_than_its_computer(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = json_pack("{s:I}", "boot_ms", (json_int_t)(WORLD_NOW_MS - 60000));
    notes[DB1] = json_incref(notes[DB2]); /* which is down, and since when is another question */
    input.notes = notes;
    notes[DB3] = json_pack("{s:{s:i}}", "recovery", "msgbox", 900);
    json_t *data = hf_status_json(&input);
    const json_t *nodes = json_object_get(data, "nodes"),
                 *there = json_object_get(data, "instances");
    assert_int_equal(
        json_integer_value(json_object_get(by(there, "name", "msgbox"), "recovery_ms")), 900);
    assert_true(json_is_null(json_object_get(by(there, "name", "main"), "recovery_ms")));
    assert_int_equal(json_integer_value(json_object_get(by(nodes, "name", "db2"), "since_ms")),
                     WORLD_NOW_MS - 60000);
    assert_int_equal(json_integer_value(json_object_get(by(nodes, "name", "db3"), "since_ms")),
                     state->nodes[DB3].since_ms);
    state->nodes[DB1].since_ms = WORLD_NOW_MS - 90000;
    assert_int_equal(hf_status_up_since(&input, DB1), WORLD_NOW_MS - 90000);
    json_decref(data);
    json_decref(notes[DB1]);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
}

static bool tells_fenced(const struct hf_status_input *input)
{
    json_t *why = hf_why_json(input, MSGBOX);
    bool fenced = json_is_object(json_object_get(why, "fenced"));
    json_decref(why);
    return fenced;
}

/* A key is taken away in each of these; only of a lost node it is a fence. */
static void only_a_lost_node_is_fenced(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    assert_true(tells_fenced(&input));
    takeover->timings[HF_TIMING_STOP] = 40; /* it stopped it itself, after a failure there */
    assert_false(tells_fenced(&input));
    takeover->timings[HF_TIMING_STOP] = 0;
    takeover->cause = hf_reason_node(HF_REASON_REQUESTED_MOVE, DB3);
    assert_false(tells_fenced(&input));
    takeover->cause = hf_reason_node(HF_REASON_ENGINE_EXITED, DB3);
    takeover->from = DB3;
    assert_false(tells_fenced(&input));
    json_t *why = hf_why_json(&input, MSGBOX);
    const json_t *taken = by(json_object_get(why, "timeline"), "kind", "reservation");
    assert_null(strstr(str(taken, "text"), "taken from"));
    json_decref(why);
    free(state);
}

/* What `why INSTANCE` advises is more than to ask it again, whatever the reason. */
static void why_does_not_send_to_itself(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    for (uint16_t code = 1; code < HF_REASON_COUNT; code++) {
        state->instances[MAIN].reason = hf_reason_node((enum hf_reason_code)code, DB2);
        state->instances[MAIN].reason.instance = SSO;
        json_t *why = hf_why_json(&input, MAIN);
        assert_null(strstr(str(why, "hint"), "holdfast why main"));
        json_decref(why);
    }
    free(state);
}

/* No hint has somebody make a file system, or repair one, where data may be or errors are none. */
static void hints_do_not_lead_to_lost_data(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    char text[1024];
    struct hf_reason reason = hf_reason_node(HF_REASON_FILESYSTEM_WRONG, DB2);
    assert_true(hf_hint_text(&reason, &state->spec, MAIN, text, sizeof(text)));
    assert_non_null(strstr(
        text, "On db2, check the contents with `lsblk -f /dev/disk/by-id/wwn-0x6001405a11ce0002`"));
    assert_non_null(strstr(text, "mkfs would destroy them"));
    reason.code = HF_REASON_FILESYSTEM_CORRUPT;
    assert_true(hf_hint_text(&reason, &state->spec, MAIN, text, sizeof(text)));
    assert_non_null(strstr(text, "on db2, which holds the reservation"));
    free(state);
}

static void hints_are_in_the_words_of_the_kind(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    char text[1024];
    struct hf_reason reason = hf_reason_node(HF_REASON_EXHAUSTED, DB2);
    for (unsigned kind = 0; kind < HF_ENGINE_KINDS; kind++) {
        const char *own = hf_engine(kind)->advice.exhausted;
        state->spec.instances[MAIN].engine.type = (uint8_t)kind;
        assert_true(hf_hint_text(&reason, &state->spec, MAIN, text, sizeof(text)));
        assert_int_equal(strstr(text, "pg_stat_activity") != NULL, kind == HF_ENGINE_POSTGRESQL);
        assert_non_null(strstr(text, own ? own : "to the server"));
    }
    free(state);
}

/* What only a node itself can know: that its own disk is not free there. */
static void disks_in_use(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = told("{\"uses\":{\"msgbox\":{\"here\":false,\"text\":\"mounted on /mnt "
                      "(umount /mnt)\"}}}");
    assert_null(hf_status_refuse_move(&input, MSGBOX, DB2));
    input.notes = notes;

    json_t *why = hf_why_json(&input, MSGBOX);
    const json_t *node = by(json_object_get(why, "nodes"), "node", "db2");
    assert_string_equal(str(node, "role"), "not");
    assert_string_equal(str(json_object_get(node, "reason"), "text"),
                        "the disk is in use on that node: mounted on /mnt (umount /mnt)");
    json_decref(why);

    json_t *warnings = hf_status_warnings_json(&input);
    const json_t *warning = by(warnings, "code", "disk-in-use");
    assert_string_equal(str(warning, "text"), "db2 cannot take over msgbox: the disk is in use on "
                                              "that node: mounted on /mnt (umount /mnt)");
    json_decref(warnings);

    json_t *refusal = hf_status_refuse_move(&input, MSGBOX, DB2);
    assert_string_equal(str(json_object_get(refusal, "error"), "code"), "disk-in-use");
    json_decref(refusal);
    assert_null(hf_status_refuse_move(&input, MSGBOX, DB1)); /* the core has its own reasons */

    state->instances[MSGBOX].owner = DB2; /* it came there meanwhile: that is told anew */
    assert_null(hf_status_refuse_move(&input, MSGBOX, DB3));
    (void)json_object_set_new(json_object_get(json_object_get(notes[DB2], "uses"), "msgbox"),
                              "here", json_true());
    refusal = hf_status_refuse_drain(&input, DB2);
    assert_string_equal(str(json_object_get(refusal, "error"), "code"), "disk-in-use");
    json_decref(refusal);
    assert_null(hf_status_refuse_drain(&input, DB3));

    json_decref(notes[DB2]);
    notes[DB2] = told("{\"uses\":[\"msgbox\",{}]}"); /* another version's */
    assert_null(hf_status_refuse_drain(&input, DB2));
    json_decref(notes[DB2]);
    free(state);
}

static unsigned count(const json_t *list, const char *code)
{
    unsigned found = 0;
    for (size_t i = 0; i < json_array_size(list); i++)
        found += strcmp(str(json_array_get(list, i), "code"), code) == 0;
    return found;
}

static void a_slip_in_the_options_of_fence_agents(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = told("{\"outlets\":\"db1 and db3 have the same outlet\"}");
    notes[DB3] = told("{\"outlets\":\"\"}");
    input.notes = notes;
    json_t *list = hf_status_warnings_json(&input);
    const json_t *warning = by(list, "code", "fence-options");
    assert_string_equal(str(warning, "text"), "on db2: db1 and db3 have the same outlet");
    assert_int_equal(count(list, "fence-options"), 1);
    json_decref(list);
    json_decref(notes[DB2]);
    json_decref(notes[DB3]);
    free(state);
}

/* Its owner alone can know; what was told before it moved is of no use. */
static void engines_that_would_not_start_again(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB3] = told("{\"examined\":{\"msgbox\":{\"loses\":false,\"text\":\"a slip in line 7\"},"
                      "\"main\":{\"text\":\"of before\"}}}");
    input.notes = notes;
    json_t *warnings = hf_status_warnings_json(&input);
    const json_t *warning = by(warnings, "code", "would-not-start");
    assert_string_equal(str(warning, "text"), "msgbox would not start again: a slip in line 7");
    assert_non_null(strstr(str(warning, "hint"), "on db3"));
    assert_string_equal(str(warning, "node"), "db3");
    assert_int_equal(count(warnings, "would-not-start"), 1);
    json_decref(warnings);
    state->instances[MSGBOX].phase = HF_STRANDED; /* it did not, and that is said */
    warnings = hf_status_warnings_json(&input);
    assert_int_equal(count(warnings, "would-not-start"), 0);
    json_decref(warnings);
    state->instances[MSGBOX].phase = HF_ONLINE;

    (void)json_object_set_new(json_object_get(json_object_get(notes[DB3], "examined"), "msgbox"),
                              "loses", json_true());
    warnings = hf_status_warnings_json(&input);
    assert_string_equal(str(by(warnings, "code", "not-durable"), "text"),
                        "msgbox could lose acknowledged commits in a failure: a slip in line 7");
    assert_null(strstr(str(by(warnings, "code", "not-durable"), "hint"), "able to start"));
    json_decref(warnings);
    json_decref(notes[DB3]);
    notes[DB3] = told("{\"examined\":{\"msgbox\":{\"in_part\":\"it takes no writes\"}}}");
    warnings = hf_status_warnings_json(&input);
    assert_true(count(warnings, "serves-in-part") == 1 && !count(warnings, "would-not-start"));
    json_decref(warnings);
    json_decref(notes[DB3]);
    notes[DB3] = told("{\"examined\":[\"msgbox\"]}"); /* another version's */
    warnings = hf_status_warnings_json(&input);
    assert_int_equal(count(warnings, "would-not-start") + count(warnings, "not-durable"), 0);
    json_decref(warnings);
    json_decref(notes[DB3]);
    free(state);
}

/* While it runs, and before a failover comes by it. */
static void what_a_failover_would_lose_or_miss(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    uint8_t owner = state->instances[MSGBOX].owner;
    notes[owner] = told("{\"engines\":{\"msgbox\":{\"elsewhere\":[\"the tablespace /a leads to "
                        "/b on no disk of the instance: a takeover would lose it\"],"
                        "\"lacks\":[\"of before it came here\"]}}}");
    notes[DB2] = told("{\"engines\":{\"msgbox\":{\"elsewhere\":[\"of before it left\"],\"lacks\":["
                      "\"ssl_key_file /k: No such file or directory\",\"hba_file /h: Permission "
                      "denied for postgres\"]}}}");
    input.notes = notes;
    json_t *warnings = hf_status_warnings_json(&input);
    const json_t *lost = by(warnings, "code", "data-elsewhere");
    assert_string_equal(str(lost, "text"), "msgbox: the tablespace /a leads to /b on no disk of "
                                           "the instance: a takeover would lose it");
    assert_non_null(strstr(str(lost, "hint"), "SET TABLESPACE"));
    const json_t *missing = by(warnings, "code", "file-missing");
    assert_string_equal(str(missing, "text"),
                        "db2 does not meet the requirements of msgbox: ssl_key_file /k: No such "
                        "file or directory; hba_file /h: Permission denied for postgres");
    assert_string_equal(str(missing, "node"), "db2");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        assert_null(strstr(str(json_array_get(warnings, i), "text"), "of before"));
    json_decref(warnings);

    json_decref(notes[owner]);
    notes[owner] =
        told("{\"engines\":{\"msgbox\":{\"elsewhere\":[\"log_bin: /b is on no disk\"]}}}");
    warnings = hf_status_warnings_json(&input);
    assert_null(strstr(str(by(warnings, "code", "data-elsewhere"), "hint"), "TABLE"));
    json_decref(warnings);

    json_decref(notes[DB2]);
    notes[DB2] =
        told("{\"engines\":{\"msgbox\":{\"lacks\":[7,{}]},\"main\":[]}}"); /* another version's */
    warnings = hf_status_warnings_json(&input);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        assert_string_not_equal(str(json_array_get(warnings, i), "code"), "file-missing");
    json_decref(warnings);
    json_decref(notes[owner]);
    json_decref(notes[DB2]);
    free(state);
}

/* It is not offline, and 'online' would fail again: a node that was taken out of service can run
 * it. */
static void what_runs_nowhere_cannot_be_moved(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    state->nodes[DB3].drained = true;
    json_t *refusal = hf_status_refuse_unserved(state, MAIN, DB3);
    const json_t *error = json_object_get(refusal, "error");
    assert_string_equal(str(error, "code"), "no-owner-left");
    assert_string_equal(
        str(error, "text"),
        "cannot move main because it is stranded: no eligible node can run the instance");
    assert_non_null(strstr(str(error, "hint"), "holdfast resume db3"));
    json_decref(refusal);
    refusal = hf_status_refuse_unserved(state, MAIN, DB2); /* it failed there */
    assert_non_null(strstr(str(json_object_get(refusal, "error"), "hint"), "holdfast why main"));
    json_decref(refusal);
    assert_null(hf_status_refuse_unserved(state, SSO, DB3));
    assert_null(hf_status_refuse_unserved(state, MSGBOX, DB3));

    assert_int_equal(hf_status_to_mend(state, MAIN).code, HF_REASON_NO_OWNER_LEFT);
    struct hf_status_input input = world_input(state);
    json_t *warnings = hf_status_warnings_json(&input);
    assert_non_null(strstr(str(by(warnings, "code", "stranded"), "hint"), "offline main`, mount"));
    json_decref(warnings);
    state->instances[MAIN].excluded = 0;
    assert_int_equal(hf_status_to_mend(state, MAIN).code, HF_REASON_NODE_DRAINED);
    warnings = hf_status_warnings_json(&input);
    assert_non_null(strstr(str(by(warnings, "code", "stranded"), "hint"), "holdfast resume db3"));
    json_decref(warnings);
    free(state);
}

/* Records of msgbox, by seconds: what happened, and why. */
static void remember(struct hf_state *state, unsigned at_s, enum hf_change_type type,
                     enum hf_phase phase, enum hf_reason_code why)
{
    struct hf_history_record record = {.type = (uint8_t)type,
                                       .phase = (uint8_t)phase,
                                       .instance = MSGBOX,
                                       .node = DB3,
                                       .node2 = DB1,
                                       .wall_ms = WORLD_NOW_MS + 1000ull * at_s,
                                       .number = phase == HF_ONLINE ? 1090 : 0,
                                       .reason = hf_reason_node(why, DB1)};
    world_remember(state, &record);
}

static const json_t *newest(const json_t *history)
{
    const json_t *records = json_object_get(history, "records");
    return json_array_get(records, json_array_size(records) - 1);
}

/* Clients wait from the first loss on, whatever was tried, and failed, until it was served. */
static void an_outage_counts_from_the_loss(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    remember(state, 10, HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    remember(state, 100, HF_CHANGE_GOAL_STOP, HF_STOPPING, HF_REASON_REQUESTED_MOVE);
    remember(state, 101, HF_CHANGE_ASSIGN, HF_ACQUIRING, HF_REASON_REQUESTED_MOVE);
    remember(state, 103, HF_CHANGE_PHASE, HF_STRANDED, HF_REASON_NO_OWNER_LEFT);
    remember(state, 225, HF_CHANGE_WANTED, HF_OFFLINE, HF_REASON_REQUESTED_ONLINE);
    remember(state, 225, HF_CHANGE_ASSIGN, HF_ACQUIRING, HF_REASON_REQUESTED_ONLINE);
    remember(state, 226, HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    json_t *history = hf_history_json(state, MSGBOX, 100);
    assert_int_equal(json_integer_value(json_object_get(newest(history), "outage_ms")), 126000);
    assert_true(json_is_false(json_object_get(newest(history), "planned")));
    json_decref(history);
    json_t *last = hf_status_last_json(state);
    assert_int_equal(json_integer_value(json_object_get(last, "outage_ms")), 126000);
    json_decref(last);
    json_t *why = hf_why_json(&input, MSGBOX);
    assert_int_equal(json_integer_value(json_object_get(why, "outage_ms")), 126000);
    json_decref(why);

    /* Nobody waited while it was offline as people wanted. */
    remember(state, 300, HF_CHANGE_WANTED, HF_OFFLINE, HF_REASON_REQUESTED_OFFLINE);
    remember(state, 300, HF_CHANGE_GOAL_STOP, HF_STOPPING, HF_REASON_REQUESTED_OFFLINE);
    remember(state, 900, HF_CHANGE_WANTED, HF_OFFLINE, HF_REASON_REQUESTED_ONLINE);
    remember(state, 900, HF_CHANGE_ASSIGN, HF_ACQUIRING, HF_REASON_REQUESTED_ONLINE);
    remember(state, 901, HF_CHANGE_PHASE, HF_ONLINE, HF_REASON_NONE);
    history = hf_history_json(state, MSGBOX, 100);
    assert_int_equal(json_integer_value(json_object_get(newest(history), "outage_ms")), 1000);
    assert_true(json_is_true(json_object_get(newest(history), "planned")));
    json_decref(history);
    free(state);
}

/* After all nodes had been off nothing failed over, and a node could run it. */
static void what_was_down_is_started(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_takeover *takeover = &state->instances[MSGBOX].takeover;
    takeover->cause = hf_reason_make(HF_REASON_NO_OWNER_LEFT);
    json_t *last = hf_status_last_json(state);
    assert_string_equal(str(last, "text"), "msgbox started on db3");
    assert_string_equal(str(json_object_get(last, "reason"), "text"),
                        "the instance had been waiting for an eligible node");
    json_decref(last);
    remember(state, 1, HF_CHANGE_ASSIGN, HF_ACQUIRING, HF_REASON_NO_OWNER_LEFT);
    json_t *history = hf_history_json(state, MSGBOX, 100);
    assert_string_equal(str(newest(history), "text"), "started on db3 (generation 0)");
    assert_string_equal(str(json_object_get(newest(history), "reason"), "text"),
                        "the instance had been waiting for an eligible node");
    json_decref(history);
    takeover->cause = hf_reason_node(HF_REASON_NODE_LOST, DB1);
    last = hf_status_last_json(state);
    assert_string_equal(str(last, "text"), "msgbox failed over db1 -> db3");
    json_decref(last);
    free(state);
}

/* A disk of two instances: nobody is sent to unmount, or to end, what the one uses. */
static void a_disk_that_another_instance_has(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    json_t *notes[HF_NODES_MAX] = {0};
    notes[DB2] = told(
        "{\"uses\":{\"msgbox\":{\"here\":false,\"text\":\"the disk belongs to instance main\"}}}");
    hf_finding_attach(json_object_get(json_object_get(notes[DB2], "uses"), "msgbox"), "text",
                      HF_FINDING_DISK_TAKEN);
    input.notes = notes;
    json_t *warnings = hf_status_warnings_json(&input);
    const json_t *warning = by(warnings, "code", "disk-taken");
    assert_string_equal(str(warning, "text"), "db2 cannot take over msgbox: the disk belongs to "
                                              "instance main, which is using it on that node");
    assert_string_equal(
        str(warning, "hint"),
        "Each instance needs its own disk. To reassign this disk, first remove the other instance "
        "from cluster.yaml. To list free disks, run: holdfast disks");
    json_t *why = hf_why_json(&input, MSGBOX);
    const json_t *node = by(json_object_get(why, "nodes"), "node", "db2");
    assert_string_equal(str(json_object_get(node, "reason"), "text"),
                        "the disk belongs to instance main, which is using it on that node");
    json_decref(why);
    json_t *refusal = hf_status_refuse_move(&input, MSGBOX, DB2);
    char *all = json_dumps(json_object_get(refusal, "error"), 0);
    assert_non_null(strstr(all, "instance main"));
    assert_null(strstr(all, "Release the disk"));
    free(all);
    json_decref(refusal);
    json_decref(warnings);
    json_decref(notes[DB2]);
    free(state);
}

static enum hf_reason_code no_disk(void *user, uint16_t instance, uint8_t node)
{
    (void)user;
    return instance == MSGBOX && node == DB2 ? HF_REASON_NODE_NO_DISK : HF_REASON_NONE;
}

/* `plan` reads it there. */
static void who_could_not_run_it_is_told(void **unused)
{
    (void)unused;
    struct hf_state *state = world_new();
    struct hf_status_input input = world_input(state);
    input.lacks = no_disk;
    json_t *status = hf_status_json(&input);
    const json_t *instances = json_object_get(status, "instances");
    const json_t *list = json_object_get(by(instances, "name", "msgbox"), "could_not");
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(str(by(list, "node", "db2"), "node"), "db2");
    const json_t *reason = json_object_get(by(list, "node", "db2"), "reason");
    assert_string_equal(str(reason, "code"), "node-no-disk");
    json_decref(status);
    free(state);
}

static void roles_of_all_nodes_are_compared(void **unused)
{
    const char *names[HF_NODES_MAX] = {"db1", "older", "db3", "db4", "db5"};
    json_t *all = json_loads("[{\"sum\":1},{\"sum\":2},{\"sum\":3,\"fault\":\"a slip\"}]", 0, NULL);
    const json_t *notes[HF_NODES_MAX] = {json_array_get(all, 0), NULL, json_array_get(all, 0)};
    json_t *list = json_array();
    (void)unused;
    hf_warn_roles(list, names, notes);
    assert_int_equal(json_array_size(list), 0);
    notes[3] = json_array_get(all, 1);
    notes[4] = json_array_get(all, 2);
    hf_warn_roles(list, names, notes);
    assert_int_equal(json_array_size(list), 2);
    assert_string_equal(json_string_value(json_object_get(json_array_get(list, 0), "text")),
                        "on db5: a slip");
    assert_string_equal(json_string_value(json_object_get(json_array_get(list, 1), "text")),
                        "the roles on db4 differ from those on db1");
    json_decref(list);
    json_decref(all);
}

static void history_says_whom_a_token_is_for(void **unused)
{
    char about[HF_NAME_MAX];
    (void)unused;
    hf_history_token_about("db4", 600, about);
    json_t *history = json_pack("{s:[]}", "records");
    json_t *kept = json_pack("{s:i, s:i, s:s, s:s+}", "index", 1, "time_ms", 1, "code",
                             HF_DEED_TOKEN, "by", about, " anna");
    hf_history_add_deed(history, kept, "", 10);
    const json_t *record = json_array_get(json_object_get(history, "records"), 0);
    assert_string_equal(json_string_value(json_object_get(record, "text")),
                        "a join token was created for db4, valid for 10 min");
    assert_string_equal(json_string_value(json_object_get(record, "by")), "anna");
    json_decref(kept);
    json_decref(history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(roles_of_all_nodes_are_compared),
        cmocka_unit_test(history_says_whom_a_token_is_for),
        cmocka_unit_test(who_could_not_run_it_is_told),
        cmocka_unit_test(a_disk_that_another_instance_has),
        cmocka_unit_test(what_runs_nowhere_cannot_be_moved),
        cmocka_unit_test(an_outage_counts_from_the_loss),
        cmocka_unit_test(what_was_down_is_started),
        cmocka_unit_test(disks_in_use),
        cmocka_unit_test(what_a_failover_would_lose_or_miss),
        cmocka_unit_test(a_slip_in_the_options_of_fence_agents),
        cmocka_unit_test(engines_that_would_not_start_again),
        cmocka_unit_test(room_is_told_and_warned_of_early),
        cmocka_unit_test(no_node_is_up_longer_than_its_computer),
        cmocka_unit_test(only_a_lost_node_is_fenced),
        cmocka_unit_test(why_does_not_send_to_itself),
        cmocka_unit_test(hints_do_not_lead_to_lost_data),
        cmocka_unit_test(hints_are_in_the_words_of_the_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
