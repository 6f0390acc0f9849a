/*
 * certificates.c - schedules the checks and renewals of certificates, and warns about them.
 *
 * Each node reports what its servers present, as "tls": {INSTANCE: {"verify","config","rejected",
 * "problem","file","expires_ms","renew_ms","issuer","trusted","authority"}}. policy.c derives from
 * that what replicas verify. Without any report, they verify everything.
 */
#include "daemon/modules/certificates/certificates.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cut.h"
#include "base/file.h"
#include "core/codec.h"
#include "daemon/modules/certificates/authority.h"
#include "daemon/modules/certificates/moves.h"
#include "daemon/modules/certificates/policy.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "daemon/words/reply.h"
#include "driver/engines/server/tls.h"

#define SOON_MS 10000U /* between checks of the administrator's files, or of a problem */
#define CHECK_MS 3600000U
#define SETTLE_S 3U /* other messages are more urgent after a membership change */
#define KEPT_FILE "%s/certificate-%s.pem"

struct server {
    uint64_t round;
    uint64_t checked_ms, next_ms; /* wall clock; next_ms is 0 if no check is planned */
    uint32_t policy;              /* checksum of the file as last written */
    bool untrusted;               /* as last told to the core */
    char name[HF_NAME_MAX];       /* of the instance that has such a file or a report, or "" */
};

struct certificates {
    struct hf_host *host;
    struct hf_node_authority authority;
    uint64_t swept; /* configuration version at the last remove_unused_copies */
    unsigned offer_in_s;
    bool was_member; /* at the previous tick */
    uint16_t used;   /* servers above this were never used */
    json_t *results, *minimums;
    struct hf_tls_moves moves;
    struct server servers[HF_INSTANCES_MAX];
};

/* ---- This node's files and results ---- */

/* NULL removes the file. */
static void write_policy(struct hf_host *host, struct server *server, const char *policy)
{
    char path[HF_PATH_MAX];
    uint32_t sum = policy ? hf_crc32c(policy, strlen(policy)) | 1U : 0;
    hf_cut(path, sizeof(path), HF_TLS_POLICY_FILE, server->name);
    if (sum != server->policy)
        hf_host_persist(host, path, policy, 0644, NULL, NULL);
    server->policy = sum;
}

/* Such a file has a private key, so it must not outlast its use. */
static void remove_unused_copies(struct hf_host *host)
{
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    char pattern[HF_PATH_MAX + sizeof(KEPT_FILE)];
    glob_t found = {0};
    hf_cut(pattern, sizeof(pattern), KEPT_FILE, host->state_dir, "*");
    size_t prefix = strcspn(pattern, "*");
    (void)glob(pattern, 0, NULL, &found);
    for (size_t k = 0; k < found.gl_pathc; k++) {
        const char *rest = found.gl_pathv[k] + prefix;
        char name[HF_NAME_MAX];
        hf_cut(name, sizeof(name), "%.*s", (int)(strrchr(rest, '.') - rest), rest);
        uint16_t i = hf_spec_find_instance(spec, name);
        if (i == HF_INSTANCE_NONE || !hf_spec_tls(spec, &spec->instances[i])->certificate[0])
            hf_host_persist(host, found.gl_pathv[k], NULL, 0, NULL, NULL);
    }
    globfree(&found);
}

static void forget(struct certificates *all, struct server *server)
{
    if (json_object_del(all->results, server->name) == 0)
        hf_report_changed(all->host);
    server->next_ms = 0;
}

/* Returns the slot's entry, without anything that an earlier instance in that slot has left. */
static struct server *server_of(struct certificates *all, uint16_t i)
{
    struct server *server = &all->servers[i];
    const char *name = hf_core_state(all->host->core)->spec.instances[i].name;
    if (strcmp(server->name, name) == 0)
        return server;
    forget(all, server);
    write_policy(all->host, server, NULL);
    hf_cut(server->name, sizeof(server->name), "%s", name);
    return server;
}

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

