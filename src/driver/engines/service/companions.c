/*
 * companions.c - keeps the services up that run beside an instance (systemd units, unit.c).
 *
 * Happy path: those that do not run are started, side by side with nothing; one that runs already
 * (a daemon that came back, an engine that was started anew in place) is left alone. Then the end
 * of each is waited for: through the pidfd of its main process, and by a look every 10 s.
 * Failure modes: a service that ends, or does not start, is started again after 1 s, then 2, 4, ...
 * 60 s; it counts as up again once it has run for as long as its next pause would be, and begins
 * with 1 s again after 10 minutes. After three times in a row it "keeps failing". Each change of
 * that is a reply; the text says what the newest one is about. systemd does not answer: nothing is
 * known, so nothing is said.
 *
 * What was started stands in a file below /run, so that a service that is taken out of the
 * configuration, or whose daemon has died, is found and stopped.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/engines/service/unit.h"
#include "driver/process/process.h"

#define PAUSE_FIRST_MS 1000u
#define PAUSE_LAST_MS 60000u
#define FORGIVEN_MS 600000u
#define LOOK_MS 10000u
#define AGAIN_MS 200u
#define START_MS 60000u
#define KEEPS_FAILING 3u
#define LEFT_MAX 16u

const char *hf_companions_run = "/run/holdfast";

struct one {
    const char *name;
    int pidfd;         /* of its main process, -1 = none is known */
    uint64_t up_ms;    /* it runs since, 0 = it does not */
    uint64_t due_ms;   /* started again then, when it does not run */
    uint32_t pause_ms; /* before its next start */
    unsigned in_a_row; /* ends that were not far enough apart */
    bool down;         /* as it was told */
    bool doubt;        /* its process has ended, and systemd does not know yet */
};

struct keeper {
    const struct hf_driver_request *request;
    struct one ones[HF_DRIVER_COMPANIONS_MAX];
    uint32_t count;
    struct hf_driver_companions told; /* by the last reply */
    bool said;
    char text[HF_DRIVER_TEXT_MAX];
};

/* ---- The file ---- */

static void path_of(const char *instance, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/%s.companions", hf_companions_run, instance);
}

static int write_names(const struct hf_driver_request *request)
{
    char path[HF_DRIVER_PATH_MAX + HF_DRIVER_NAME_MAX];
    path_of(request->instance, path, sizeof(path));
    (void)mkdir(hf_companions_run, 0755);
    if (request->companion_count == 0)
        return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
    FILE *file = fopen(path, "we");
    if (!file)
        return -errno;
    for (uint32_t c = 0; c < request->companion_count; c++)
        (void)fprintf(file, "%s\n", request->companions[c]);
    return fclose(file) == 0 ? 0 : -errno;
}

static bool is_listed(const struct hf_driver_request *request, const char *name)
{
    for (uint32_t c = 0; c < request->companion_count; c++) {
        if (strcmp(request->companions[c], name) == 0)
            return true;
    }
    return false;
}

/* Names of the file that are not in the request. Returns how many; 0 also without a file. */
static unsigned read_left(const struct hf_driver_request *request, char (*ret)[HF_DRIVER_PATH_MAX])
{
    char path[HF_DRIVER_PATH_MAX + HF_DRIVER_NAME_MAX];
    char line[HF_DRIVER_PATH_MAX];
    unsigned count = 0;
    path_of(request->instance, path, sizeof(path));
    FILE *file = fopen(path, "re");
    while (file && count < LEFT_MAX && fgets(line, sizeof(line), file)) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] && !is_listed(request, line))
            (void)snprintf(ret[count++], HF_DRIVER_PATH_MAX, "%s", line);
    }
    if (file)
        (void)fclose(file);
    return count;
}

bool hf_companions_may_run(const char *instance)
{
    char path[HF_DRIVER_PATH_MAX + HF_DRIVER_NAME_MAX];
    path_of(instance, path, sizeof(path));
    return access(path, F_OK) == 0;
}

/* ---- Stopping ---- */

