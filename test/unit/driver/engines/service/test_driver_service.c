/* Units of systemd, with a systemctl of the test's own, which prints as the real one does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "unit/skip.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/driver.h"
#include "driver/engines/kind.h"
#include "driver/engines/service/kept.h"
#include "driver/engines/service/unit.h"
#include "driver/engines/service/unit_order.h"
#include "driver/process/cgroup.h"
#include "driver/process/command.h"
#include "driver/process/process.h"
#include "unit/driver/engines/test_driver_reaper.h"

/* The server is a sleep, whose pid stands in the file ROOT/NAME.service. */
static const char script[] =
    "#!/bin/sh\n"
    "here=$(dirname \"$0\"); for unit; do :; done; pid=$(cat \"$here/$unit\" 2>/dev/null)\n"
    "case $* in\n"
    "*show*) [ \"$unit\" = silent.service ] && sleep 1000\n"
    "  load=loaded; [ \"$unit\" = missing.service ] && load=not-found\n"
    "  active=inactive; result=success; if [ \"$pid\" ]; then active=active\n"
    "    kill -0 \"$pid\" 2>/dev/null || { active=failed; result=signal; pid=0; }; fi\n"
    "  echo LoadState=$load; echo ActiveState=$active; echo Result=$result\n"
    "  echo MainPID=${pid:-0}; echo ControlGroup=; [ \"$unit\" = after.service ] && \n"
    "  echo After=network.target holdfastd.service;;\n"
    "*start*) [ \"$unit\" = hang.service ] && sleep 1000\n"
    "  [ \"$unit\" = broken.service ] && { echo 'Job failed.' >&2; echo 'See the log.' >&2; exit "
    "1; }\n"
    "  sleep 1000 >/dev/null 2>&1 & echo $! >\"$here/$unit\";;\n"
    "*kill*) kill -KILL \"$pid\"; rm \"$here/$unit\";;\n"
    "*stop*) [ \"$unit\" = stubborn.service ] && exit 1\n"
    "  [ \"$pid\" ] && kill \"$pid\"; rm -f \"$here/$unit\";;\n"
    "esac\n"
    "exit 0\n";

static char root[64];
static char program[96];
static struct hf_driver_request request;

static int make_place(void **unused)
{
    (void)unused;
    (void)snprintf(root, sizeof(root), "/tmp/hf-test-unit-XXXXXX");
    assert_non_null(mkdtemp(root));
    (void)snprintf(program, sizeof(program), "%s/systemctl", root);
    FILE *file = fopen(program, "w");
    assert_non_null(file);
    assert_true(fputs(script, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(program, 0755), 0);
    hf_unit_program = program;
    hf_companions_run = root;
    hf_unit_order_folder = root;
    return 0;
}

static int drop_place(void **unused)
{
    (void)unused;
    const char *const argv[] = {"/bin/rm", "-rf", root, NULL};
    char output[1];
    return hf_command_read(&(struct hf_command){.argv = argv, .output = -1},
                           hf_monotonic_ms() + 10000, output, sizeof(output));
}

static void ask_for(const char *unit, uint32_t deadline_ms)
{
    request = (struct hf_driver_request){.deadline_ms = deadline_ms, .interval_ms = 300};
    (void)snprintf(request.instance, sizeof(request.instance), "keys");
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "service");
    (void)snprintf(request.engine.unit, sizeof(request.engine.unit), "%s", unit);
}

struct seen {
    struct hf_driver_reply last;
    unsigned left;
    uint32_t until;
};

static int collect(void *user, const struct hf_driver_reply *reply)
{
    struct seen *seen = user;
    seen->last = *reply;
    return reply->status == seen->until || --seen->left == 0 ? -EPIPE : 0;
}

static struct hf_driver_reply run(enum hf_driver_op op)
{
    struct seen seen = {.left = 9, .until = UINT32_MAX};
    request.op = op;
    hf_driver_run(&request, collect, &seen);
    assert_false(seen.last.more);
    return seen.last;
}

static struct hf_driver_reply probe_until(enum hf_driver_status status)
{
    struct seen seen = {.left = 40, .until = status};
    request.op = HF_OP_ENGINE_PROBE;
    hf_driver_run(&request, collect, &seen);
    assert_int_equal(seen.last.status, status);
    return seen.last;
}

static void wait_gone(pid_t pid)
{
    uint64_t until_ms = hf_monotonic_ms() + 10000;
    while (kill(pid, 0) == 0 && hf_monotonic_ms() < until_ms)
        (void)usleep(5000);
    assert_int_equal(kill(pid, 0), -1);
}

