/*
 * test_driver_fence.c - the fence driver against an agent of the test's own: one that works, fails,
 * hangs, lies, and repeats its options.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <errno.h>

#include "driver/driver.h"
#include "driver/power/fence_options.h"

/* Its switch is a file; `mode` says how it behaves; `asked` is what it was asked for. */
static const char agent[] =
    "#!/bin/sh\n"
    "cd \"${0%/*}\" || exit 1\n"
    "action= port= password=\n"
    "while IFS='=' read -r name value; do\n"
    "  case $name in action) action=$value;; port) port=$value;; password) password=$value;; esac\n"
    "done\n"
    "mode=$(cat mode)\n"
    "[ $action = metadata ] && { [ \"$mode\" = mute ] && exec sleep 600; exec cat metadata; }\n"
    "[ $action = status ] && [ \"$mode\" = blind ] && exit 1\n"
    "echo \"$action $port\" >> asked\n"
    "[ \"$mode\" = hangs ] && { echo $$ > pid; exec sleep 600; }\n"
    "[ \"$mode\" = fails ] && { echo starting; echo \"cannot log in with $password\" >&2; exit 1; "
    "}\n"
    "[ \"$mode\" = paints ] && { printf '\\033[31mverf\\374gbar\\r\\n'; exit 1; }\n"
    "case $action in\n"
    "  status) [ \"$(cat \"power.$port\")\" = on ] && exit 0; exit 2;;\n"
    "  on|off) [ \"$mode\" = lies ] || echo \"$action\" > \"power.$port\"; exit 0;;\n"
    "  reboot) exit 0;;\n"
    "esac\n"
    "exit 1\n";

static const char options[] = "# of the test\n"
                              "password = s3cret word\n"
                              "[db1]\n"
                              "port = 7\n"
                              "\n"
                              "[db2]\n"
                              "port=8\n";

static char folder[] = "/tmp/hf-fence-XXXXXX";

static char *in_folder(const char *name)
{
    static char path[4][HF_DRIVER_PATH_MAX];
    static unsigned next;
    char *at = path[next++ % 4];
    (void)snprintf(at, HF_DRIVER_PATH_MAX, "%s/%s", folder, name);
    return at;
}

static void put(const char *name, const char *text)
{
    FILE *file = fopen(in_folder(name), "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static const char *get(const char *name)
{
    static char text[4096];
    FILE *file = fopen(in_folder(name), "r");
    assert_non_null(file);
    size_t n = fread(text, 1, sizeof(text) - 1, file);
    text[n] = '\0';
    (void)fclose(file);
    return text;
}

static int set_up(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    put("agent", agent);
    put("options", options);
    return chmod(in_folder("agent"), 0700);
}

static int tear_down(void **state)
{
    static const char *const files[] = {"agent",   "options", "mode", "asked",
                                        "power.7", "power.8", "pid",  "metadata"};
    (void)state;
    for (size_t f = 0; f < sizeof(files) / sizeof(files[0]); f++)
        (void)unlink(in_folder(files[f]));
    return rmdir(folder);
}

static bool path_meant;

static int forget_kind(void **state)
{
    (void)state;
    path_meant = false;
    return unlink(in_folder("metadata"));
}

static struct hf_driver_reply run(enum hf_driver_op op, const char *mode, const char *power,
                                  const char *node, uint32_t deadline_ms)
{
    struct hf_driver_request request = {.op = op, .deadline_ms = deadline_ms, .path = path_meant};
    struct hf_driver_reply reply = {0};
    put("mode", mode);
    put("power.7", power);
    put("power.8", "on\n");
    put("asked", "");
    (void)snprintf(request.agent, sizeof(request.agent), "%s", in_folder("agent"));
    (void)snprintf(request.agent_options, sizeof(request.agent_options), "%s",
                   in_folder("options"));
    (void)snprintf(request.target, sizeof(request.target), "%s", node);
    if (op == HF_OP_POWER_OFF)
        hf_power_off(&request, &reply);
    else
        hf_power_on(&request, &reply);
    return reply;
}

static void test_off(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "works", "on\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(get("asked"), "status 7\noff 7\nstatus 7\n");
    assert_string_equal(get("power.7"), "off\n");
    assert_string_equal(get("power.8"), "on\n");
}

static void test_off_already(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "works", "off\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_OFF_ALREADY);
    assert_string_equal(get("asked"), "status 7\n");
}

static void test_on(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_ON, "works", "off\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(get("power.7"), "on\n");
}

/* "Done" is no proof: the switch is asked, and says that it is on. */
static void test_lies(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "lies", "on\n", "db1", 5000);
    assert_int_equal(reply.status, HF_DRV_STILL_ON);
    assert_non_null(strstr(reply.text, "db1"));
}

/* Its last words are told, but not what is secret in them. */
static void test_fails(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "fails", "on\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_non_null(strstr(reply.text, "cannot log in with ***********"));
    assert_null(strstr(reply.text, "s3cret"));
}

/* A switch that speaks to a terminal, and no UTF-8: what it says goes into JSON and logs. */
static void test_paints(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "paints", "on\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    const char *said = strstr(reply.text, "?[31mverf?gbar");
    assert_non_null(said);
    assert_string_equal(said, "?[31mverf?gbar");
}

/* It is given up in time, and nothing of it is left. */
static void test_hangs(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "hangs", "on\n", "db1", 2500);
    assert_int_equal(reply.status, HF_DRV_TIMEOUT);
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d", atoi(get("pid")));
    assert_int_not_equal(access(path, F_OK), 0);
}

#define METADATA(inside) "<resource-agent name='fence_x'>" inside "</resource-agent>\n"
#define SWITCHES(automatic) "<action automatic='" automatic "' name='on'/><action name='off'/>"
#define STATUS "<action name=\"status\" />"

/* Its "off" says that a key is not there, which never was. */
static void assumption_01_reservation_agent_is_no_fence(void **state)
{
    (void)state;
    put("metadata", METADATA("<parameter name='key'/>" SWITCHES("1") STATUS));
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "works", "off\n", "db1", 60000);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_non_null(strstr(reply.text, "reservations are built in"));
}

