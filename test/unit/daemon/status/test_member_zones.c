/* How the status presents replicas.cross_site. The primary is on db1. */
#include "core/patch.h"
#include "test_members_world.h"

static void use_sites(const char *labels, enum hf_cross_site mode)
{
    become_healthy();
    for (unsigned n = 0; labels[n]; n++)
        state->spec.nodes[n].site[0] = labels[n];
    state->spec.instances[ORDERS].copies.cross_site = (uint8_t)mode;
    state->spec.instances[ORDERS].copies.quorum = true;
}

static const json_t *rule(void)
{
    return json_object_get(json_object_get(orders(), "copy"), "rule");
}

static void leave_rule(uint8_t node)
{
    state->instances[slot(node)].copy.stand = HF_STAND_OUT;
}

static void the_rule_names_the_sites(void **unused)
{
    (void)unused;
    use_sites("abc", HF_CROSS_SITE_REQUIRED);
    state->instances[ORDERS].copy.slack = 1;
    assert_string_equal(str(rule(), "text"),
                        "commits wait for any 1 of orders@db2 (site b), orders@db3 (site c)");
    assert_string_equal(str(rule(), "cross_site"), "required");
    assert_string_equal(str(json_object_get(rule(), "sites"), "orders@db1"), "a");
    assert_true(hf_json_bool(rule(), "reaches_other_site"));
    lose(DB3);
    assert_false(warns("commits-one-site") || warns("commits-wait"));
    state->spec.nodes[DB2].site[0] = 'A';
    assert_false(hf_json_bool(rule(), "reaches_other_site"));
}

static void a_local_replica_is_not_missed(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_PREFERRED);
    leave_rule(DB2);
    assert_false(warns("copies-few") || warns("commits-one-site"));
    assert_int_equal(hf_patch_unsettled(state, 7), HF_INSTANCE_NONE);
}

static void a_local_voter_counts_until_it_has_left(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_PREFERRED);
    state->instances[ORDERS].copy.slack = 1;
    state->instances[slot(DB2)].copy.stand = HF_STAND_RELEASED;
    assert_false(hf_json_bool(rule(), "reaches_other_site"));
    assert_true(warns("commits-one-site"));
    state->instances[ORDERS].copy.slack = 0;
    leave_rule(DB2);
    assert_true(hf_json_bool(rule(), "reaches_other_site"));
}

static void a_fallback_gives_one_warning(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_PREFERRED);
    leave_rule(DB2);
    leave_rule(DB3);
    assert_non_null(strstr(advice("commits-one-site", "text"), "outside site a"));
    assert_false(warns("copies-few"));
    state->instances[slot(DB3)].wanted = false;
    assert_non_null(strstr(advice("commits-one-site", "hint"), "holdfast online orders@db3"));
    state->spec.instances[ORDERS].copies.cross_site = HF_CROSS_SITE_OFF;
    assert_false(warns("commits-one-site"));
}

static void an_unlabelled_primary_is_reported(void **unused)
{
    (void)unused;
    use_sites("abc", HF_CROSS_SITE_REQUIRED);
    state->spec.nodes[DB1].site[0] = '\0';
    assert_non_null(strstr(advice("commits-one-site", "text"), "no site label"));
}

static void the_last_remote_replica_blocks_commits(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_REQUIRED);
    assert_true(hf_json_bool(json_object_get(member("db3"), "copy"), "needed"));
    lose(DB3);
    assert_non_null(strstr(advice("commits-wait", "text"), "needed for replicas.cross_site"));
    assert_non_null(strstr(advice("commits-wait", "command"), "holdfast offline orders@db3"));
    assert_false(warns("commits-one-site"));
}

static void the_hint_names_every_remote_replica(void **unused)
{
    (void)unused;
    use_sites("abb", HF_CROSS_SITE_REQUIRED);
    leave_rule(DB3);
    enter(DB2, HF_STRANDED);
    enter(DB3, HF_STRANDED);
    assert_non_null(strstr(advice("commits-wait", "hint"),
                           "run: holdfast offline orders@db2; holdfast offline orders@db3"));
    state->instances[slot(DB3)].copy.role = HF_COPY_KEPT;
    assert_null(strstr(advice("commits-wait", "hint"), "holdfast offline"));
}

static void the_hint_gives_up_no_replica_in_maintenance_mode(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_REQUIRED);
    lose(DB3);
    state->instances[ORDERS].maintenance = HF_MAINTENANCE_ON;
    assert_string_equal(advice("commits-wait", "command"), "holdfast maintenance off orders");
    assert_null(strstr(advice("commits-wait", "hint"), "holdfast offline"));
}

static void a_local_replica_is_no_substitute(void **unused)
{
    (void)unused;
    use_sites("aab", HF_CROSS_SITE_REQUIRED);
    leave_rule(DB2);
    enter(DB2, HF_OFFLINE);
    state->instances[slot(DB2)].wanted = false;
    state->instances[slot(DB2)].since_ms = 1;
    lose(DB3);
    assert_non_null(strstr(advice("commits-wait", "command"), "holdfast offline orders@db3"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_rule_names_the_sites),
        TEST(a_local_replica_is_not_missed),
        TEST(a_local_voter_counts_until_it_has_left),
        TEST(a_fallback_gives_one_warning),
        TEST(an_unlabelled_primary_is_reported),
        TEST(the_last_remote_replica_blocks_commits),
        TEST(the_hint_names_every_remote_replica),
        TEST(the_hint_gives_up_no_replica_in_maintenance_mode),
        TEST(a_local_replica_is_no_substitute),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
