/* forced_quorum.c - the daemon's part of a forced quorum (core/force.h). A node that was excluded
 * learns that from the keys on a disk or from a surviving node, and has no quorum from then on. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mark.h"
#include "core/node_set.h"
#include "daemon/forced/notice.h"
#include "daemon/module/module.h"
#include "daemon/module/system.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "group/corosync_conf.h"

#define FAMILIES 2u

static const int families[FAMILIES] = {AF_INET, AF_INET6};

struct listener {
    uv_poll_t poll;
    int fd;
    struct hf_forced *forced;
};

struct hf_forced {
    struct hf_host *host;
    struct hf_forced_note note;
    struct hf_event_quorum quorum;        /* as last submitted to the core */
    struct listener *listeners[FAMILIES]; /* NULL while not needed */
    struct hf_task *writer;
    bool dirty;   /* the note must be written */
    bool writing; /* unlike writer, stays set if the host cancels the task at exit */
    bool write_failed, open_failed; /* failures that were logged */
};

static const struct hf_state *state_of(const struct hf_forced *forced)
{
    return hf_core_state(forced->host->core);
}

/* ---- Warnings ---- */

static json_t *warning_of(const struct hf_forced *forced, json_t *list)
{
    const struct hf_forced_note *note = &forced->note;
    const char *self = forced->host->node.name;
    const char *first = hf_name_node(&state_of(forced)->spec, hf_mark_node(note->mark));
    char hint[HF_ERROR_TEXT_MAX] = "To finish, run on this node: holdfast force-quorum";
    json_t *warning;
    if (note->stage == HF_FORCE_BEGUN) {
        warning = hf_warning(
            list, HF_WARNING_FORCE_UNFINISHED,
            "force-quorum was started on %s but not finished, so the node cannot run instances",
            self);
    } else if (note->survivors & hf_bit(hf_core_self(forced->host->core))) {
        warning = hf_warning(list, HF_WARNING_FORCE_UNFINISHED,
                             "quorum was forced on another surviving node but not yet on %s, so "
                             "the node cannot run instances",
                             self);
    } else {
        warning = hf_warning(list, HF_WARNING_FENCED_FOR_GOOD,
                             "%s is fenced: quorum was forced on %s without it. The fenced node "
                             "cannot run instances or make changes, even if other nodes are up",
                             self, first);
        (void)snprintf(hint, sizeof(hint),
                       "`holdfast export` shows this node's last configuration. To rejoin as a new "
                       "node, run `holdfast node add %.63s` on %.63s, then run the printed join "
                       "command on this node with --force.",
                       self, first);
    }
    hf_warning_hint(warning, hint);
    return warning;
}

static void log_note(const struct hf_forced *forced)
{
    json_t *list = json_array(), *warning = warning_of(forced, list);
    const char *text = json_string_value(json_object_get(warning, "text"));
    const char *hint = json_string_value(json_object_get(warning, "hint"));
    if (text && hint)
        hf_log_error("%s. %s", text, hint);
    json_decref(list);
}

static void on_status(struct hf_host *host, json_t *status)
{
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    struct hf_force_view view;
    json_t *warnings = json_object_get(status, "warnings");
    hf_core_force_view(host->core, &view);
    if (!view.member)
        (void)json_object_set_new(status, "minority",
                                  json_pack("{s:b, s:I, s:I, s:I, s:I}", "holds", view.holds,
                                            "ring", (json_int_t)view.ring, "heard",
                                            (json_int_t)view.heard, "newer", (json_int_t)view.newer,
                                            "older", (json_int_t)view.older));
    if (!hf_force_bars(forced->note.stage))
        return;
    /* The other warnings describe a cluster that no longer exists. */
    (void)json_array_clear(warnings);
    (void)warning_of(forced, warnings);
}

/* ---- Detecting exclusion ---- */

static int write_note(void *user)
{
    const struct hf_forced *forced = user;
    return -hf_forced_write(forced->host->state_dir, &forced->note);
}

static void written(void *user, int status, const char *output)
{
    struct hf_forced *forced = user;
    int rc = -abs(status);
    (void)output;
    forced->writing = false;
    forced->dirty |= rc < 0;
    if (rc < 0 && !forced->write_failed)
        hf_log_error("%s/" HF_FORCED_FILE
                     " cannot be written: %s; after a restart, this node will not remember that "
                     "force-quorum excluded it; check that file system",
                     forced->host->state_dir, uv_strerror(rc));
    forced->write_failed = rc < 0;
}

static void save(struct hf_forced *forced)
{
    forced->dirty = forced->writer != NULL;
    forced->writing = true;
    if (!forced->writer)
        hf_host_run(
            forced->host, &forced->writer,
            &(struct hf_task_options){.function = write_note, .done = written, .user = forced});
}

