#include "driver/engines/service/unit.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/engines/service/unit_order.h"
#include "driver/process/cgroup.h"
#include "driver/process/command.h"
#include "driver/process/process.h"

#define LOOK_MS 5000u
#define LEFT_MS 1000u

const char *hf_unit_program = "/usr/bin/systemctl";

static uint64_t at_most(uint64_t until_ms, uint32_t ms)
{
    uint64_t end = hf_monotonic_ms() + ms;
    return end < until_ms ? end : until_ms;
}

/* The value of a line "NAME=value"; "" when there is none. */
static void value_of(const char *text, const char *name, char *ret, size_t size)
{
    size_t length = strlen(name);
    ret[0] = '\0';
    for (const char *at = text; at && *at; at = strchr(at, '\n') ? strchr(at, '\n') + 1 : NULL) {
        if (strncmp(at, name, length) != 0 || at[length] != '=')
            continue;
        at += length + 1;
        (void)snprintf(ret, size, "%.*s", (int)strcspn(at, "\n"), at);
        return;
    }
}

/* A marker file below /run exists from the moment that a unit is started or seen running until it
 * has been stopped. It covers pending start jobs, aliases and units without processes. */
static const char *marker(const char *name, char path[static PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/.started-%s", hf_companions_run, name);
    return path;
}

static void set_started(const char *name, bool started)
{
    char path[PATH_MAX];
    if (started)
        (void)mknod(marker(name, path), S_IFREG | 0600, 0);
    else
        (void)unlink(marker(name, path));
}

bool hf_unit_is_absent(const char *name)
{
    char path[PATH_MAX];
    return access(marker(name, path), F_OK) < 0 && hf_cgroup_unit_populated(name) == 0;
}

bool hf_unit_is_stopped(const char *name, uint64_t until_ms)
{
    struct hf_unit unit;
    if (hf_unit_look(name, at_most(until_ms, LOOK_MS), &unit) < 0)
        return hf_unit_is_absent(name);
    if (!hf_unit_is_off(&unit) || unit.group[0])
        return false;
    set_started(name, false);
    return true;
}

int hf_unit_look(const char *name, uint64_t until_ms, struct hf_unit *ret)
{
    const char *const argv[] = {hf_unit_program,
                                "show",
                                "--property=LoadState",
                                "--property=ActiveState",
                                "--property=Result",
                                "--property=MainPID",
                                "--property=ControlGroup",
                                "--",
                                name,
                                NULL};
    const struct hf_command command = {.argv = argv, .output = -1};
    char text[2048];
    char pid[HF_UNIT_WORD];
    memset(ret, 0, sizeof(*ret));
    int r = hf_command_read(&command, until_ms, text, sizeof(text));
    if (r != 0)
        return r < 0 ? r : -EIO;
    value_of(text, "LoadState", ret->load, sizeof(ret->load));
    value_of(text, "ActiveState", ret->active, sizeof(ret->active));
    value_of(text, "Result", ret->result, sizeof(ret->result));
    value_of(text, "ControlGroup", ret->group, sizeof(ret->group));
    value_of(text, "MainPID", pid, sizeof(pid));
    ret->pid = (pid_t)strtol(pid, NULL, 10);
    if (!hf_unit_is_off(ret))
        set_started(name, true);
    return ret->active[0] ? 0 : -EPROTO;
}

bool hf_unit_runs(const struct hf_unit *unit)
{
    return strcmp(unit->active, "active") == 0 || strcmp(unit->active, "reloading") == 0;
}

bool hf_unit_is_off(const struct hf_unit *unit)
{
    return strcmp(unit->active, "inactive") == 0 || strcmp(unit->active, "failed") == 0;
}

void hf_unit_describe(const char *name, const struct hf_unit *unit, char *text, size_t size)
{
    if (strcmp(unit->load, "loaded") != 0)
        (void)snprintf(text, size, "%s: systemd load state is %s", name, unit->load);
    else if (unit->result[0] && strcmp(unit->result, "success") != 0)
        (void)snprintf(text, size, "%s is %s (%s)", name, unit->active, unit->result);
    else
        (void)snprintf(text, size, "%s is %s", name, unit->active);
}

/* One verb on one unit. What systemctl says when it fails is the text, on one line. */
static int ask(const char *verb, const char *option, const char *name, uint64_t until_ms,
               char *text, size_t size)
{
    const char *const argv[] = {
        hf_unit_program, "--no-ask-password", verb, option, "--", name, NULL};
    const struct hf_command command = {.argv = argv, .output = -1};
    int r = hf_command_read(&command, until_ms, text, size);
    for (char *at = text; (at = strchr(at, '\n')) != NULL;)
        *at = at[1] ? ' ' : '\0';
    if (r < 0)
        (void)snprintf(text, size, "systemctl %s %s: %s", verb, name, strerror(-r));
    return r;
}

int hf_unit_start(const char *name, uint64_t until_ms, char *text, size_t size)
{
    set_started(name, true);
    hf_unit_order(name, at_most(until_ms, LOOK_MS));
    /* A unit that failed often is not started by systemd for a while: that is for us to judge. */
    (void)ask("reset-failed", "--quiet", name, until_ms, text, size);
    int r = ask("start", "--no-pager", name, until_ms, text, size); /* and what it says */
    if (r == 0)
        text[0] = '\0';
    return r;
}

/* systemd gives up what it cannot kill, and then calls the unit failed. */
static int nobody_left(const struct hf_unit *unit)
{
    return unit->group[0] ? hf_cgroup_wait_empty_at(unit->group, LEFT_MS) : 0;
}

static int is_gone(const char *name, uint64_t until_ms)
{
    struct hf_unit unit;
    int r = hf_unit_look(name, until_ms + LEFT_MS, &unit);
    if (r < 0)
        return r;
    if (!hf_unit_is_off(&unit))
        return -EBUSY;
    return nobody_left(&unit) < 0 ? -EBUSY : 0;
}

int hf_unit_stop_soon(const char *name, uint64_t until_ms)
{
    char text[HF_UNIT_WORD];
    return ask("stop", "--no-block", name, at_most(until_ms, LOOK_MS), text, sizeof(text));
}

/* Whatever depends on it is stopped as well, also when the order between it and holdfastd is not
 * kept (unit_order.h). */
static int ask_to_stop(const char *name, uint64_t until_ms, char *text, size_t size)
{
    if (!hf_unit_order_ending())
        return ask("stop", "--quiet", name, until_ms, text, size);
    (void)ask("stop", "--no-block", name, at_most(until_ms, LOOK_MS), text, size);
    return ask("stop", "--job-mode=ignore-dependencies", name, until_ms, text, size);
}

int hf_unit_stop(const char *name, uint64_t ask_ms, uint64_t until_ms, char *text, size_t size)
{
    bool asks = hf_left_ms(ask_ms) > 0;
    int r = asks ? ask_to_stop(name, ask_ms, text, size) : -ETIMEDOUT;
    const char *how = "stopped";
    bool forced = asks && r != 0;
    if (r != 0) {
        /* The stop is on its way, so that it is not started again when it dies. */
        (void)ask("stop", "--no-block", name, at_most(until_ms, LOOK_MS), text, size);
        (void)ask("kill", "--signal=KILL", name, at_most(until_ms, LOOK_MS), text, size);
        (void)ask_to_stop(name, until_ms, text, size);
        how = asks ? "killed: the unit did not stop on request" : "killed";
    }
    r = is_gone(name, until_ms);
    if (r == 0)
        set_started(name, false);
    if (r == 0)
        (void)snprintf(text, size, "%s", how);
    else if (r == -EBUSY)
        (void)snprintf(text, size, "%s, but some of its processes are still running", how);
    else
        (void)snprintf(text, size, "%s: systemd is not responding: %s", name, strerror(-r));
    return r == 0 && forced ? HF_UNIT_KILLED : r;
}
