/*
 * run.c - the loop: hear the cluster, look at the units, decide, write it down, act, and say so.
 *
 * Happy path: at rest nothing is asked of systemd.
 * Failure modes: what cannot be written down is not paused, while resuming and recycling go on;
 * while systemd does not answer nothing is decided; a lasting trouble is said once.
 */
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/exits.h"
#include "guard/guard.h"
#include "guard/proxies.h"

#define AGAIN_MS 1000

static void say(int level, const char *subject, const char *text)
{
    if (getenv("JOURNAL_STREAM"))
        (void)fprintf(stderr, "<%d>%s: %s\n", level, subject, text);
    else
        (void)fprintf(stderr, "%s: %s\n", subject, text);
}

/* Unless it is what was said of that last. An empty text: the trouble is over. */
__attribute__((format(printf, 4, 5))) static void tell(struct hf_guard *g, int level,
                                                       const char *subject, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    hf_encoding_clean(text);
    if (strcmp(text, hf_json_text(g->said, subject)) == 0)
        return;
    (void)json_object_set_new(g->said, subject, json_string(text));
    say(text[0] ? level : LOG_INFO, subject, text[0] ? text : "the problem is resolved");
}

static void tell_of_unit(struct hf_guard *g, unsigned u, int level, const char *text,
                         const char *why)
{
    struct hf_guard_work *work = &g->work[u];
    (void)snprintf(work->last, sizeof(work->last), "%.300s%s%.700s", text, why[0] ? ": " : "", why);
    hf_encoding_clean(work->last);
    work->last_ms = (int64_t)hf_wall_ms();
    say(level, g->settings.rules[u].unit, work->last);
}

static void tell_note(struct hf_guard *g, unsigned u)
{
    static const struct {
        int level;
        const char *text;
    } notes[] = {
        [HF_NOTE_MISSING] = {LOG_WARNING,
                             "systemd has no such unit; correct its name in guard.yaml"},
        [HF_NOTE_STOPPED] = {LOG_INFO, "the unit was stopped or exited normally"},
        [HF_NOTE_FROZEN] = {LOG_INFO,
                            "the unit was paused (frozen) by someone other than holdfast-guard"},
        [HF_NOTE_TIED_FROZEN] = {LOG_WARNING, "restarting this unit would also restart a unit that "
                                              "someone else has paused (frozen)"},
        [HF_NOTE_THAWED] = {LOG_INFO,
                            "the unit was resumed (thawed) by someone other than holdfast-guard"},
        [HF_NOTE_FAILED_BEFORE] =
            {LOG_WARNING,
             "the unit had failed long before the database outage, so it is not restarted"},
        [HF_NOTE_WATCHDOG] = {LOG_WARNING,
                              "WatchdogSec would kill the unit while it is frozen (paused); "
                              "configure 'pause' and 'resume' commands, or use 'rule: recycle'"},
        [HF_NOTE_FRESH] = {LOG_INFO,
                           "the unit was started after its database instances came back online"},
        [HF_NOTE_GIVEN_UP] = {LOG_ERR, "giving up after three attempts; see the unit's journal"},
    };
    enum hf_guard_note note = g->world.units[u].note;
    if (note != HF_NOTE_NONE)
        tell_of_unit(g, u, notes[note].level, "no action taken", notes[note].text);
}

static void tell_of_instance(struct hf_guard *g, const char *name)
{
    const json_t *one = NULL;
    char subject[HF_GUARD_TEXT_MAX];
    uint64_t stamp = hf_guard_serves(g->follow.status, name, &one);
    (void)snprintf(subject, sizeof(subject), "instance %.128s", name);
    if (stamp == HF_GUARD_UNKNOWN)
        tell(g, LOG_WARNING, subject,
             "the cluster has no such instance; correct 'needs' in guard.yaml");
    else if (stamp == HF_GUARD_DOWN)
        tell(g, LOG_NOTICE, subject, "unavailable");
    else
        tell(g, LOG_INFO, subject, "online on %s (generation %lld, attempt %lld)",
             hf_json_text(one, "owner"), (long long)hf_json_int(one, "generation"),
             (long long)hf_json_int(one, "attempt"));
}

