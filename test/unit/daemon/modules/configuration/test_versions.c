/*
 * test_versions.c - earlier versions of the configuration: each is found again as it was, as many
 * as are kept; a joiner has them; what is applied again is for the nodes of now.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "core/core.h"
#include "core/decision.h"
#include "core/inside.h"
#include "daemon/modules/configuration/versions.h"

#define APPLIED 120u

struct past {
    uint64_t version;
    char *text;
};

static struct hf_core *new_core(void)
{
    struct hf_core_config config = {.node = 0, .incarnation = 1};
    struct hf_core *core = calloc(1, hf_core_size());
    assert_non_null(core);
    hf_core_init(core, &config, 1000, 1767225600000ull);
    return core;
}

static char *text_of(const struct hf_spec *spec)
{
    struct hf_strbuf out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_config_write(spec, &out), 0);
    return out.data;
}

static void change(struct hf_state *state, enum hf_change_type type, uint8_t node, const char *text,
                   const struct hf_spec *staged)
{
    struct hf_change one = hf_change_make(type, HF_REASON_CONFIGURED);
    one.node = one.origin = node;
    (void)snprintf(one.text, sizeof(one.text), "%s", text);
    (void)snprintf(one.address, sizeof(one.address), "10.77.0.1%u", node + 1u);
    (void)snprintf(one.address2, sizeof(one.address2), "%s",
                   type == HF_CHANGE_CONFIG ? "cluster.yaml" : "10.77.1.1");
    if (type == HF_CHANGE_NODE_ADD)
        (void)snprintf(one.address2, sizeof(one.address2), "10.77.1.1%u", node + 1u);
    assert_true(hf_state_apply(state, &one, 1767225600000ull + state->config_version, staged));
    assert_int_equal(state->hash, hf_state_hash(state));
}

static struct hf_core *new_cluster(void)
{
    struct hf_core *core = new_core();
    change(&core->state, HF_CHANGE_CLUSTER, 0, "prod", NULL);
    change(&core->state, HF_CHANGE_NODE_ADD, 0, "db1", NULL);
    change(&core->state, HF_CHANGE_NODE_ADD, 1, "db2", NULL);
    change(&core->state, HF_CHANGE_NODE_ADD, 2, "db3", NULL);
    return core;
}

static void make_instance(struct hf_spec *spec, unsigned i)
{
    struct hf_instance_spec *instance = &spec->instances[i];
    hf_instance_spec_init(instance);
    (void)snprintf(instance->name, HF_NAME_MAX, "pg%u", i);
    (void)snprintf(instance->engine.data, HF_PATH_MAX, "/srv/pg%u/data", i);
    (void)snprintf(instance->address, HF_ADDRESS_MAX, "10.77.0.%u", 100 + i);
    instance->disk_count = 1;
    (void)snprintf(instance->disks[0].device, HF_PATH_MAX, "/dev/disk/by-id/wwn-0x%u", i);
    (void)snprintf(instance->disks[0].mount, HF_PATH_MAX, "/srv/pg%u", i);
}

/* Another edit each time: an instance comes, changes, goes; a node's role; a setting of all. */
static void edit(struct hf_spec *spec, unsigned turn)
{
    unsigned i = turn / 3 % 5;
    if (turn % 3 == 0 && !spec->instances[i].name[0])
        make_instance(spec, i);
    else if (turn % 3 == 0)
        memset(&spec->instances[i], 0, sizeof(spec->instances[i]));
    else if (turn % 3 == 1)
        spec->nodes[turn % 2].role ^= 1;
    spec->cluster.token_ms = 500 + turn;
    for (unsigned k = 0; k < 5; k++) {
        if (turn % 7 == 0 && spec->instances[k].name[0])
            spec->instances[k].health.timeout_ms = 10000 + 1000 * turn;
    }
}

static void found_again(const struct hf_state *state, const struct past *past, unsigned count)
{
    struct hf_spec *spec = malloc(sizeof(*spec));
    assert_non_null(spec);
    unsigned kept = 0;
    for (unsigned p = 0; p < count; p++) {
        bool found = hf_versions_spec(state, past[p].version, spec);
        assert_int_equal(found, past[p].version >= hf_versions_oldest(state));
        if (!found)
            continue;
        char *text = text_of(spec);
        assert_string_equal(text, past[p].text);
        free(text);
        kept++;
    }
    assert_int_equal(kept, HF_VERSIONS_MAX + 1);
    assert_false(hf_versions_spec(state, state->config_version + 1, spec));
    free(spec);
}

static void joiner_has_them(const struct hf_core *from)
{
    static uint8_t bytes[HF_MESSAGE_MAX];
    struct hf_core *to = new_core();
    uint32_t cursor = 0;
    for (size_t length; (length = hf_core_snapshot(from, &cursor, bytes, sizeof(bytes))) > 0;)
        assert_true(hf_core_restore_snapshot(to, bytes, length));
    assert_memory_equal(&to->state.versions, &from->state.versions, sizeof(to->state.versions));
    free(to);
}

