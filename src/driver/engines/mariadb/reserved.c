/*
 * reserved.c - the port that Holdfast and replicas use when clients have taken all connections.
 *
 * The Unix socket shares max_connections with the client port, and any client with SUPER can take
 * the one spare connection. Only MariaDB's extra_port and MySQL's admin_port are exempt. A start
 * records the port and its addresses beside the socket. If the port is in use, the server starts
 * without it.
 */
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "base/cut.h"
#include "base/json.h"
#include "base/reserved_port.h"
#include "driver/engines/mariadb/access.h"

#define RECORD "reserved-port" /* PORT,ADDRESS,... without addresses if the port is closed */
#define CONNECTIONS 32U

static const char *setting_of(const struct hf_driver_request *request)
{
    return hf_engine(hf_dialect(request)->kind)->reserved_port;
}

static unsigned port_for(const struct hf_driver_request *request, const char *configured)
{
    unsigned port = request->engine.port ? request->engine.port : MYSQL_PORT;
    return configured[0] ? (unsigned)strtoul(configured, NULL, 10)
                         : hf_engine_reserved_port(hf_dialect(request)->kind, port);
}

static bool is_free(const char *addresses, unsigned port)
{
    char list[HF_DRIVER_LISTEN_MAX];
    hf_cut(list, sizeof(list), "%s", addresses[0] ? addresses : "0.0.0.0,::");
    for (char *rest = list; rest;) {
        if (hf_server_is_bound(strsep(&rest, ","), (uint16_t)port))
            return false;
    }
    return true;
}

/* MySQL's port has one address. The last is the node's own, or else the one that replicas use. */
static const char *admin_address(const struct hf_driver_request *request, const char *addresses)
{
    if (request->copy.role != HF_COPY_NONE && !request->copy.replicated)
        return request->copy.role == HF_COPY_PRIMARY || !request->copy.listens[0][0]
                   ? request->copy.listens[1]
                   : request->copy.listens[0];
    if (!addresses[0])
        return "127.0.0.1";
    return strchr(addresses, ',') ? strrchr(addresses, ',') + 1 : addresses;
}

int hf_mariadb_reserve(const struct hf_driver_request *request, const json_t *options,
                       const struct hf_process_user *user, struct hf_server_command *command)
{
    char list[HF_DRIVER_LISTEN_MAX];
    const char *addresses = hf_driver_listen_list(request, list);
    const char *configured = hf_json_text(options, setting_of(request));
    bool is_mysql = hf_dialect(request)->kind == HF_ENGINE_MYSQL;
    addresses = is_mysql ? admin_address(request, addresses) : addresses;
    unsigned port = port_for(request, configured);
    unsigned long theirs = strtoul(hf_json_text(options, "extra_max_connections"), NULL, 10);
    struct hf_strbuf HF_STRBUF_CLEANUP record;
    hf_strbuf_init(&record);
    hf_strbuf_addf(&record, "%u", port);
    if (port && (configured[0] || is_free(addresses, port))) {
        if ((!configured[0] &&
             !hf_server_add(command, "--%s-port=%u", is_mysql ? "admin" : "extra", port)) ||
            !(is_mysql
                  ? hf_server_add(command, "--admin-address=%s", addresses)
                  : hf_server_add(command, "--extra-max-connections=%lu", theirs + CONNECTIONS)))
            return -E2BIG;
        hf_strbuf_addf(&record, ",%s", addresses[0] ? addresses : "127.0.0.1");
    }
    return hf_strbuf_ok(&record) ? hf_server_write_own(request->instance, user, RECORD, &record)
                                 : -ENOMEM;
}

/* Asks the kernel for a route, without sending anything. `from` is NULL for the default source. */
static bool find_source(struct hf_mariadb_route *route, const char *from)
{
    struct sockaddr_storage target;
    struct sockaddr_storage source;
    socklen_t length = hf_server_socket_address(route->address, (uint16_t)route->port, &target);
    int fd = length ? socket(target.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return false;
    bool found = (!from || bind(fd, (struct sockaddr *)&source,
                                hf_server_socket_address(from, 0, &source)) == 0) &&
                 connect(fd, (struct sockaddr *)&target, length) == 0 &&
                 getsockname(fd, (struct sockaddr *)&source, &length) == 0 &&
                 getnameinfo((struct sockaddr *)&source, length, route->source,
                             sizeof(route->source), NULL, 0, NI_NUMERICHOST) == 0;
    (void)close(fd);
    return found;
}

/* A server also listens on virtual IP addresses that are on another node now. IPv4 has no route
 * from the loopback address to those, and IPv6 reaches only a local address from that same address.
 */
static bool is_local(struct hf_mariadb_route *route)
{
    struct sockaddr_storage target;
    struct sockaddr_storage source;
    if (!strchr(route->address, ':'))
        return find_source(route, "127.0.0.1") && find_source(route, NULL);
    socklen_t length = hf_server_socket_address(route->address, 0, &target);
    return find_source(route, NULL) && hf_server_socket_address(route->source, 0, &source) &&
           memcmp(&source, &target, length) == 0;
}

bool hf_mariadb_reserved_route(const char *directory, struct hf_mariadb_route *ret)
{
    char record[HF_DRIVER_LISTEN_MAX + 16];
    if (!hf_mariadb_read_runtime(directory, RECORD, record, sizeof(record)))
        return false;
    ret->port = (unsigned)strtoul(record, NULL, 10);
    /* The node's own address comes last. It is preferred, because it stays during a switchover. */
    for (char *comma; (comma = strrchr(record, ',')) != NULL; *comma = '\0') {
        hf_cut(ret->address, sizeof(ret->address), "%s", comma + 1);
        if (is_local(ret))
            return true;
    }
    return false;
}

unsigned hf_mariadb_reserved_port(const struct hf_driver_request *request)
{
    char directory[HF_DRIVER_PATH_MAX];
    char port[16] = "";
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    if (!hf_mariadb_find_setting(request->engine.settings, setting_of(request), port, sizeof(port)))
        (void)hf_mariadb_read_runtime(directory, RECORD, port, sizeof(port));
    return port_for(request, port);
}

/* Connector/C 3.4 wraps an error that arrives before the TLS handshake in an error of its own. */
bool hf_mariadb_is_full(unsigned error, const char *text)
{
    return error == ER_CON_COUNT_ERROR || (error == CR_CONNECTION_ERROR && strstr(text, "1040 - "));
}