static void tell_of_routes(struct hf_guard *g)
{
    char subject[HF_GUARD_TEXT_MAX];
    tell(g, LOG_ERR, "routes", "%s", g->routing.problem.text);
    for (size_t p = 0; p < json_array_size(g->routing.proxies); p++) {
        const json_t *proxy = json_array_get(g->routing.proxies, p);
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        hf_guard_proxy_describe(proxy, &text);
        (void)snprintf(subject, sizeof(subject), "route %.128s", hf_json_text(proxy, "name"));
        tell(g, LOG_INFO, subject, "%s", text.data);
    }
}

static void hear(struct hf_guard *g)
{
    const struct hf_guard_settings *s = &g->settings;
    struct hf_guard_world *w = &g->world;
    char subject[HF_GUARD_TEXT_MAX + 8];
    w->trusted = hf_guard_follow_trusted(&g->follow);
    w->heard_ms = g->follow.heard_ms;
    for (unsigned n = 0; n < s->node_count; n++) {
        const struct hf_guard_node *node = &g->follow.nodes[n];
        (void)snprintf(subject, sizeof(subject), "node %.255s", s->nodes[n]);
        if (node->trusted)
            tell(g, LOG_INFO, subject, "connected");
        else if (node->answered)
            tell(g, LOG_WARNING, subject, "not usable: %s", node->why_not.text);
    }
    if (w->trusted)
        tell(g, LOG_INFO, "cluster", "connected to %s", s->cluster);
    else if (w->now_ms - w->heard_ms >= s->lost_after_ms)
        tell(g, LOG_ERR, "cluster",
             "lost contact with %s; resuming all paused services until contact is restored",
             s->cluster);
    for (unsigned u = 0; w->trusted && u < s->count; u++) {
        w->units[u].need = hf_guard_need(g->follow.status, &s->rules[u], w->now_ms);
        for (unsigned n = 0; n < s->rules[u].need_count; n++)
            tell_of_instance(g, s->rules[u].needs[n]);
    }
}

/* ---- Deeds ---- */

static void finish(struct hf_guard *g, unsigned u, const char *fault)
{
    struct hf_guard_unit *unit = &g->world.units[u];
    bool own = unit->debt.by_command;
    if (unit->busy == HF_DEED_RECYCLE)
        tell_of_unit(g, u, fault[0] ? LOG_ERR : LOG_NOTICE,
                     fault[0] ? "could not be restarted" : "restarted", fault);
    else if (fault[0])
        tell_of_unit(g, u, LOG_ERR,
                     unit->busy == HF_DEED_PAUSE ? "could not be paused" : "could not be resumed",
                     fault);
    else if (unit->busy == HF_DEED_PAUSE)
        tell_of_unit(g, u, LOG_NOTICE, own ? "paused with the configured command" : "frozen", "");
    else
        tell_of_unit(g, u, LOG_NOTICE, own ? "resumed with the configured command" : "thawed",
                     g->world.ending ? "holdfast-guard is stopping"
                     : unit->busy_aim == HF_GUARD_UNKNOWN
                         ? "the state of its database instances is unknown"
                         : "");
    hf_guard_done(unit, !fault[0], (int64_t)hf_monotonic_ms());
}

static int begin(struct hf_guard *g, unsigned u)
{
    const struct hf_guard_unit *unit = &g->world.units[u];
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    struct hf_guard_work *work = &g->work[u];
    bool pauses = unit->deed == HF_DEED_PAUSE;
    work->resets = unit->deed == HF_DEED_RECYCLE;
    if (work->resets) /* also of one that runs: it takes the start limit back */
        return hf_guard_systemctl(&work->job, "reset-failed", rule, true);
    if (unit->debt.by_command)
        return hf_guard_command(&work->job, pauses ? rule->pause : work->resume, work->user, rule);
    return hf_guard_systemctl(&work->job, pauses ? "freeze" : "thaw", rule, true);
}

/* try-restart does not start what somebody has stopped since it was looked at. */
static int restart(struct hf_guard *g, unsigned u)
{
    bool ran = g->world.units[u].facts.state == HF_UNIT_RUNNING;
    g->work[u].resets = false;
    return hf_guard_systemctl(&g->work[u].job, ran ? "try-restart" : "restart",
                              &g->settings.rules[u], !g->world.ending);
}