static void back_test(void **unused)
{
    (void)unused;
    static struct past past[APPLIED];
    struct hf_core *core = new_cluster();
    struct hf_spec *spec = malloc(sizeof(*spec));
    assert_non_null(spec);
    for (unsigned turn = 0; turn < APPLIED; turn++) {
        *spec = core->state.spec;
        edit(spec, turn);
        change(&core->state, HF_CHANGE_CONFIG, 1, "anna", spec);
        assert_true(hf_versions_valid(&core->state.versions));
        past[turn] = (struct past){core->state.config_version, text_of(&core->state.spec)};
    }
    found_again(&core->state, past, APPLIED);
    joiner_has_them(core);
    for (unsigned turn = 0; turn < APPLIED; turn++)
        free(past[turn].text);
    free(spec);
    free(core);
}

/* More than there is room for: the oldest go, then there is no way back at all, and later a new
 * one begins. */
static void room_test(void **unused)
{
    (void)unused;
    struct hf_core *core = new_cluster();
    struct hf_state *state = &core->state;
    struct hf_spec *spec = malloc(sizeof(*spec));
    assert_non_null(spec);
    *spec = state->spec;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        make_instance(spec, i);
        memset(spec->instances[i].engine.settings, 'x', HF_SETTINGS_MAX - 1);
    }
    change(state, HF_CHANGE_CONFIG, 0, "anna", spec);
    assert_int_equal(hf_versions_oldest(state), 1); /* what was added costs next to nothing */
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        spec->instances[i].health.timeout_ms = 5000;
    change(state, HF_CHANGE_CONFIG, 0, "anna", spec);
    assert_true(hf_versions_valid(&state->versions));
    bool fits = HF_INSTANCES_MAX * (uint64_t)HF_SETTINGS_MAX < HF_REPLACED_MAX;
    assert_int_equal(hf_versions_oldest(state), fits ? 1 : state->config_version);
    assert_int_equal(hf_versions_spec(state, state->config_version - 1, spec), fits);
    *spec = state->spec;
    spec->cluster.token_ms = 900;
    change(state, HF_CHANGE_CONFIG, 0, "anna", spec);
    assert_true(hf_versions_spec(state, state->config_version - 1, spec));
    assert_int_equal(spec->cluster.token_ms, 500);
    joiner_has_them(core);
    free(spec);
    free(core);
}

static void for_now_test(void **unused)
{
    (void)unused;
    struct hf_core *core = new_cluster();
    struct hf_spec *then = malloc(sizeof(*then)), *now = malloc(sizeof(*now));
    assert_true(then && now);
    *now = core->state.spec;
    *then = *now;
    make_instance(then, 0);
    then->instances[0].possible = 6; /* db2, db3 */
    then->instances[0].preferred_count = 2;
    then->instances[0].preferred[0] = 2;
    then->instances[0].preferred[1] = 1;
    then->nodes[1].role = HF_ROLE_PASSIVE;
    now->nodes[4] = now->nodes[2]; /* db3 was removed and joined again, db1 as well, and is gone */
    memset(&now->nodes[2], 0, sizeof(now->nodes[2]));
    memset(&now->nodes[0], 0, sizeof(now->nodes[0]));
    assert_int_equal(hf_versions_for_now(now, then), HF_INSTANCE_NONE);
    assert_int_equal(then->instances[0].possible, 1 << 1 | 1 << 4);
    assert_int_equal(then->instances[0].preferred[0], 4);
    assert_int_equal(then->instances[0].preferred[1], 1);
    assert_int_equal(then->nodes[1].role, HF_ROLE_PASSIVE);
    assert_string_equal(then->nodes[4].name, "db3");
    assert_string_equal(then->nodes[0].name, "");
    then->instances[0].possible = 1 << 1;
    memset(&now->nodes[1], 0, sizeof(now->nodes[1]));
    assert_int_equal(hf_versions_for_now(now, then), 0); /* nobody is left: not everybody */
    free(then);
    free(now);
    free(core);
}