/* It might be any kind: its "off" is not believed. */
static void test_metadata_late(void **state)
{
    (void)state;
    assert_int_equal(run(HF_OP_POWER_OFF, "mute", "off\n", "db1", 1500).status, HF_DRV_TIMEOUT);
}

static void assumption_02_fabric_agent_is_no_power_switch(void **state)
{
    (void)state;
    put("metadata", METADATA(SWITCHES("1") STATUS));
    assert_int_equal(run(HF_OP_POWER_OFF, "works", "on\n", "db1", 60000).status, HF_DRV_FABRIC);
    assert_string_equal(get("power.7"), "on\n");
    assert_int_equal(run(HF_OP_POWER_ON, "works", "off\n", "db1", 60000).status, HF_DRV_FABRIC);
    assert_string_equal(get("power.7"), "off\n");
    path_meant = true;
    assert_int_equal(run(HF_OP_POWER_OFF, "works", "on\n", "db1", 60000).status, HF_DRV_OK);
    assert_string_equal(get("asked"), "status 7\noff 7\nstatus 7\n");
    assert_int_equal(run(HF_OP_POWER_ON, "works", "off\n", "db1", 60000).status, HF_DRV_OK);
    assert_string_equal(get("power.7"), "on\n");
}

static void assumption_22_agent_without_status(void **state)
{
    (void)state;
    put("metadata", METADATA(SWITCHES("0") "<!-- " STATUS " -->"));
    assert_int_equal(run(HF_OP_POWER_OFF, "blind", "on\n", "db1", 60000).status, HF_DRV_OK);
    assert_string_equal(get("power.7"), "off\n");
    /* What it makes of an action that it has not means nothing. */
    assert_int_equal(run(HF_OP_POWER_OFF, "works", "off\n", "db1", 60000).status, HF_DRV_OK);
    assert_int_equal(run(HF_OP_POWER_OFF, "fails", "on\n", "db1", 60000).status, HF_DRV_FAILED);
}

static void assumption_22_agent_that_only_resets(void **state)
{
    (void)state;
    put("metadata", METADATA("<action name='reboot'/>"));
    assert_int_equal(run(HF_OP_POWER_OFF, "blind", "on\n", "db1", 60000).status, HF_DRV_OK);
    assert_string_equal(get("asked"), "reboot 7\n");
    assert_int_equal(run(HF_OP_POWER_ON, "blind", "on\n", "db1", 60000).status, HF_DRV_OK);
    assert_string_equal(get("asked"), "");
}

