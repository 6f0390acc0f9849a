/* hints.c - our equivalents for the keys of other cluster managers, and for common guesses. */
#include "config/hints.h"

#include <string.h>
#include <strings.h>

#include "base/match.h"

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define GUIDE "docs/how-to/migrate.md"

struct hint {
    const char *const *names;
    const char *text;
};

static const struct hint backup_hints[] = {
    {NAMES("bucket", "prefix", "s3", "s3_bucket", "url", "uri", "path", "dir", "directory",
           "destination", "location", "target", "repo", "type"),
     "Name the location in one key: `repository: s3://BUCKET/PREFIX` or `repository: "
     "/mnt/backup`."},
    {NAMES("region", "s3_region", "aws_region"),
     "Put the line `region = REGION` in the file that backup.credentials names. For a server other "
     "than Amazon S3, also set backup.endpoint."},
    {NAMES("access_key", "access_key_id", "aws_access_key_id", "secret_key", "secret_access_key",
           "aws_secret_access_key"),
     "Put aws_access_key_id and aws_secret_access_key in a file on every node, and name that file "
     "in backup.credentials."},
    {NAMES("retention_days", "retention_policy", "retention_full", "keep_days", "retain", "expire"),
     "Set the retention period as a duration: `retention: 30d`."},
    {NAMES("schedule", "cron", "every", "frequency"),
     "Set the time between base backups as a duration: `interval: 24h`."},
    {0},
};

static const struct hint hints[] = {
    {NAMES("zone", "az", "availability_zone", "region", "datacenter", "dc", "rack", "location"),
     "Give each node its zone in `site`: `db1: {public: 10.77.0.11, site: eu-central-1a}`."},
    {NAMES("cert", "cert_file", "key_file", "ca_file", "ssl_cert", "ssl_key", "ssl_ca",
           "ssl_cert_file", "ssl_key_file", "ssl_ca_file"),
     "Name your own TLS files in the instance: `certificate: {file: PATH, key: PATH, ca: PATH}`."},
    {NAMES("vip", "vips", "virtual_ip", "virtual_ipaddress", "floating_ip"),
     "Set the virtual IP address in the instance: `address: 10.77.0.101`."},
    {NAMES("ip", "host", "hostname", "connect_address"),
     "A node has its IP address or host name in `public`. An instance has its virtual IP address "
     "in `address`, and the host name for clients in `network_name`."},
    {NAMES("parameters", "params", "postgresql_conf", "my_cnf", "settings"),
     "Put server settings in the instance's engine.settings: `engine: {settings: {work_mem: "
     "64MB}}`."},
    {NAMES("data_dir", "datadir", "data_directory", "pgdata", "data"),
     "Set the data directory in the instance's engine.data: `engine: {data: /srv/orders/data}`."},
    {NAMES("bin_dir"), "Set the directory of the server's programs in engine.bindir."},
    {NAMES("listen", "port"), "The server listens on the instance's `address` and engine.port."},
    {NAMES("pg_hba", "hba", "pg_ident"),
     "Client authentication is not part of cluster.yaml. Edit pg_hba.conf or pg_ident.conf in the "
     "primary's data directory; replicas receive these files."},
    {NAMES("ssl", "sslmode"),
     "Use `tls: on` or `tls: required` in the instance, and `certificate` for your own "
     "certificate."},
    {NAMES("scope"), "Name the cluster with `cluster`, and each database server by its entry "
                     "under `instances`."},
    {NAMES("bootstrap", "initdb"),
     "`holdfast create` initializes the data directory. Server settings belong in "
     "engine.settings."},
    {NAMES("postgresql", "postgres", "mariadb", "mysql"),
     "Describe the server in an entry under `instances`, with `engine: {type: TYPE, data: PATH}`."},
    {NAMES("dcs", "etcd", "etcd3", "consul", "zookeeper", "exhibitor", "kubernetes", "raft",
           "namespace"),
     "Remove the key. The hosts under `nodes` store the cluster state themselves."},
    {NAMES("restapi", "ctl"),
     "Remove the key. The service holdfast-web provides the API and the health check endpoints; "
     "see `man holdfast-web`."},
    {NAMES("ttl", "loop_wait", "retry_timeout"),
     "Holdfast has no leader lease. To tolerate longer pauses of a node, set "
     "timings.failover_delay; timings.token is the membership timeout."},
    {NAMES("primary_start_timeout", "master_start_timeout"),
     "Use the instance's failure.restarts to limit restarts before a failover, and start_timeout."},
    {NAMES("maximum_lag_on_failover", "maximum_lag_on_syncnode", "check_timeline"),
     "Remove the key. Holdfast fails over automatically only to a replica that has every "
     "acknowledged commit."},
    {NAMES("synchronous_mode"),
     "Replication is synchronous by default. To choose the rule, set the instance's "
     "replicas.commit to all or quorum."},
    {NAMES("synchronous_mode_strict", "synchronous_node_count"),
     "Set the minimum number of synchronous replicas in the instance's replicas.required, and the "
     "usual number in replicas.preferred."},
    {NAMES("tags", "nofailover", "nosync"),
     "Set roles in the instance: `members: {NODE: {promote: false}}` replaces nofailover, and "
     "`synchronous: false` replaces nosync."},
    {NAMES("failover_priority"), "List the nodes in order in the instance's owners.preferred."},
    {NAMES("use_pg_rewind", "use_slots", "create_replica_methods", "authentication"),
     "Remove the key. With `storage: replicated`, Holdfast manages the replication user and the "
     "slots, and rewinds or rebuilds replicas."},
    {NAMES("failsafe_mode"), "Remove the key. Failsafe mode needs no configuration."},
    {NAMES("standby_cluster"),
     "To follow a cluster at another site, use replicas.site and replicas.follows_site."},
    {NAMES("callbacks"), "Use `address` to move a virtual IP address, and alerts.command to run a "
                         "script after a failover."},
    {NAMES("watchdog"), "List watchdog under `fencing`, and set its timeout in timings.watchdog."},
    {0},
};

const char *hf_hint_for_key(const char *path, const char *name)
{
    bool backup = hf_word_in(strcmp, path, NAMES("backup", "shipping"));
    /* In other maps, such as alerts, the same words mean something else. */
    if (!backup && !hf_word_in(strcmp, path, NAMES("", "engine", "timings", "replicas", "copies")))
        return NULL;
    for (const struct hint *hint = backup ? backup_hints : hints; hint->names; hint++)
        if (hf_word_in(strcasecmp, name, hint->names))
            return hint->text;
    return NULL;
}

bool hf_refuse_patroni(struct hf_reader *r)
{
    const char *const *typical =
        NAMES("scope", "bootstrap", "postgresql", "restapi", "etcd", "etcd3", "consul", "zookeeper",
              "kubernetes", "raft", "tags", "ttl", "loop_wait", "maximum_lag_on_failover");
    unsigned count = 0;
    for (const struct hf_yaml *entry = r->root->first; entry; entry = entry->next)
        count += hf_word_in(strcmp, entry->key->text, typical);
    if (count < 2 || hf_yaml_get(r->root, "nodes") || hf_yaml_get(r->root, "instances"))
        return false;
    hf_fault(r, r->root,
             "this is a Patroni configuration, not a cluster.yaml.\n"
             "  " GUIDE " translates its keys and describes the migration.");
    return true;
}
