/*
 * main.c - holdfast-ship put FOLDER HOME FILE, which an engine's archiver runs; and holdfast-ship
 * WORD, which holdfastd runs with an order on standard input.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/exits.h"
#include "driver/process/process.h"
#include "ship/configuration.h"
#include "ship/series.h"

static const struct {
    const char *word;
    int (*run)(struct hf_ship *ship, json_t *ret);
} jobs[] = {{"look", hf_job_look},           {"tidy", hf_job_tidy},
            {"part", hf_job_part},           {"record", hf_job_record},
            {"list", hf_job_list},           {"drill", hf_job_drill},
            {"backlog", hf_job_backlog},     {"flush", hf_job_flush},
            {"check", hf_job_check},         {"operation", hf_job_operation},
            {"installed", hf_job_installed}, {"configuration", hf_job_configuration},
            {"base", hf_job_base},           {"login", hf_job_login},
            {"series", hf_job_series},       {"take-over", hf_job_take_over},
            {"tested", hf_job_tested},       {"align", hf_job_align},
            {"trust", hf_job_trust}};

/* The archive_command of PostgreSQL, which runs in the data directory. */
static int put(const char *folder, const char *home, const char *file)
{
    struct hf_ship ship;
    json_auto_t *order = json_pack("{s:s, s:s, s:s, s:s}", "type", "postgresql", "data", ".",
                                   "folder", folder, "home", home);
    hf_ship_init(&ship, order);
    (void)signal(SIGPIPE, SIG_IGN);
    if (hf_archiver_put(&ship, order, file) == 0)
        return HF_EXIT_OK;
    (void)fprintf(stderr, "holdfast-ship: %s\n", ship.error.text);
    return HF_EXIT_REFUSED;
}

static void report(void *user, const char *text)
{
    json_auto_t *line =
        json_pack("{s:b, s:I, s:o*}", "advances", true, "advanced_ms",
                  (json_int_t)hf_monotonic_ms(), "progress", text ? hf_ship_string(text) : NULL);
    (void)user;
    hf_job_say(line);
}

static int run(int (*job)(struct hf_ship *ship, json_t *ret))
{
    struct hf_ship ship;
    char *line = NULL;
    size_t room = 0;
    json_auto_t *order = getline(&line, &room, stdin) > 0 ? json_loads(line, 0, NULL) : NULL;
    json_auto_t *last = json_object();
    free(line);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)umask(0022);
    if (job != hf_job_part) /* that one has clients waiting */
        hf_process_be_ordinary(0);
    hf_access_load(order);
    hf_ship_init(&ship, order);
    struct hf_ship_monitor monitor = {.report = report,
                                      .stall_ms = hf_json_uint(order, "stall_ms")};
    if (monitor.stall_ms || json_object_get(order, "request"))
        hf_ship_monitor_start(&monitor);
    int r =
        order ? job(&ship, last) : hf_ship_fail(&ship, "cannot read the request from holdfastd");
    hf_ship_monitor_stop(&monitor);
    if (r < 0)
        hf_ship_set_text(last, "fault", ship.error.text);
    if (r < 0 && job == hf_job_tidy)
        hf_take_over_note(&ship, last);
    if (json_object_get(order, "request"))
        (void)json_object_set(last, "done", json_true());
    hf_job_say(last);
    return r < 0 ? HF_EXIT_REFUSED : HF_EXIT_OK;
}

int main(int argc, char **argv)
{
    if (argc == 5 && strcmp(argv[1], "put") == 0)
        return put(argv[2], argv[3], argv[4]);
    for (size_t j = 0; argc == 2 && j < sizeof(jobs) / sizeof(jobs[0]); j++)
        if (strcmp(argv[1], jobs[j].word) == 0)
            return run(jobs[j].run);
    (void)fprintf(stderr, "holdfast-ship is an internal program for log archiving; see man "
                          "holdfast-restore-points\n");
    return HF_EXIT_USAGE;
}
