/*
 * test_driver_places.c - a server is started on its instance's disks or not at all: whatever its
 * own files, links and mounts say. The disk of these tests is a file system of its own; what is
 * beside it stands for the node's own disk.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/engines/postgresql/postgresql.h"
#include "unit/driver/engines/test_driver_places_disk.h"

static char fast[128]; /* in a folder of this node, of a tablespace */

/* PostgreSQL's data below the mount point, as it was made; own has a copy, and nothing else. */
static struct hf_driver_request postgresql(void)
{
    struct hf_driver_request request = server_request('a');
    shell("rm -rf %s/* %s && mkdir -m 755 %s && cp -a %s %s/data && cp -a %s %s/data", disk, own,
          own, request.engine.data, disk, request.engine.data, own);
    add_disk(&request, disk);
    name_data(&request, disk, "data");
    return request;
}

static int end_servers(void **state)
{
    struct hf_driver_request request = server_request('a');
    (void)state;
    (void)server_stop(&request, HF_STOP_KILL);
    return 0;
}

static void expect_refusal(const struct hf_driver_request *request, const char *what,
                           const char *where)
{
    struct server_start start = server_start(request);
    assert_int_equal(start.last.status, HF_DRV_FAILED);
    assert_contains(start.last.text, what);
    assert_contains(start.last.text, where);
    assert_contains(start.last.text, "outside the instance");
    assert_contains(start.last.text, "Move it under");
    assert_int_equal(start.last.pid, 0);
    assert_false(server_runs(request));
}

static void expect_data(const struct hf_driver_request *request)
{
    char value[256];
    (void)server_must_start(request);
    server_query(request, "show data_directory", value, sizeof(value));
    assert_string_equal(value, request->engine.data);
    server_must_stop(request);
}

static void test_files_that_name_other_data(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    shell("echo \"data_directory = '%s/data'\" >> %s/data/postgresql.conf", own, disk);
    expect_data(&request);
    shell("echo \"include '%s/more.conf'\" > %s/data/postgresql.conf &&"
          "echo \"data_directory = '%s/data'\" > %s/more.conf",
          own, disk, own, own);
    expect_data(&request);
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings),
                   "config_file = %s/more.conf", own);
    expect_data(&request);
    (void)snprintf(request.engine.degraded, sizeof(request.engine.degraded), "work_mem = 1MB");
    expect_data(&request);
}

/* As Debian's own postgresql.conf names them, in /etc of one node. */
static void test_files_that_are_read_elsewhere(void **state)
{
    struct hf_driver_request request = postgresql();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)state;
    hf_strbuf_init(&out);
    (void)server_must_start(&request);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_FILES, UINT64_MAX, &out), 0);
    assert_string_equal(out.data, "");
    server_must_stop(&request);
    shell("echo \"hba_file = '%s/data/pg_hba.conf'\" >> %s/data/postgresql.conf", own, disk);
    shell("echo work_mem=8MB > %s/more && echo \"include '%s/more'\" >> %s/data/postgresql.conf",
          own, own, disk);
    (void)server_must_start(&request);
    assert_int_equal(hf_engine_examine(&request, HF_EXAMINE_FILES, UINT64_MAX, &out), 0);
    assert_contains(out.data, "hba_file /");
    assert_contains(out.data, "/own/data/pg_hba.conf\ninclude /");
    assert_null(strstr(out.data, "config_file"));
    server_must_stop(&request);
}

static void test_parts_that_are_elsewhere(void **state)
{
    static const char *const parts[][2] = {{"pg_wal", "the write-ahead log"},
                                           {"pg_xact", "the commit log"},
                                           {"base/1", "the database"}};
    (void)state;
    for (size_t p = 0; p < sizeof(parts) / sizeof(parts[0]); p++) {
        struct hf_driver_request request = postgresql();
        shell("rm -r %s/data/%s && ln -s %s/data/%s %s/data/%s", disk, parts[p][0], own,
              parts[p][0], disk, parts[p][0]);
        expect_refusal(&request, parts[p][1], own);
        shell("rm -r %s", own); /* and where the next node has nothing there */
        expect_refusal(&request, parts[p][1], own);
    }
}

/* The look before a planned stop goes by no earlier one. */
static void test_what_a_move_would_leave(void **state)
{
    struct hf_driver_request request = postgresql();
    struct hf_driver_reply before = {0}, after = {0};
    (void)state;
    (void)server_must_start(&request);
    request.here = true;
    hf_engine_recheck(&request, &before);
    assert_true(before.recheck.whole && !before.recheck.stays);
    shell("ln -s %s/data %s/data/pg_tblspc/99999 && cd %s/data && mkdir -p PG_15_1/5 && touch "
          "PG_15_1/5/16401",
          own, disk, own);
    hf_engine_recheck(&request, &after);
    assert_true(!after.recheck.whole && after.recheck.stays);
    assert_contains(after.text, "pg_tblspc/99999");
}

