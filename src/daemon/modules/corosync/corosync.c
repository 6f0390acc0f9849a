/*
 * corosync.c - this node's corosync.conf follows the list of nodes in the state.
 *
 * Every daemon writes the same text when the list, the token or the witness has changed, then makes
 * corosync read it. Corosync reads it on all nodes at each such call; the last daemon to write
 * makes it complete everywhere. Only when somebody was taken out do all wait: to write until no
 * quorum can go on without knowing it, which would have that one back and not be found by this
 * node; and to read until every member has written: one that still lists who is gone would form a
 * ring with that one, and lose the others.
 * Once that one is out of the ring, corosync may have to read the file again to expect fewer votes.
 * A node has no vote until it was a member for the first time, so that adding one to a running
 * cluster never costs quorum. A node that joins gets the same text, with the key, over its own
 * authenticated connection.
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
#include "group/corosync_conf.h"

#define OTHERS_WRITE_MS 200u /* the members start to write at about the same time */
#define ALL_WRITE_MS 3000u   /* a member whose disk hangs does not keep the others from it */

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
    bool same = got == (ssize_t)text->length && !memcmp(now, text->data, text->length);
    free(now);
    return same;
}

/* A daemon that was just started has written none: a node that was removed may be in it still. */
static uint64_t listed_in_file(void)
{
    static char text[HF_COROSYNC_CONF_MAX];
    return hf_file_text(HF_COROSYNC_CONF_PATH, text, sizeof(text)) < 0
               ? 0
               : hf_corosync_conf_nodes(text);
}

static void reload(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    int rc = hf_host_reload(host);
    corosync->reload_by_ms = 0;
    if (rc == -EBUSY)
        corosync->reload_again = true;
    else if (rc < 0)
        hf_log("cannot make corosync reload " HF_COROSYNC_CONF_PATH
               ": %s; run `corosync-cfgtool -R`",
               uv_strerror(rc));
}

/* Without quorum the file counts when it says what our state says: by that one this node's corosync
 * would count if it were started anew. */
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
    if (host->leaving || corosync->writing || corosync->reload_by_ms || view.expected <= votes ||
        !file_counts(host, view.condition))
        return;
    /* What fails is tried again a second later. */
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

static void written(void *user, int rc)
{
    struct corosync *corosync = user;
    corosync->writing = false;
    if (rc < 0)
        hf_log("cannot update " HF_COROSYNC_CONF_PATH ": %s", uv_strerror(rc));
    else if (corosync->fewer)
        corosync->reload_by_ms = hf_host_now_ms(corosync->host) + ALL_WRITE_MS;
    else
        reload(corosync->host);
    write_nodes(corosync->host); /* the list can have changed meanwhile */
}

static void write_nodes(struct hf_host *host)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    const struct hf_state *state = hf_core_state(host->core);
    struct hf_core_view view;
    uint64_t early_ms = hf_core_votes_known(host->core) ? ALL_WRITE_MS - OTHERS_WRITE_MS : 0;
    if (corosync->reload_by_ms && hf_host_now_ms(host) + early_ms >= corosync->reload_by_ms)
        reload(host);
    hf_timings_follow(host);
    if (corosync->timings.news && !corosync->reload_by_ms) {
        corosync->timings.news = false;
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
    /* A node without a vote writes, too: others may have been let in since it got its file. Only
     * the first one of all waits until it is up. */
    bool first = true;
    for (uint32_t n = 0; n < HF_NODES_MAX && first; n++)
        first = !state->nodes[n].joined_epoch;
    if (first)
        return;
    corosync->nodes_version = state->nodes_version;
    corosync->nodes_listed = listed;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error = {""};
    hf_strbuf_init(&text);
    int rc = hf_corosync_render(host, &text, &error);
    if (rc == 0 && same_as_file(&text))
        return;
    corosync->fewer = fewer;
    corosync->writing = rc == 0;
    if (rc == 0)
        hf_host_persist(host, HF_COROSYNC_CONF_PATH, text.data, 0644, written, corosync);
    else
        hf_log("cannot update " HF_COROSYNC_CONF_PATH ": %s",
               error.text[0] ? error.text : uv_strerror(rc));
}

static void on_stepped(struct hf_host *host)
{
    write_nodes(host);
    count_votes(host);
}

static void on_tick(struct hf_host *host)
{
    on_stepped(host);
    check_votes(host);
}

static void on_reloaded(struct hf_host *host, int rc)
{
    struct corosync *corosync = HF_STATE(host, corosync);
    if (rc < 0)
        hf_log("corosync failed to reload its configuration: %s", uv_strerror(rc));
    if (corosync->reload_again)
        (void)hf_host_reload(host);
    corosync->reload_again = false;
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
    .describe = on_describe,
};
