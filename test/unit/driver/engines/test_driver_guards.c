/* What the drivers do as the engine's user, whom they kill, and where secrets stand. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/disk/filesystem_holders.h"
#include "unit/driver/engines/mariadb/test_driver_mariadb_server.h"

#define OTHER_GROUP 4711

struct seen {
    pid_t pid;
    uid_t uid;
    bool other_group;
};

static int look_at_self(void *argument)
{
    *(struct seen *)argument =
        (struct seen){getpid(), geteuid(), group_member(OTHER_GROUP) || getegid() == 0};
    return 7;
}

static void the_user_has_no_group_of_roots(void **unused)
{
    struct hf_process_user user;
    struct seen seen;
    (void)unused;
    assert_int_equal(hf_process_find_user(SERVER_USER, &user), 0);
    assert_int_equal(setgroups(1, &(gid_t){OTHER_GROUP}), 0);
    assert_int_equal(hf_theirs_do(SERVER_USER, look_at_self, &seen), 7);
    assert_true(seen.pid != getpid() && seen.uid == user.uid && !seen.other_group);
    assert_int_equal(hf_process_borrow(&user), 0);
    (void)look_at_self(&seen);
    hf_process_give_back();
    assert_true(seen.uid == user.uid && !seen.other_group);
    assert_true(geteuid() == 0 && getegid() == 0 && group_member(OTHER_GROUP));
    assert_int_equal(setgroups(0, NULL), 0);
    assert_true(hf_theirs_do("hf-nobody-has-this-name", look_at_self, &seen) < 0 && errno == ESRCH);
}

static void links_lead_no_further_than_the_user_gets(void **unused)
{
    char secret[128], link[128], text[16];
    (void)unused;
    (void)snprintf(secret, sizeof(secret), "%s/roots", servers_folder());
    (void)snprintf(link, sizeof(link), "%s/link", servers_folder());
    mariadb_write(secret, "of root\n");
    assert_true(chown(secret, 0, 0) == 0 && chmod(secret, 0640) == 0 && symlink(secret, link) == 0);
    assert_int_equal(hf_theirs_text(SERVER_USER, link, text, sizeof(text)), -EACCES);
    assert_int_equal(hf_theirs_text("root", link, text, sizeof(text)), 8);
    assert_true(unlink(secret) == 0 && mkfifo(secret, 0644) == 0);
    assert_int_equal(hf_theirs_text(SERVER_USER, link, text, sizeof(text)), -EIO);
    assert_true(unlink(secret) == 0 && unlink(link) == 0);
}

/* Between the look and the kill its number has gone to one that has nothing to do with the disk. */
static void who_holds_nothing_is_not_killed(void **unused)
{
    struct hf_holders holders;
    (void)unused;
    assert_int_equal(hf_holders_find((dev_t)-2, &holders), 0);
    pid_t pid = fork();
    if (pid == 0)
        _exit(pause());
    holders.pids[0] = pid;
    holders.count = 1;
    int killed = hf_holders_kill(&holders, hf_monotonic_ms() + 10000), status = 0;
    assert_true(kill(pid, SIGTERM) == 0 && waitpid(pid, &status, 0) == pid);
    assert_int_equal(killed, 0);
    assert_int_equal(WTERMSIG(status), SIGTERM);
}

static void mariadb_has_its_secrets_from_a_file(void **unused)
{
    struct hf_driver_request request = mariadb_request();
    char path[PATH_MAX], text[4096];
    struct stat found;
    (void)unused;
    (void)snprintf(path, sizeof(path), "%s/my.cnf", request.engine.data);
    mariadb_write(path, "[mysqld]\nmax_connections = 37\n[client]\nport = 1\n");
    mariadb_settings(&request, "report-password = 'a \"b\" #c\\d'\nreport_user = anna");
    pid_t pid = mariadb_must_start(&request).last.pid;
    assert_int_equal(unlink(path), 0);
    mariadb_query(&request, "SELECT CONCAT(@@report_password, @@report_user, @@max_connections)",
                  text, sizeof(text), NULL);
    assert_string_equal(text, "a \"b\" #c\\danna37");
    (void)snprintf(path, sizeof(path), "/proc/%d/cmdline", pid);
    int length = hf_file_text(path, text, sizeof(text));
    assert_non_null(memmem(text, length, "anna", 4));
    assert_null(memmem(text, length, "password", 8));
    (void)snprintf(path, sizeof(path), HF_SERVER_RUN "/%s/my.cnf", request.instance);
    assert_true(stat(path, &found) == 0 && (found.st_mode & 077) == 0);
    mariadb_must_stop(&request);
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_user_has_no_group_of_roots),
        cmocka_unit_test(links_lead_no_further_than_the_user_gets),
        cmocka_unit_test(who_holds_nothing_is_not_killed),
        cmocka_unit_test_teardown(mariadb_has_its_secrets_from_a_file, mariadb_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed)
        return 77;
    return servers_supervise(all);
}
