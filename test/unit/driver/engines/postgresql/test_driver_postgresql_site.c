/* Real servers as the leaders of two sites. */
#include "base/cut.h"
#include "driver/engines/postgresql/copy_site.h"
#include "test_driver_postgresql_group.h"

#define ABSENT "127.0.0.9"
#define LOGIN_FILE "/run/site.login"

/* The member becomes the leader of a standby of these addresses. */
static void lead(unsigned m, const char *site)
{
    struct hf_driver_copy *copy = &members[m].copy;
    copy->leads = copy->standby = true;
    copy->own_site.role = HF_SITE_STANDBY;
    hf_cut(copy->site, sizeof(copy->site), "%s", site);
    hf_cut(copy->source, sizeof(copy->source), "%s", site);
}

static PGconn *connect_as(const char *login, const char *name)
{
    PGconn *pg = PQconnectdb(hf_ship_path("host=%s replication=database dbname=postgres user=%s "
                                          "password=secret application_name='%s'",
                                          members[A].address, login, name)
                                 .text);
    assert_string_equal(PQerrorMessage(pg), "");
    return pg;
}

static void start_with_login(void)
{
    static const char login[] = "the site's\nsecret\n";
    assert_int_equal(hf_durable_file_write(LOGIN_FILE, login, strlen(login), 0600), 0);
    memcpy(members[A].copy.credentials, LOGIN_FILE, sizeof(LOGIN_FILE));
    memcpy(members[B].copy.credentials, LOGIN_FILE, sizeof(LOGIN_FILE));
    memcpy(members[A].copy.site, ABSENT, sizeof(ABSENT));
    members[A].copy.own_site = (struct hf_site){.id = 2, .term = 1, .role = HF_SITE_PRIMARY};
    start(A, HF_DATA_SPARE);
}

static int take_first(void *unused, const struct hf_driver_reply *reply)
{
    return keep_last(unused, reply) - 1;
}

static uint64_t term_seen(void)
{
    hf_postgresql_watch_site(&members[A], take_first, NULL);
    return last.copies.other_site.site.term;
}

static void only_the_sites_login_makes_statements(void **unused)
{
    (void)unused;
    start_with_login();
    PGconn *site = connect_as("'the site\\'s'", "holdfast-site 5 3 4");
    UNTIL(term_seen() == 5);
    PGconn *tool = connect_as("postgres", "holdfast-site 9 3 4");
    assert_int_not_equal(term_seen(), 9);
    assert_int_equal(unlink(LOGIN_FILE), 0); /* now this node cannot ask the other site */
    UNTIL(term_seen() == 9);
    PQfinish(tool);
    PQfinish(site);
}

static void only_the_standbys_login_says_that_it_is_ready(void **unused)
{
    (void)unused;
    start_with_login();
    sql(A, "CREATE TABLE t AS SELECT 1 AS n");
    lead(B, members[A].address);
    start(B, HF_DATA_SPARE);
    expect_sum(B, 1);
    PGconn *tool = connect_as("postgres", HF_SITE_READY);
    assert_int_equal(sql(A, "SELECT count(*) FROM (" HF_SITE_READY_SQL ") ready"), 0);
    members[B].copy.may_take_over = true;
    watch(B);
    UNTIL(sql(A, "SELECT count(*) FROM (" HF_SITE_READY_SQL ") ready"));
    PQfinish(tool);
}

/* No commit follows the restartpoint, so the restarted server replays none. */
static void a_restarted_standby_knows_the_age_of_its_data(void **unused)
{
    (void)unused;
    start_members(2);
    uint64_t before_ms = hf_wall_ms() / 1000 * 1000;
    unwatch(A);
    (void)server_stop(&members[A], HF_STOP_PLANNED);
    uint64_t after_ms = hf_wall_ms();
    UNTIL(sql(B, "SELECT (pg_last_wal_replay_lsn() = pg_last_wal_receive_lsn())::int"));
    sql(B, "CHECKPOINT");
    crash(B);
    lead(B, members[A].address);
    start(B, HF_DATA_SPARE);
    UNTIL((last = server_probe_next(&streams[B]), last.copies.position));
    assert_in_range(last.copies.applied_ms, before_ms, after_ms);
}