/* As in cli/endpoint/endpoint.c. */
static void set_printed(struct hf_driver_tls *tls, const struct hf_instance_spec *root,
                        const struct hf_node_spec *node)
{
    const char *host = root->network_name[0] ? root->network_name : root->address;
    if (!host[0] && hf_spec_listens_on_node(root))
        host = node->public_address;
    tls->clients_use_ca = root->tls.ca[0] && (root->tls.certificate[0] || !root->copies.site[0]);
    hf_cut(tls->printed, sizeof(tls->printed), "%s%s%s", host,
           host[0] && root->copies.reader[0] ? "," : "", root->copies.reader);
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
    struct certificates *all = HF_STATE(host, certificates);
    struct hf_driver_tls *tls = &request->tls;
    tls->on = root->tls.mode != HF_TLS_OFF;
    tls->required = root->tls.mode == HF_TLS_REQUIRED;
    tls->lifetime_ms = state->spec.cluster.certificate_ms;
    hf_cut(tls->certificate, sizeof(tls->certificate), "%s", root->tls.certificate);
    hf_cut(tls->key, sizeof(tls->key), "%s", root->tls.key);
    hf_cut(tls->ca, sizeof(tls->ca), "%s", root->tls.ca);
    hf_cut(tls->verified, sizeof(tls->verified), "%s",
           hf_spec_is_member(own) ? node->public_address : root->address);
    if (tls->on) {
        struct hf_tls_view view = hf_tls_members_of(host, all->minimums, action->instance).view;
        tls->config = view.config;
        tls->needs_address = view.minimum == HF_STRENGTH_FULL;
        bool here = state->instances[action->instance].owner == hf_core_self(host->core);
        const json_t *accepted =
            hf_tls_find_accepted(&view, here ? hf_tls_report_of(host, action->instance) : NULL);
        tls->accepted.exists = accepted != NULL;
        hf_cut(tls->accepted.issuer, sizeof(tls->accepted.issuer), "%s",
               hf_json_text(accepted, "issuer"));
        hf_cut(tls->accepted.trusted, sizeof(tls->accepted.trusted), "%s",
               hf_json_text(accepted, "trusted"));
    }
    if (tls->certificate[0])
        hf_cut(tls->kept, sizeof(tls->kept), KEPT_FILE, host->state_dir, own->name);
    set_printed(tls, root, node);
    add_names(tls, root);
    add_names(tls, own);
    add_name(tls, node->public_address);
    add_name(tls, node->public_name);
    add_name(tls, node->name);
    add_name(tls, "localhost,127.0.0.1,::1");
}

/* ---- Checks of this node's servers ---- */

uint64_t hf_certificates_round(struct hf_host *host, uint16_t instance)
{
    const struct certificates *all = HF_STATE(host, certificates);
    return all->servers[instance].round;
}

static void add_authority(const char *instance, json_t *result)
{
    char path[HF_PATH_MAX];
    char text[HF_TLS_AUTHORITY_MAX];
    hf_cut(path, sizeof(path), HF_TLS_AUTHORITY_FILE, instance);
    if (hf_file_text(path, text, sizeof(text)) > 0)
        (void)json_object_set_new(result, "authority", json_string(text));
}

void hf_certificates_note(struct hf_host *host, uint16_t instance,
                          const struct hf_driver_served *served)
{
    struct certificates *all = HF_STATE(host, certificates);
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    const struct hf_instance_spec *one = &spec->instances[instance];
    const struct hf_tls_spec *tls = hf_spec_tls(spec, one);
    struct server *server = server_of(all, instance);
    uint64_t now_ms = hf_host_wall_ms(host);
    if (!(hf_engine(one->engine.type)->is & HF_HAS_TLS))
        return;
    server->checked_ms = now_ms;
    server->next_ms = now_ms + (tls->certificate[0] || tls->ca[0] ? SOON_MS : CHECK_MS);
    if (served->problem[0] || (served->foreign && served->renew_ms <= now_ms))
        server->next_ms = now_ms + SOON_MS;
    if (served->renew_ms && served->renew_ms < server->next_ms && !served->file[0])
        server->next_ms = served->renew_ms;
    if (served->expires_ms > now_ms && served->expires_ms < server->next_ms)
        server->next_ms = served->expires_ms;
    json_auto_t *result = json_pack("{s:i, s:I, s:b}", "verify", served->verify, "config",
                                    (json_int_t)served->config, "rejected", served->rejected);
    if (served->issuer[0] &&
        hf_core_state(host->core)->instances[instance].copy.role != HF_COPY_NONE)
        add_authority(one->name, result);
    if (served->problem[0])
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
    (void)json_object_set(all->results, one->name, result);
    hf_report_changed(host);
}

static void update_member(struct certificates *all, uint16_t i)
{
    struct hf_strbuf HF_STRBUF_CLEANUP policy;
    struct server *server = server_of(all, i);
    struct hf_tls_view view = hf_tls_members_of(all->host, all->minimums, i).view;
    const json_t *own = hf_tls_report_of(all->host, i);
    hf_strbuf_init(&policy);
    if (hf_tls_policy_text(all->host, &view, i, &policy) && hf_strbuf_ok(&policy))
        write_policy(all->host, server, policy.data);
    if (own && hf_tls_is_untrusted(&view, own, server->untrusted) != server->untrusted) {
        server->untrusted = !server->untrusted;
        hf_eligibility_trust(all->host, i, !server->untrusted);
    }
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
    server = server_of(all, i);
    if (i < state->instance_end && state->instances[i].owner == hf_core_self(host->core) &&
        state->instances[i].copy.role != HF_COPY_NONE) {
        update_member(all, i);
    } else if (server->untrusted && state->instances[i].copy.role == HF_COPY_NONE) {
        server->untrusted = false;
        hf_eligibility_trust(host, i, true);
    }
}

