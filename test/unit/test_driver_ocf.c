/* An agent of the test's own, as OCF wants them: started, watched, ended, and everything it can do
 * wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/engines/ocf/agent.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"
#include "test_driver_reaper.h"

/* Its server is a sleep, whose pid stands in the file $OCF_RESKEY_state. */
static const char script[] =
    "#!/bin/sh\n"
    "state=$OCF_RESKEY_state; mode=$OCF_RESKEY_mode\n"
    "alive() { [ -s \"$state\" ] && kill -0 \"$(cat \"$state\")\" 2>/dev/null; }\n"
    "echo $1 ${OCF_RESKEY_CRM_meta_interval:--1} $OCF_RESKEY_CRM_meta_timeout "
    "${OCF_CHECK_LEVEL:--1} >>\"$state.calls\"\n"
    "case $1 in\n"
    "meta-data) [ \"$mode\" = long ] && echo '<action name=\"start\" timeout=\"1h\"/>'\n"
    "  echo '<actions><action timeout=\"1\" name=\"start\"/>"
    "<action name=\"monitor\" timeout=\"1s\"/></actions>'; exit 0;;\n"
    "start) [ \"$mode\" = hang ] && sleep 1000\n"
    "  [ \"$mode\" = broken ] && { echo 'ocf-exit-reason:no licence' >&2; exit 1; }\n"
    "  [ \"$mode\" = lacking ] && exit 5\n"
    "  alive || { sleep 1000 & echo $! >\"$state\"; }\n"
    "  [ -e \"$state.code\" ] && exit \"$(cat \"$state.code\")\"; exit 0;;\n"
    "stop) [ \"$mode\" = stubborn ] && exit 1\n"
    "  [ \"$mode\" = last ] && sleep $((OCF_RESKEY_CRM_meta_timeout / 1000 - 1))\n"
    "  alive && kill \"$(cat \"$state\")\"; rm -f \"$state\"; exit 0;;\n"
    "monitor) [ -e \"$state.slow\" ] && sleep 1000\n"
    "  [ -e \"$state.ill\" ] && exit 1\n"
    "  alive && [ -e \"$state.code\" ] && exit \"$(cat \"$state.code\")\"\n"
    "  alive && exit 0\n"
    "  [ \"$mode\" = strict ] && [ -s \"$state\" ] && exit 1; exit 7;;\n"
    "esac\n"
    "exit 3\n";

static char group[48];
static char root[64];
static char state[96];
static struct hf_driver_request request;

static void write_file(const char *name, const char *text, mode_t mode)
{
    char path[160];
    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, mode), 0);
}

static void make_folder(const char *name)
{
    char path[160];
    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    assert_int_equal(mkdir(path, 0755), 0);
}

static int make_place(void **unused)
{
    (void)unused;
    (void)snprintf(root, sizeof(root), "/tmp/hf-test-ocf-XXXXXX");
    assert_non_null(mkdtemp(root));
    make_folder("resource.d");
    make_folder("resource.d/test");
    write_file("resource.d/test/server", script, 0755);
    (void)snprintf(state, sizeof(state), "%s/state", root);
    hf_ocf_root = root;
    return 0;
}

static void ask_for(const char *mode, uint32_t deadline_ms)
{
    request = (struct hf_driver_request){.deadline_ms = deadline_ms, .interval_ms = 300};
    (void)snprintf(request.instance, sizeof(request.instance), "%s", group);
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "ocf");
    (void)snprintf(request.engine.unit, sizeof(request.engine.unit), "test/server");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings),
                   "state = %s\nmode = %s\n", state, mode);
}

static int drop_place(void **unused)
{
    char command[128];
    (void)unused;
    (void)hf_cgroup_kill(group, 5000);
    (void)hf_cgroup_remove(group);
    (void)snprintf(command, sizeof(command), "/var/log/holdfast/%s-ocf.log", group);
    (void)unlink(command);
    const char *const argv[] = {"/bin/rm", "-rf", root, NULL};
    char output[1];
    return hf_command_read(&(struct hf_command){.argv = argv, .output = -1},
                           hf_monotonic_ms() + 10000, output, sizeof(output));
}

/* Replies; a stream ends when a status other than those before has come, or after most. */
struct seen {
    struct hf_driver_reply last;
    unsigned count, most;
    uint32_t until;
};

static int collect(void *user, const struct hf_driver_reply *reply)
{
    struct seen *seen = user;
    seen->last = *reply;
    seen->count++;
    return seen->most && (seen->count >= seen->most || reply->status == seen->until) ? -EPIPE : 0;
}