/* All are asked at once, and then waited for one by one. Returns 0 or the worst errno. */
static int stop_all(const char *const *names, unsigned count, uint64_t ask_ms, uint64_t until_ms,
                    char *text, size_t size)
{
    char said[HF_DRIVER_TEXT_MAX];
    int worst = 0;
    for (unsigned c = 0; c < count; c++)
        (void)hf_unit_stop_soon(names[c], until_ms);
    for (unsigned c = 0; c < count; c++) {
        int r = hf_unit_stop(names[c], ask_ms, until_ms, said, sizeof(said));
        if (r < 0) {
            worst = r;
            (void)snprintf(text, size, "%.100s: %.140s", names[c], said);
        }
    }
    return worst;
}

void hf_companions_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t now = hf_monotonic_ms();
    uint32_t deadline = request->deadline_ms ? request->deadline_ms : START_MS;
    char left[LEFT_MAX][HF_DRIVER_PATH_MAX];
    const char *names[LEFT_MAX + HF_DRIVER_COMPANIONS_MAX];
    unsigned count = 0;
    unsigned more = read_left(request, left);
    for (uint32_t c = 0; c < request->companion_count; c++)
        if (!hf_unit_is_absent(request->companions[c]) ||
            !hf_unit_is_stopped(request->companions[c], now + deadline / 4))
            names[count++] = request->companions[c];
    for (unsigned c = 0; c < more; c++)
        names[count++] = left[c];
    int r = stop_all(names, count, now + deadline / 2, now + deadline - deadline / 8, reply->text,
                     sizeof(reply->text));
    reply->status = r == 0 ? HF_DRV_OK : r == -EBUSY ? HF_DRV_BUSY : HF_DRV_FAILED;
    reply->error = -r;
    if (r == 0) {
        char path[HF_DRIVER_PATH_MAX + HF_DRIVER_NAME_MAX];
        path_of(request->instance, path, sizeof(path));
        (void)unlink(path);
    }
}

static void stop_left(const struct hf_driver_request *request)
{
    char left[LEFT_MAX][HF_DRIVER_PATH_MAX];
    const char *names[LEFT_MAX];
    char text[HF_DRIVER_TEXT_MAX];
    unsigned count = read_left(request, left);
    uint64_t now = hf_monotonic_ms();
    for (unsigned c = 0; c < count; c++)
        names[c] = left[c];
    (void)stop_all(names, count, now + START_MS / 2, now + START_MS, text, sizeof(text));
}

/* ---- Keeping them up ---- */

static void forget_process(struct one *one)
{
    if (one->pidfd >= 0)
        (void)close(one->pidfd);
    one->pidfd = -1;
}

static void runs(struct one *one, const struct hf_unit *unit)
{
    if (!one->up_ms)
        one->up_ms = hf_monotonic_ms();
    if (one->pidfd < 0 && unit->pid > 0 && !one->doubt)
        one->pidfd = hf_process_pidfd(unit->pid);
}

static void ended(struct keeper *keeper, struct one *one, const char *why)
{
    uint64_t now = hf_monotonic_ms();
    forget_process(one);
    if (one->up_ms && now >= one->up_ms + FORGIVEN_MS) {
        one->pause_ms = 0;
        one->in_a_row = 0;
    }
    one->pause_ms = one->pause_ms ? 2 * one->pause_ms : PAUSE_FIRST_MS;
    if (one->pause_ms > PAUSE_LAST_MS)
        one->pause_ms = PAUSE_LAST_MS;
    one->up_ms = 0;
    one->due_ms = now + one->pause_ms;
    one->in_a_row++;
    one->down = true;
    (void)snprintf(keeper->text, sizeof(keeper->text), "%.200s; restarting in %u s", why,
                   one->pause_ms / 1000);
}