static void test_a_mount_in_the_data(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    shell("mount --bind %s/data/pg_wal %s/data/pg_wal", own, disk);
    expect_refusal(&request, "the write-ahead log", "/data/pg_wal is");
    shell("umount %s/data/pg_wal", disk);
    expect_data(&request);
}

/* ---- What a look says ---- */

struct heard {
    char text[3][2048]; /* by enum hf_look_about */
    struct hf_driver_reply last;
    unsigned codes; /* one bit for each finding code */
};

static int hear(void *user, const struct hf_driver_reply *reply)
{
    struct heard *heard = user;
    char *text = heard->text[reply->look.about];
    heard->last = *reply;
    heard->codes |= reply->text[0] ? 1U << reply->finding : 0;
    if (reply->more && reply->text[0])
        (void)snprintf(text + strlen(text), sizeof(heard->text[0]) - strlen(text), "%s\n",
                       reply->text);
    return 0;
}

static struct heard look(const struct hf_driver_request *request, bool here, const char *needs)
{
    struct hf_driver_request asked = *request;
    struct heard heard = {0};
    asked.op = HF_OP_ENGINE_LOOK;
    asked.here = here;
    (void)snprintf(asked.needs, sizeof(asked.needs), "%s", needs);
    hf_driver_run(&asked, hear, &heard);
    assert_false(heard.last.more);
    return heard;
}

/* ---- Tablespaces ---- */

/* The power of its node is cut, and the next one lacks what stood beside its disk. */
static void lose_the_node(const struct hf_driver_request *request)
{
    assert_int_equal(server_stop(request, HF_STOP_KILL).status, HF_DRV_OK);
    shell("rm -rf %s", fast);
}

/* With a tablespace beside its disk; nothing but a checkpoint writes its catalogues. */
static struct hf_driver_request with_tablespace(const char *folder)
{
    struct hf_driver_request request = postgresql();
    char statement[256];
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings),
                   "bgwriter_lru_maxpages = 0\nautovacuum = off");
    (void)snprintf(fast, sizeof(fast), "%s/fast", folder);
    shell("rm -rf %s && install -d -o " SERVER_USER " -m 700 %s", fast, fast);
    (void)server_must_start(&request);
    (void)snprintf(statement, sizeof(statement), "CREATE TABLESPACE fast LOCATION '%.120s'", fast);
    server_query(&request, statement, NULL, 0);
    return request;
}

static void expect_temporary_table(const struct hf_driver_request *request)
{
    char value[64];
    server_query(request,
                 "BEGIN; CREATE TEMP TABLE t (n int) TABLESPACE fast; INSERT INTO t VALUES (7); "
                 "SELECT n FROM t",
                 value, sizeof(value));
    assert_string_equal(value, "7");
}

static void tell_needs(struct hf_driver_request *request)
{
    (void)snprintf(request->needs, sizeof(request->needs), "%.900s",
                   look(request, true, "").text[HF_LOOK_NEEDS]);
}

/* Whether its recovery comes by the making of it or not. */
static void test_tablespace_for_temporary_files(void **state)
{
    struct hf_driver_request request = with_tablespace(own);
    (void)state;
    expect_temporary_table(&request);
    for (int checkpointed = 0; checkpointed < 2; checkpointed++) {
        tell_needs(&request);
        lose_the_node(&request);
        (void)server_must_start(&request);
        expect_temporary_table(&request);
        server_query(&request, "CHECKPOINT", NULL, 0);
    }
    server_must_stop(&request); /* the folder of that database stays, and says enough here */
    request.needs[0] = '\0';
    (void)server_must_start(&request);
    lose_the_node(&request); /* without the server's word there may have been tables */
    expect_refusal(&request, "the tablespace", "/fast");
}

