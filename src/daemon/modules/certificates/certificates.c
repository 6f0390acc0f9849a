/*
 * certificates.c - schedules the renewal of certificates, and decides what replicas verify.
 *
 * Each node reports what its servers present, as "tls": {INSTANCE: {"verify","problem","file",
 * "expires_ms","renew_ms","issuer","trusted"}}. Replicas verify as much as every running server of
 * their instance allows, so that a switch to TLS never cuts a replica off from its present or its
 * next primary. Without any report, they verify everything.
 */
#include "daemon/modules/certificates/certificates.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cut.h"
#include "daemon/modules/certificates/authority.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "daemon/words/reply.h"
#include "driver/engines/server/tls.h"

#define SOON_MS 10000U /* between checks while the administrator has something to fix */
#define FILES_MS 60000U
#define CHECK_MS 3600000U
#define SETTLE_S 3U /* other messages are more urgent after a membership change */

struct server {
    uint64_t round;
    uint64_t checked_ms, next_ms; /* wall clock; next_ms is 0 if no check is planned */
    char policy[16];              /* as last written */
    char name[HF_NAME_MAX];       /* of the instance that has a policy or a report, or "" */
};

struct certificates {
    struct hf_host *host;
    struct hf_node_authority authority;
    unsigned offer_in_s;
    uint16_t used; /* servers above this were never used */
    json_t *results;
    struct server servers[HF_INSTANCES_MAX];
};

/* ---- Driver requests ---- */

static void add_name(struct hf_driver_tls *tls, const char *name)
{
    size_t used = strlen(tls->names);
    size_t length = strlen(name);
    for (const char *at = tls->names; length && (at = strstr(at, name)) != NULL; at += length) {
        if (at > tls->names && at[-1] == ',' && (!at[length] || at[length] == ','))
            return;
    }
    if (length && used + 1 + length < sizeof(tls->names))
        (void)snprintf(tls->names + used, sizeof(tls->names) - used, ",%s", name);
}

static void add_names(struct hf_driver_tls *tls, const struct hf_instance_spec *instance)
{
    add_name(tls, instance->network_name);
    for (unsigned k = 0; hf_spec_address(instance, k); k++)
        add_name(tls, hf_spec_address(instance, k));
    add_name(tls, instance->copies.reader);
}

/* The certificate is also valid for the loopback addresses, where a guard's proxy listens. */
static void on_prepare(struct hf_host *host, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *own = &state->spec.instances[action->instance];
    const struct hf_instance_spec *root =
        own->copies.follows ? &state->spec.instances[own->copies.follows - 1] : own;
    const struct hf_node_spec *node = &state->spec.nodes[hf_core_self(host->core)];
    struct hf_driver_tls *tls = &request->tls;
    tls->on = root->tls.mode != HF_TLS_OFF;
    tls->required = root->tls.mode == HF_TLS_REQUIRED;
    tls->lifetime_ms = state->spec.cluster.certificate_ms;
    hf_cut(tls->certificate, sizeof(tls->certificate), "%s", root->tls.certificate);
    hf_cut(tls->key, sizeof(tls->key), "%s", root->tls.key);
    hf_cut(tls->ca, sizeof(tls->ca), "%s", root->tls.ca);
    hf_cut(tls->verified, sizeof(tls->verified), "%s",
           hf_spec_is_member(own) ? node->public_address : root->address);
    add_names(tls, root);
    add_names(tls, own);
    add_name(tls, node->public_address);
    add_name(tls, node->name);
    add_name(tls, "localhost,127.0.0.1,::1");
}

/* ---- Checks of this node's servers ---- */

uint64_t hf_certificates_round(struct hf_host *host, uint16_t instance)
{
    const struct certificates *all = HF_STATE(host, certificates);
    return all->servers[instance].round;
}

void hf_certificates_note(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_served *served)
{
    struct certificates *all = HF_STATE(host, certificates);
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    const struct hf_instance_spec *one = &spec->instances[instance];
    const struct hf_tls_spec *tls = hf_spec_tls(spec, one);
    struct server *server = &all->servers[instance];
    uint64_t now_ms = hf_host_wall_ms(host);
    if (!(hf_engine(one->engine.type)->is & HF_HAS_TLS))
        return;
    server->checked_ms = now_ms;
    server->next_ms = now_ms + (tls->certificate[0] || tls->ca[0] ? FILES_MS : CHECK_MS);
    if (served->problem[0] || (served->foreign && served->renew_ms <= now_ms))
        server->next_ms = now_ms + SOON_MS;
    if (served->renew_ms && served->renew_ms < server->next_ms && !served->file[0])
        server->next_ms = served->renew_ms;
    json_auto_t *result = json_pack("{s:i}", "verify", served->verify);
    if (served->problem[0] && tls->mode)
        (void)json_object_set_new(result, "problem", hf_control_text(served->problem));
    if (served->issuer[0])
        (void)json_object_set_new(result, "issuer", hf_control_text(served->issuer));
    if (served->trusted[0] && tls->ca[0])
        (void)json_object_set_new(result, "trusted", hf_control_text(served->trusted));
    if (served->foreign)
        (void)json_object_update_new(result, json_pack("{s:o, s:I, s:I}", "file",
                                                       hf_control_text(served->file), "expires_ms",
                                                       (json_int_t)served->expires_ms, "renew_ms",
                                                       (json_int_t)served->renew_ms));
    if (json_equal(result, json_object_get(all->results, one->name)))
        return;
    hf_cut(server->name, sizeof(server->name), "%s", one->name);
    (void)json_object_set(all->results, one->name, result);
    hf_report_changed(host);
}