/* Looks at one, and starts it when that is due. */
static void look(struct keeper *keeper, struct one *one)
{
    char why[HF_DRIVER_TEXT_MAX];
    struct hf_unit unit;
    uint64_t now = hf_monotonic_ms();
    if (!one->up_ms && now < one->due_ms)
        return;
    one->doubt = one->pidfd >= 0 && hf_process_wait(one->pidfd, 0) == 0;
    if (one->doubt)
        forget_process(one);
    if (hf_unit_look(one->name, now + LOOK_MS, &unit) < 0) {
        one->due_ms = hf_monotonic_ms() + PAUSE_FIRST_MS;
        return;
    }
    if (hf_unit_runs(&unit)) {
        runs(one, &unit);
        return;
    }
    hf_unit_describe(one->name, &unit, why, sizeof(why));
    if (one->up_ms) {
        ended(keeper, one, why);
        return;
    }
    int r = hf_unit_start(one->name, now + START_MS, why, sizeof(why));
    bool seen = hf_unit_look(one->name, hf_monotonic_ms() + LOOK_MS, &unit) == 0;
    if (r == 0 && seen && hf_unit_runs(&unit)) {
        runs(one, &unit);
        return;
    }
    if (r == 0)
        hf_unit_describe(one->name, &unit, why, sizeof(why));
    ended(keeper, one, why);
}

/* It has run for long enough to be believed. */
static void believe(struct one *one)
{
    if (one->down && one->up_ms && hf_monotonic_ms() >= one->up_ms + one->pause_ms)
        one->down = false;
}

static struct hf_driver_companions sum_up(const struct keeper *keeper)
{
    struct hf_driver_companions sum = {0};
    _Static_assert(HF_DRIVER_COMPANIONS_MAX <= 8, "a bit for each");
    for (uint32_t c = 0; c < keeper->count; c++) {
        const struct one *one = &keeper->ones[c];
        uint8_t bit = (uint8_t)(1u << c);
        sum.down |= one->down ? bit : 0;
        sum.failing |= one->down && one->in_a_row >= KEEPS_FAILING ? bit : 0;
    }
    return sum;
}

static int tell(struct keeper *keeper, hf_driver_reply_fn send, void *user)
{
    struct hf_driver_reply reply = {
        .status = HF_DRV_OK, .more = true, .companions = sum_up(keeper)};
    const struct hf_driver_companions *now = &reply.companions, *told = &keeper->told;
    if (keeper->said && now->down == told->down && now->failing == told->failing)
        return 0;
    (void)snprintf(reply.text, sizeof(reply.text), "%s", now->down ? keeper->text : "");
    keeper->said = true;
    keeper->told = *now;
    return send(user, &reply);
}

/* Until a main process ends, something is due, or it is time to look again. */
static void rest(const struct keeper *keeper)
{
    struct pollfd wait[HF_DRIVER_COMPANIONS_MAX];
    uint64_t until_ms = hf_monotonic_ms() + LOOK_MS;
    for (uint32_t c = 0; c < keeper->count; c++) {
        const struct one *one = &keeper->ones[c];
        uint64_t due_ms = one->up_ms ? one->up_ms + one->pause_ms : one->due_ms;
        if ((one->down || !one->up_ms) && due_ms < until_ms)
            until_ms = due_ms;
        if (one->doubt && hf_monotonic_ms() + AGAIN_MS < until_ms)
            until_ms = hf_monotonic_ms() + AGAIN_MS;
        wait[c] = (struct pollfd){.fd = one->pidfd, .events = POLLIN};
    }
    (void)poll(wait, keeper->count, hf_left_ms(until_ms));
}

static void keep(struct keeper *keeper, hf_driver_reply_fn send, void *user)
{
    for (;;) {
        for (uint32_t c = 0; c < keeper->count; c++) {
            look(keeper, &keeper->ones[c]);
            believe(&keeper->ones[c]);
        }
        if (tell(keeper, send, user) < 0)
            return;
        rest(keeper);
    }
}

void hf_companions_keep(const struct hf_driver_request *request, hf_driver_reply_fn send,
                        void *user)
{
    struct keeper keeper = {.request = request, .count = request->companion_count};
    struct hf_driver_reply end = {.status = HF_DRV_OK};
    stop_left(request);
    int r = write_names(request);
    if (r < 0)
        hf_reply_fail(&end, HF_DRV_FAILED, -r, "%s: %s", hf_companions_run, strerror(-r));
    if (r < 0 || !keeper.count) {
        (void)send(user, &end);
        return;
    }
    for (uint32_t c = 0; c < keeper.count; c++)
        keeper.ones[c] = (struct one){.name = request->companions[c], .pidfd = -1};
    keep(&keeper, send, user);
    for (uint32_t c = 0; c < keeper.count; c++)
        forget_process(&keeper.ones[c]);
}
