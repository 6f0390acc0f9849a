/*
 * The rules of validate. A cluster that is sound passes every check; each fault, planted alone,
 * fails its own check and no other (but those that are named beside it). No check is left out.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "test_validate_faults.h"
#include "validate/validate.h"

#define NODES 4
#define ALL -1
#define FILES "test/validate/"

static char *yaml;    /* of the sound cluster */
static json_t *sound; /* its facts and status */

static char *file_text(const char *name)
{
    FILE *file = fopen(name, "re");
    assert_non_null(file);
    char *text = calloc(1, 1 << 20);
    assert_non_null(text);
    assert_true(fread(text, 1, (1 << 20) - 1, file) > 0);
    fclose(file);
    return text;
}

static int load(void **state)
{
    json_error_t error;
    (void)state;
    yaml = file_text(FILES "cluster.yaml");
    sound = json_load_file(FILES "facts.json", 0, &error);
    if (!sound)
        print_error("facts.json:%d: %s\n", error.line, error.text);
    return sound ? 0 : -1;
}

static int unload(void **state)
{
    (void)state;
    free(yaml);
    json_decref(sound);
    return 0;
}

/* ---- A cluster with a fault ---- */

struct world {
    json_t *root;
    struct hf_spec *spec;
    struct hf_validate_input input;
};

static void parse(struct world *world, const char *text)
{
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    world->spec = calloc(1, sizeof(*world->spec));
    assert_non_null(errors);
    assert_non_null(world->spec);
    int r = hf_config_parse("cluster.yaml", text, strlen(text), NULL, world->spec, errors);
    if (r != 0)
        fail_msg("%s", errors->items[0].text);
    free(errors);
}

static void make_world(struct world *world, const char *text)
{
    *world = (struct world){.root = json_deep_copy(sound)};
    parse(world, text);
    world->input.spec = world->spec;
    world->input.configured = true;
    world->input.now_ms = 1800000001000;
    world->input.status = json_object_get(world->root, "status");
    for (size_t n = 0; n < NODES; n++)
        world->input.facts[n] = json_array_get(json_object_get(world->root, "facts"), n);
}

static void free_world(struct world *world)
{
    json_decref(world->root);
    free(world->spec);
}

/* "interfaces>0>mtu": members and places in lists. value NULL removes, on a list "+..." adds. */
static void plant(json_t *at, const char *path, const char *value)
{
    char key[128];
    size_t length = strcspn(path, ">");
    snprintf(key, sizeof(key), "%.*s", (int)length, path);
    bool last = path[length] == '\0';
    bool adds = last && value && value[0] == '+';
    if (!last || adds) {
        json_t *next = json_is_array(at) ? json_array_get(at, strtoul(key, NULL, 10))
                                         : json_object_get(at, key);
        if (!next)
            fail_msg("there is no %s", key);
        if (adds)
            assert_int_equal(
                json_array_append_new(next, json_loads(value + 1, JSON_DECODE_ANY, NULL)), 0);
        else
            plant(next, path + length + 1, value);
        return;
    }
    json_t *new = value ? json_loads(value, JSON_DECODE_ANY, NULL) : NULL;
    assert_true(!value || new);
    if (json_is_array(at))
        assert_int_equal(new ? json_array_set_new(at, strtoul(key, NULL, 10), new)
                             : json_array_remove(at, strtoul(key, NULL, 10)),
                         0);
    else
        assert_int_equal(new ? json_object_set_new(at, key, new) : json_object_del(at, key), 0);
}

/* ---- What the checks say ---- */

static bool is_named(const char *list, const char *id)
{
    size_t length = strlen(id);
    for (const char *at = list; at && (at = strstr(at, id)); at += length)
        if ((at == list || at[-1] == ' ') && (at[length] == '\0' || at[length] == ' '))
            return true;
    return false;
}

static void tell(const struct hf_outcome *outcome)
{
    for (size_t k = 0; k < outcome->n_seen; k++)
        if (outcome->seen[k].result != HF_RESULT_PASS)
            print_error("  %s: %s: %s\n", hf_result_word(outcome->seen[k].result),
                        outcome->seen[k].node, outcome->seen[k].text);
}

