/* daemon.c - starts holdfastd and connects Corosync, the journal and the control socket to the core
 * and the modules. */
#include "daemon/daemon.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/pages.h"
#include "daemon/events/events.h"
#include "daemon/journal/journal.h"
#include "daemon/module/round.h"
#include "daemon/modules/corosync/corosync.h"
#include "daemon/modules/demand/demand.h"
#include "daemon/modules/watchdog/watchdog.h"
#include "driver/engines/server/reserve.h"
#include "driver/measure/machine.h"
#include "driver/worker.h"

#define SPARE_WORKERS 6u
#define WRITE_POLL_MS 5u
#define TICK_MS 1000u

static const struct hf_module *const modules[] = {
#define HF_MODULE(name) &hf_##name##_module,
#include "daemon/modules.def"
    NULL,
};

/* Corosync callbacks. As in the core, a node's bit in a set is its ID - 1. */
static void group_up(void *user, uint32_t node)
{
    struct hf_daemon *daemon = user;
    if (node != daemon->host.node.id)
        hf_log_error(
            "node ID mismatch: corosync reports %u but %s contains %u; holdfastd cannot continue",
            node, HF_NODE_FILE_PATH, daemon->host.node.id);
    HF_ASSERT(node == daemon->host.node.id);
    struct hf_event event = {.type = HF_EVENT_GROUP_UP};
    hf_host_submit(&daemon->host, &event);
}

static void group_down(void *user, const char *why)
{
    struct hf_daemon *daemon = user;
    hf_log_warning("corosync: %s", why);
    daemon->host.members = 0;
    daemon->vote_needed = false;
    HF_NOTIFY(&daemon->host, disconnected, user);
    struct hf_event event = {.type = HF_EVENT_GROUP_DOWN};
    hf_host_submit(&daemon->host, &event);
}

static void group_membership(void *user, const struct hf_group_members *members)
{
    struct hf_daemon *daemon = user;
    daemon->host.members = members->members;
    HF_NOTIFY(&daemon->host, members, user);
    struct hf_event event = {.type = HF_EVENT_MEMBERSHIP};
    event.membership = (struct hf_event_membership){
        .members = members->members,
        .left_down = members->left_down,
        .left_process = members->left_process,
        .ring = {members->ring.node, members->ring.seq},
        .settled = members->ring_settled,
    };
    hf_host_submit(&daemon->host, &event);
}

static void group_quorum(void *user, const struct hf_group_quorum *quorum)
{
    struct hf_daemon *daemon = user;
    daemon->host.ring_nodes = quorum->nodes;
    struct hf_event event = {.type = HF_EVENT_QUORUM};
    event.quorum = (struct hf_event_quorum){
        .quorate = quorum->quorate,
        .ring = {quorum->ring.node, quorum->ring.seq},
        .nodes = quorum->nodes,
        .votes = quorum->votes,
        .expected = quorum->expected_votes,
    };
    daemon->vote_needed = hf_quorum_needs_all(&event.quorum);
    HF_NOTIFY(&daemon->host, quorum, user, &event.quorum);
    hf_host_submit(&daemon->host, &event);
}

static void group_message(void *user, uint32_t node, const void *data, size_t length)
{
    struct hf_daemon *daemon = user;
    if (hf_message_dispatch(user, node - 1, data, length))
        return;
    struct hf_event event = {.type = HF_EVENT_MESSAGE};
    event.message = (struct hf_event_message){(uint8_t)(node - 1), data, length};
    hf_host_submit(&daemon->host, &event);
}

static void group_links(void *user, const struct hf_group_links *links, const char *why)
{
    HF_NOTIFY((struct hf_host *)user, links, user, links, why);
}

static void group_reloaded(void *user, int rc)
{
    HF_NOTIFY((struct hf_host *)user, reloaded, user, rc);
}

static void control_request(void *user, uint64_t connection, const json_t *json)
{
    hf_modules_command(user, NULL, connection, json);
}

static void control_closed(void *user, uint64_t connection)
{
    HF_NOTIFY((struct hf_host *)user, hangup, user, connection);
}

/* Other nodes take this confirmation to mean that corosync.conf is up to date too. */
static void confirm_persisted(void *user)
{
    struct hf_event event = {.type = HF_EVENT_PERSISTED,
                             .persisted.mark = hf_daemon_of(user)->synced_mark};
    bool waits = hf_corosync_is_writing(user);
    hf_host_timer(user, confirm_persisted, user, waits ? WRITE_POLL_MS : HF_TIMER_OFF);
    if (!waits)
        hf_host_submit(user, &event);
}

static void journal_synced(void *user, uint64_t mark)
{
    hf_daemon_of(user)->synced_mark = mark;
    confirm_persisted(user);
}

static void journal_problem(void *user, const char *text)
{
    (void)user;
    hf_log_error("journal: %s", text);
}

