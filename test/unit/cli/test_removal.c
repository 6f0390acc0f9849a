/* The secrets that `node remove` names follow from the configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/json.h"
#include "cli/api/removal.h"
#include "cli/spec_text.h"

#define NODES                                                                                      \
    "cluster: a\n"                                                                                 \
    "networks: {public: {subnet: 192.0.2.0/24}}\n"                                                 \
    "nodes: {db1: {public: 192.0.2.1}, db2: {public: 192.0.2.2}, db3: {public: 192.0.2.3}}\n"

static const char everything[] = NODES
    "backup: {folder: 's3://b/p', credentials: /etc/s3, encryption_key: /etc/age}\n"
    "fencing: [reservation, {agent: fence_ipmilan, options_file: /etc/ipmi}]\n"
    "names: {dns: {server: 192.0.2.53, zone: example.org, key_file: /etc/tsig}}\n"
    "poolers: [{host: 192.0.2.9, user: admin, passfile: /etc/bouncer}]\n"
    "alerts: {webhook: 'https://example.org/s3same', header: 'Authorization: s3same'}\n"
    "instances:\n"
    "  orders:\n"
    "    engine: {type: mysql, data: /srv/orders, settings: {report_password: s3same, back_log: "
    "9}}\n"
    "    storage: replicated\n"
    "    owners: {possible: [db1, db2]}\n"
    "    replicas: {credentials: /etc/login}\n"
    "    certificate: {file: /etc/own.pem, key: /etc/own.key}\n"
    "  shared:\n"
    "    engine: {type: postgresql, data: /srv/shared/data}\n"
    "    disks: [{device: /dev/disk/by-id/wwn-0x1, mount: /srv/shared, key_file: /etc/luks}]\n"
    "    address: 192.0.2.10\n"
    "    certificate: {file: /etc/own.pem, key: /etc/own.key}\n";

static void expect(const char *yaml, const char *node, const char *wanted)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list, text;
    struct hf_spec *spec = NULL;
    hf_strbuf_init(&list);
    hf_strbuf_init(&text);
    assert_int_equal(hf_spec_as_it_is("node", "test", yaml, strlen(yaml), &spec), 0);
    json_auto_t *secrets = hf_removal_secrets(spec, node);
    free(spec);
    hf_removal_show(secrets, node, &text);
    for (size_t n = 0; n < json_array_size(secrets); n++) {
        const json_t *one = json_array_get(secrets, n);
        hf_strbuf_addf(&list, "%s=%s ", hf_json_text(one, "kind"), hf_json_text(one, "where"));
        assert_non_null(strstr(text.data, hf_json_text(one, "where")));
        assert_true(hf_json_text(one, "rotate")[0]);
    }
    assert_string_equal(list.data, wanted);
    assert_null(strstr(text.data, "s3same"));
}

#define CLUSTER_KEY "cluster-key=/etc/corosync/authkey console-key=/etc/holdfast/web.yaml "
#define BEFORE_DATA                                                                                \
    "backup-key=/etc/age backup-credentials=/etc/s3 " CLUSTER_KEY "fence-device=/etc/ipmi "        \
    "pooler-password=/etc/bouncer dns-key=/etc/tsig alerts=alerts.webhook alerts=alerts.header "   \
    "replication-password=/etc/login tls-key=/etc/own.key "                                        \
    "tls-key-copy=/var/lib/holdfast/certificate-*.pem "                                            \
    "setting=instances.orders.engine.settings.report_password luks-key=/etc/luks "                 \
    "disk-access=/dev/disk/by-id/wwn-0x1 "

static void names_each_secret_once(void **state)
{
    (void)state;
    expect(everything, "db2", BEFORE_DATA "data=/srv/orders keyring=orders ");
    expect(everything, "db3", BEFORE_DATA);
}

static void names_only_what_is_configured(void **state)
{
    (void)state;
    expect(NODES, "db3", CLUSTER_KEY);
    expect(NODES "backup: {folder: /mnt/b}\n", "db3", "backup-access=/mnt/b " CLUSTER_KEY);
    expect(NODES "backup: {folder: 's3://b/p'}\n", "db3", "backup-access=s3://b/p " CLUSTER_KEY);
    expect(NODES "backup: {folder: 'far:b'}\n", "db3",
           "backup-credentials=/root/.config/rclone/rclone.conf " CLUSTER_KEY);
}

static void names_the_backup_key_of_a_second_site(void **state)
{
    (void)state;
    expect(NODES "backup: {folder: /mnt/b, encryption_key: /etc/age}\n"
                 "instances:\n"
                 "  orders:\n"
                 "    engine: {type: postgresql, data: /srv/orders}\n"
                 "    storage: replicated\n"
                 "    replicas: {site: 198.51.100.1, credentials: /etc/login}\n",
           "db3",
           "backup-key=/etc/age site-backup-key=/etc/age backup-access=/mnt/b " CLUSTER_KEY
           "replication-password=/etc/login data=/srv/orders ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_each_secret_once),
                                       cmocka_unit_test(names_only_what_is_configured),
                                       cmocka_unit_test(names_the_backup_key_of_a_second_site)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