static void reap(struct hf_guard *g)
{
    struct hf_error fault;
    for (unsigned u = 0; u < g->settings.count; u++) {
        struct hf_guard_work *work = &g->work[u];
        if (!work->job.child.pid || !hf_guard_job_over(&work->job, g->world.now_ms, &fault))
            continue;
        int r = work->resets ? restart(g, u) : 0;
        if (!work->job.child.pid)
            finish(g, u, r < 0 ? strerror(-r) : fault.text);
    }
}

static void note_how_to_resume(struct hf_guard *g, unsigned u)
{
    const struct hf_guard_rule *rule = &g->settings.rules[u];
    struct hf_guard_work *work = &g->work[u];
    json_decref(work->resume);
    work->resume = json_incref(rule->resume);
    memcpy(work->user, rule->user[0] ? rule->user : g->shown[u].user, sizeof(work->user));
}

static bool remember(struct hf_guard *g)
{
    int r = hf_guard_remember(g);
    if (r < 0)
        tell(g, LOG_ERR, "memory",
             "cannot write state to %s (%s); no service will be paused until this is fixed",
             g->options->state, strerror(-r));
    else
        tell(g, LOG_INFO, "memory", "%s", "");
    return r == 0;
}

/* Returns when to do so again. */
static int64_t act(struct hf_guard *g)
{
    struct hf_guard_world *w = &g->world;
    enum hf_guard_hold before[HF_GUARD_UNITS_MAX] = {0};
    for (unsigned u = 0; u < w->count; u++) {
        w->units[u].facts = g->shown[u].facts;
        before[u] = w->units[u].debt.hold;
    }
    int64_t wake_ms = hf_guard_decide(w);
    for (unsigned u = 0; u < w->count; u++) {
        tell_note(g, u);
        if (w->units[u].deed == HF_DEED_PAUSE)
            note_how_to_resume(g, u);
    }
    bool written = remember(g);
    for (unsigned u = 0; u < w->count; u++) {
        struct hf_guard_unit *unit = &w->units[u];
        bool refused = unit->deed == HF_DEED_PAUSE && !written;
        int r = unit->deed && !refused ? begin(g, u) : 0;
        if (refused || r < 0) {
            finish(g, u, refused ? "cannot write the guard's state file" : strerror(-r));
            wake_ms = w->now_ms;
        }
        if (refused)
            unit->debt.hold = before[u];
    }
    return wake_ms;
}

/* ---- The loop ---- */

/* At the end a restart is left to systemd, and what fails to be resumed to the next start. */
static bool is_through(const struct hf_guard *g)
{
    for (unsigned u = 0; u < g->world.count; u++) {
        enum hf_guard_deed busy = g->world.units[u].busy;
        if (busy && (busy != HF_DEED_RECYCLE || g->world.units[u].debt.reviving))
            return false;
    }
    return true;
}

static int64_t turn(struct hf_guard *g)
{
    struct hf_guard_world *w = &g->world;
    struct hf_error fault;
    int64_t wake_ms = HF_GUARD_NEVER;
    w->now_ms = (int64_t)hf_monotonic_ms();
    int64_t route_ms = HF_GUARD_NEVER;
    if (!w->ending && g->settings.route_count) {
        route_ms = hf_guard_route(g);
        tell_of_routes(g);
    }
    reap(g);
    if (!w->ending)
        hear(g);
    if (hf_guard_aim(w)) {
        bool seen = hf_guard_look(&g->settings, g->shown, &fault);
        tell(g, LOG_ERR, "systemd", "%s", fault.text);
        wake_ms = seen ? act(g) : w->now_ms + AGAIN_MS;
    }
    (void)remember(g);
    int r = hf_guard_publish(g);
    tell(g, LOG_WARNING, "status", "%s", r < 0 ? strerror(-r) : "");
    for (unsigned u = 0; u < w->count; u++)
        if (g->work[u].job.child.pid && g->work[u].job.until_ms < wake_ms)
            wake_ms = g->work[u].job.until_ms;
    return route_ms < wake_ms ? route_ms : wake_ms;
}