/* The check has that result, seen on the node where the fault is; every other one passes. */
static unsigned expect(const struct world *world, const char *id, enum hf_result result,
                       const char *node, const char *also)
{
    size_t count = 0;
    unsigned wrong = 0;
    const struct hf_check *checks = hf_checks(&count);
    for (size_t k = 0; k < count; k++) {
        struct hf_outcome outcome;
        assert_int_equal(hf_check_run(&checks[k], &world->input, &outcome), 0);
        bool meant = id && strcmp(checks[k].id, id) == 0;
        bool there = node == NULL;
        for (size_t s = 0; s < outcome.n_seen; s++)
            there |=
                node && outcome.seen[s].result == result && strcmp(outcome.seen[s].node, node) == 0;
        bool fine = meant ? outcome.result == result && there
                          : outcome.result == HF_RESULT_PASS || is_named(also, checks[k].id);
        if (!fine) {
            wrong++;
            print_error("%s planted: %s is %s%s\n", id ? id : "nothing", checks[k].id,
                        hf_result_word(outcome.result),
                        meant && !there ? ", not seen where the fault is" : "");
            tell(&outcome);
        }
        hf_outcome_release(&outcome);
    }
    return wrong;
}

static void a_sound_cluster_passes(void **state)
{
    struct world world;
    (void)state;
    make_world(&world, yaml);
    assert_int_equal(expect(&world, NULL, HF_RESULT_PASS, NULL, NULL), 0);
    free_world(&world);
}

/* Its instances have one user. */
static void no_check_says_a_thing_twice(void **state)
{
    struct world world;
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    (void)state;
    make_world(&world, yaml);
    for (size_t k = 0; k < count; k++) {
        struct hf_outcome out;
        assert_int_equal(hf_check_run(&checks[k], &world.input, &out), 0);
        for (unsigned a = 0; a < out.n_seen; a++)
            for (unsigned b = 0; b < a; b++)
                if (!strcmp(out.seen[a].node, out.seen[b].node))
                    assert_string_not_equal(out.seen[a].text, out.seen[b].text);
        hf_outcome_release(&out);
    }
    free_world(&world);
}

/* ---- Faults in the facts ---- */

static void each_fault_fails_its_check(void **state)
{
    static const char *const names[] = {"db1", "db2", "db3", "db4"};
    unsigned wrong = 0;
    (void)state;
    for (size_t k = 0; k < sizeof(faults) / sizeof(faults[0]); k++) {
        const struct fault *fault = &faults[k];
        struct world world;
        make_world(&world, yaml);
        plant(json_array_get(json_object_get(world.root, "facts"), (size_t)fault->node),
              fault->path, fault->value);
        wrong += expect(&world, fault->id, fault->result, names[fault->node], fault->also);
        free_world(&world);
    }
    assert_int_equal(wrong, 0);
}

/* ---- Faults in the configuration ---- */

/* The first place of from becomes to. */
static char *edited(const char *from, const char *to)
{
    const char *at = strstr(yaml, from);
    if (!at)
        fail_msg("cluster.yaml does not have: %s", from);
    size_t size = strlen(yaml) + strlen(to) + 1;
    char *text = malloc(size);
    assert_non_null(text);
    snprintf(text, size, "%.*s%s%s", (int)(at - yaml), yaml, to, at + strlen(from));
    return text;
}

static void each_mistake_fails_its_check(void **state)
{
    unsigned wrong = 0;
    (void)state;
    for (size_t k = 0; k < sizeof(mistakes) / sizeof(mistakes[0]); k++) {
        const struct mistake *mistake = &mistakes[k];
        struct world world;
        char *text = edited(mistake->from, mistake->to);
        make_world(&world, text);
        wrong += expect(&world, mistake->id, mistake->result, NULL, mistake->also);
        free_world(&world);
        free(text);
    }
    assert_int_equal(wrong, 0);
}

/* ---- Faults that cluster.yaml refuses as well, or that take more than one line ---- */

static void one_network(struct hf_spec *spec)
{
    spec->cluster.private_subnet[0] = '\0';
    for (unsigned n = 0; n < NODES; n++)
        spec->nodes[n].private_address[0] = '\0';
}

static void witness_of_an_instance(struct hf_spec *spec)
{
    memcpy(spec->cluster.witness_disk, spec->instances[1].disks[0].device, HF_PATH_MAX);
}

static void a_host(struct hf_spec *spec)
{
    spec->cluster.witness_disk[0] = '\0';
    memcpy(spec->cluster.witness_host, "qnetd", sizeof("qnetd"));
}

static void a_host_without_tls(struct hf_spec *spec)
{
    a_host(spec);
    spec->cluster.witness_tls = HF_WITNESS_TLS_OFF;
}

static void nothing_fences(struct hf_spec *spec)
{
    spec->instances[1].disk_count = 0;
    spec->cluster.fencing_count = 1;
}

