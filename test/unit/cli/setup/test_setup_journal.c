/* What a computer has of an earlier cluster: put aside, and back as it was; or waited for. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/setup/setup.h"

#define JOURNAL HF_DAEMON_STATE "/journal.db"

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* text NULL: there is no such file. */
static void expect(const char *path, const char *text)
{
    char found[32] = "";
    FILE *file = fopen(path, "re");
    assert_int_equal(file != NULL, text != NULL);
    if (!file)
        return;
    assert_non_null(fgets(found, sizeof(found), file));
    assert_int_equal(fclose(file), 0);
    assert_string_equal(found, text);
}

static void aside_and_back(void **state)
{
    struct hf_error error = {""};
    (void)state;
    put(JOURNAL, "mine");
    put(JOURNAL ".former", "older");
    put(JOURNAL "-wal.former", "older log");
    hf_setup_journal_back(); /* nothing was put aside: nothing comes back */
    expect(JOURNAL, "mine");
    expect(JOURNAL "-wal", NULL);

    assert_int_equal(hf_setup_journal_aside(&error), 0);
    expect(JOURNAL, NULL);
    expect(JOURNAL ".former", "mine");
    expect(JOURNAL "-wal.former", NULL);

    put(JOURNAL, "of the new daemon");
    put(JOURNAL "-wal", "its log");
    hf_setup_journal_back();
    expect(JOURNAL, "mine");
    expect(JOURNAL "-wal", NULL);
}

/* ---- A node that was removed a moment ago ---- */

#define NODE_FILE "/var/lib/node"

static unsigned asked, goes_at;
static const char *nodes;

/* Its daemon, which takes the file away as the last thing that it does. */
static int daemon_says(const json_t *request, json_t **ret_reply, struct hf_error *error)
{
    (void)request;
    (void)error;
    if (++asked == goes_at)
        assert_int_equal(unlink(NODE_FILE), 0);
    if (!nodes)
        return -1;
    *ret_reply = json_pack("{s:b, s:{s:o}}", "ok", 1, "data", "nodes", json_loads(nodes, 0, NULL));
    assert_non_null(*ret_reply);
    return 0;
}

static unsigned wait_left(const char *says, unsigned at)
{
    put(NODE_FILE, "id: 3\nname: db3\ncluster: prod\n");
    nodes = says;
    goes_at = at;
    asked = 0;
    hf_setup_wait_left(daemon_says, NODE_FILE);
    return asked;
}

static void the_old_cluster_has_left(void **state)
{
    (void)state;
    assert_int_equal(wait_left("[{\"name\": \"db1\", \"state\": \"up\"}]", 20), 20);
    /* It read of it on the witness, and never hears that the other one knows. */
    assert_in_range(wait_left("[{\"name\": \"db1\", \"state\": \"not seen\"}]", 20), 2, 19);
    assert_int_equal(wait_left(NULL, 2), 2); /* it ends just now */
    /* A member stays one, and so does who has not heard of the others yet. */
    assert_int_equal(wait_left("[{\"name\": \"db1\"}, {\"name\": \"db3\"}]", 2), 1);
    assert_int_equal(wait_left("[]", 2), 1);
    assert_int_equal(unlink(NODE_FILE), 0);
    hf_setup_wait_left(daemon_says, NODE_FILE);
    assert_int_equal(asked, 1); /* there is nothing to ask for */
}

/* The real folder is covered, in a mount namespace of the test. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(aside_and_back),
                                       cmocka_unit_test(the_old_cluster_has_left)};
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", "/var/lib", "tmpfs", 0, "mode=755") < 0 || mkdir(HF_DAEMON_STATE, 0755) < 0)
        return 77;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