/* The engine's user could lead root to places where a new folder has a meaning. */
static void test_folders_that_root_does_not_make(void **state)
{
    struct hf_driver_request request = with_tablespace(own);
    (void)state;
    server_query(&request, "CHECKPOINT", NULL, 0);
    tell_needs(&request);
    lose_the_node(&request);
    shell("ln -s /boot /mnt/boot");
    for (unsigned k = 0; k < 3; k++) {
        static const char *const to[] = {"/boot/x.d", "/mnt/boot/x.d", "/mnt/../boot/x.d"};
        shell("ln -sfT %s $(ls -d %s/data/pg_tblspc/*)", to[k], disk);
        if (k == 0)
            expect_refusal(&request, "the tablespace", to[k]); /* nobody told of that one */
        (void)snprintf(request.needs, sizeof(request.needs), "tablespace temporary %s\n", to[k]);
        if (k > 0)
            (void)server_must_start(&request);
        assert_int_equal(access("/boot/x.d", F_OK), -1);
        assert_int_equal(server_stop(&request, HF_STOP_KILL).status, HF_DRV_OK);
    }
}

/* The same on a node that has tables there, has nothing, or something old. */
static void test_tablespace_with_tables(void **state)
{
    static const char *const with[] = {"CREATE TABLE kept TABLESPACE fast AS SELECT 1 AS n",
                                       "CREATE DATABASE kept TABLESPACE fast"};
    (void)state;
    for (size_t w = 0; w < sizeof(with) / sizeof(with[0]); w++) {
        struct hf_driver_request request = with_tablespace(own);
        server_query(&request, with[w], NULL, 0);
        tell_needs(&request);
        assert_contains(request.needs, "tablespace tables /");
        assert_int_equal(server_stop(&request, HF_STOP_KILL).status, HF_DRV_OK);
        expect_refusal(&request, "the tablespace", "/fast");
        shell("rm -r %s/fast", own);
        expect_refusal(&request, "the tablespace", "is missing: it was left on a previous owner");
        shell("install -d -o " SERVER_USER " -m 700 %s/fast", own);
        expect_refusal(&request, "the tablespace", "/fast");
    }
}

/* ---- While it runs ---- */

/* What was made after the start is seen, and what that reads of its node. */
static void test_looks_at_what_runs(void **state)
{
    struct hf_driver_request request = with_tablespace(own);
    (void)state;
    struct heard heard = look(&request, true, "");
    assert_int_equal(heard.last.status, HF_DRV_OK);
    assert_string_equal(heard.text[HF_LOOK_ELSEWHERE], "");
    assert_contains(heard.text[HF_LOOK_NEEDS], "tablespace temporary /");
    server_query(&request, "CREATE TABLE kept (n int) TABLESPACE fast", NULL, 0);
    heard = look(&request, true, "");
    assert_contains(heard.text[HF_LOOK_ELSEWHERE], "the tablespace");
    assert_contains(heard.text[HF_LOOK_ELSEWHERE], "outside the instance");
    server_query(&request, "ALTER TABLE kept SET TABLESPACE pg_default", NULL, 0);
    server_query(&request, "CHECKPOINT", NULL, 0); /* the file goes with it */
    assert_string_equal(look(&request, true, "").text[HF_LOOK_ELSEWHERE], "");
    server_must_stop(&request); /* it lets nobody ask: what is elsewhere is told all the same */
    shell("mv %s/data/pg_wal %s/wal && ln -s %s/wal %s/data/pg_wal", disk, own, own, disk);
    heard = look(&request, true, "");
    assert_int_equal(heard.last.status, HF_DRV_OK);
    assert_contains(heard.text[HF_LOOK_ELSEWHERE], "the write-ahead log");
}

/* The finding is longer than a reply, and the path contains a marker of released nodes. */
static void test_long_path_keeps_its_code(void **state)
{
    struct hf_driver_request request = with_tablespace(own);
    struct hf_driver_reply reply = {0};
    (void)state;
    server_must_stop(&request);
    shell("to=\"%s/0 a takeover would lose it $(printf %%0220d 0)\"; cd %s/data && mv pg_wal "
          "\"$to\" && ln -s \"$to\" pg_wal",
          own, disk);
    request.here = true;
    hf_engine_recheck(&request, &reply);
    assert_int_equal(reply.finding, HF_FINDING_DATA_LOCAL);
    shell("rm -r %s/0*", own);
    struct heard heard = look(&request, true, "");
    assert_int_equal(heard.codes, 1U << HF_FINDING_DATA_MISSING);
    hf_engine_recheck(&request, &reply);
    assert_false(reply.recheck.stays);
}

static int hear_and_end(void *user, const struct hf_driver_reply *reply)
{
    struct hf_driver_request request = server_request('a');
    (void)server_stop(&request, HF_STOP_KILL);
    return hear(user, reply);
}