static void one_node_only(struct hf_spec *spec)
{
    for (unsigned n = 1; n < NODES; n++)
        memset(&spec->nodes[n], 0, sizeof(spec->nodes[n]));
}

static void the_changed_one_fails_its_check(void **state)
{
    static const struct {
        const char *id;
        enum hf_result result;
        void (*change)(struct hf_spec *spec);
        const char *also;
    } changes[] = {
        {"network.redundant", WARN, one_network, "network.separate quorum.two-links"},
        {"quorum.witness-apart", FAIL, witness_of_an_instance, "storage.mounted"},
        {"quorum.witness-certificate", WARN, a_host_without_tls, NULL},
        {"quorum.fencing", WARN, nothing_fences,
         "quorum.fence-agents quorum.fence-options quorum.fence-switch"},
        {"quorum.votes", WARN, one_node_only,
         "quorum.sites quorum.conf-nodes network.names capacity.owners capacity.failures "
         "capacity.normal network.virtual-address storage.mount-owner " TRIED_ALONE},
    };
    unsigned wrong = 0;
    (void)state;
    for (size_t k = 0; k < sizeof(changes) / sizeof(changes[0]); k++) {
        struct world world;
        make_world(&world, yaml);
        changes[k].change(world.spec);
        wrong += expect(&world, changes[k].id, changes[k].result, NULL, changes[k].also);
        free_world(&world);
    }
    assert_int_equal(wrong, 0);
}

/* The witness is a host; with nothing planted all is well. */
static void a_witness_host_is_looked_at(void **state)
{
    static const struct {
        const char *path, *value, *id;
        enum hf_result result;
    } rows[] = {{"witness>answers", "true", "quorum.witness", HF_RESULT_PASS},
                {"witness>answers", "false", "quorum.witness", FAIL},
                {"witness>port", "5404", "quorum.witness", HF_RESULT_NOT_RUN},
                {"witness>host", "\"other\"", "quorum.witness", HF_RESULT_NOT_RUN},
                {"witness>installed", "false", "quorum.witness-service", FAIL},
                {"witness>certificate", "false", "quorum.witness-certificate", FAIL}};
    unsigned wrong = 0;
    (void)state;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct world world;
        make_world(&world, yaml);
        a_host(world.spec);
        plant(json_array_get(json_object_get(world.root, "facts"), 1), rows[k].path, rows[k].value);
        wrong += expect(&world, rows[k].id, rows[k].result,
                        rows[k].result == HF_RESULT_PASS ? NULL : "db2", NULL);
        free_world(&world);
    }
    assert_int_equal(wrong, 0);
}

static void a_watchdog_that_fences_alone_is_there_and_no_guests(void **state)
{
    struct world world;
    (void)state;
    make_world(&world, yaml);
    world.spec->cluster.fencing_count = 1;
    world.spec->cluster.fencing[0] = HF_FENCING_WATCHDOG;
    for (size_t n = 0; n < NODES; n++)
        plant(json_array_get(json_object_get(world.root, "facts"), n), "system>virtual", "false");
    plant(json_array_get(json_object_get(world.root, "facts"), 1), "watchdogs", "[]");
    assert_int_equal(expect(&world, "system.watchdog", FAIL, "db2",
                            "system.watchdog-time system.watchdog-armed storage.reservations "
                            "quorum.fence-agents quorum.fence-options quorum.fence-switch"),
                     0);
    plant(json_array_get(json_object_get(world.root, "facts"), 1), "watchdogs", "[{}]");
    plant(json_array_get(json_object_get(world.root, "facts"), 1), "system>virtual", "true");
    assert_int_equal(expect(&world, "system.watchdog", WARN, "db2",
                            "system.watchdog-time system.watchdog-armed storage.reservations "
                            "quorum.fence-agents quorum.fence-options quorum.fence-switch"),
                     0);
    free_world(&world);
}

/* ---- A file that the nodes do not have yet ---- */

static enum hf_result result_of(const struct world *world, const char *id)
{
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    for (size_t k = 0; k < count; k++) {
        struct hf_outcome outcome;
        if (strcmp(checks[k].id, id) != 0)
            continue;
        assert_int_equal(hf_check_run(&checks[k], &world->input, &outcome), 0);
        enum hf_result result = outcome.result;
        hf_outcome_release(&outcome);
        return result;
    }
    fail_msg("there is no check %s", id);
    return HF_RESULT_FAIL;
}

static void plant_everywhere(struct world *world, const char *path, const char *value)
{
    for (size_t n = 0; n < NODES; n++)
        plant(json_array_get(json_object_get(world->root, "facts"), n), path, value);
}

