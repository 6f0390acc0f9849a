#include "daemon/forced.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mark.h"
#include "core/node_set.h"
#include "daemon/daemon.h"
#include "daemon/forced/notice.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "group/corosync_conf.h"

#define FAMILIES 2u

static const int families[FAMILIES] = {AF_INET, AF_INET6};

struct ear {
    uv_poll_t poll;
    int fd;
    struct hf_forced *forced;
};

struct hf_forced {
    struct hf_daemon *daemon;
    struct hf_forced_note note;
    struct hf_event_quorum quorum; /* as the core was told last */
    struct ear *ears[FAMILIES];    /* NULL: nobody is asked, and nobody asks */
    bool unwritten, deaf;          /* and that was logged */
};

static const struct hf_state *state_of(const struct hf_forced *forced)
{
    return hf_core_state(forced->daemon->core);
}

/* ---- Words ---- */

static json_t *warning_of(const struct hf_forced *forced, json_t *list)
{
    const struct hf_forced_note *note = &forced->note;
    const char *self = forced->daemon->node.name;
    const char *first = hf_name_node(&state_of(forced)->spec, hf_mark_node(note->mark));
    char hint[HF_ERROR_TEXT_MAX] = "To finish, run on this node: holdfast force-quorum";
    json_t *warning;
    if (note->stage == HF_FORCE_BEGUN) {
        warning = hf_warning(
            list, HF_WARNING_FORCE_UNFINISHED,
            "force-quorum was started on %s but not finished, so the node cannot run instances",
            self);
    } else if (note->survivors & hf_bit(hf_core_self(forced->daemon->core))) {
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
        hf_log("%s. %s", text, hint);
    json_decref(list);
}

void hf_forced_tell(const struct hf_forced *forced, json_t *status)
{
    struct hf_force_view view;
    json_t *warnings = json_object_get(status, "warnings");
    hf_core_force_view(forced->daemon->core, &view);
    if (!view.member)
        (void)json_object_set_new(status, "minority",
                                  json_pack("{s:b, s:I, s:I, s:I, s:I}", "holds", view.holds,
                                            "ring", (json_int_t)view.ring, "heard",
                                            (json_int_t)view.heard, "newer", (json_int_t)view.newer,
                                            "older", (json_int_t)view.older));
    if (!hf_force_bars(forced->note.stage))
        return;
    /* What else it would say is of a cluster that is no more. */
    (void)json_array_clear(warnings);
    (void)warning_of(forced, warnings);
}

/* ---- Learning of it ---- */

static void keep(struct hf_forced *forced)
{
    int rc = hf_forced_write(forced->daemon->state_dir, &forced->note);
    if (rc < 0 && !forced->unwritten)
        hf_log("%s/" HF_FORCED_FILE
               " cannot be written: %s; after a restart, this node will not remember that "
               "force-quorum excluded it; check that file system",
               forced->daemon->state_dir, uv_strerror(rc));
    forced->unwritten = rc < 0;
}

static void learn(struct hf_forced *forced, const struct hf_forced_note *note)
{
    enum hf_force_stage stage = forced->note.stage;
    if (stage == HF_FORCE_BEGUN ||
        (stage == HF_FORCE_FENCED && (forced->note.survivors || !note->survivors)))
        return;
    forced->note = *note;
    forced->note.stage = HF_FORCE_FENCED;
    if (forced->quorum.quorate && forced->daemon->members) {
        forced->quorum.quorate = false;
        struct hf_event event = {.type = HF_EVENT_QUORUM, .quorum = forced->quorum};
        hf_daemon_step(forced->daemon, &event);
    }
    keep(forced);
    log_note(forced);
}

void hf_forced_replied(struct hf_forced *forced, const struct hf_driver_reply *reply)
{
    uint64_t key = 0;
    if (reply->op == HF_OP_INSPECT)
        key = reply->inspect.other_key;
    else if (reply->op == HF_OP_ACQUIRE && reply->status == HF_DRV_FOREIGN)
        key = reply->acquire.key;
    if (key && hf_mark_after(key, hf_state_tag(state_of(forced)), state_of(forced)->forced) &&
        hf_mark_of_key(key) <= HF_MARK_MAX)
        learn(forced, &(struct hf_forced_note){.mark = hf_mark_of_key(key)});
}

/* ---- Asking, and being asked ---- */

static void heard(uv_poll_t *poll, int status, int events)
{
    struct ear *ear = poll->data;
    struct hf_forced_note note;
    (void)status;
    (void)events;
    if (hf_notice_take(ear->fd, &ear->forced->note, HF_COROSYNC_KEY_PATH, &note))
        learn(ear->forced, &note);
}

static void closed(uv_handle_t *handle)
{
    struct ear *ear = handle->data;
    (void)close(ear->fd);
    free(ear);
}

static void close_ears(struct hf_forced *forced)
{
    for (unsigned f = 0; f < FAMILIES; f++) {
        if (forced->ears[f])
            uv_close((uv_handle_t *)&forced->ears[f]->poll, closed);
        forced->ears[f] = NULL;
    }
}

static bool has_family(const struct hf_node_file *node, int family)
{
    return !strchr(node->public_address, ':') == (family == AF_INET) ||
           !strchr(node->private_address, ':') == (family == AF_INET);
}

static struct ear *open_ear(struct hf_forced *forced, int family)
{
    int fd = hf_notice_open(family, forced->note.stage == HF_FORCE_DONE);
    struct ear *ear = fd < 0 ? NULL : calloc(1, sizeof(*ear));
    if (ear && uv_poll_init(&forced->daemon->loop, &ear->poll, fd) == 0) {
        ear->poll.data = ear;
        ear->fd = fd;
        ear->forced = forced;
        (void)uv_poll_start(&ear->poll, UV_READABLE, heard);
        return ear;
    }
    if (fd >= 0)
        (void)close(fd);
    else if (!forced->deaf)
        hf_log("cannot use UDP port %u: %s; this node cannot ask other nodes whether force-quorum "
               "excluded it; check that the port is free",
               HF_NOTICE_PORT, uv_strerror(fd));
    forced->deaf = true;
    free(ear);
    return NULL;
}

void hf_forced_follow(struct hf_forced *forced)
{
    const struct hf_spec *spec = &state_of(forced)->spec;
    const struct hf_forced_note *note = &forced->note;
    uint64_t here = forced->daemon->members | hf_bit(hf_core_self(forced->daemon->core));
    bool knows =
        note->stage == HF_FORCE_BEGUN || (note->stage == HF_FORCE_FENCED && note->survivors);
    uint64_t away = knows ? 0 : hf_spec_nodes(spec) & ~here;
    if (forced->unwritten)
        keep(forced);
    if (!away && note->stage != HF_FORCE_DONE) {
        close_ears(forced);
        return;
    }
    for (unsigned f = 0; f < FAMILIES; f++) {
        if (!forced->ears[f] && has_family(&forced->daemon->node, families[f]))
            forced->ears[f] = open_ear(forced, families[f]);
        for (uint64_t left = away; forced->ears[f] && left; left &= left - 1) {
            const struct hf_node_spec *node = &spec->nodes[__builtin_ctzll(left)];
            hf_notice_ask(forced->ears[f]->fd, families[f], node->private_address);
            hf_notice_ask(forced->ears[f]->fd, families[f], node->public_address);
        }
    }
}

/* A ring that has grown may be an old majority whose network has just come. One that has lost a
 * node has a takeover to do. */
void hf_forced_quorum(struct hf_forced *forced, struct hf_event_quorum *quorum)
{
    if (quorum->nodes & ~forced->quorum.nodes)
        hf_forced_follow(forced);
    quorum->quorate = quorum->quorate && !hf_force_bars(forced->note.stage);
    forced->quorum = *quorum;
}

struct hf_forced *hf_forced_new(struct hf_daemon *daemon)
{
    struct hf_forced *forced = calloc(1, sizeof(*forced));
    if (!forced)
        return NULL;
    forced->daemon = daemon;
    int rc = hf_forced_read(daemon->state_dir, &forced->note);
    if (rc < 0)
        hf_log("%s/" HF_FORCED_FILE
               " cannot be read (%s) and is ignored; it records whether force-quorum excluded this "
               "node from the cluster; if so, join the node again with `holdfast join --force`",
               daemon->state_dir, rc == -EBADMSG ? "the file is damaged" : uv_strerror(rc));
    if (hf_force_bars(forced->note.stage))
        log_note(forced);
    return forced;
}

void hf_forced_free(struct hf_forced *forced)
{
    if (forced)
        close_ears(forced);
    free(forced);
}