static const json_t *report_of(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_state *now = &state->instances[i];
    if (now->phase != HF_ONLINE || now->owner >= HF_NODES_MAX)
        return NULL;
    return json_object_get(json_object_get(hf_report_all(host)[now->owner], "tls"),
                           state->spec.instances[i].name);
}

/* A member whose node lacks the authority of this report's certificate, or HF_INSTANCE_NONE. */
static uint16_t find_distrust(struct hf_host *host, uint16_t i, const json_t *report)
{
    uint16_t members[HF_MEMBERS_MAX];
    const char *issuer = hf_json_text(report, "issuer");
    unsigned count = issuer[0] ? hf_copy_members(hf_core_state(host->core), i, members) : 0;
    for (unsigned k = 0; k < count; k++) {
        const char *trusted = hf_json_text(report_of(host, members[k]), "trusted");
        if (trusted[0] && !strstr(trusted, issuer))
            return members[k];
    }
    return HF_INSTANCE_NONE;
}

/* An enum hf_verify, or -1 while the primary's certificate is unknown. */
static int verifiable(struct hf_host *host, uint16_t i)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t members[HF_MEMBERS_MAX];
    json_int_t least = HF_VERIFY_FULL;
    if (!hf_spec_tls(&state->spec, &state->spec.instances[i])->mode)
        return HF_VERIFY_NOTHING;
    if (!report_of(host, hf_copy_leader(state, i)))
        return -1;
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        const json_t *report = report_of(host, members[k]);
        if (report && hf_json_int(report, "verify") < least)
            least = hf_json_int(report, "verify");
        if (find_distrust(host, i, report) != HF_INSTANCE_NONE)
            return HF_VERIFY_NOTHING;
    }
    return least > 0 ? (int)least : HF_VERIFY_NOTHING;
}

/* NULL removes the file. */
static void write_policy(struct hf_host *host, struct server *server, const char *policy)
{
    char path[HF_PATH_MAX];
    hf_cut(path, sizeof(path), HF_TLS_POLICY_FILE, server->name);
    hf_cut(server->policy, sizeof(server->policy), "%s", policy ? policy : "");
    hf_host_persist(host, path, policy, 0644, NULL, NULL);
}

static void update_policy(struct certificates *all, uint16_t i)
{
    const struct hf_state *state = hf_core_state(all->host->core);
    const struct hf_instance_spec *one = &state->spec.instances[i];
    const struct hf_tls_spec *tls = hf_spec_tls(&state->spec, one);
    struct server *server = &all->servers[i];
    int verify = verifiable(all->host, i);
    char policy[sizeof(server->policy)];
    hf_cut(policy, sizeof(policy), "%d%d%d%s", tls->mode != HF_TLS_OFF, verify, tls->ca[0] != 0,
           hf_json_text(report_of(all->host, hf_copy_leader(state, i)), "issuer"));
    if (verify < 0 || strcmp(policy, server->policy) == 0)
        return;
    hf_cut(server->name, sizeof(server->name), "%s", one->name);
    write_policy(all->host, server, policy);
}

static void forget(struct certificates *all, struct server *server)
{
    if (json_object_del(all->results, server->name) == 0)
        hf_report_changed(all->host);
    server->next_ms = 0;
}

static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct certificates *all = HF_STATE(host, certificates);
    if (hf_action_stops_server(action) ||
        (action->type == HF_ACTION_STEP && action->step == HF_STEP_ENGINE_START))
        forget(all, &all->servers[action->instance]);
}

static void tend(struct certificates *all, uint16_t i, bool new_authority)
{
    struct hf_host *host = all->host;
    const struct hf_state *state = hf_core_state(host->core);
    struct server *server = &all->servers[i];
    uint64_t now_ms = server->next_ms ? hf_host_wall_ms(host) : 0;
    if (new_authority ||
        (server->next_ms && (now_ms >= server->next_ms || now_ms + SOON_MS < server->checked_ms))) {
        server->round++;
        server->next_ms = 0;
    }
    if (hf_core_condition(host->core) != HF_CORE_MEMBER)
        return;
    if (server->name[0] && strcmp(server->name, state->spec.instances[i].name) != 0) {
        forget(all, server);
        write_policy(host, server, NULL);
        server->name[0] = '\0';
    }
    if (i < state->instance_end && state->instances[i].owner == hf_core_self(host->core) &&
        state->instances[i].copy.role != HF_COPY_NONE)
        update_policy(all, i);
}