static void test_no_section(void **state)
{
    (void)state;
    struct hf_driver_reply reply = run(HF_OP_POWER_OFF, "works", "on\n", "db3", 60000);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_non_null(strstr(reply.text, "has no section [db3]"));
    assert_string_equal(get("asked"), "");
}

static void test_no_agent(void **state)
{
    (void)state;
    struct hf_driver_request request = {.deadline_ms = 60000, .agent = "/nowhere/fence_x"};
    struct hf_driver_reply reply = {0};
    (void)snprintf(request.agent_options, sizeof(request.agent_options), "%s",
                   in_folder("options"));
    (void)snprintf(request.target, sizeof(request.target), "db1");
    hf_power_off(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_FAILED);
    assert_non_null(strstr(reply.text, "/nowhere/fence_x: No such file"));
}

/* Every fault of the file names its line; values, which may be secret, are not repeated. */
static void test_bad_options(void **state)
{
    static const struct {
        const char *text, *error;
    } bad[] = {
        {"password\n", "o:1: invalid option; expected name = value"},
        {"a=b\n= x\n", "o:2: invalid option; expected name = value"},
        {"[db1\n", "o:1: invalid section header; expected a node name in brackets"},
        {"[db1]\naction=off\n", "o:2: the fence action is set by Holdfast"},
        {"[db2]\nport=1\n", "o has no section [db1]"},
        {"", "o has no section [db1]"},
    };
    (void)state;
    for (size_t b = 0; b < sizeof(bad) / sizeof(bad[0]); b++) {
        struct hf_fence_options found;
        struct hf_error error;
        assert_true(hf_fence_options_parse(bad[b].text, "o", "db1", &found, &error) < 0);
        assert_non_null(strstr(error.text, bad[b].error));
    }
}

static void test_options(void **state)
{
    struct hf_fence_options found;
    struct hf_error error;
    (void)state;
    assert_int_equal(hf_fence_options_parse(options, "o", "db2", &found, &error), 0);
    assert_int_equal(found.length, strlen("password=s3cret word\nport=8\n"));
    assert_memory_equal(found.lines, "password=s3cret word\nport=8\n", found.length);
    assert_int_equal(
        hf_fence_options_parse("\xef\xbb\xbf[db1]\r\nport=7\r\n", "o", "db1", &found, &error), 0);
    assert_memory_equal(found.lines, "port=7\n", found.length); /* as Windows saves it */
}

/* Its last line, cut off, would name the outlet 1. */
static void test_too_large(void **state)
{
    static char text[40000];
    struct hf_fence_options found;
    struct hf_error error;
    (void)state;
    (void)snprintf(text, sizeof(text), "#%*s\n[db1]\nport=12\n", (int)HF_FENCE_FILE_MAX - 14, "");
    put("options", text);
    assert_int_equal(hf_fence_options_read(in_folder("options"), "db1", &found, &error), -EFBIG);
    assert_non_null(strstr(error.text, "larger than 32767 bytes"));
    put("options", text + 2);
    assert_int_equal(hf_fence_options_read(in_folder("options"), "db1", &found, &error), 0);
    assert_memory_equal(found.lines, "port=12\n", found.length);
    put("options", options);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_off),
        cmocka_unit_test(test_off_already),
        cmocka_unit_test(test_on),
        cmocka_unit_test(test_lies),
        cmocka_unit_test(test_fails),
        cmocka_unit_test(test_paints),
        cmocka_unit_test(test_hangs),
        cmocka_unit_test(test_no_section),
        cmocka_unit_test(test_no_agent),
        cmocka_unit_test(test_options),
        cmocka_unit_test(test_bad_options),
        cmocka_unit_test(test_too_large),
        cmocka_unit_test(test_metadata_late),
        cmocka_unit_test_teardown(assumption_01_reservation_agent_is_no_fence, forget_kind),
        cmocka_unit_test_teardown(assumption_02_fabric_agent_is_no_power_switch, forget_kind),
        cmocka_unit_test_teardown(assumption_22_agent_without_status, forget_kind),
        cmocka_unit_test_teardown(assumption_22_agent_that_only_resets, forget_kind),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
