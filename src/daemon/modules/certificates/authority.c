/*
 * authority.c - keeps this node's CA certificate and the console's certificate current.
 *
 * One task writes the CA certificate. `holdfast-web --renew` then issues the console's certificate
 * if it is due. Both run at the start, after a change of their files, and at least once an hour.
 */
#include "daemon/modules/certificates/authority.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/ca.h"
#include "base/file.h"
#include "daemon/modules/certificates/certificates.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/warning.h"
#include "group/corosync_conf.h"
#include "tls/authority.h"
#include "tls/pin.h"

#define TASK_MS 30000U
#define RETRY_MS 30000U
#define CHECK_MS 3600000U
#define CHAIN_FILE "/etc/corosync/" HF_AUTHORITY_CHAIN
#define CHAIN_BYTES 16384U

static void console_done(void *user, int status, const char *output)
{
    struct hf_node_authority *authority = user;
    uint64_t now_ms = hf_host_wall_ms(authority->host);
    json_auto_t *result = hf_task_json(status, output);
    uint64_t renew_ms = hf_json_uint(result, "renew_ms");
    bool foreign = json_object_get(result, "file") || json_object_get(result, "pin");
    if (!result || authority->error || (renew_ms && renew_ms <= now_ms))
        authority->next_ms = now_ms + RETRY_MS;
    else if (renew_ms && renew_ms < authority->next_ms)
        authority->next_ms = renew_ms;
    if (foreign || authority->console)
        hf_report_changed(authority->host);
    json_decref(authority->console);
    authority->console = foreign ? json_incref(result) : NULL;
}

static int publish(void *user)
{
    const struct hf_node_authority *authority = user;
    const char *offered = json_string_value(authority->offered);
    int r = offered ? hf_authority_adopt(HF_COROSYNC_KEY_PATH, offered) : 0;
    return -(r < 0 ? r : hf_authority_publish(HF_COROSYNC_KEY_PATH, HF_CA_FILE));
}

static void published(void *user, int status, const char *output)
{
    struct hf_node_authority *authority = user;
    char lifetime[32];
    (void)output;
    if (status && abs(status) != authority->error)
        hf_log_warning("cannot write " HF_CA_FILE ": %s", strerror(abs(status)));
    authority->error = abs(status);
    /* A restore stores the chain of a rebuilt cluster on one node only. The others do not
     * repeat the offer. */
    uint64_t chain = hf_file_changes(HF_ARGV(CHAIN_FILE));
    if (authority->chain && chain != authority->chain && !authority->offered)
        hf_node_authority_offer(authority);
    authority->chain = chain;
    /* Otherwise a chain that an administrator deletes would return. next_ms is 0 if a longer one
     * has arrived meanwhile. */
    if (!status && authority->next_ms) {
        json_decref(authority->offered);
        authority->offered = NULL;
    }
    (void)snprintf(lifetime, sizeof(lifetime), "%" PRIu64, authority->lifetime_ms);
    if (authority->task) { /* it has timed out, and still exists */
        authority->next_ms = 0;
        return;
    }
    hf_host_run(authority->host, &authority->task,
                &(struct hf_task_options){
                    .argv = HF_ARGV("holdfast-web", "--renew", lifetime, authority->public_name),
                    .timeout_ms = TASK_MS,
                    .done = console_done,
                    .user = authority});
}

bool hf_node_authority_tick(struct hf_node_authority *authority)
{
    static const char *const keys[] = {HF_COROSYNC_KEY_PATH,
                                       HF_COROSYNC_KEY_PATH HF_COROSYNC_KEY_OFFERED,
                                       HF_COROSYNC_KEY_PATH HF_COROSYNC_KEY_NEXT, CHAIN_FILE, NULL};
    static const char *const console[] = {HF_CA_FILE, "/etc/holdfast/web.yaml",
                                          "/var/lib/holdfast-web/certificate.pem",
                                          "/run/holdfast-web/address", NULL};
    struct hf_host *host = authority->host;
    struct hf_node_authority now = {.keys = hf_file_changes(keys),
                                    .console_files = hf_file_changes(console),
                                    .lifetime_ms =
                                        hf_core_state(host->core)->spec.cluster.certificate_ms};
    uint64_t now_ms = hf_host_wall_ms(host);
    const char *name = hf_core_state(host->core)->spec.nodes[hf_core_self(host->core)].public_name;
    bool changed = now.keys != authority->keys || strcmp(name, authority->public_name) != 0;
    if (changed || now.console_files != authority->console_files ||
        now.lifetime_ms != authority->lifetime_ms || authority->next_ms > now_ms + CHECK_MS)
        authority->next_ms = 0;
    authority->keys = now.keys;
    authority->console_files = now.console_files;
    authority->lifetime_ms = now.lifetime_ms;
    memcpy(authority->public_name, name, sizeof(authority->public_name));
    if (!authority->task && now_ms >= authority->next_ms &&
        stat(HF_COROSYNC_KEY_PATH, &(struct stat){0}) == 0) {
        authority->next_ms = now_ms + CHECK_MS;
        hf_host_run(
            host, &authority->task,
            &(struct hf_task_options){
                .function = publish, .timeout_ms = TASK_MS, .done = published, .user = authority});
    }
    return changed;
}

void hf_node_authority_offer(const struct hf_node_authority *authority)
{
    char text[CHAIN_BYTES];
    if (hf_file_text(CHAIN_FILE, text, sizeof(text)) > 0)
        (void)hf_message_send(authority->host, &hf_certificates_module,
                              json_pack("{s:s}", "chain", text));
}

void hf_node_authority_take(struct hf_node_authority *authority, json_t *message)
{
    json_t *chain = json_object_get(message, "chain");
    if (json_string_length(chain) <= json_string_length(authority->offered))
        return;
    json_decref(authority->offered);
    authority->offered = json_incref(chain);
    authority->next_ms = 0;
}

void hf_console_warn(const json_t *console, const char *node, json_t *warnings)
{
    if (!json_object_get(console, "problem"))
        return;
    json_t *warning = hf_warning(warnings, HF_WARNING_TLS_INCOMPLETE,
                                 "the console's certificate on %s is unusable: %s", node,
                                 hf_json_text(console, "problem"));
    (void)json_object_set_new(warning, "node", json_string(node));
    hf_warning_hint(warning, "Fix the files that /etc/holdfast/web.yaml names. Until then, "
                             "holdfast-web presents the last good certificate, if it has one. If "
                             "the change is intended, delete /var/lib/holdfast-web/last-good.pem.");
}

static void add_pin(const char *pin, char *pins, size_t size)
{
    size_t used = strlen(pins);
    if (strlen(pin) == HF_PIN_LENGTH && !strstr(pins, pin) && used + HF_PIN_LENGTH + 1 < size)
        (void)snprintf(pins + used, size - used, "%s%s", used ? " " : "", pin);
}

void hf_console_pins(struct hf_host *host, char *ret, size_t size)
{
    struct hf_authority authority;
    ret[0] = '\0';
    if (hf_authority_open(HF_COROSYNC_KEY_PATH, &authority) == 0)
        add_pin(hf_pin_of(authority.certificate).text, ret, size);
    hf_authority_close(&authority);
    for (unsigned n = 0; n < hf_core_state(host->core)->node_end; n++)
        add_pin(hf_json_text(json_object_get(hf_report_all(host)[n], "console_tls"), "pin"), ret,
                size);
}