static bool restore(void *user, bool snapshot, const uint8_t *bytes, size_t length)
{
    struct hf_daemon *daemon = user;
    bool ok = snapshot ? hf_core_restore_snapshot(daemon->core, bytes, length)
                       : hf_core_restore_decision(daemon->core, bytes, length);
    if (daemon->events)
        hf_recorder_restored(hf_events_recorder(daemon->events), snapshot, ok, bytes, length);
    if (!ok)
        hf_log_error(
            "journal replay stopped at decision %llu: the next record is invalid or out of "
            "sequence",
            (unsigned long long)hf_core_state(daemon->core)->index);
    return ok;
}

static void on_tick(uv_timer_t *timer)
{
    struct hf_daemon *daemon = timer->data;
    hf_round_keep_beat(timer, on_tick);
    if (daemon->host.leaving) {
        hf_leave_follow(daemon);
        return;
    }
    HF_NOTIFY(&daemon->host, tick, &daemon->host);
    const char *unrecorded = hf_events_check(daemon->events);
    if (unrecorded)
        hf_log_warning("%s", unrecorded);
    hf_memory_trim(daemon->core);
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct hf_daemon *daemon = signal->data;
    (void)number;
    HF_NOTIFY(&daemon->host, terminate, &daemon->host);
}

static void make_core(struct hf_daemon *daemon, const struct hf_watchdog *watchdog)
{
    struct hf_core_config config = {.node = (uint8_t)(daemon->host.node.id - 1)};
    ssize_t size = (ssize_t)sizeof(config.incarnation);
    while (getrandom(&config.incarnation, (size_t)size, 0) != size) {
        /* interrupted while waiting for entropy */
    }
    config.watchdog =
        watchdog->fd >= 0 && watchdog->timeout_s && watchdog->timeout_s <= HF_WATCHDOG_SLOW_S;
    config.watchdog_s = config.watchdog ? (uint8_t)watchdog->least_s : 0;
    config.speaks = HF_FORMAT_NEWEST;
    config.prepares = true;
    memcpy(config.cluster, daemon->host.node.cluster, sizeof(config.cluster));
    memcpy(config.name, daemon->host.node.name, sizeof(config.name));
    memcpy(config.public_address, daemon->host.node.public_address, HF_ADDRESS_MAX - 1);
    memcpy(config.private_address, daemon->host.node.private_address, HF_ADDRESS_MAX - 1);
    daemon->host.core = daemon->core = hf_pages_new(hf_core_size());
    daemon->actions = hf_pages_new(sizeof(*daemon->actions));

    HF_ASSERT(daemon->core && daemon->actions);
    uint64_t now_ms = hf_boottime_ms(), wall_ms = hf_host_wall_ms(&daemon->host);
    hf_core_init(daemon->core, &config, now_ms, wall_ms);
    if (daemon->events)
        hf_recorder_start(hf_events_recorder(daemon->events), &config, now_ms, wall_ms);
}

/* Called before the core is allocated, to keep the forked writer small. */
static void open_events(struct hf_daemon *daemon, const char *state_dir)
{
    int rc = hf_events_new(state_dir, &daemon->events);
    if (rc < 0)
        hf_log_warning("cannot start the event log, so events will not be recorded: %s",
                       uv_strerror(rc));
}

static int open_loop(struct hf_daemon *daemon)
{
    int rc = uv_loop_init(&daemon->loop);
    if (rc < 0)
        return rc;
    (void)uv_timer_init(&daemon->loop, &daemon->wake);
    (void)uv_timer_init(&daemon->loop, &daemon->feed);
    (void)uv_signal_init(&daemon->loop, &daemon->term);
    (void)uv_signal_init(&daemon->loop, &daemon->interrupt);
    daemon->wake.data = daemon->feed.data = daemon;
    daemon->term.data = daemon->interrupt.data = daemon;
    (void)uv_timer_start(&daemon->feed, on_tick, 0, TICK_MS);
    (void)uv_signal_start(&daemon->term, on_signal, SIGTERM);
    return uv_signal_start(&daemon->interrupt, on_signal, SIGINT);
}

static int open_control(struct hf_daemon *daemon, const char *socket_path)
{
    struct hf_error error = {""};
    struct hf_control_options options = {
        .path = socket_path,
        .node = daemon->host.node.name,
        .handler = control_request,
        .closed = control_closed,
        .user = daemon,
    };
    int rc = hf_control_new(&daemon->loop, &options, &daemon->host.control, &error);
    if (rc < 0)
        hf_log_error("%s", error.text);
    return rc;
}

static int open_group(struct hf_daemon *daemon)
{
    static const struct hf_group_callbacks callbacks = {
        .up = group_up,
        .down = group_down,
        .membership = group_membership,
        .quorum = group_quorum,
        .message = group_message,
        .links = group_links,
        .reloaded = group_reloaded,
    };
    return hf_group_new(&daemon->loop, &callbacks, daemon, &daemon->group);
}