static void life(void **unused)
{
    (void)unused;
    ask_for("good.service", 20000);
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    struct hf_driver_reply reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_int_equal(kill(reply.pid, 0), 0);
    assert_int_equal(run(HF_OP_INSPECT).inspect.engine_pid, reply.pid);
    (void)probe_until(HF_DRV_OK);
    assert_int_equal(kill(reply.pid, SIGKILL), 0);
    assert_string_equal(probe_until(HF_DRV_ENGINE_EXIT).text, "good.service is failed (signal)");
    pid_t first = reply.pid;
    reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_int_not_equal(reply.pid, first);
    assert_string_equal(run(HF_OP_ENGINE_STOP).text, "stopped");
    wait_gone(reply.pid);
    assert_string_equal(run(HF_OP_ENGINE_STOP).text, "the unit was not running");
}

/* On the way down systemd leaves it to the daemon; but not one that is to come after that. */
static void is_stopped_after_the_daemon(void **unused)
{
    char path[128], text[256];
    (void)unused;
    ask_for("ordered.service", 20000);
    (void)run(HF_OP_INSPECT);
    (void)snprintf(path, sizeof(path), "%s/ordered.service.d/holdfast.conf", root);
    assert_true(hf_file_text(path, text, sizeof(text)) > 0);
    assert_non_null(strstr(text, "\nBefore=corosync.service\n"));
    ask_for("after.service", 20000);
    (void)run(HF_OP_INSPECT);
    (void)snprintf(path, sizeof(path), "%s/after.service.d", root);
    assert_int_equal(access(path, F_OK), -1);
}

static void starts_that_fail(void **unused)
{
    (void)unused;
    ask_for("missing.service", 20000);
    struct hf_driver_reply reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_NO_ENGINE);
    assert_non_null(strstr(reply.text, "missing.service"));
    ask_for("broken.service", 20000);
    reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_ENGINE_EXIT);
    assert_string_equal(reply.text, "Job failed. See the log.");
    ask_for("hang.service", 2000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_TIMEOUT);
}

static void what_is_not_stopped_is_killed(void **unused)
{
    (void)unused;
    ask_for("stubborn.service", 20000);
    pid_t pid = run(HF_OP_ENGINE_START).pid;
    assert_int_equal(run(HF_OP_ENGINE_STOP).finding, HF_FINDING_FORCED_STOP);
    wait_gone(pid);
}

/* systemd itself hangs: that is no answer, and no end of the engine. */
static void silence(void **unused)
{
    (void)unused;
    ask_for("silent.service", 2000);
    assert_non_null(strstr(probe_until(HF_DRV_NO_ANSWER).text, "systemd is not responding"));
    /* A unit that was never started needs no stop. After a start request, only systemd knows. */
    if (hf_cgroup_unit_populated("silent.service") != -ENOENT) /* cgroup v2 is mounted */
        assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
    char text[HF_DRIVER_TEXT_MAX];
    hf_unit_program = "/bin/true";
    assert_int_equal(hf_unit_start("silent.service", hf_monotonic_ms() + 10000, text, sizeof(text)),
                     0);
    hf_unit_program = program;
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_FAILED);
    hf_unit_program = "/nowhere/systemctl";
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    hf_unit_program = program;
}

/* ---- Companions ---- */

static void accompany(const char *one, const char *two)
{
    ask_for("", 8000);
    for (const char *const *name = (const char *const[]){one, two, NULL}; *name; name++)
        (void)snprintf(request.companions[request.companion_count++], HF_DRIVER_PATH_MAX, "%s",
                       *name);
}

static pid_t process_of(const char *unit)
{
    char path[128];
    char line[32] = "";
    (void)snprintf(path, sizeof(path), "%s/%s", root, unit);
    FILE *file = fopen(path, "r");
    if (!file)
        return 0;
    if (!fgets(line, sizeof(line), file))
        line[0] = '\0';
    (void)fclose(file);
    return (pid_t)atoi(line);
}

/* Kills a companion each time it is said to be up, until what is wanted has come. */
struct watch {
    const struct hf_driver_companions *wanted;
    unsigned count, at;
    bool kill;
};

static int follow(void *user, const struct hf_driver_reply *reply)
{
    struct watch *watch = user;
    assert_int_equal(reply->status, HF_DRV_OK);
    assert_int_equal(reply->companions.down, watch->wanted[watch->at].down);
    assert_int_equal(reply->companions.failing, watch->wanted[watch->at].failing);
    watch->at++;
    if (reply->companions.down == 0 && watch->kill)
        assert_int_equal(kill(process_of("a.service"), SIGKILL), 0);
    return watch->at == watch->count ? -EPIPE : 0;
}

static void keep_until(const struct hf_driver_companions *wanted, unsigned count, bool kills)
{
    struct watch watch = {wanted, count, 0, kills};
    request.op = HF_OP_COMPANIONS;
    hf_driver_run(&request, follow, &watch);
    assert_int_equal(watch.at, count);
}