static void mark_fenced(struct hf_forced *forced, const struct hf_forced_note *note)
{
    enum hf_force_stage stage = forced->note.stage;
    if (stage == HF_FORCE_BEGUN ||
        (stage == HF_FORCE_FENCED && (forced->note.survivors || !note->survivors)))
        return;
    forced->note = *note;
    forced->note.stage = HF_FORCE_FENCED;
    if (forced->quorum.quorate && forced->host->members) {
        forced->quorum.quorate = false;
        struct hf_event event = {.type = HF_EVENT_QUORUM, .quorum = forced->quorum};
        hf_host_submit(forced->host, &event);
    }
    save(forced);
    log_note(forced);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    (void)instance;
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    uint64_t key = 0;
    if (reply->op == HF_OP_INSPECT)
        key = reply->inspect.other_key;
    else if (reply->op == HF_OP_ACQUIRE && reply->status == HF_DRV_FOREIGN)
        key = reply->acquire.key;
    if (key && hf_mark_after(key, hf_state_tag(state_of(forced)), state_of(forced)->forced) &&
        hf_mark_of_key(key) <= HF_MARK_MAX)
        mark_fenced(forced, &(struct hf_forced_note){.mark = hf_mark_of_key(key)});
}

/* ---- Queries over UDP ---- */

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct listener *listener = poll->data;
    struct hf_forced_note note;
    (void)status;
    (void)events;
    if (hf_notice_take(listener->fd, &listener->forced->note, HF_COROSYNC_KEY_PATH, &note))
        mark_fenced(listener->forced, &note);
}

static void closed(uv_handle_t *handle)
{
    struct listener *listener = handle->data;
    (void)close(listener->fd);
    free(listener);
}

static void close_listeners(struct hf_forced *forced)
{
    for (unsigned f = 0; f < FAMILIES; f++) {
        if (forced->listeners[f])
            uv_close((uv_handle_t *)&forced->listeners[f]->poll, closed);
        forced->listeners[f] = NULL;
    }
}

static bool has_family(const struct hf_node_file *node, int family)
{
    return !strchr(node->public_address, ':') == (family == AF_INET) ||
           !strchr(node->private_address, ':') == (family == AF_INET);
}

static struct listener *open_listener(struct hf_forced *forced, int family)
{
    int fd = hf_notice_open(family, forced->note.stage == HF_FORCE_DONE);
    struct listener *listener = fd < 0 ? NULL : calloc(1, sizeof(*listener));
    if (listener && uv_poll_init(hf_host_loop(forced->host), &listener->poll, fd) == 0) {
        listener->poll.data = listener;
        listener->fd = fd;
        listener->forced = forced;
        (void)uv_poll_start(&listener->poll, UV_READABLE, on_readable);
        return listener;
    }
    if (fd >= 0)
        (void)close(fd);
    else if (!forced->open_failed)
        hf_log_warning(
            "cannot use UDP port %u: %s; this node cannot ask other nodes whether force-quorum "
            "excluded it; check that the port is free",
            HF_NOTICE_PORT, uv_strerror(fd));
    forced->open_failed = true;
    free(listener);
    return NULL;
}

static void on_tick(struct hf_host *host)
{
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    const struct hf_spec *spec = &state_of(forced)->spec;
    const struct hf_forced_note *note = &forced->note;
    uint64_t here = host->members | hf_bit(hf_core_self(host->core));
    bool knows =
        note->stage == HF_FORCE_BEGUN || (note->stage == HF_FORCE_FENCED && note->survivors);
    uint64_t absent = knows ? 0 : hf_spec_nodes(spec) & ~here;
    if (forced->dirty)
        save(forced);
    if (!absent && note->stage != HF_FORCE_DONE) {
        close_listeners(forced);
        return;
    }
    for (unsigned f = 0; f < FAMILIES; f++) {
        if (!forced->listeners[f] && has_family(&host->node, families[f]))
            forced->listeners[f] = open_listener(forced, families[f]);
        for (uint64_t left = absent; forced->listeners[f] && left; left &= left - 1) {
            const struct hf_node_spec *node = &spec->nodes[__builtin_ctzll(left)];
            hf_notice_ask(forced->listeners[f]->fd, families[f], node->private_address);
            hf_notice_ask(forced->listeners[f]->fd, families[f], node->public_address);
        }
    }
}

/*
 * Query at once if the ring grew: it might be the old majority reconnecting. If it shrank, the
 * failover comes first.
 */
static void on_quorum(struct hf_host *host, struct hf_event_quorum *quorum)
{
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    if (quorum->nodes & ~forced->quorum.nodes)
        on_tick(host);
    quorum->quorate = quorum->quorate && !hf_force_bars(forced->note.stage);
    forced->quorum = *quorum;
}

static int on_open(struct hf_host *host)
{
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    int rc = hf_forced_read(host->state_dir, &forced->note);
    if (rc < 0)
        hf_log_error(
            "%s/" HF_FORCED_FILE
            " cannot be read (%s) and is ignored; it records whether force-quorum excluded this "
            "node from the cluster; if so, join the node again with `holdfast join --force`",
            host->state_dir, rc == -EBADMSG ? "the file is damaged" : uv_strerror(rc));
    if (hf_force_bars(forced->note.stage))
        log_note(forced);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct hf_forced *forced = HF_STATE(host, forced_quorum);
    close_listeners(forced);
    if (forced->dirty || forced->writing)
        (void)write_note(forced); /* the loop has ended */
}

const struct hf_module hf_forced_quorum_module = {
    .size = sizeof(struct hf_forced),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .observe = on_observe,
    .quorum = on_quorum,
    .status = on_status,
};