static void a_new_user_may_be_in_the_directory(void **state)
{
    struct world world;
    (void)state;
    make_world(&world, yaml);
    (void)snprintf(world.spec->instances[0].engine.user, HF_NAME_MAX, "svc_pg");
    plant_everywhere(&world, "asked_users", "[\"postgres\"]");
    assert_int_equal(result_of(&world, "identity.engine-user"), FAIL);
    plant_everywhere(&world, "nsswitch>passwd", "\"files systemd [NOTFOUND=return] sss\"");
    assert_int_equal(result_of(&world, "identity.engine-user"), HF_RESULT_NOT_RUN);
    plant_everywhere(&world, "asked_users", "[\"postgres\", \"svc_pg\"]");
    assert_int_equal(result_of(&world, "identity.engine-user"), FAIL);
    free_world(&world);
}

static void a_new_fence_agent_is_looked_for(void **state)
{
    struct world world;
    (void)state;
    make_world(&world, yaml);
    struct hf_agent_spec *agent = &world.spec->cluster.agents[0];
    (void)snprintf(agent->program, sizeof(agent->program), "fence_apc");
    assert_int_equal(result_of(&world, "quorum.fence-agents"), HF_RESULT_NOT_RUN);
    plant_everywhere(&world, "fence_agents", "[\"fence_apc\", \"fence_ipmilan\"]");
    assert_int_equal(result_of(&world, "quorum.fence-agents"), HF_RESULT_PASS);
    plant(json_array_get(json_object_get(world.root, "facts"), 2), "fence_agents", "[]");
    assert_int_equal(result_of(&world, "quorum.fence-agents"), FAIL);
    (void)snprintf(agent->program, sizeof(agent->program), "/opt/fence_own");
    assert_int_equal(result_of(&world, "quorum.fence-agents"), HF_RESULT_NOT_RUN);
    free_world(&world);
}

/* ---- What cannot be known is said, and never passes ---- */

static void without_facts_nothing_of_a_node_passes(void **state)
{
    struct world world;
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    (void)state;
    make_world(&world, yaml);
    world.input.missing[2] = "it is down";
    world.input.facts[2] = NULL;
    for (size_t k = 0; k < count; k++) {
        struct hf_outcome outcome;
        bool told = false;
        assert_int_equal(hf_check_run(&checks[k], &world.input, &outcome), 0);
        for (size_t s = 0; s < outcome.n_seen; s++) {
            bool here = strcmp(outcome.seen[s].node, "db3") == 0;
            told |= here;
            if (here && outcome.seen[s].result == HF_RESULT_PASS)
                fail_msg("%s passes on a node of which nothing is known", checks[k].id);
        }
        if (told && outcome.result == HF_RESULT_PASS)
            fail_msg("%s passes though a node was not looked at", checks[k].id);
        hf_outcome_release(&outcome);
    }
    free_world(&world);
}

/* A section that could not be read leaves its checks not run; none falls over, none passes. */
static void a_missing_section_passes_nothing(void **state)
{
    static const struct {
        const char *section, *id;
    } rows[] = {{"interfaces", "network.address"},
                {"peers", "network.reach"},
                {"firewall", "network.firewall-corosync"},
                {"disks", "storage.present"},
                {"fstab", "storage.fstab"},
                {"mounts", "storage.mounted"},
                {"mount_units", "storage.mount-unit"},
                {"users", "identity.engine-uid"},
                {"groups", "identity.group"},
                {"units", "system.other-manager"},
                {"pg_clusters", "system.engine-unit"},
                {"engines", "engine.installed"},
                {"locale", "engine.libc"},
                {"tools", "storage.checker"},
                {"watchdogs", "system.watchdog"},
                {"clock", "system.clock-synchronised"},
                {"gathered", "system.clock-agree"},
                {"sysctl", "system.panic"},
                {"system", "system.cgroup"},
                {"corosync", "quorum.key-alike"},
                {"names", "network.names"},
                {"virtual", "network.virtual-address"},
                {"state_dir", "storage.state-dir"},
                {"nsswitch", "identity.directory"}};
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    (void)state;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct world world;
        make_world(&world, yaml);
        plant(json_array_get(json_object_get(world.root, "facts"), 1), rows[k].section, NULL);
        for (size_t c = 0; c < count; c++) {
            struct hf_outcome outcome;
            assert_int_equal(hf_check_run(&checks[c], &world.input, &outcome), 0);
            if (strcmp(checks[c].id, rows[k].id) == 0 && outcome.result != HF_RESULT_NOT_RUN)
                fail_msg("without %s, %s is %s", rows[k].section, rows[k].id,
                         hf_result_word(outcome.result));
            hf_outcome_release(&outcome);
        }
        free_world(&world);
    }
}

