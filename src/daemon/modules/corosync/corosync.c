/*
 * corosync.c - generates this node's corosync.conf from the cluster state.
 *
 * When the nodes, timings or witness change, every daemon writes the same text and requests a
 * reload. A reload affects all nodes, so the last writer completes the change.
 *
 * A removal adds two waits. The write waits until every possible quorum knows of the removal, or a
 * quorum could continue with the removed node and lose contact with this one. The reload waits
 * until every member reports that it has written (hf_core_reload_awaits), however long that takes.
 * Corosync can need another reload to lower its expected votes.
 *
 * A new node has no vote until it first becomes a member, so adding a node never costs quorum. It
 * gets this text and the key over its join connection.
 */
#include "daemon/modules/corosync/corosync.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "core/node_set.h"
#include "daemon/module/system.h"
#include "daemon/modules/corosync/internal.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "group/corosync_conf.h"

#define REPORT_KEY "corosync_nodes"
#define WARN_S 3U
#define REPEAT_S 10U

int hf_corosync_render(struct hf_host *host, struct hf_strbuf *text, struct hf_error *error)
{
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_corosync_node nodes[HF_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_node_spec *spec = &state->spec.nodes[n];
        if (spec->name[0])
            nodes[count++] =
                (struct hf_corosync_node){n + 1, spec->name, spec->private_address,
                                          spec->public_address, !state->nodes[n].joined_epoch};
    }
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    struct hf_corosync_conf conf = {
        .cluster = state->spec.cluster.name,
        .node_count = count,
        .nodes = nodes,
        .public_first = hf_spec_public_first(&state->spec),
        .witness = hf_state_has_witness(state),
        .host = cluster->witness_host[0] ? cluster->witness_host : NULL,
        .port = cluster->witness_port ? cluster->witness_port : HF_WITNESS_PORT,
        .tls = cluster->witness_tls == HF_WITNESS_TLS_REQUIRED,
    };
    hf_timings_usable(host, &conf.token_ms, &conf.consensus_ms);
    return hf_corosync_conf_render(&conf, text, error);
}

static bool same_as_file(const struct hf_strbuf *text)
{
    char *now = malloc(text->length + 2);
    int fd = now ? open(HF_COROSYNC_CONF_PATH, O_RDONLY | O_CLOEXEC) : -1;
    ssize_t got = fd < 0 ? -1 : read(fd, now, text->length + 1);
    if (fd >= 0)
        (void)close(fd);
    bool same = now && got == (ssize_t)text->length && !memcmp(now, text->data, text->length);
    free(now);
    return same;
}

/* After a restart of the daemon, the file can still list a removed node. */
static uint64_t listed_in_file(void)
{
    static char text[HF_COROSYNC_CONF_MAX];
    return hf_file_text(HF_COROSYNC_CONF_PATH, text, sizeof(text)) < 0
               ? 0
               : hf_corosync_conf_nodes(text);
}

static uint64_t awaited_nodes(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    struct hf_node_lists lists = {0};
    for (uint8_t n = 0; n < HF_NODES_MAX; n++) {
        lists.listed[n] = hf_json_uint(hf_report_all(host)[n], REPORT_KEY);
        lists.reporting |= hf_report_may_have(host, n, REPORT_KEY) ? hf_bit(n) : 0;
    }
    lists.listed[hf_core_self(host->core)] = corosync->nodes_listed;
    return hf_core_reload_awaits(host->core, &lists);
}

static void reload_when_confirmed(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    if (!corosync->reload_due || corosync->writing || host->leaving || awaited_nodes(host))
        return;
    int rc = hf_host_reload(host);
    corosync->reload_due = rc == -EBUSY;
    if (rc < 0 && rc != -EBUSY)
        hf_log_error("cannot make corosync reload " HF_COROSYNC_CONF_PATH
                     ": %s; run `corosync-cfgtool -R`",
                     uv_strerror(rc));
}

/* A reload can fail, or be lost when the daemon restarts. The removed node then stays in the ring.
 */
static void repeat_lost_reload(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    uint64_t known = corosync->nodes_listed | hf_spec_nodes(&hf_core_state(host->core)->spec);
    bool stray = corosync->nodes_listed && host->ring_nodes & ~known;
    corosync->stray_s = stray ? corosync->stray_s + 1 : 0;
    corosync->reload_due |= stray && corosync->stray_s % REPEAT_S == 0;
}

/*
 * Whether the file's votes apply. Without quorum, they do if the file matches the state, because a
 * restarted Corosync would use them too.
 */
static bool file_counts(struct hf_host *host, enum hf_core_condition condition)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_state *state = hf_core_state(host->core);
    if (corosync->nodes_version == state->nodes_version)
        return condition == HF_CORE_MEMBER || condition == HF_CORE_NO_QUORUM;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    return condition == HF_CORE_NO_QUORUM && hf_corosync_render(host, &text, NULL) == 0 &&
           same_as_file(&text);
}

static void count_votes(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_state *state = hf_core_state(host->core);
    uint32_t votes = hf_count_bits(hf_state_voters(state)) + hf_state_has_witness(state);
    struct hf_core_view view;
    hf_core_view(host->core, &view);
    if (host->leaving || corosync->writing || corosync->reload_due || view.expected <= votes ||
        !file_counts(host, view.condition) || awaited_nodes(host))
        return;
    /* A failure is retried at the next tick. */
    (void)hf_group_recount(hf_host_group(host), votes, hf_spec_nodes(&state->spec),
                           view.condition == HF_CORE_MEMBER);
}

