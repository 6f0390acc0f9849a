/* test_apply.c - what a daemon makes of its configuration: for the facts, and in the answer to
 * apply. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "daemon/modules/configuration/apply.h"
#include "daemon/modules/facts/gather.h"
#include "daemon/modules/requests/requests.h"
#include "daemon/words/apply_refusal.h"
#include "fake_host.h"

#define NODES                                                                                      \
    "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}, private: {subnet: 10.0.1.0/24}}\n"      \
    "nodes: {db1: {public: 10.0.0.1, private: 10.0.1.1}}\n"
#define WITH(unit) NODES "instances: {a: {engine: {type: service, unit: " unit "}}}\n"

static struct hf_state state;
static struct hf_gather_options gathers;
static const char *guess; /* of the public network */

int __wrap_hf_gather_new(uv_loop_t *loop, const struct hf_gather_options *options,
                         struct hf_gather **ret)
{
    (void)loop, (void)ret;
    gathers = *options;
    return 0;
}

void __wrap_hf_subnets_fill(struct hf_spec *spec, uint8_t self)
{
    (void)self;
    strcpy(spec->cluster.public_subnet, guess);
    strcpy(spec->cluster.private_subnet, "10.0.1.0/24");
}

uint16_t hf_command_instance(struct hf_host *host, uint64_t connection, const char *name)
{
    (void)host, (void)connection;
    return hf_spec_find_instance(&state.spec, name);
}

static void configure(const char *text)
{
    static struct hf_config_errors errors;
    hf_state_init(&state);
    assert_int_equal(hf_config_parse("f", text, strlen(text), NULL, &state.spec, &errors), 0);
    state.instances[0].owner = HF_NODE_NONE;
}

static void a_new_cluster_knows_its_nodes(void **unused)
{
    (void)unused;
    configure(NODES);
    state.spec.cluster.public_subnet[0] = state.spec.cluster.private_subnet[0] = '\0';
    fake_begin(&state);
    (void)FAKE_HOST(0, &hf_facts_module);
    for (int right = 0; right < 2; right++) {
        guess = right ? "10.0.0.0/24" : "10.0.9.0/24";
        char *text = gathers.configuration(gathers.user, "");
        assert_true(right ? strstr(text, "10.0.1.1") != NULL : !text[0]);
        free(text);
    }
    fake_end();
}

static void expect_change(const char *text, const char *part)
{
    const struct hf_control_request request = {
        .file_name = "f", .text = text, .text_length = strlen(text)};
    struct hf_apply apply;
    assert_null(hf_apply_prepare(&state, &request, &apply));
    assert_non_null(strstr(json_string_value(json_array_get(apply.changes, 0)), part));
    hf_apply_release(&apply);
}

static void what_is_offline_need_not_be_taken_so(void **unused)
{
    (void)unused;
    configure(WITH("a.service"));
    expect_change(NODES, "removed (nothing restarts)");
    expect_change(WITH("b.service"), "(applies at the next start of a)");
}

#define PRIMARY(copies)                                                                            \
    NODES "instances:\n"                                                                           \
          "  a: {engine: {type: postgresql, data: /a/d}, disks: [{device: /dev/a, mount: /a}],\n"  \
          "      address: 10.0.0.9, copies: {" copies "}}\n"

static void new_credentials_need_no_restart_of_the_primary(void **unused)
{
    (void)unused;
    configure(PRIMARY("credentials: /etc/a"));
    expect_change(PRIMARY("credentials: /etc/b"), "next start of each replica of a");
}

static void the_key_that_needs_offline_is_named(void **unused)
{
    static struct hf_spec to;
    (void)unused;
    configure(NODES "instances: {a: {engine: {type: service, unit: a.service}},\n"
                    "  b: {engine: {type: service, unit: b.service}}}\n");
    state.spec.instances[1].copies.follows = 1;
    state.instances[1].owner = 0;
    to = state.spec;
    strcpy(to.instances[0].copies.reader, "10.0.0.8");
    struct hf_reason reason = hf_reason_make(HF_REASON_CONFIG_RUNNING);
    reason.instance = 1;
    json_t *reply = hf_apply_refusal(&reason, &state, &to);
    const json_t *error = json_object_get(reply, "error");
    assert_string_equal(json_string_value(json_object_get(error, "code")), "config-running");
    assert_string_equal(json_string_value(json_object_get(error, "text")),
                        "b must be offline to change replicas.reader_address");
    json_decref(reply);
}

static void a_long_patience_is_warned_of(void **unused)
{
    (void)unused;
    json_t *changes = json_array();
    for (int is_long = 0; is_long < 2; is_long++) {
        configure(is_long ? NODES "timings: {patience: 8s}\n" : NODES);
        json_t *data = hf_apply_json(changes, &state.spec);
        assert_int_equal(json_array_size(json_object_get(data, "warnings")), is_long);
        json_decref(data);
    }
    json_decref(changes);
}

#define SET(settings)                                                                              \
    NODES "instances: {a: {engine: {type: ocf, agent: x/y, settings: {" settings "}}}}\n"

static void changes_show_no_secret(void **unused)
{
    (void)unused;
    configure(SET("a: 1, password: old"));
    expect_change(SET("a: 1, password: new"), "engine.settings: a secret was changed (");
    expect_change(SET("a: 2, password: new"), "(hidden)\"}; a secret was changed (");
    expect_change(SET("a: 2, password: old"), "(hidden)\"} (applies");
    expect_change(SET("a: 1"), "(hidden)\"} -> {a: ");
}

static void a_hosts_file_that_is_not_written_is_refused(void **unused)
{
    static const char *const rows[][2] = {{"/etc/passwd", "is not a hosts file"},
                                          {"/etc", "is not a hosts file"},
                                          {"/etc/hf-nowhere/hosts", "does not exist"}};
    char text[512];
    struct hf_apply apply;
    (void)unused;
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
        configure(NODES);
        (void)snprintf(text, sizeof(text), NODES "names: {hosts: %s}\n", rows[r][0]);
        const struct hf_control_request request = {
            .file_name = "f", .text = text, .text_length = strlen(text)};
        json_t *refusal = hf_apply_prepare(&state, &request, &apply);
        const json_t *said = json_object_get(json_object_get(refusal, "error"), "text");
        assert_true(said && strstr(json_string_value(said), rows[r][1]));
        json_decref(refusal);
        configure(text);
        assert_null(hf_apply_prepare(&state, &request, &apply));
        hf_apply_release(&apply);
    }
    expect_change(NODES "names: {hosts: /etc/hf-new-hosts}\n", "names.hosts");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_cluster_knows_its_nodes),
        cmocka_unit_test(changes_show_no_secret),
        cmocka_unit_test(a_long_patience_is_warned_of),
        cmocka_unit_test(a_hosts_file_that_is_not_written_is_refused),
        cmocka_unit_test(what_is_offline_need_not_be_taken_so),
        cmocka_unit_test(new_credentials_need_no_restart_of_the_primary),
        cmocka_unit_test(the_key_that_needs_offline_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