/* It is there, and was too busy to say its version: that is no fault, and no pass. */
static void a_program_that_did_not_answer_is_not_missing(void **state)
{
    static const struct {
        const char *path, *id, *also;
    } rows[] = {{"tools>e2fsck", "storage.checker", "storage.tools"},
                {"tools>corosync", "inventory.corosync-installed", "inventory.corosync"},
                {"engines>postgresql>1", "engine.installed", "engine.version"}};
    unsigned wrong = 0;
    (void)state;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct world world;
        make_world(&world, yaml);
        plant(json_array_get(json_object_get(world.root, "facts"), 1), rows[k].path,
              strchr(rows[k].path, '1') ? "{\"major\": 15, \"version\": null}" : "null");
        wrong += expect(&world, rows[k].id, HF_RESULT_NOT_RUN, "db2", rows[k].also);
        free_world(&world);
    }
    assert_int_equal(wrong, 0);
}

/* ---- The table itself ---- */

static void every_check_has_a_planted_fault(void **state)
{
    static const char *const changed[] = {
        "network.redundant", "quorum.witness-apart", "quorum.witness-service",
        "quorum.witness-certificate", "quorum.fencing",
        /* of other kinds than these: test/engine, test/sqlserver */
        "engine.alike", "engine.limits", "engine.login",
        /* test_validate_replicated.c */
        "storage.local-data",
        /* test_validate_copies.c */
        "storage.copy-apart", "storage.copy-watches", "storage.shipping", "storage.repository",
        "storage.backup-write", "engine.copy-login"};
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    (void)state;
    assert_true(count >= 50);
    for (size_t c = 0; c < count; c++) {
        bool found = false;
        for (size_t k = 0; k < sizeof(faults) / sizeof(faults[0]); k++)
            found |= strcmp(faults[k].id, checks[c].id) == 0;
        for (size_t k = 0; k < sizeof(mistakes) / sizeof(mistakes[0]); k++)
            found |= strcmp(mistakes[k].id, checks[c].id) == 0;
        for (size_t k = 0; k < sizeof(changed) / sizeof(changed[0]); k++)
            found |= strcmp(changed[k], checks[c].id) == 0;
        if (!found)
            fail_msg("nobody plants a fault for %s", checks[c].id);
    }
}

/* Named in the table of its category. */
static bool is_documented(const char *page, const char *id)
{
    char head[64];
    char name[64];
    const char *dot = strchr(id, '.');
    snprintf(head, sizeof(head), "\n| %.*s |", (int)(dot - id), id);
    snprintf(name, sizeof(name), "`%s`", dot + 1);
    const char *table = strstr(page, head);
    const char *end = table ? strstr(table, "\n\n") : NULL;
    const char *found = table ? strstr(table, name) : NULL;
    return found && (!end || found < end);
}

static void ids_are_unique_and_the_table_is_documented(void **state)
{
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    char *page = file_text("docs/reference/validation.md");
    (void)state;
    for (size_t k = 0; k < count; k++) {
        for (size_t j = 0; j < k; j++)
            assert_string_not_equal(checks[k].id, checks[j].id);
        assert_true(checks[k].title[0] && checks[k].why[0] && checks[k].advice[0]);
        if (!is_documented(page, checks[k].id))
            fail_msg("docs/reference/validation.md lacks %s", checks[k].id);
    }
    free(page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_cluster_passes),
        cmocka_unit_test(no_check_says_a_thing_twice),
        cmocka_unit_test(each_fault_fails_its_check),
        cmocka_unit_test(each_mistake_fails_its_check),
        cmocka_unit_test(the_changed_one_fails_its_check),
        cmocka_unit_test(a_witness_host_is_looked_at),
        cmocka_unit_test(a_watchdog_that_fences_alone_is_there_and_no_guests),
        cmocka_unit_test(a_new_user_may_be_in_the_directory),
        cmocka_unit_test(a_new_fence_agent_is_looked_for),
        cmocka_unit_test(without_facts_nothing_of_a_node_passes),
        cmocka_unit_test(a_missing_section_passes_nothing),
        cmocka_unit_test(a_program_that_did_not_answer_is_not_missing),
        cmocka_unit_test(every_check_has_a_planted_fault),
        cmocka_unit_test(ids_are_unique_and_the_table_is_documented),
    };
    return cmocka_run_group_tests(tests, load, unload);
}