static struct hf_driver_reply run(enum hf_driver_op op)
{
    struct seen seen = {0};
    request.op = op;
    hf_driver_run(&request, collect, &seen);
    assert_false(seen.last.more);
    return seen.last;
}

static struct hf_driver_reply probe_until(enum hf_driver_status status)
{
    struct seen seen = {.most = 40, .until = status};
    request.op = HF_OP_ENGINE_PROBE;
    hf_driver_run(&request, collect, &seen);
    assert_int_equal(seen.last.status, status);
    return seen.last;
}

static pid_t server(void)
{
    char line[32] = "";
    FILE *file = fopen(state, "r");
    assert_non_null(file);
    assert_non_null(fgets(line, sizeof(line), file));
    (void)fclose(file);
    return (pid_t)atoi(line);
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
    bool inside = false;
    (void)unused;
    ask_for("good", 20000);
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    assert_int_equal(hf_cgroup_contains(group, server(), &inside), 0);
    assert_true(inside);
    assert_true(run(HF_OP_INSPECT).inspect.engine_running);
    (void)probe_until(HF_DRV_OK);
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK); /* a second time does no harm */
}

/* Long before the interval is over. */
static void death_is_seen_at_once(void **unused)
{
    (void)unused;
    ask_for("good", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    request.interval_ms = 60000;
    pid_t killer = fork();
    assert_true(killer >= 0);
    if (killer == 0) {
        (void)usleep(1500000); /* when the first answer was given, or before: both are right */
        (void)kill(server(), SIGKILL);
        _exit(0);
    }
    uint64_t began = hf_monotonic_ms();
    struct hf_driver_reply reply = probe_until(HF_DRV_ENGINE_EXIT);
    assert_true(hf_monotonic_ms() < began + 50000);
    assert_non_null(strstr(reply.text, "not running (7)"));
    assert_int_equal(waitpid(killer, NULL, 0), killer);
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
}

static void illness(void **unused)
{
    (void)unused;
    ask_for("good", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    write_file("state.ill", "", 0644);
    assert_non_null(strstr(probe_until(HF_DRV_NO_ANSWER).text, "monitor: failed (1)"));
    write_file("state.slow", "", 0644);
    (void)probe_until(HF_DRV_SLOW);      /* within the second that the metadata gives it */
    (void)probe_until(HF_DRV_NO_ANSWER); /* and after it */
    char path[128];
    (void)snprintf(path, sizeof(path), "%s.slow", state);
    assert_int_equal(unlink(path), 0);
    (void)snprintf(path, sizeof(path), "%s.ill", state);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
}

static void starts_that_fail(void **unused)
{
    (void)unused;
    ask_for("broken", 20000);
    struct hf_driver_reply reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_ENGINE_EXIT);
    assert_string_equal(reply.text, "start: failed (1): no licence");
    ask_for("lacking", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_NO_ENGINE);
    ask_for("hang", 2000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_TIMEOUT);
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    ask_for("good", 20000);
    (void)snprintf(request.engine.unit, sizeof(request.engine.unit), "test/nobody");
    reply = run(HF_OP_ENGINE_START);
    assert_int_equal(reply.status, HF_DRV_NO_ENGINE);
    assert_non_null(strstr(reply.text, "resource agent test/nobody is not installed"));
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
}

static void only_roots_agent_is_run(void **unused)
{
    (void)unused;
    write_file("resource.d/test/open", script, 0755);
    char path[160];
    (void)snprintf(path, sizeof(path), "%s/resource.d/test/open", root);
    assert_int_equal(chmod(path, 0757), 0);
    ask_for("good", 20000);
    (void)snprintf(request.engine.unit, sizeof(request.engine.unit), "test/open");
    struct hf_driver_reply reply = run(HF_OP_ENGINE_START);
    assert_int_not_equal(reply.status, HF_DRV_OK);
    assert_non_null(strstr(reply.text, "chmod go-w"));
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
}

/* What its agent does not stop, the kill of its cgroup does. */
static void stop_that_fails(void **unused)
{
    (void)unused;
    ask_for("stubborn", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    pid_t pid = server();
    struct hf_driver_reply reply = run(HF_OP_ENGINE_STOP);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(reply.text, "killed: the resource agent could not stop the service");
    assert_int_equal(reply.finding, HF_FINDING_FORCED_STOP);
    wait_gone(pid);
    ask_for("good", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    request.stop_mode = HF_STOP_KILL;
    assert_string_equal(run(HF_OP_ENGINE_STOP).text, "killed");
}

/* ---- What the standard and its agents expect ---- */

struct call {
    long interval_ms, timeout_ms, level; /* -1 = it was not told */
};

static struct call last_call(const char *action)
{
    char path[128], name[16];
    struct call one, last = {.timeout_ms = -1};
    (void)snprintf(path, sizeof(path), "%s.calls", state);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    while (fscanf(file, "%15s %ld %ld %ld", name, &one.interval_ms, &one.timeout_ms, &one.level) ==
           4)
        last = strcmp(name, action) == 0 ? one : last;
    (void)fclose(file);
    assert_true(last.timeout_ms > 0);
    return last;
}

static int end_server(void **unused)
{
    static const char *const ends[] = {"", ".calls", ".code"};
    char path[128];
    (void)unused;
    for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++) {
        (void)snprintf(path, sizeof(path), "%s%s", state, ends[e]);
        (void)unlink(path);
    }
    return hf_cgroup_kill(group, 5000);
}

static void assumption_18_monitor_is_no_probe(void **unused)
{
    (void)unused;
    ask_for("good\nOCF_CHECK_LEVEL = 10", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    struct call probe = last_call("monitor");
    (void)probe_until(HF_DRV_OK);
    assert_int_equal(last_call("monitor").interval_ms, request.interval_ms);
    assert_int_equal(last_call("monitor").level, 10);
    assert_int_equal(probe.interval_ms, 0);
    assert_int_equal(probe.level, -1);
    assert_int_equal(last_call("start").interval_ms, 0);
    assert_int_equal(run(HF_OP_ENGINE_STOP).status, HF_DRV_OK);
    assert_false(run(HF_OP_INSPECT).inspect.engine_running);
    assert_int_equal(last_call("monitor").interval_ms, 0);
}

static int kill_when_well(void *user, const struct hf_driver_reply *reply)
{
    *(struct hf_driver_reply *)user = *reply;
    if (reply->status != HF_DRV_OK)
        return -EPIPE;
    pid_t pid = server();
    assert_int_equal(kill(pid, SIGKILL), 0);
    wait_gone(pid);
    return 0;
}

/* A monitor that is no probe says "failed" of a server that crashed, not "not running". */
static void assumption_18_crash_is_an_end_at_once(void **unused)
{
    struct hf_driver_reply reply;
    (void)unused;
    ask_for("strict", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    request.op = HF_OP_ENGINE_PROBE;
    request.interval_ms = 60000;
    hf_driver_run(&request, kill_when_well, &reply);
    assert_int_equal(reply.status, HF_DRV_ENGINE_EXIT);
    assert_string_equal(reply.text, "monitor: failed (1)");
}

/* As VirtualDomain does, it uses force shortly before the time that it was told. */
static void assumption_19_stop_has_the_time_it_is_told(void **unused)
{
    (void)unused;
    ask_for("last", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    request.deadline_ms = 5500;
    assert_string_equal(run(HF_OP_ENGINE_STOP).text, "stopped");
}

static void assumption_19_each_action_is_told_its_own_time(void **unused)
{
    (void)unused;
    ask_for("good", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    assert_in_range(last_call("start").timeout_ms, 1, hf_driver_eighths(&request, 0, 7));
    assert_in_range(last_call("monitor").timeout_ms, 1, hf_driver_eighths(&request, 0, 6));
    request.deadline_ms = 0; /* as of every stream */
    request.interval_ms = 10000;
    (void)probe_until(HF_DRV_OK);
    assert_in_range(last_call("monitor").timeout_ms, 1, 1000); /* its metadata */
    ask_for("long", 20000);
    assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
    assert_in_range(last_call("start").timeout_ms, 3000000, 3600000);
}

static void assumption_20_degraded_is_not_failed(void **unused)
{
    static const char *const codes[][2] = {{"190", "monitor: degraded (190)"},
                                           {"191", "monitor: degraded (191)"}};
    (void)unused;
    ask_for("good", 20000);
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++) {
        write_file("state.code", codes[c][0], 0644);
        assert_int_equal(run(HF_OP_ENGINE_START).status, HF_DRV_OK);
        assert_string_equal(probe_until(HF_DRV_AILING).text, codes[c][1]);
    }
    write_file("state.code", "8", 0644);
    (void)probe_until(HF_DRV_OK);
    write_file("state.code", "9", 0644);
    (void)probe_until(HF_DRV_NO_ANSWER);
}

static void settings(void **unused)
{
    struct hf_ocf_agent agent;
    struct hf_error error;
    (void)unused;
    ask_for("a = b c", 20000);
    assert_int_equal(hf_ocf_agent_init(&agent, &request, &error), 0);
    assert_string_equal(agent.environment[agent.count - 1], "OCF_RESKEY_mode=a = b c");
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "no parameter\n");
    assert_int_equal(hf_ocf_agent_init(&agent, &request, &error), -EINVAL);
    (void)snprintf(request.engine.unit, sizeof(request.engine.unit), "test/../../bin");
    assert_int_equal(hf_ocf_agent_init(&agent, &request, &error), -EINVAL);
}

static void metadata(void **unused)
{
    static const struct {
        const char *text;
        uint32_t ms;
    } cases[] = {
        {"<actions>\n<action name=\"start\" timeout=\"240s\" />", 240000},
        {"<action name=\"stop\" timeout=\"1\"/><action timeout='20' name='start'>", 20000},
        {"<action name=\"start\" timeout=\"2min\"/>", 120000},
        {"<action name=\"start\" timeout=\"500ms\"/>", 500},
        {"<action name=\"start\" timeout=\"inf\"/>", 86400000},
        {"<action name='start' timeout='1d'/>", 86400000},
        {"<action name='start' timeout='1' role='a'/><action name='start' timeout='2'/>", 2000},
        {"<action name='start' timeout='9' depth='20'/><action name='start' timeout='2' "
         "depth='10'/><action name='start' timeout='1' depth='0'/>",
         2000},
        {"<action name=\"start\"/>", 0},
        {"<action name=\"start\" timeout=\"nan\"/>", 0},
        {"<action name=\"start\" timeout=\"5", 0},
        {"<action name=\"start timeout=\"5\">", 0},
        {"<action name", 0},
        {"<action", 0},
        {"", 0},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(hf_ocf_metadata_timeout_ms(cases[i].text, "start", 10), cases[i].ms);
}

static void parameters(void **unused)
{
    static const char listed[] =
        "<parameters><parameter name='config' unique='1' required='1'><content/></parameter>\n"
        "<parameter required=\"1\" name=\"port\"><content default=\"6379\"/></parameter>\n"
        "<parameter name='user' required='0'><content default=''/></parameter></parameters>";
    static const char *const cases[][3] = {
        {listed, "config = /a\nuser=me\ntrace_ra = 1\n", ""},
        {listed, "config = /a\nuse = me", "use is not a parameter of the resource agent\n"},
        {listed, "", "the resource agent requires the parameter config\n"},
        {listed, "config = /a\nOCF_CHECK_LEVEL = 10\n", ""},
        {"<actions/>", "OCF_CHECK_LEVEL = deep", "OCF_CHECK_LEVEL must be a number: 0, 10 or 20\n"},
        {"<actions/>", "config = /a", ""}, /* it does not tell */
    };
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    (void)unused;
    hf_strbuf_init(&out);
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        hf_strbuf_clear(&out);
        hf_ocf_metadata_settings(cases[c][0], cases[c][1], &out);
        assert_string_equal(out.data, cases[c][2]);
    }
}

int main(void)
{
    reap_orphans();
    (void)snprintf(group, sizeof(group), "hf-test-ocf-%d", (int)getpid());
    if (geteuid() != 0 || hf_cgroup_make(group) < 0)
        return 77;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(life),
        cmocka_unit_test(death_is_seen_at_once),
        cmocka_unit_test(illness),
        cmocka_unit_test(starts_that_fail),
        cmocka_unit_test(only_roots_agent_is_run),
        cmocka_unit_test(stop_that_fails),
        cmocka_unit_test_setup_teardown(assumption_18_monitor_is_no_probe, end_server, end_server),
        cmocka_unit_test_setup_teardown(assumption_18_crash_is_an_end_at_once, end_server,
                                        end_server),
        cmocka_unit_test_setup_teardown(assumption_19_stop_has_the_time_it_is_told, end_server,
                                        end_server),
        cmocka_unit_test_setup_teardown(assumption_19_each_action_is_told_its_own_time, end_server,
                                        end_server),
        cmocka_unit_test_setup_teardown(assumption_20_degraded_is_not_failed, end_server,
                                        end_server),
        cmocka_unit_test(settings),
        cmocka_unit_test(metadata),
        cmocka_unit_test(parameters),
    };
    return cmocka_run_group_tests(tests, make_place, drop_place);
}