static void on_tick(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    uint16_t end = hf_core_state(host->core)->instance_end;
    bool new_authority = hf_node_authority_tick(&all->authority);
    all->used = end > all->used ? end : all->used;
    bool member = hf_core_condition(host->core) == HF_CORE_MEMBER;
    if (member)
        hf_tls_minimums_update(host, all->minimums, all->was_member);
    if (member && all->swept != hf_core_state(host->core)->config_version) {
        all->swept = hf_core_state(host->core)->config_version;
        remove_unused_copies(host);
    }
    all->was_member = member;
    for (uint16_t i = 0; i < all->used; i++)
        tend(all, i, new_authority);
    hf_tls_moves_tick(host, &all->moves, all->minimums);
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
    if (json_object_size(all->minimums))
        (void)json_object_set_new(report, "tls_minimums", json_copy(all->minimums));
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

static const char *node_of(const struct hf_state *state, uint16_t i)
{
    return state->spec.nodes[state->instances[i].owner].name;
}

static json_t *warn_problem(const struct hf_state *state, const struct hf_tls_members *all,
                            unsigned k, json_t *warnings)
{
    const struct hf_instance_spec *spec =
        &state->spec.instances[hf_copy_root(state, all->members[k])];
    const struct hf_tls_view *view = &all->view;
    const char *problem = hf_json_text(view->reports[k], "problem");
    const char *node = node_of(state, all->members[k]);
    unsigned other = hf_tls_find_distrust(view, view->reports[k]);
    bool below = hf_tls_strength_of(view, view->reports[k]) < view->minimum;
    json_t *warning = NULL;
    if (problem[0] || below)
        warning = hf_warning(
            warnings, HF_WARNING_TLS_INCOMPLETE, "TLS of %s is incomplete on %s: %s%s", spec->name,
            node, problem[0] ? problem : "the certificate lacks the address that replicas verify",
            below ? "; replicas cannot connect to this server" : "");
    else if (other < view->count)
        warning = hf_warning(warnings, HF_WARNING_TLS_INCOMPLETE,
                             "TLS of %s is incomplete on %s: certificate.ca lacks the authority of "
                             "the certificate on %s, so clients with that file reject %s",
                             spec->name, node_of(state, all->members[other]), node, node);
    if (!warning)
        return NULL;
    (void)json_object_set_new(warning, "instance", json_string(spec->name));
    hf_warning_hint(warning,
                    below ? "Give the server a valid certificate, or set certificate.ca to its "
                            "authority. To lower the requirement instead, see docs/how-to/tls.md."
                    : spec->tls.certificate[0] ? "Fix the files on that node. Holdfast loads them "
                                                 "without a restart. See docs/how-to/tls.md."
                                               : "See docs/how-to/tls.md.");
    return warning;
}

/* One warning of each kind for an instance and all its replicas. A server that clients reject comes
 * first. */
static void warn_instance(struct hf_host *host, uint16_t root, json_t *warnings)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_instance_spec *spec = &state->spec.instances[root];
    struct hf_tls_members all = hf_tls_members_of(
        host, ((struct certificates *)HF_STATE(host, certificates))->minimums, root);
    json_t *expiry = NULL;
    json_t *problem = NULL;
    for (unsigned k = 0; k < all.view.count && !problem; k++) {
        if (hf_tls_is_untrusted(&all.view, all.view.reports[k], false))
            problem = warn_problem(state, &all, k, warnings);
    }
    for (unsigned k = 0; k < all.view.count; k++) {
        expiry = expiry ? expiry
                        : warn_expiry(host, all.view.reports[k], spec->name,
                                      node_of(state, all.members[k]), warnings);
        problem = problem ? problem : warn_problem(state, &all, k, warnings);
    }
    if (expiry) {
        (void)json_object_set_new(expiry, "instance", json_string(spec->name));
        hf_warning_hint(expiry, spec->tls.certificate[0]
                                    ? "Replace the file and its key on each possible owner. "
                                      "Holdfast loads them without a restart."
                                    : "Replace the file and its key, and reload the server.");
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

/* ---- Hooks ---- */

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    struct certificates *all = HF_STATE(host, certificates);
    return hf_tls_moves_intercept(host, &all->moves, all->minimums, connection, json, request);
}

static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct certificates *all = HF_STATE(host, certificates);
    hf_tls_moves_hangup(&all->moves, connection);
}

static int on_open(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    all->authority.host = host;
    all->results = json_object();
    all->minimums = hf_tls_minimums_load(host);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct certificates *all = HF_STATE(host, certificates);
    hf_tls_moves_close(&all->moves);
    json_decref(all->results);
    json_decref(all->minimums);
    json_decref(all->authority.offered);
    json_decref(all->authority.console);
    all->results = all->minimums = all->authority.offered = all->authority.console = NULL;
}

const struct hf_module hf_certificates_module = {
    .size = sizeof(struct certificates),
    .tag = "HFCA",
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .action = on_action,
    .prepare = on_prepare,
    .intercept = on_intercept,
    .hangup = on_hangup,
    .members = on_members,
    .message = on_message,
    .report = on_report,
    .warn = on_warn,
};