static int open_all(struct hf_daemon *daemon, const char *state_dir, const char *socket_path)
{
    static const struct hf_journal_callbacks journal = {journal_synced, hf_daemon_snapshot,
                                                        journal_problem, hf_demand_known};
    /* Loads the NSS libraries once, so that forked workers inherit them. */
    (void)getpwnam("postgres");
    daemon->host.is_virtual = hf_machine_is_virtual();
    int rc = open_loop(daemon);
    if (rc == 0)
        rc = hf_pool_new(&daemon->loop, SPARE_WORKERS, hf_daemon_replied, daemon, &daemon->pool);
    if (rc == 0)
        rc = hf_modules_open(&daemon->host, modules);
    hf_watchdog_starting();
    if (rc == 0)
        rc = hf_journal_new(&daemon->loop, state_dir, &journal, daemon, &daemon->journal);
    if (rc == 0)
        rc = open_control(daemon, socket_path);
    return rc == 0 ? open_group(daemon) : rc;
}

static void close_all(struct hf_daemon *daemon)
{
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        hf_server_watch_stop(&daemon->host, i);
    hf_group_free(daemon->group);
    daemon->group = NULL;
    hf_control_free(daemon->host.control);
    hf_tasks_close(daemon);
    HF_NOTIFY(&daemon->host, close, &daemon->host);
    hf_timers_close(daemon);
    hf_pool_free(daemon->pool);
    hf_journal_free(daemon->journal);
    hf_events_free(daemon->events);
    uv_close((uv_handle_t *)&daemon->wake, NULL);
    uv_close((uv_handle_t *)&daemon->feed, NULL);
    uv_close((uv_handle_t *)&daemon->term, NULL);
    uv_close((uv_handle_t *)&daemon->interrupt, NULL);
    (void)uv_run(&daemon->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&daemon->loop);
    hf_pages_free(daemon->core, hf_core_size());
    hf_pages_free(daemon->actions, sizeof(*daemon->actions));
    hf_modules_free(&daemon->host);
}

/* Only systemd needs to be told that a restart is useless. Other callers get exit status 1. */
static int read_identity(const char *node_path, bool under_systemd, struct hf_node_file *ret)
{
    struct hf_error error = {""};
    int rc = hf_node_file_read(node_path, ret, &error);
    if (rc < 0)
        hf_log_error("%s", error.text);
    return under_systemd && (rc == -ENOENT || rc == -EINVAL) ? HF_DAEMON_NO_RESTART : rc;
}

static int load(struct hf_daemon *daemon, const char *state_dir, const struct hf_watchdog *watchdog)
{
    struct hf_error error = {""};
    open_events(daemon, state_dir);
    make_core(daemon, watchdog);
    int rc = hf_journal_load(state_dir, restore, daemon, &error);
    if (rc < 0)
        hf_log_error("%s", error.text);
    if (daemon->events)
        hf_recorder_ready(hf_events_recorder(daemon->events), daemon->core);
    return rc;
}

int hf_daemon_run(const char *state_dir, const char *socket_path, const char *node_path,
                  const char *watchdog_path)
{
    bool under_systemd = getenv("NOTIFY_SOCKET") != NULL;
    hf_systemd_init();
    /* Opening the watchdog arms it, so a start that fails after that can reset the host. */
    struct hf_node_file node;
    int rc = read_identity(node_path, under_systemd, &node);
    if (rc == 0)
        rc = hf_daemon_check_journal(state_dir);
    if (rc != 0)
        return rc;
    struct hf_daemon *daemon = calloc(1, sizeof(*daemon));
    if (!daemon)
        return -ENOMEM;
    daemon->host.node = node;
    daemon->host.state_dir = state_dir;
    daemon->host.socket_path = socket_path;
    (void)signal(SIGPIPE, SIG_IGN);
    (void)mkdir("/run/holdfast", 0755);
    hf_reserve_fill();

    rc = load(daemon, state_dir, hf_watchdog_begin(&daemon->host, watchdog_path));
    /* On a busy host, the whole start-up can take longer than the watchdog timeout. */
    hf_watchdog_starting();
    if (rc == 0)
        rc = open_all(daemon, state_dir, socket_path);
    hf_watchdog_starting();
    if (rc == 0) {
        hf_log("holdfastd started on %s (node %u of %s)", daemon->host.node.name,
               daemon->host.node.id, daemon->host.node.cluster);
        /* Ready means that the control socket accepts commands. A boot must not wait for quorum. */
        if ((rc = hf_systemd_ready()) < 0)
            hf_log_error("cannot report readiness to systemd: %s", uv_strerror(rc));
        struct hf_event event = {.type = HF_EVENT_TICK};
        hf_host_submit(&daemon->host, &event);
        (void)uv_run(&daemon->loop, UV_RUN_DEFAULT);
        close_all(daemon);
        if (daemon->host.leaving)
            hf_leave_finish(state_dir, node_path);
        rc = daemon->too_old || daemon->host.leaving ? HF_DAEMON_NO_RESTART : 0;
    }
    free(daemon);
    return rc;
}