/* With the first reply the worker's deadline ends: nothing that could hang comes after it. */
static void test_looks_before_it_tells(void **state)
{
    struct hf_driver_request request = with_tablespace(own);
    struct heard heard = {0};
    (void)state;
    server_query(&request, "CREATE TABLE kept (n int) TABLESPACE fast", NULL, 0);
    request.op = HF_OP_ENGINE_LOOK;
    request.here = true;
    hf_driver_run(&request, hear_and_end, &heard);
    assert_contains(heard.text[HF_LOOK_ELSEWHERE], "the tablespace");
    assert_contains(heard.text[HF_LOOK_NEEDS], "tablespace tables /");
}

/* As its owner reads it, by whatever file says so, and as the next one has it. */
static void test_looks_at_what_a_node_lacks(void **state)
{
    struct hf_driver_request request = postgresql();
    char needs[2048];
    (void)state;
    shell("cp -p %s/data/pg_hba.conf %s/hba.conf", disk, own);
    shell("echo \"hba_file = '%s/hba.conf'\" >> %s/data/postgresql.conf", own, disk);
    shell("echo \"shared_preload_libraries = 'pg_stat_statements, auto_explain'\" >> "
          "%s/data/postgresql.conf",
          disk);
    shell("echo \"session_preload_libraries = 'auto_explain'\" >> %s/data/postgresql.conf", disk);
    (void)server_must_start(&request);
    (void)snprintf(needs, sizeof(needs), "%s", look(&request, true, "").text[HF_LOOK_NEEDS]);
    assert_contains(needs, "hba_file /");
    assert_contains(needs, "/15/lib/pg_stat_statements.so\n");
    assert_contains(needs, "/15/lib/auto_explain.so\n");
    assert_contains(needs, "\nsession_preload_libraries /");
    assert_string_equal(look(&request, false, needs).text[HF_LOOK_LACKS], "");
    struct heard heard = look(&request, false, "tablespace temporary /gone\n");
    assert_string_equal(heard.text[HF_LOOK_LACKS], ""); /* a start makes it */
    server_must_stop(&request);
    shell("printf '\\n  # a remark\\r\\n' >> %s/hba.conf && touch -d -1hour %s/hba.conf", own, own);
    assert_string_equal(look(&request, false, needs).text[HF_LOOK_LACKS], "");
    shell("echo 'host all all all reject' >> %s/hba.conf", own);
    assert_string_equal(look(&request, false, needs).text[HF_LOOK_LACKS], ""); /* being edited */
    shell("touch -d -1hour %s/hba.conf", own);
    assert_contains(look(&request, false, needs).text[HF_LOOK_LACKS], "the rules differ");
    shell("chmod 600 %s/hba.conf && chown root %s/hba.conf", own, own);
    assert_contains(look(&request, false, needs).text[HF_LOOK_LACKS],
                    "hba.conf: Permission denied for " SERVER_USER);
    shell("rm %s/hba.conf", own);
    assert_contains(look(&request, false, needs).text[HF_LOOK_LACKS],
                    "hba.conf: No such file or directory");
}

/* What cluster.yaml names is looked for before any server has run. */
static void test_looks_for_what_settings_name(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    (void)snprintf(
        request.engine.settings, sizeof(request.engine.settings),
        "ssl_key_file = '%s/key'\nssl_ca_file = %s/data/ca\nssl_cert_file = 'server.crt'\n"
        "shared_preload_libraries = 'pg_stat_statements, gone'",
        own, disk);
    struct heard heard = look(&request, false, "");
    assert_contains(heard.text[HF_LOOK_LACKS], "ssl_key_file /");
    assert_contains(heard.text[HF_LOOK_LACKS], "/15/lib/gone.so: No such file");
    assert_null(strstr(heard.text[HF_LOOK_LACKS], "ssl_ca_file")); /* comes with its disk */
    assert_null(strstr(heard.text[HF_LOOK_LACKS], "ssl_cert_file"));
    assert_null(strstr(heard.text[HF_LOOK_LACKS], "pg_stat_statements"));
    shell("install -o " SERVER_USER " -m 644 /dev/null %s/key", own);
    assert_contains(look(&request, false, "").text[HF_LOOK_LACKS], "accessible to other users");
    shell("chmod 600 %s/key", own);
    assert_null(strstr(look(&request, false, "").text[HF_LOOK_LACKS], "ssl_key_file"));
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "mariadb");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "ssl-key = %s/gone",
                   own);
    assert_contains(look(&request, false, "").text[HF_LOOK_LACKS], "ssl_key /");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "tmpdir = %s:/gone",
                   own);
    assert_string_equal(look(&request, false, "").text[HF_LOOK_LACKS],
                        "tmpdir /gone: No such file or directory\n");
}

