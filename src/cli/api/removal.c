/* removal.c - lists the secrets that a removed node still has, and how to rotate each. */
#include "cli/api/removal.h"

#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "base/json.h"
#include "base/secret.h"
#include "cli/spec_text.h"
#include "daemon/words/reply.h"
#include "group/corosync_conf.h"

#define EVERY_NODE "in the file on every node"
#define AND_APPLY "and in cluster.yaml, and apply the file"

/* An empty `where` means that the configuration has no such secret. */
static void add(json_t *list, const char *kind, const char *where, const char *text,
                const char *rotate)
{
    if (!where[0])
        return;
    json_auto_t *secret = json_pack("{s:s, s:o, s:s, s:s}", "kind", kind, "where",
                                    hf_control_text(where), "text", text, "rotate", rotate);
    for (size_t n = 0; n < json_array_size(list); n++)
        if (json_equal(json_array_get(list, n), secret))
            return;
    (void)json_array_append(list, secret);
}

static bool has_second_site(const struct hf_spec *spec)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0] && spec->instances[i].copies.site[0])
            return true;
    return false;
}

static void add_backup(json_t *list, const struct hf_spec *spec)
{
    const struct hf_shipping_spec *backup = &spec->cluster.shipping;
    bool uses_role = strncmp(backup->folder, "s3://", strlen("s3://")) == 0;
    add(list, "backup-key", backup->key, "the backup key, which decrypts new backups too",
        "append a key with `age-keygen >> FILE`, and copy the file to every node and to your safe "
        "place. Do this before you renew the cluster key");
    if (has_second_site(spec))
        add(list, "site-backup-key", backup->key, "the second site's backup key, if it is the same",
            "copy the new file to every node there too. That site saves its certificate authority "
            "with this key, so then run `holdfast key renew` there as well");
    if (backup->credentials[0] || (backup->remote && !uses_role))
        add(list, "backup-credentials",
            backup->credentials[0] ? backup->credentials : "/root/.config/rclone/rclone.conf",
            "the object storage credentials",
            "put new credentials " EVERY_NODE ", then revoke the old ones at the provider");
    else
        add(list, "backup-access", backup->folder, "access to the backup repository",
            backup->remote ? "take the IAM role away from the host"
                           : "remove the host from the file server's export");
}

static void add_cluster(json_t *list, const struct hf_cluster_spec *cluster)
{
    for (unsigned n = 0; n < cluster->agent_count; n++)
        add(list, "fence-device", cluster->agents[n].options_file, "the fence device passwords",
            "change them at the devices and " EVERY_NODE);
    for (unsigned n = 0; n < cluster->pooler_count; n++) {
        add(list, "pooler-password", cluster->poolers[n].passfile, "a PgBouncer password",
            "change it in PgBouncer's auth_file and " EVERY_NODE);
        add(list, "pooler-key", cluster->poolers[n].sslkey, "the client key for PgBouncer",
            "issue a new certificate and key to every node, and revoke the old certificate");
    }
    add(list, "dns-key", cluster->dns_key_file, "the key for DNS updates",
        "replace it at the DNS server and " EVERY_NODE);
    if (cluster->witness_host[0] && cluster->witness_tls == HF_WITNESS_TLS_REQUIRED)
        add(list, "witness-certificate", "/etc/corosync/qdevice/net/nssdb",
            "the client key for the witness host",
            "create the witness's authority and certificates again; see docs/how-to/witness.md");
    const struct hf_alerts_spec *alerts = &cluster->alerts;
    add(list, "alerts", alerts->webhook[0] ? "alerts.webhook" : "", "the webhook's URL",
        "if the URL contains a token, replace it at the receiver " AND_APPLY);
    add(list, "alerts", alerts->header[0] ? "alerts.header" : "", "the webhook's header",
        "replace its token at the receiver " AND_APPLY);
    add(list, "alerts", alerts->routing_key[0] ? "alerts.routing_key" : "",
        "the PagerDuty routing key", "replace it at PagerDuty " AND_APPLY);
}

static void add_settings(json_t *list, const char *instance, const char *key, const char *settings)
{
    for (const char *line = settings; *line; line += *line == '\n') {
        char text[HF_SETTINGS_MAX];
        char where[HF_SETTINGS_MAX];
        hf_cut(text, sizeof(text), "%.*s", (int)strcspn(line, "\n"), line);
        hf_cut(where, sizeof(where), "instances.%s.%s.%.*s", instance, key,
               (int)strcspn(text, " ="), text);
        if (hf_secrets_in(text))
            add(list, "setting", where, "a secret setting",
                "change it where it is checked " AND_APPLY);
        line += strcspn(line, "\n");
    }
}