static bool stays_after_a_failure(void)
{
    hf_site_missed();
    hf_site_await_restart(&members[B], sql(B, "SELECT pg_last_wal_receive_lsn() - '0/0'"));
    return strcmp(hf_site_candidate(&members[B]).text, members[A].address) == 0;
}

static void a_leader_that_shuts_down_is_asked_again(void **unused)
{
    (void)unused;
    start_members(2);
    lead(B, hf_ship_path("%s," ABSENT "," ABSENT, members[A].address).text);
    assert_false(stays_after_a_failure());
    unwatch(A);
    (void)server_stop(&members[A], HF_STOP_PLANNED);
    assert_true(stays_after_a_failure());
    UNTIL(!stays_after_a_failure());
}

static void a_superseded_primary_reports_its_extra_wal(void **unused)
{
    (void)unused;
    start_members(3);
    crash(C);
    diverge();
    lead(C, ABSENT); /* a former leader, which answers before the primary */
    start(C, HF_DATA_SPARE);
    members[A].copy.role = HF_COPY_KEPT;
    hf_cut(members[A].copy.site, sizeof(members[A].copy.site), ABSENT ",%s,%s", members[C].address,
           members[B].address);
    hf_postgresql_watch_site(&members[A], take_first, NULL);
    assert_non_null(strstr(last.text, "the primary lacks its WAL from 0/"));
}

/* C has followed the deposed A. B, its successor, is demoted before C reaches it. */
static void a_diverged_standby_accepts_an_offer(void **unused)
{
    (void)unused;
    struct hf_driver_copy *demoted = &members[B].copy;
    start_members(3);
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (100)");
    expect_sum(C, 101);
    crash(C);
    crash(A);
    promote(B, 0);
    sql(B, "INSERT INTO t VALUES (2)");
    (void)server_stop(&members[B], HF_STOP_PLANNED);
    struct hf_postgresql_control control;
    assert_int_equal(hf_postgresql_ask_control(&members[B].engine, &control), 0);
    demoted->demoted_at = control.redo + 1;
    demoted->offered = true;
    demoted->role = HF_COPY_FOLLOWS;
    lead(B, ABSENT);
    start(B, HF_DATA_ADOPT);
    lead(C, members[B].address);
    members[C].copy.may_take_over = true;
    start(C, HF_DATA_SPARE);
    expect_said(C, HF_SAID_FORKED);
    crash(C);
    start(C, HF_DATA_REWIND);
    expect_said(C, HF_SAID_HANDED_OVER);
    assert_int_equal(sql(C, "SELECT sum(n) FROM t"), 3);
}

static void another_major_version_is_not_copied(void **unused)
{
    (void)unused;
    start_members(2);
    crash(B);
    link_file(B);
    lead(B, members[A].address);
    members[B].engine.version++;
    assert_false(try_start(B, HF_DATA_DISCARD));
    assert_non_null(strstr(last.text, "set engine.version"));
    assert_false(was_copied(B));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static int tests(void)
{
    const struct CMUnitTest list[] = {
        TEST(only_the_sites_login_makes_statements),
        TEST(only_the_standbys_login_says_that_it_is_ready),
        TEST(a_restarted_standby_knows_the_age_of_its_data),
        TEST(a_leader_that_shuts_down_is_asked_again),
        TEST(a_superseded_primary_reports_its_extra_wal),
        TEST(another_major_version_is_not_copied),
        TEST(a_diverged_standby_accepts_an_offer),
    };
    assert_int_equal(mount("tmpfs", servers_folder(), "tmpfs", 0, "mode=755,size=2g"), 0);
    return cmocka_run_group_tests(list, NULL, NULL);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
