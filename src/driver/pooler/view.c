/*
 * view.c - which of a pooler's databases lead to an instance: by its port, and by its address, its
 * network name, or any name that the pooler itself has resolved to that address; or by the
 * host and port of a proxy, as the pooler's `routes` give them.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "driver/pooler/inside.h"

#define HOST_MAX 256u
#define REVIVALS 3u

bool hf_view_is_same_address(const char *one, const char *other)
{
    struct in6_addr a, b;
    if (inet_pton(AF_INET6, one, &a) == 1 && inet_pton(AF_INET6, other, &b) == 1)
        return memcmp(&a, &b, sizeof(a)) == 0;
    return one[0] && strcmp(one, other) == 0;
}

/* Cuts the next one out of a list with commas. False: there is none. */
static bool next_of(const char **list, char ret[HOST_MAX])
{
    *list += strspn(*list, ", ");
    size_t length = strcspn(*list, ", ");
    (void)snprintf(ret, HOST_MAX, "%.*s", (int)length, *list);
    *list += length;
    return length > 0;
}

/* The list has "10.0.0.1:0" and "[fd00::1]:0", or, of some versions, "fd00::1/0". */
static bool has_address(const char *list, const char *address)
{
    char one[HOST_MAX];
    while (next_of(&list, one)) {
        char *bare = one + (one[0] == '['), *end = strpbrk(bare, "]/");
        if (!end)
            end = strrchr(bare, ':');
        if (end)
            *end = '\0';
        if (hf_view_is_same_address(bare, address))
            return true;
    }
    return false;
}

static bool resolves_to(const struct hf_job *job, const char *host, const char *address)
{
    for (int row = 0; row < PQntuples(job->names); row++)
        if (strcmp(hf_cell(job->names, row, "hostname"), host) == 0 &&
            has_address(hf_cell(job->names, row, "addrs"), address))
            return true;
    return hf_view_is_same_address(host, address);
}

static bool is_host_of(const struct hf_job *job, const char *host, const json_t *instance)
{
    const json_t *more = json_object_get(instance, "more_addresses");
    const char *name = hf_json_text(instance, "network_name");
    size_t length = strlen(name);
    for (size_t k = 0; k < json_array_size(more); k++)
        if (json_is_string(json_array_get(more, k)) &&
            resolves_to(job, host, json_string_value(json_array_get(more, k))))
            return true;
    return resolves_to(job, host, hf_json_text(instance, "address")) ||
           (length && strncasecmp(host, name, length) == 0 &&
            (!host[length] || strcmp(host + length, ".") == 0));
}

bool hf_view_points_to(const struct hf_job *job, int row, const json_t *instance)
{
    const char *hosts = hf_cell(job->databases, row, "host");
    const json_t *route =
        json_object_get(json_object_get(job->pooler, "routes"), hf_json_text(instance, "name"));
    char host[HOST_MAX];
    if (route && hf_json_int(route, "port") == hf_cell_number(job->databases, row, "port") &&
        resolves_to(job, hosts, hf_json_text(route, "host")))
        return true;
    if (hf_json_count(instance, "port") != (uint64_t)hf_cell_number(job->databases, row, "port"))
        return false;
    while (next_of(&hosts, host))
        if (is_host_of(job, host, instance))
            return true;
    return false;
}

const json_t *hf_view_leads(const struct hf_job *job, int row)
{
    const json_t *instances = json_object_get(job->task, "instances");
    for (size_t i = 0; i < json_array_size(instances); i++)
        if (hf_view_points_to(job, row, json_array_get(instances, i)))
            return json_array_get(instances, i);
    return NULL;
}

static int row_of(const PGresult *databases, const char *name)
{
    for (int row = 0; row < PQntuples(databases); row++)
        if (strcmp(hf_cell(databases, row, "name"), name) == 0)
            return row;
    return -1;
}

/* Any command that names it lists it again, for up to a third of a second. This one finds no server
 * to close. A name that the console does not take cannot have been paused either. */
static bool add_unlisted(struct hf_job *job, PGresult *all, const char *name)
{
    for (unsigned tries = 0; tries < REVIVALS && row_of(all, name) < 0; tries++) {
        PQclear(hf_console_ask(&job->console, "RECONNECT", name, job->until_ms));
        if (!job->console.pg)
            hf_job_found(job, "command", HF_OBSTACLE, "See the pooler's log.", ": RECONNECT %s: %s",
                         name, job->console.why);
        PGresult *now = hf_job_ask(job, "SHOW DATABASES", NULL);
        int row = row_of(now, name), end = PQntuples(all);
        bool whole = now != NULL;
        for (int c = 0; row >= 0 && c < PQnfields(all); c++)
            whole &= PQsetvalue(all, end, c, PQgetvalue(now, row, c), PQgetlength(now, row, c));
        PQclear(now);
        if (!whole)
            return false;
    }
    return true;
}

/* A watch leaves them alone: else none would ever reach autodb_idle_timeout. */
PGresult *hf_view_list(struct hf_job *job)
{
    PGresult *all = hf_job_ask(job, "SHOW DATABASES", NULL);
    if (!all || hf_json_is(job->task, "do", "watch"))
        return all;
    PGresult *pools = hf_job_ask(job, "SHOW POOLS", NULL);
    bool whole = pools != NULL;
    for (int row = 0; whole && row < PQntuples(pools); row++)
        whole = add_unlisted(job, all, hf_cell(pools, row, "database"));
    PQclear(pools);
    if (!whole)
        PQclear(all);
    return whole ? all : NULL;
}

bool hf_view_databases(struct hf_job *job)
{
    PQclear(job->databases);
    job->databases = hf_view_list(job);
    if (job->databases && !job->names)
        job->names = hf_job_ask(job, "SHOW DNS_HOSTS", NULL);
    if (!job->databases || !job->names)
        return false;
    uint64_t leads = 0;
    for (int row = 0; row < PQntuples(job->databases); row++)
        leads += hf_view_leads(job, row) != NULL;
    hf_job_set(job, "leads", leads);
    return true;
}

const char *hf_view_setting(const struct hf_job *job, const char *key)
{
    for (int row = 0; row < PQntuples(job->config); row++)
        if (strcmp(hf_cell(job->config, row, "key"), key) == 0)
            return hf_cell(job->config, row, "value");
    return "";
}

int hf_view_database_of(const struct hf_job *job, const PGresult *rows, int row)
{
    int d = row_of(job->databases, hf_cell(rows, row, "database"));
    return d >= 0 && hf_view_leads(job, d) ? d : -1;
}

bool hf_view_is_paused(const struct hf_job *job, int row)
{
    return hf_cell_number(job->databases, row, "paused") != 0;
}

bool hf_view_is_ours(const struct hf_job *job, int row)
{
    const json_t *by_hand = json_object_get(job->pooler, "by_hand");
    json_t *name = hf_pooler_plain(hf_cell(job->databases, row, "name"));
    bool ours = hf_json_bool(job->pooler, "held");
    for (size_t k = 0; ours && k < json_array_size(by_hand); k++)
        ours = !json_equal(json_array_get(by_hand, k), name);
    json_decref(name);
    return ours;
}

long hf_view_servers(const PGresult *pools, int row)
{
    return hf_cell_number(pools, row, "sv_active") + hf_cell_number(pools, row, "sv_idle") +
           hf_cell_number(pools, row, "sv_used") + hf_cell_number(pools, row, "sv_tested");
}