static void add_disks(json_t *list, const struct hf_instance_spec *instance)
{
    for (unsigned d = 0; d < instance->disk_count; d++) {
        add(list, "luks-key", instance->disks[d].key_file, "a LUKS key file",
            "add a new key with `cryptsetup luksAddKey`, put it " EVERY_NODE ", and remove the old "
            "one with `cryptsetup luksRemoveKey`. Only `cryptsetup reencrypt` replaces the volume "
            "key, which the node may have read");
        add(list, "disk-access", instance->disks[d].device, "access to a disk",
            "remove the host from the array's host group or the NFS export");
    }
}

static void add_instance(json_t *list, const struct hf_instance_spec *instance)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    add(list, "replication-password", instance->copies.credentials, "a replication password",
        "change it on the primary and " EVERY_NODE ", including those of a second site");
    add(list, "tls-key", instance->tls.key, "the private key of your own certificate",
        "put a new certificate and key on every node, and revoke the old certificate");
    add(list, "tls-key-copy", instance->tls.key[0] ? "/var/lib/holdfast/certificate-*.pem" : "",
        "the last good versions of your certificates, with their private keys",
        "delete the files, and replace the certificates as above");
    if (engine->is & HF_LOGS_IN)
        add(list, "health-login",
            instance->engine.unit[0] ? instance->engine.unit : engine->credentials,
            "the password for health checks", "change it in the server and " EVERY_NODE);
    add_settings(list, instance->name, "engine.settings", instance->engine.settings);
    add_settings(list, instance->name, "degraded.settings", instance->degraded_settings);
    for (unsigned n = 0; n < instance->addresses.agent_count; n++)
        add_settings(list, instance->name, "address.settings",
                     instance->addresses.agents[n].settings);
    add_disks(list, instance);
}

/* The engines with a relay log also keep the keys of encrypted tables outside their data. */
static void add_data(json_t *list, const struct hf_spec *spec,
                     const struct hf_instance_spec *instance, uint8_t node)
{
    if (node == HF_NODE_NONE || !hf_spec_has_data(instance) ||
        !(hf_spec_possible(spec, instance) >> node & 1))
        return;
    if (hf_spec_is_member(instance))
        add(list, "data", instance->engine.data,
            "a copy of the database, with the password hashes of its users",
            "erase the directory, its tablespaces and any data.before-* directories. If you "
            "cannot, change those passwords");
    if (hf_engine(instance->engine.type)->is & HF_HAS_RELAY_LOG)
        add(list, "keyring",
            (instance->copies.follows ? &spec->instances[instance->copies.follows - 1] : instance)
                ->name,
            "the keyring, if the instance has encrypted tables",
            "erase the keyring file, and rotate the master key on the primary");
}

json_t *hf_removal_secrets(const struct hf_spec *spec, const char *node)
{
    json_t *list = json_array();
    if (spec)
        add_backup(list, spec);
    add(list, "cluster-key", HF_COROSYNC_KEY_PATH,
        "the cluster key, and with it the certificate authority, all sessions and Holdfast's own "
        "database passwords",
        "run `holdfast key renew`. Then give TLS clients and guards the new ca.crt, and guards a "
        "new API token");
    /* Each node has its own web.yaml, and the removed node may be down. */
    add(list, "console-key", "/etc/holdfast/web.yaml",
        "the console's private key, if that file names one, and a copy of it in "
        "/var/lib/holdfast-web/last-good.pem",
        "revoke the certificate. If other nodes have the same key, give them a new one");
    if (!spec) {
        add(list, "unknown", "cluster.yaml", "the secrets that the configuration names",
            "Holdfast could not read the configuration; see docs/how-to/replace-node.md");
        return list;
    }
    add_cluster(list, &spec->cluster);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (instance->name[0] && !hf_spec_is_member(instance))
            add_instance(list, instance);
        if (instance->name[0])
            add_data(list, spec, instance, hf_spec_find_node(spec, node));
    }
    return list;
}

json_t *hf_removal_secrets_now(const char *node)
{
    struct hf_spec *spec = hf_spec_of_cluster();
    json_t *list = hf_removal_secrets(spec, node);
    free(spec);
    return list;
}

void hf_removal_show(const json_t *secrets, const char *node, struct hf_strbuf *out)
{
    hf_strbuf_addf(out,
                   "After the removal, %s or a copy of its disks can still have these secrets. "
                   "Delete them there, and rotate them:\n",
                   node);
    for (size_t n = 0; n < json_array_size(secrets); n++) {
        const json_t *secret = json_array_get(secrets, n);
        hf_strbuf_addf(out, "  %s: %s\n    %s\n", hf_json_text(secret, "where"),
                       hf_json_text(secret, "text"), hf_json_text(secret, "rotate"));
    }
}