/* It ends, is started again, and is believed once it has run for as long as its pause was. */
static void a_companion_is_kept_up(void **unused)
{
    (void)unused;
    accompany("a.service", "b.service");
    assert_int_equal(run(HF_OP_INSPECT).inspect.companions_may_run, 0);
    keep_until((const struct hf_driver_companions[]){{0, 0}, {1, 0}, {0, 0}}, 3, true);
    pid_t first = process_of("b.service");
    assert_int_equal(run(HF_OP_INSPECT).inspect.companions_may_run, 1);
    accompany("b.service", NULL); /* a.service is taken out of the file, and stopped */
    keep_until((const struct hf_driver_companions[]){{0, 0}}, 1, false);
    assert_int_equal(process_of("a.service"), 0);
    assert_int_equal(process_of("b.service"), first); /* which nobody touched */
    assert_int_equal(run(HF_OP_COMPANIONS_STOP).status, HF_DRV_OK);
    assert_int_equal(process_of("b.service"), 0);
    assert_int_equal(run(HF_OP_INSPECT).inspect.companions_may_run, 0);
}

static void one_that_keeps_failing(void **unused)
{
    (void)unused;
    accompany("broken.service", "b.service");
    keep_until((const struct hf_driver_companions[]){{1, 0}, {1, 1}}, 2,
               false); /* after its third start */
    assert_true(process_of("b.service") > 0);
    assert_int_equal(run(HF_OP_COMPANIONS_STOP).status, HF_DRV_OK);
    accompany("b.service", NULL);
    keep_until((const struct hf_driver_companions[]){{0, 0}}, 1, false);
    request.companion_count = 0; /* all are taken out of the file */
    struct hf_driver_reply reply = run(HF_OP_COMPANIONS);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_int_equal(process_of("b.service"), 0);
    assert_int_equal(run(HF_OP_INSPECT).inspect.companions_may_run, 0);
}

/* A server that works in folder, with a file there open. */
static pid_t serve(const char *folder, int flags)
{
    int ready[2];
    char byte = 0;
    assert_int_equal(pipe(ready), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)close(STDOUT_FILENO); /* these may be open on a log file */
        (void)close(STDERR_FILENO);
        bool works = chdir(folder) == 0 && open("kept", flags | O_CREAT, 0600) >= 0 &&
                     chdir(flags == O_RDWR ? folder : "/") == 0 && write(ready[1], "!", 1) == 1;
        while (works)
            (void)pause();
        _exit(1);
    }
    assert_int_equal(read(ready[0], &byte, 1), 1);
    (void)close(ready[0]);
    (void)close(ready[1]);
    return pid;
}

static void expect_kept(const char *mount, const char *folder, int flags, bool told)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    pid_t pid = serve(folder, flags);
    hf_strbuf_init(&out);
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "%s", mount);
    hf_service_kept(&request, pid, &out);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    assert_int_equal(strstr(out.data, folder) != NULL, told);
    assert_int_equal(out.length > 0, told);
}

/* As a database that the distribution's own unit starts: its rows would stay on this node. */
static void what_it_keeps_elsewhere(void **unused)
{
    char folder[] = "/var/lib/hf-test-unit-XXXXXX", file[64];
    (void)unused;
    if (!mkdtemp(folder))
        skip_because("cannot create a temporary directory");
    ask_for("kept.service", 1000);
    request.disk_count = 1;
    expect_kept("/proc", folder, O_RDWR, true);
    expect_kept("/proc", folder, O_WRONLY, true);
    expect_kept("/proc", folder, O_RDONLY, false);
    expect_kept(folder, folder, O_RDWR, false);
    expect_kept("/proc", root, O_RDWR, false); /* for the moment */
    request.disk_count = 0;
    expect_kept("", folder, O_RDWR, false);
    (void)snprintf(file, sizeof(file), "%s/kept", folder);
    assert_int_equal(unlink(file), 0);
    assert_int_equal(rmdir(folder), 0);
}

static void a_unit_that_this_node_lacks(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    uint64_t until_ms = hf_monotonic_ms() + 20000;
    (void)unused;
    hf_strbuf_init(&found);
    ask_for("kept.service", 20000);
    assert_int_equal(hf_service_driver.examine(&request, HF_EXAMINE_LACKS, until_ms, &found), 0);
    assert_int_equal(found.length, 0);
    ask_for("missing.service", 20000);
    assert_int_equal(hf_service_driver.examine(&request, HF_EXAMINE_LACKS, until_ms, &found), 0);
    assert_string_equal(found.data, "unit missing.service: systemd load state is not-found\n");
}

int main(void)
{
    reap_orphans();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(life),
        cmocka_unit_test(is_stopped_after_the_daemon),
        cmocka_unit_test(starts_that_fail),
        cmocka_unit_test(what_is_not_stopped_is_killed),
        cmocka_unit_test(silence),
        cmocka_unit_test(a_companion_is_kept_up),
        cmocka_unit_test(one_that_keeps_failing),
        cmocka_unit_test(what_it_keeps_elsewhere),
        cmocka_unit_test(a_unit_that_this_node_lacks),
    };
    return cmocka_run_group_tests(tests, make_place, drop_place);
}