static void check_votes(struct hf_host *host)
{
    const struct hf_state *state = hf_core_state(host->core);
    if (hf_core_condition(host->core) == HF_CORE_MEMBER)
        hf_group_check_votes(hf_host_group(host),
                             hf_count_bits(hf_state_voters(state)) + hf_state_has_witness(state));
}

static void write_nodes(struct hf_host *host);

/* An added node is reported at once too, or the old report would confirm that node's removal. */
static void set_listed(struct hf_host *host, uint64_t nodes)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    bool changed = corosync->nodes_listed != nodes;
    corosync->nodes_listed = nodes;
    corosync->write_error = 0;
    if (changed)
        hf_report_send(host);
}

static void written(void *user, int rc)
{
    struct corosync *corosync = user;
    corosync->writing = false;
    if (rc < 0) {
        if (rc != corosync->write_error)
            hf_log_error("cannot update " HF_COROSYNC_CONF_PATH ": %s; retrying every second",
                         uv_strerror(rc));
        corosync->write_error = rc;
        return;
    }
    set_listed(corosync->host, corosync->nodes_written);
    corosync->reload_due = true;
    reload_when_confirmed(corosync->host);
    write_nodes(corosync->host); /* the list can have changed meanwhile */
}

static void write_nodes(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_core_view view;
    hf_timings_update(host);
    if (corosync->timings.changed) {
        corosync->timings.changed = false;
        corosync->nodes_version = 0;
    }
    hf_core_view(host->core, &view);
    uint64_t listed = hf_spec_nodes(&state->spec);
    if (!corosync->nodes_listed)
        corosync->nodes_listed = listed_in_file();
    bool fewer = corosync->nodes_listed & ~listed;
    bool may = view.condition == HF_CORE_MEMBER || hf_core_list_outdated(host->core);
    if (!may || corosync->writing || corosync->nodes_version == state->nodes_version ||
        !(listed & hf_bit(hf_core_self(host->core))) || !hf_core_second_settled(host->core) ||
        (fewer && !hf_core_removal_settled(host->core)))
        return;
    /*
     * A node without a vote writes too, because others can have joined since it got its file. Only
     * the cluster's first node waits until it is up.
     */
    bool first = true;
    for (uint32_t n = 0; n < HF_NODES_MAX && first; n++)
        first = !state->nodes[n].joined_epoch;
    if (first)
        return;
    corosync->nodes_version = state->nodes_version;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error = {""};
    hf_strbuf_init(&text);
    int rc = hf_corosync_render(host, &text, &error);
    if (rc == 0 && same_as_file(&text) && !corosync->write_error) {
        if (corosync->nodes_listed != listed)
            set_listed(host, listed);
        return;
    }
    corosync->nodes_written = listed;
    corosync->writing = rc == 0;
    if (rc == 0)
        hf_host_persist(host, HF_COROSYNC_CONF_PATH, text.data, 0644, written, corosync);
    else
        hf_log_error("cannot update " HF_COROSYNC_CONF_PATH ": %s",
                     error.text[0] ? error.text : uv_strerror(rc));
}

static void on_stepped(struct hf_host *host)
{
    write_nodes(host);
    reload_when_confirmed(host);
    count_votes(host);
}

static void on_tick(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    if (corosync->write_error && !corosync->writing)
        corosync->nodes_version = 0;
    repeat_lost_reload(host);
    on_stepped(host);
    check_votes(host);
    bool waits =
        (corosync->reload_due || corosync->writing || corosync->write_error) && awaited_nodes(host);
    corosync->waited_s = waits ? corosync->waited_s + 1 : 0;
}

static void on_warn(struct hf_host *host, json_t *warnings)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    uint64_t awaited = corosync->waited_s >= WARN_S ? awaited_nodes(host) : 0;
    if (!awaited)
        return;
    const char *name = hf_core_state(host->core)->spec.nodes[__builtin_ctzll(awaited)].name;
    hf_warning_hint(
        hf_warning(warnings, HF_WARNING_REMOVAL_WAITS,
                   "%s has not updated " HF_COROSYNC_CONF_PATH
                   ", so Corosync still counts the vote of a removed node",
                   name),
        "Check that holdfastd runs on that node and can write the file: journalctl -u holdfastd");
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    (void)json_object_set_new(report, REPORT_KEY, json_integer((json_int_t)corosync->nodes_listed));
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    (void)node;
    (void)report;
    reload_when_confirmed(host);
}

static void on_reloaded(struct hf_host *host, int rc)
{
    if (rc < 0)
        hf_log_error("corosync failed to reload its configuration: %s", uv_strerror(rc));
    reload_when_confirmed(host);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    input->timings_refused = corosync->timings.refusal.text;
}

bool hf_corosync_is_writing(struct hf_host *host)
{
    const struct corosync *corosync = HF_STATE(host, corosync);
    return corosync->writing;
}

const struct hf_module hf_corosync_module = {
    .size = sizeof(struct corosync),
    .tick = on_tick,
    .stepped = on_stepped,
    .reloaded = on_reloaded,
    .warn = on_warn,
    .report = on_report,
    .reported = on_reported,
    .describe = on_describe,
};
