/*
 * port_check.c - checks the port of a primary that has no running replica to observe it.
 *
 * A firewall may exclude this node on purpose, so a port counts as silent only if it has answered
 * this daemon before. The check never completes the TCP handshake, because MariaDB and MySQL block
 * a host that abandons connections: a socket filter drops the server's answer, and the kernel
 * counts it.
 */
#include <asm/socket.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <unistd.h>

#include "config/config.h"
#include "daemon/module/module.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/group.h"

#define MISSES (HF_STALL_MS / 1000) /* there is one check a second */

struct port_check {
    struct hf_host *host;
    struct port {
        int fd;
        bool pending, has_answered, watched;
        unsigned misses;
        uint64_t edition; /* of its group, because a slot can pass to another instance */
    } ports[HF_INSTANCES_MAX];
};

/* Returns a socket, or -1. */
static int send_syn(const char *host, int port)
{
    struct sock_filter only_resets[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct tcphdr, th_flags)),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_RST, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog filter = {sizeof(only_resets) / sizeof(only_resets[0]), only_resets};
    struct sockaddr_storage address = {0};
    if (uv_ip4_addr(host, port, (struct sockaddr_in *)&address) < 0 &&
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)&address) < 0)
        return -1;
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) == 0 &&
        connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 && errno == EINPROGRESS)
        return fd;
    (void)close(fd);
    return -1;
}

static void collect(struct port *port)
{
    uint32_t counters[SK_MEMINFO_VARS] = {0};
    int error = 0;
    if (!port->pending)
        return;
    (void)getsockopt(port->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
    (void)getsockopt(port->fd, SOL_SOCKET, SO_MEMINFO, counters, &(socklen_t){sizeof(counters)});
    (void)close(port->fd);
    bool answered = !error && counters[SK_MEMINFO_DROPS];
    port->pending = false;
    port->has_answered |= answered;
    port->misses = answered ? 0 : port->misses + 1;
}

/* Returns whether the port answers, or NULL. */
static json_t *result_of(const struct port *port)
{
    return port->watched && port->has_answered ? json_boolean(port->misses < MISSES) : NULL;
}

static bool has_running_voter(const struct hf_state *state, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 1, count = hf_copy_members(state, primary, members); k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        if (members[k] != primary && one->phase == HF_ONLINE && one->copy.stand == HF_STAND_SAFE)
            return true;
    }
    return false;
}

/* A port that has never answered gets a few checks after each start of its server. */
static void check(struct hf_host *host, struct port *port, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *one = &state->instances[i];
    collect(port);
    uint64_t edition = state->instances[hf_copy_root(state, i)].copy.edition;
    if (port->edition != edition)
        *port = (struct port){.edition = edition};
    bool remote =
        hf_is_member(state, i) && one->phase == HF_ONLINE && one->owner != hf_core_self(host->core);
    port->watched = remote && one->copy.role == HF_COPY_PRIMARY && !has_running_voter(state, i);
    if (!remote || (port->has_answered && !port->watched)) {
        port->misses = 0;
    } else if (port->has_answered || port->misses < MISSES) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        port->fd = send_syn(state->spec.nodes[hf_member_node(spec)].public_address,
                            (int)hf_config_engine_port(&spec->engine));
        port->pending = port->fd >= 0;
    }
}

static void on_tick(struct hf_host *host)
{
    struct port_check *own = HF_STATE(host, port_check);
    for (uint16_t i = 0; i < hf_core_state(host->core)->instance_end; i++) {
        const json_t *before = result_of(&own->ports[i]);
        check(host, &own->ports[i], i);
        if (before != result_of(&own->ports[i]))
            hf_report_send(host);
    }
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct port_check *own = HF_STATE(host, port_check);
    const struct hf_state *state = hf_core_state(host->core);
    json_auto_t *results = json_object();
    for (uint16_t i = 0; i < state->instance_end; i++)
        (void)json_object_set(results, state->spec.instances[i].name, result_of(&own->ports[i]));
    if (json_object_size(results))
        (void)json_object_set(report, "port_answers", results);
}

static void on_close(struct hf_host *host)
{
    struct port_check *own = HF_STATE(host, port_check);
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++)
        collect(&own->ports[i]);
}

const struct hf_module hf_port_check_module = {
    .size = sizeof(struct port_check),
    .close = on_close,
    .tick = on_tick,
    .report = on_report,
};