static void test_libraries_of_any_version(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    request.engine.version = 0;
    name_data(&request, disk, "later");
    /* Read-only, for what a test leaves is removed. */
    shell("mkdir %s/pg && mount --bind /usr/lib/postgresql %s/pg && "
          "mount -o remount,bind,ro %s/pg && mount -t tmpfs none /usr/lib/postgresql && "
          "cd /usr/lib/postgresql && ln -s %s/pg/15 15 && mkdir -p 99/lib && "
          "ln -s ../15/bin 99",
          disk, disk, disk, disk);
    (void)strcpy(request.engine.settings, "shared_preload_libraries = 'auto_explain, gone'");
    assert_string_equal(look(&request, false, "").text[HF_LOOK_LACKS],
                        "shared_preload_libraries "
                        "/usr/lib/postgresql/99/lib/gone.so: No such file or directory\n");
    (void)strcat(request.engine.settings, "\ndynamic_library_path = '/opt/lib'");
    assert_string_equal(look(&request, false, "").text[HF_LOOK_LACKS], "");
}

/* Also when that test has failed: the next one removes all that is on the disk. */
static int end_versions(void **state)
{
    (void)state;
    shell("umount -l /usr/lib/postgresql || :; umount -l %s/pg", disk);
    return 0;
}

static void test_the_data_directory_itself(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    shell("mv %s/data %s/real && ln -s real %s/data", disk, disk, disk);
    (void)server_must_start(&request); /* still on the disk */
    server_must_stop(&request);
    shell("rm %s/data && ln -s %s/data %s/data", disk, own, disk);
    expect_refusal(&request, "the data directory", own);
}

static void test_another_disk_of_the_instance(void **state)
{
    struct hf_driver_request request = postgresql();
    char second[128];
    (void)state;
    (void)snprintf(second, sizeof(second), "%s/second", servers_folder());
    shell("mkdir %s && mount -t tmpfs -o mode=755 none %s", second, second);
    shell("mv %s/data/pg_wal %s/wal && ln -s %s/wal %s/data/pg_wal", disk, second, second, disk);
    expect_refusal(&request, "the write-ahead log", second);
    add_disk(&request, second);
    expect_data(&request);
    shell("umount %s", second);
    struct server_start start = server_start(&request);
    assert_int_equal(start.last.status, HF_DRV_FAILED);
    assert_contains(start.last.text, "no disk is mounted at");
}

/* Also where a copy of the data lies below: that is this node's own. */
static void test_data_at_the_mount_point(void **state)
{
    struct hf_driver_request request = postgresql();
    (void)state;
    shell("mount --bind %s/data %s/data && mkdir -m 700 %s/data/lost+found", own, disk, disk);
    request.disk_count = 0;
    add_disk(&request, request.engine.data);
    expect_data(&request);
    shell("umount %s/data", disk);
    struct server_start start = server_start(&request);
    assert_int_equal(start.last.status, HF_DRV_FAILED);
    assert_contains(start.last.text, "no disk is mounted at");
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test_teardown(test_files_that_name_other_data, end_servers),
        cmocka_unit_test_teardown(test_files_that_are_read_elsewhere, end_servers),
        cmocka_unit_test_teardown(test_parts_that_are_elsewhere, end_servers),
        cmocka_unit_test_teardown(test_what_a_move_would_leave, end_servers),
        cmocka_unit_test_teardown(test_a_mount_in_the_data, end_servers),
        cmocka_unit_test_teardown(test_tablespace_for_temporary_files, end_servers),
        cmocka_unit_test_teardown(test_folders_that_root_does_not_make, end_servers),
        cmocka_unit_test_teardown(test_tablespace_with_tables, end_servers),
        cmocka_unit_test_teardown(test_looks_before_it_tells, end_servers),
        cmocka_unit_test_teardown(test_looks_at_what_runs, end_servers),
        cmocka_unit_test_teardown(test_long_path_keeps_its_code, end_servers),
        cmocka_unit_test_teardown(test_looks_at_what_a_node_lacks, end_servers),
        cmocka_unit_test_teardown(test_looks_for_what_settings_name, end_servers),
        cmocka_unit_test_teardown(test_libraries_of_any_version, end_versions),
        cmocka_unit_test_teardown(test_the_data_directory_itself, end_servers),
        cmocka_unit_test_teardown(test_another_disk_of_the_instance, end_servers),
        cmocka_unit_test_teardown(test_data_at_the_mount_point, end_servers),
    };
    return cmocka_run_group_tests(all, set_up, NULL);
}

int main(void)
{
    return geteuid() == 0 ? servers_supervise(tests) : 77;
}