static void on_tick(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    uint16_t end = hf_core_state(host->core)->instance_end;
    bool new_authority = hf_node_authority_tick(&all->authority);
    all->used = end > all->used ? end : all->used;
    for (uint16_t i = 0; i < all->used; i++)
        tend(all, i, new_authority);
    if (all->offer_in_s && --all->offer_in_s == 0)
        hf_node_authority_offer(&all->authority);
}

static void on_members(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    all->offer_in_s = host->members ? SETTLE_S : 0;
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct certificates *all = HF_STATE(host, certificates);
    if (node != hf_core_self(host->core))
        hf_node_authority_take(&all->authority, json);
}

static void on_report(struct hf_host *host, json_t *report)
{
    const struct certificates *all = HF_STATE(host, certificates);
    if (json_object_size(all->results))
        (void)json_object_set_new(report, "tls", json_copy(all->results));
    if (all->authority.console)
        (void)json_object_set(report, "console_tls", all->authority.console);
}

/* ---- Warnings ---- */

static json_t *warn_expiry(struct hf_host *host, const json_t *report, const char *user,
                           const char *node, json_t *warnings)
{
    uint64_t now_ms = hf_host_wall_ms(host);
    uint64_t expires_ms = hf_json_uint(report, "expires_ms");
    time_t expires = (time_t)(expires_ms / 1000);
    struct tm fields;
    char date[32] = "";
    if (!expires_ms || now_ms < hf_json_uint(report, "renew_ms"))
        return NULL;
    if (gmtime_r(&expires, &fields))
        (void)strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC", &fields);
    json_t *warning = hf_warning(
        warnings, HF_WARNING_CERTIFICATE_EXPIRES, "the certificate of %s on %s, %s, %s on %s", user,
        node, hf_json_text(report, "file"), now_ms < expires_ms ? "expires" : "expired", date);
    (void)json_object_set_new(warning, "node", json_string(node));
    return warning;
}

/* One warning of each kind for an instance and all its replicas. */
static void warn_instance(struct hf_host *host, uint16_t root, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *spec = &state->spec.instances[root];
    uint16_t members[HF_MEMBERS_MAX];
    json_t *expiry = NULL;
    json_t *problem = NULL;
    for (unsigned k = 0, count = hf_copy_members(state, root, members); k < count; k++) {
        const json_t *report = report_of(host, members[k]);
        if (!report)
            continue;
        const char *node = state->spec.nodes[state->instances[members[k]].owner].name;
        expiry = expiry ? expiry : warn_expiry(host, report, spec->name, node, warnings);
        if (!problem && spec->tls.mode && json_object_get(report, "problem"))
            problem =
                hf_warning(warnings, HF_WARNING_TLS_INCOMPLETE, "TLS of %s is incomplete on %s: %s",
                           spec->name, node, hf_json_text(report, "problem"));
        uint16_t other = problem ? HF_INSTANCE_NONE : find_distrust(host, root, report);
        if (other != HF_INSTANCE_NONE)
            problem =
                hf_warning(warnings, HF_WARNING_TLS_INCOMPLETE,
                           "TLS of %s is incomplete on %s: certificate.ca lacks the authority "
                           "of the certificate on %s, so replicas do not verify the primary",
                           spec->name, state->spec.nodes[state->instances[other].owner].name, node);
    }
    if (expiry) {
        (void)json_object_set_new(expiry, "instance", json_string(spec->name));
        hf_warning_hint(expiry, spec->tls.certificate[0]
                                    ? "Replace the file and its key on each possible owner. "
                                      "Holdfast loads them without a restart."
                                    : "Replace the file and its key, and reload the server.");
    }
    if (problem) {
        (void)json_object_set_new(problem, "instance", json_string(spec->name));
        hf_warning_hint(problem, "See docs/how-to/tls.md.");
    }
}

static void on_warn(struct hf_host *host, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (state->spec.instances[i].name[0] && !state->spec.instances[i].copies.follows)
            warn_instance(host, i, warnings);
    }
    for (unsigned n = 0; n < state->node_end; n++) {
        json_t *warning = warn_expiry(host, json_object_get(hf_report_all(host)[n], "console_tls"),
                                      "the console", state->spec.nodes[n].name, warnings);
        if (warning)
            hf_warning_hint(warning,
                            "Replace the file and its key. holdfast-web loads them automatically.");
        hf_console_warn(json_object_get(hf_report_all(host)[n], "console_tls"),
                        state->spec.nodes[n].name, warnings);
    }
}

static int on_open(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    all->authority.host = host;
    all->results = json_object();
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    json_decref(all->results);
    json_decref(all->authority.offered);
    json_decref(all->authority.console);
    all->results = all->authority.offered = all->authority.console = NULL;
}

const struct hf_module hf_certificates_module = {
    .size = sizeof(struct certificates),
    .tag = "HFCA",
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .action = on_action,
    .prepare = on_prepare,
    .members = on_members,
    .message = on_message,
    .report = on_report,
    .warn = on_warn,
};
