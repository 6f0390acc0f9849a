/* What a killed corosync left in shared memory, in a folder of our own with real pids. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "group/leftovers.h"

static char folder[] = "/tmp/hf-leftovers-XXXXXX";
static int root;
static int gone, gone_too; /* pids of processes that ended */

static int ended(void)
{
    pid_t pid = fork();
    if (pid == 0)
        _exit(0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    return (int)pid;
}

static int make_folder(void **unused)
{
    (void)unused;
    gone = ended();
    gone_too = ended();
    if (!mkdtemp(folder))
        return -1;
    root = open(folder, O_RDONLY | O_DIRECTORY);
    return root < 0 ? -1 : 0;
}

static int remove_folder(void **unused)
{
    (void)unused;
    (void)close(root);
    return rmdir(folder);
}

static void make_file(const char *name)
{
    int fd = openat(root, name, O_CREAT | O_EXCL | O_WRONLY, 0600);
    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
}

static const char *connection(int server, int client)
{
    static char name[64];
    (void)snprintf(name, sizeof(name), "qb-%d-%d-32-aB3xYz", server, client);
    return name;
}

static const char *within(const char *connected, const char *file)
{
    static char path[128];
    (void)snprintf(path, sizeof(path), "%s/%s", connected, file);
    return path;
}

static void connect_as(int server, int client)
{
    const char *name = connection(server, client);
    assert_int_equal(mkdirat(root, name, 0700), 0);
    make_file(within(name, "qb-request-cpg-data"));
    make_file(within(name, "qb-event-votequorum-header"));
}

static int is_there(const char *name)
{
    return faccessat(root, name, F_OK, 0) == 0;
}

static void disconnect_as(int server, int client)
{
    const char *name = connection(server, client);
    assert_int_equal(unlinkat(root, within(name, "qb-request-cpg-data"), 0), 0);
    assert_int_equal(unlinkat(root, within(name, "qb-event-votequorum-header"), 0), 0);
    assert_int_equal(unlinkat(root, name, AT_REMOVEDIR), 0);
}

static void connections_of_the_dead_go(void **unused)
{
    (void)unused;
    int here = getpid();
    int parent = getppid();
    connect_as(gone, gone_too);
    connect_as(gone, here);
    connect_as(gone, parent);
    connect_as(here, gone);
    hf_leftovers_remove(folder, here);
    assert_false(is_there(connection(gone, gone_too)));
    assert_false(is_there(connection(gone, here)));
    assert_true(is_there(connection(gone, parent))); /* may still clean up itself */
    assert_true(is_there(connection(here, gone)));   /* the server does it */
    disconnect_as(gone, parent);
    disconnect_as(here, gone);
}

static void what_is_not_corosyncs_stays(void **unused)
{
    (void)unused;
    const char *name = connection(gone, gone_too);
    assert_int_equal(mkdirat(root, name, 0700), 0);
    make_file(within(name, "qb-request-pacemakerd-data"));
    make_file("qb-pacemakerd-1-blackbox-data");
    hf_leftovers_remove(folder, getpid());
    assert_int_equal(unlinkat(root, within(name, "qb-request-pacemakerd-data"), 0), 0);
    assert_int_equal(unlinkat(root, name, AT_REMOVEDIR), 0);
    assert_int_equal(unlinkat(root, "qb-pacemakerd-1-blackbox-data", 0), 0);
}

static void recorders_of_the_dead_go(void **unused)
{
    (void)unused;
    char of_dead[64];
    char own[64];
    (void)snprintf(of_dead, sizeof(of_dead), "qb-corosync-%d-blackbox-data", gone);
    (void)snprintf(own, sizeof(own), "qb-corosync-%d-blackbox-header", (int)getpid());
    make_file(of_dead);
    make_file(own);
    hf_leftovers_remove(folder, getpid());
    assert_false(is_there(of_dead));
    assert_true(is_there(own));
    assert_int_equal(unlinkat(root, own, 0), 0);
}

static void no_folder_is_no_matter(void **unused)
{
    (void)unused;
    hf_leftovers_remove("/nowhere/at/all", getpid());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connections_of_the_dead_go),
        cmocka_unit_test(what_is_not_corosyncs_stays),
        cmocka_unit_test(recorders_of_the_dead_go),
        cmocka_unit_test(no_folder_is_no_matter),
    };
    return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
