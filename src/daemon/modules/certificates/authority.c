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
#include "daemon/modules/node_report/node_report.h"
#include "group/corosync_conf.h"
#include "tls/authority.h"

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
    bool foreign = json_object_get(result, "file") != NULL;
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
                                          "/var/lib/holdfast-web/certificate.pem", NULL};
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