/* It was removed, and joins again; what others were given meanwhile stays. */
static void a_node_gets_back_what_it_had(void **unused)
{
    (void)unused;
    struct hf_core *core = new_cluster();
    struct hf_state *state = &core->state;
    struct hf_spec *spec = malloc(sizeof(*spec));
    struct hf_control_request request = {.node = "db2"};
    assert_non_null(spec);
    *spec = state->spec;
    for (unsigned i = 0; i < 2; i++) {
        make_instance(spec, i);
        spec->instances[i].possible = 7;
        spec->instances[i].preferred_count = 3;
        for (uint8_t n = 0; n < 3; n++)
            spec->instances[i].preferred[n] = n;
    }
    spec->nodes[1].role = HF_ROLE_PASSIVE;
    spec->nodes[1].capacity[HF_MEMORY] = 65536;
    change(state, HF_CHANGE_CONFIG, 0, "anna", spec);
    change(state, HF_CHANGE_NODE_REMOVE, 1, "anna", NULL);
    *spec = state->spec;
    spec->instances[1].preferred[0] = 2;
    spec->instances[1].preferred[1] = 0;
    spec->instances[0].priority = 77;
    spec->instances[0].priority_stated = true;
    change(state, HF_CHANGE_CONFIG, 0, "anna", spec);
    change(state, HF_CHANGE_NODE_ADD, 1, "db2", NULL);
    json_t *answer = hf_export_answer(state, &request, HF_NODE_NONE, false);
    const char *text = json_string_value(json_object_get(json_object_get(answer, "data"), "text"));
    assert_non_null(text);
    const char *first = strstr(text, "pg0"), *second = strstr(text, "pg1");
    assert_non_null(strstr(text, "role: passive"));
    assert_non_null(strstr(text, "64GiB"));
    assert_true(first && second);
    assert_non_null(strstr(first, "preferred: [db1, db2, db3]"));
    assert_true(strstr(first, "preferred: [db1, db2, db3]") < second);
    assert_non_null(strstr(second, "preferred: [db3, db1, db2]"));
    assert_non_null(strstr(text, "priority: 77"));
    json_decref(answer);
    (void)snprintf(request.node, sizeof(request.node), "db3"); /* which was never removed */
    answer = hf_export_answer(state, &request, HF_NODE_NONE, false);
    text = json_string_value(json_object_get(json_object_get(answer, "data"), "text"));
    assert_null(strstr(text, "role: passive"));
    json_decref(answer);
    free(spec);
    free(core);
}

/* Nothing was applied yet: the text has networks that the configuration lacks, for all alike. */
static void who_joins_first_gets_nothing_back(void **unused)
{
    (void)unused;
    struct hf_core *core = new_cluster();
    struct hf_control_request request = {.node = ""};
    struct hf_spec *spec = &core->state.spec;
    memset(spec->cluster.public_subnet, 0, sizeof(spec->cluster.public_subnet));
    for (unsigned n = 0; n < 3; n++)
        (void)snprintf(spec->nodes[n].public_address, HF_ADDRESS_MAX, "127.0.0.%u", n + 1);
    json_t *plain = hf_export_answer(&core->state, &request, 0, false);
    (void)snprintf(request.node, sizeof(request.node), "db2");
    json_t *joined = hf_export_answer(&core->state, &request, 0, false);
    const json_t *text = json_object_get(json_object_get(plain, "data"), "text");
    assert_non_null(strstr(json_string_value(text), "127.0.0.0/8"));
    assert_true(json_equal(plain, joined));
    json_decref(plain);
    json_decref(joined);
    free(core);
}

static const char *string_at(const json_t *versions, size_t at, const char *key)
{
    return json_string_value(json_object_get(json_array_get(versions, at), key));
}

static void answer_test(void **unused)
{
    (void)unused;
    struct hf_core *core = new_cluster();
    struct hf_spec *spec = malloc(sizeof(*spec));
    assert_non_null(spec);
    *spec = core->state.spec;
    make_instance(spec, 0);
    change(&core->state, HF_CHANGE_CONFIG, 1, "anna as root", spec);
    json_t *answer = hf_versions_answer(&core->state, 2);
    const json_t *data = json_object_get(answer, "data");
    const json_t *versions = json_object_get(data, "versions");
    assert_int_equal(json_integer_value(json_object_get(data, "version")), 5);
    assert_int_equal(json_integer_value(json_object_get(data, "oldest")), 1);
    assert_int_equal(json_array_size(versions), 2);
    assert_string_equal(string_at(versions, 0, "what"), "node-added");
    assert_string_equal(string_at(versions, 1, "what"), "applied");
    assert_string_equal(string_at(versions, 1, "who"), "anna as root");
    assert_string_equal(string_at(versions, 1, "node"), "db2");
    assert_string_equal(string_at(versions, 1, "source"), "cluster.yaml");
    const json_t *changes = json_object_get(json_array_get(versions, 1), "changes");
    assert_string_equal(json_string_value(json_array_get(changes, 0)), "instance pg0: added");
    json_decref(answer);
    struct hf_control_request request = {.version = 4};
    answer = hf_export_answer(&core->state, &request, HF_NODE_NONE, false);
    const char *text = json_string_value(json_object_get(json_object_get(answer, "data"), "text"));
    assert_non_null(strstr(text, "db3"));
    assert_null(strstr(text, "pg0"));
    json_decref(answer);
    request.version = 6;
    answer = hf_export_answer(&core->state, &request, HF_NODE_NONE, false);
    assert_true(json_is_false(json_object_get(answer, "ok")));
    json_decref(answer);
    free(spec);
    free(core);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(back_test),
        cmocka_unit_test(room_test),
        cmocka_unit_test(for_now_test),
        cmocka_unit_test(a_node_gets_back_what_it_had),
        cmocka_unit_test(who_joins_first_gets_nothing_back),
        cmocka_unit_test(answer_test),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
