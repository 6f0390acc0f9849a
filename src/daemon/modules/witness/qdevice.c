/*
 * qdevice.c - manages corosync-qdevice for a witness host (group/qdevice.h), and the file from
 * which it learns whether clients can reach this node.
 *
 * The daemon takes no part in the voting. If the service is down or cannot reach corosync-qnetd,
 * that is logged once, `status` warns, and the service is restarted.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/module/system.h"
#include "daemon/modules/witness/internal.h"
#include "group/corosync_conf.h"

static const char *status_text(const struct hf_qdevice_seen *seen)
{
    if (!seen->runs)
        return "corosync-qdevice is not running on this node";
    if (!seen->answers)
        return "not responding";
    return seen->votes ? "voting for this node's partition"
                       : "not giving its vote to this node's partition";
}

static void on_status(void *user, const struct hf_qdevice_seen *seen)
{
    struct hf_host *host = user;
    struct witness *w = HF_STATE(host, witness);
    if (!w->server.name[0])
        return;
    w->status.answers = seen->answers;
    w->status.votes = seen->votes;
    hf_witness_log(host, status_text(seen));
}

/* ---- Client reachability ---- */

/* The interface with this IPv4 address. */
static bool find_interface(const char *address, char name[static IF_NAMESIZE])
{
    struct ifaddrs *all = NULL;
    struct in_addr wanted;
    name[0] = '\0';
    if (inet_pton(AF_INET, address, &wanted) != 1 || getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one && !name[0]; one = one->ifa_next) {
        struct sockaddr_in has;
        if (!one->ifa_addr || one->ifa_addr->sa_family != AF_INET)
            continue;
        memcpy(&has, one->ifa_addr, sizeof(has));
        if (has.sin_addr.s_addr == wanted.s_addr)
            (void)snprintf(name, IF_NAMESIZE, "%s", one->ifa_name);
    }
    freeifaddrs(all);
    return name[0] != '\0';
}

/*
 * Without a gateway, a silent network does not show which node is at fault. IPv6 is assumed to have
 * one.
 */
static bool has_gateway(const char *address)
{
    char wanted[IF_NAMESIZE], line[256], name[32];
    unsigned long to = 0, over = 0;
    if (strchr(address, ':'))
        return true;
    FILE *routes = find_interface(address, wanted) ? fopen("/proc/net/route", "re") : NULL;
    bool found = false;
    while (routes && !found && fgets(line, sizeof(line), routes))
        /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers */
        found = sscanf(line, "%31s %lx %lx", name, &to, &over) == 3 && over != 0 &&
                strcmp(name, wanted) == 0;
    if (routes)
        (void)fclose(routes);
    return found;
}

#define WELL_BEFORE "/run/holdfast/" HF_COROSYNC_WELL_BEFORE

static bool mark(const char *path, bool there)
{
    if (!there)
        return unlink(path) == 0 || errno == ENOENT;
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    return fd >= 0 && close(fd) == 0;
}

static void update_health(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    const struct hf_state *state = hf_core_state(host->core);
    enum hf_network network = hf_core_network(host->core);
    if (w->health_written && network == w->network && w->health_version == state->config_version)
        return;
    w->health_written = true;
    w->health_version = state->config_version;
    w->network = network;
    bool healthy = network != HF_NETWORK_GONE;
    if (network == HF_NETWORK_SILENT)
        healthy = !has_gateway(state->spec.nodes[hf_core_self(host->core)].public_address);
    if (!mark(HF_COROSYNC_WELL_PATH, healthy))
        hf_log_error("%s: %s", HF_COROSYNC_WELL_PATH, strerror(errno));
    (void)mark(WELL_BEFORE,
               healthy && hf_spec_find_instance(&state->spec, HF_COROSYNC_WELL_BEFORE) ==
                              HF_INSTANCE_NONE);
}

void hf_witness_host_update(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    struct hf_qdevice_host server = {0};
    if (cluster->witness_host[0] && hf_state_has_witness(state) && !host->leaving) {
        (void)snprintf(server.name, sizeof(server.name), "%s", cluster->witness_host);
        server.port = cluster->witness_port ? cluster->witness_port : HF_WITNESS_PORT;
        server.tls = cluster->witness_tls == HF_WITNESS_TLS_REQUIRED;
        update_health(host);
    } else if (w->health_written) {
        w->health_written = false;
        (void)unlink(WELL_BEFORE);
    }
    if (strcmp(server.name, w->server.name) == 0 && server.port == w->server.port &&
        server.tls == w->server.tls)
        return;
    w->server = server;
    w->status = (struct hf_status_witness){0};
    hf_qdevice_want(w->qdevice, &server);
}

int hf_witness_host_open(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    return hf_qdevice_new(hf_host_loop(host), on_status, host, &w->qdevice);
}

/* Leaves the service running, but marks this node as unreachable for clients. */
void hf_witness_host_close(struct hf_host *host)
{
    struct witness *w = HF_STATE(host, witness);
    hf_qdevice_free(w->qdevice);
    (void)unlink(HF_COROSYNC_WELL_PATH);
    (void)unlink(WELL_BEFORE);
}