static void loop(struct hf_guard *g, int signals)
{
    for (;;) {
        struct signalfd_siginfo got;
        while (read(signals, &got, sizeof(got)) == sizeof(got))
            g->world.ending |= got.ssi_signo != SIGCHLD;
        int64_t wake_ms = turn(g);
        if (!g->world.ending)
            hf_guard_follow_wait(&g->follow, signals, wake_ms);
        else if (is_through(g))
            return;
        else
            (void)poll(&(struct pollfd){.fd = signals, .events = POLLIN}, 1,
                       hf_left_ms((uint64_t)wake_ms));
    }
}

static int take_signals(void)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGHUP);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    HF_ASSERT(fd >= 0);
    return fd;
}

/* Clones of one image may share one of the two. */
static unsigned host_permille(void)
{
    char id[64], name[HOST_NAME_MAX + 1] = "";
    (void)hf_file_text("/etc/machine-id", id, sizeof(id));
    (void)gethostname(name, sizeof(name) - 1);
    return (unsigned)(hf_guard_stamp(hf_guard_stamp(0, name), id) % 1000);
}

/* Better to resume once too often than to leave something paused for ever. */
static void assume_the_worst(struct hf_guard *g)
{
    say(LOG_ERR, "memory",
        "the state file is damaged; every unit with 'rule: pause' will be resumed in case it was "
        "left paused");
    for (unsigned u = 0; u < g->settings.count; u++) {
        const struct hf_guard_rule *rule = &g->settings.rules[u];
        if (rule->pauses)
            g->world.units[u].debt =
                (struct hf_guard_debt){.hold = HF_HOLD_BEGUN, .by_command = rule->resume != NULL};
    }
    (void)hf_guard_look(&g->settings, g->shown, &(struct hf_error){""});
    for (unsigned u = 0; u < g->settings.count; u++)
        note_how_to_resume(g, u);
}

static bool prepare(struct hf_guard *g, bool follows)
{
    const struct hf_guard_settings *s = &g->settings;
    struct hf_guard_world *w = &g->world;
    (void)mkdir(g->options->state, 0700);
    int r = hf_guard_recall(g);
    if (r == -EBADMSG && s->count + s->route_count > 0) {
        assume_the_worst(g);
    } else if (r < 0) {
        tell(g, LOG_ERR, g->options->state, "cannot load the state file memory.json: %s",
             r == -E2BIG ? "too many paused units are no longer in the configuration; run "
                           "`holdfast-guard release` to resume them"
                         : strerror(-r));
        return false;
    }
    w->count = s->count;
    w->ending = !follows;
    w->spread_ms = s->spread_ms;
    w->lost_after_ms = s->lost_after_ms;
    w->host_permille = host_permille();
    for (unsigned u = 0; u < s->count; u++) {
        w->units[u].pauses = s->rules[u].pauses;
        w->units[u].has_commands = s->rules[u].pause != NULL;
        w->units[u].after = s->rules[u].after;
    }
    return true;
}

static int end(struct hf_guard *g)
{
    int code = HF_EXIT_OK;
    for (unsigned u = 0; u < g->world.count; u++) {
        const struct hf_guard_debt *debt = &g->world.units[u].debt;
        if (debt->hold == HF_HOLD_NONE)
            continue;
        say(LOG_ERR, g->settings.rules[u].unit,
            debt->by_command ? "the unit is still paused; its resume command will run when "
                               "holdfast-guard next starts"
                             : "the unit is still frozen; try `systemctl thaw`");
        code = HF_EXIT_REFUSED;
    }
    return code;
}

int hf_guard_run(struct hf_guard *g, bool follows)
{
    int lock = hf_guard_lock(g->options), code = HF_EXIT_REFUSED;
    if (lock < 0) {
        say(LOG_ERR, g->options->run,
            lock == -EAGAIN ? "holdfast-guard is already running; `systemctl stop holdfast-guard` "
                              "stops it and resumes all services"
                            : strerror(-lock));
        return lock == -EACCES ? HF_EXIT_NOT_PERMITTED : code;
    }
    int signals = take_signals();
    g->said = json_object();
    if (prepare(g, follows)) {
        g->follow.settings = &g->settings;
        g->follow.listens = true;
        hf_guard_follow_begin(&g->follow);
        loop(g, signals);
        hf_guard_follow_end(&g->follow);
        code = end(g);
    }
    (void)close(signals);
    (void)close(lock);
    return code;
}
