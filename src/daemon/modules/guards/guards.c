/*
 * guards.c - remembers the guards that follow the cluster, so that a move can name absent ones.
 *
 * holdfast-web lists the guards that have an event stream open. The list is in this node's report
 * for as long as holdfast-web stays connected. Each daemon remembers the guards in all reports for
 * a day, in memory only.
 */
#include "daemon/modules/guards/guards.h"

#include <arpa/inet.h>
#include <string.h>

#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "daemon/words/reply.h"

#define REMEMBER_MS (UINT64_C(24) * 3600 * 1000)
#define GUARDS_MAX 200U

struct guards {
    struct hf_host *host;
    uint64_t connection; /* of holdfast-web */
    json_t *here;        /* IP addresses */
    json_t *seen_ms;     /* by IP address */
};

/* Consumes list. */
static void set_here(struct guards *guards, json_t *list)
{
    bool changed = !json_equal(list, guards->here);
    json_decref(guards->here);
    guards->here = list;
    if (changed)
        hf_report_send(guards->host);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct guards *guards = HF_STATE(host, guards);
    json_t *list = json_array();
    for (const char *at = request->hosts; *at && json_array_size(list) < GUARDS_MAX;) {
        char text[INET6_ADDRSTRLEN];
        struct in6_addr address;
        size_t length = strcspn(at, ",");
        (void)snprintf(text, sizeof(text), "%.*s", (int)length, at);
        if (inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) == 1)
            (void)json_array_append_new(list, json_string(text));
        at += length + (at[length] == ',');
    }
    guards->connection = connection;
    set_here(guards, list);
    hf_host_answer(host, connection, hf_control_ok(json_object()));
}

static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct guards *guards = HF_STATE(host, guards);
    if (connection == guards->connection)
        set_here(guards, json_array());
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct guards *guards = HF_STATE(host, guards);
    if (json_array_size(guards->here))
        (void)json_object_set(report, "guards", guards->here);
}

static void on_reported(struct hf_host *host, uint8_t node, const json_t *report)
{
    struct guards *guards = HF_STATE(host, guards);
    const json_t *list = json_object_get(report, "guards");
    (void)node;
    for (size_t g = 0; g < json_array_size(list); g++) {
        const char *address = json_string_value(json_array_get(list, g));
        if (json_object_size(guards->seen_ms) < GUARDS_MAX ||
            json_object_get(guards->seen_ms, address))
            (void)json_object_set_new(guards->seen_ms, address,
                                      json_integer((json_int_t)hf_host_now_ms(host)));
    }
}

static void on_tick(struct hf_host *host)
{
    struct guards *guards = HF_STATE(host, guards);
    const char *address = NULL;
    json_t *seen = NULL;
    void *next = NULL;
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        on_reported(host, n, hf_report_all(host)[n]);
    json_object_foreach_safe(guards->seen_ms, next, address, seen)
    {
        if (hf_host_now_ms(host) > (uint64_t)json_integer_value(seen) + REMEMBER_MS)
            (void)json_object_del(guards->seen_ms, address);
    }
}

void hf_guards_note_absent(struct hf_host *host, json_t *notes)
{
    struct guards *guards = HF_STATE(host, guards);
    const char *address = NULL;
    json_t *seen = NULL;
    json_object_foreach(guards->seen_ms, address, seen)
    {
        bool follows = false;
        for (unsigned n = 0; n < HF_NODES_MAX; n++)
            follows |= hf_json_contains(json_object_get(hf_report_all(host)[n], "guards"), address);
        if (!follows)
            hf_warning_hint(
                hf_warning_named(notes, "guard-absent",
                                 "holdfast-guard on %s is no longer connected to any node, so its "
                                 "routes and services might not follow this change",
                                 address),
                "Run `holdfast-guard status` on that host, and check that holdfast-web is running "
                "on the nodes.");
    }
}

static int on_open(struct hf_host *host)
{
    struct guards *guards = HF_STATE(host, guards);
    guards->here = json_array();
    guards->seen_ms = json_object();
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct guards *guards = HF_STATE(host, guards);
    json_decref(guards->here);
    json_decref(guards->seen_ms);
}

const struct hf_module hf_guards_module = {
    .size = sizeof(struct guards),
    .commands = HF_COMMAND(GUARDS),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .report = on_report,
    .reported = on_reported,
    .command = on_command,
    .hangup = on_hangup,
};
