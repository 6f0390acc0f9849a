/* What `holdfast validate` learns from real servers: their open access rules, and a client's view.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/kind.h"
#include "driver/process/process.h"
#include "driver/ship/ship.h"
#include "mariadb/test_driver_mariadb_server.h"

#define ADDRESS "10.77.0.100"
#define OTHER_ADDRESS "10.77.0.101"
#define DEADLINE_MS 30000
#define PLUGINS "/var/cache/holdfast-engines/mariadb-plugins/plugin" /* tools/install-engine */
#define NO_CLIENT "admits no client from the network"
#define SCRAM "host all all all scram-sha-256\n"

static struct hf_driver_request server;
static struct hf_error text;

static struct hf_ship_path file(const char *name)
{
    return hf_ship_path("%s/%s", servers_folder(), name);
}

/* Each certificate is its own authority. */
static int set_up(void **state)
{
    (void)state;
    run(HF_ARGV("sh", "-ec",
                "ip address add " ADDRESS "/24 dev lo; ip address add " OTHER_ADDRESS "/24 dev lo\n"
                "cd \"$0\"; for name in server other; do openssl req -x509 -newkey rsa:2048 -nodes "
                "-keyout $name.key -out $name.crt -subj /CN=$name -addext "
                "subjectAltName=IP:" ADDRESS " 2>/dev/null; done; chown " SERVER_USER " server.key",
                servers_folder()));
    return 0;
}

static int end_server(void **state)
{
    (void)state;
    (void)(server.engine.port == 5432 ? server_stop : mariadb_stop)(&server, HF_STOP_KILL);
    return 0;
}

static struct hf_ship_path findings(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(
        hf_engine_examine(&server, HF_EXAMINE_ACCESS, hf_monotonic_ms() + DEADLINE_MS, &out), 0);
    return hf_ship_path("%s", out.data);
}

/* part: NULL = nothing is found. */
static void expect_finding(const char *cause, const char *part)
{
    struct hf_ship_path found = findings();
    if (part ? !strstr(found.text, part) : found.text[0] != '\0')
        fail_msg("%s\nexpected: %s\nfound: %s", cause, part ? part : "nothing", found.text);
}

static void expect_connection(const char *host, const char *authority,
                              enum hf_connect_result wanted, const char *part)
{
    struct hf_ship_path ca = file(authority ? authority : "");
    struct hf_ship_path string = hf_ship_path(
        "postgresql://a:1,b:2/postgres?target_session_attrs=read-write%s%s",
        authority ? "&sslmode=verify-full&sslrootcert=" : "", authority ? ca.text : "");
    const struct hf_connect_target target = {.string = string.text,
                                             .host = host,
                                             .port = server.engine.port,
                                             .ca = authority ? ca.text : NULL,
                                             .superuser = SERVER_USER,
                                             .local = host};
    enum hf_connect_result result =
        hf_engine_driver_find(server.engine.type)->connect(&target, &text);
    if (result != wanted)
        fail_msg("%s: result %d instead of %d: %s", host, result, wanted, text.text);
    expect_part(text.text, part);
}

/* ---- PostgreSQL ---- */

static void write_rules(const char *rules)
{
    server_write(&server, "pg_hba.conf", hf_ship_path("local all all peer\n%s", rules).text);
}

static void load_rules(const char *rules)
{
    char before[64], now[64];
    server_query(&server, "SELECT pg_conf_load_time()", before, sizeof(before));
    write_rules(rules);
    server_query(&server, "SELECT pg_reload_conf()", now, sizeof(now));
    uint64_t end_ms = hf_monotonic_ms() + DEADLINE_MS;
    do {
        assert_true(hf_monotonic_ms() < end_ms);
        server_query(&server, "SELECT pg_conf_load_time()", now, sizeof(now));
    } while (strcmp(before, now) == 0);
}

static void start_postgresql(bool tls)
{
    server = server_request('a');
    server.address[0] = '\0';
    (void)snprintf(server.engine.settings, sizeof(server.engine.settings),
                   "ssl = %s\nssl_cert_file = %s/server.crt\nssl_key_file = "
                   "%s/server.key",
                   tls ? "on" : "off", servers_folder(), servers_folder());
    server_write(&server, "postgresql.auto.conf", "listen_addresses = '*'\n");
    write_rules(SCRAM);
    (void)server_must_start(&server);
}

static void postgresql_rules(void **state)
{
    static const struct {
        const char *rules, *found;
    } rows[] = {
        {SCRAM, NULL},
        {"host all all 127.0.0.1/32 trust\nhost all all 127.0.0.0/8 ident\n" SCRAM, NULL},
        {"host all all ::1/128 trust\nhost replication all localhost trust\n" SCRAM, NULL},
        {"hostssl all all all cert\n", NULL},
        {"host all all 0.0.0.0/0 trust\n" SCRAM, "line 2 of"},
        {"host all all 127.0.0.1/0 trust\n", "line 2 of"},
        {"host all all ::1/64 trust\n", "line 2 of"},
        {"host all all samenet trust\n", "host all all samenet trust"},
        {"hostssl shop app .example.org trust\n", "line 2 of"},
        {"host all all all ident\n", "line 2 of"},
        {"host all all 10.9.0.0 255.255.0.0 trust\n", "line 2 of"},
        {"host all @names 2001:db8::/32 trust\n", "alice,bob"},
        /* Earlier rules match every connection that these would match. */
        {SCRAM "host shop app 10.9.0.0/16 trust\n", NULL},
        {"host all all 10.0.0.0/8 reject\nhost all all 10.9.0.0/16 trust\n" SCRAM, NULL},
        {"hostnossl all all all reject\nhostnossl all all samenet trust\n" SCRAM, NULL},
        {"hostnossl all all all reject\nhostssl all all all md5\nhost all all all trust\n", NULL},
        {"host all all 0.0.0.0/0 md5\nhost all all ::/0 md5\nhost all all samenet trust\n", NULL},
        /* They match only some. */
        {SCRAM "host replication all 10.9.0.0/16 trust\n", "line 3 of"},
        {"hostnossl all all all reject\nhost all all samenet trust\n", "line 3 of"},
        {"host all all 0.0.0.0/0 md5\nhost all all all trust\n", "line 3 of"},
        {"host all all 0.0.0.0/0 md5\nhost all all ::/0 trust\n", "line 3 of"},
        {"host all all 10.9.0.0/16 md5\nhost all all 10.0.0.0/8 trust\n", "line 3 of"},
        {"host all all samenet md5\nhost all all 10.9.0.0/16 trust\n", "line 3 of"},
        {"host all alice all md5\nhost all @names all trust\n", "line 3 of"},
        {"host shop all all md5\nhost all all all trust\n", "line 3 of"},
        /* Some client must be able to log in. */
        {"", NO_CLIENT},
        {"host all all 127.0.0.1/32 md5\nhost all all ::1/128 md5\n", NO_CLIENT},
        {"host all all samehost md5\nhost all all localhost md5\n", NO_CLIENT},
        {"host all all all reject\n" SCRAM, NO_CLIENT},
        {"hostnossl all all all reject\nhostnossl all all all md5\n", NO_CLIENT},
        {"host replication all all md5\n", NO_CLIENT},
        {"hostssl replication,postgres \"holdfast_replication\" 10.9.0.2/32 md5\n", NO_CLIENT},
        {"host replication,postgres \"repl\" 2001:db8::2/128 md5\n", NO_CLIENT},
        {"host postgres app 10.9.0.2/32 md5\n", NULL},
        {"host replication,shop app 10.9.0.2/32 md5\n", NULL},
        {"host all bob all reject\nhost shop @names .example.org md5\n", NULL},
        /* The server keeps its earlier rules. */
        {"host all all all nonsense\n", "is invalid"},
        {"host all all all md5 nonsense=1\n", "is invalid"},
    };
    char version[16];
    (void)state;
    start_postgresql(true);
    server_write(&server, "names", "alice bob\n");
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        load_rules(rows[k].rules);
        expect_finding(rows[k].rules, rows[k].found);
    }
    server_query(&server, "SHOW server_version_num", version, sizeof(version));
    if (strtol(version, NULL, 10) < 160000)
        return;
    server_write(&server, "more.conf", "host all all all trust\n");
    load_rules("include more.conf\n" SCRAM);
    expect_finding("an included file", "more.conf admits");
}

static void postgresql_rules_that_are_not_loaded(void **state)
{
    (void)state;
    start_postgresql(true);
    load_rules("host all all all trust\n");
    /* The time of a file can be a clock tick behind. */
    for (uint64_t end_ms = hf_monotonic_ms() + DEADLINE_MS;
         write_rules(SCRAM), !strstr(findings().text, "has changed since the server loaded it");)
        assert_true(hf_monotonic_ms() < end_ms);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_OPEN, SERVER_USER);
    load_rules(SCRAM);
    expect_finding("after the reload", NULL);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "");
}

static void postgresql_connections(void **state)
{
    (void)state;
    start_postgresql(true);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "");
    expect_connection(ADDRESS, "other.crt", HF_CONNECT_FAILED, "certificate verify failed");
    expect_connection(ADDRESS, "missing.crt", HF_CONNECT_FAILED, "does not exist");
    expect_connection(OTHER_ADDRESS, "server.crt", HF_CONNECT_FAILED, "does not match");
    load_rules("host all app 10.9.0.0/16 md5\n");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "no pg_hba.conf entry");

    /* libpq would verify the server with this authority, and fail at this client certificate. */
    const char *script = "cd \"$0\"; mkdir .postgresql; cp other.crt .postgresql/root.crt; "
                         "echo damaged > .postgresql/postgresql.crt";
    run(HF_ARGV("sh", "-ec", script, servers_folder()));
    assert_int_equal(setenv("HOME", servers_folder(), 1), 0);
    load_rules("hostssl all all all trust\n");
    expect_connection(ADDRESS, NULL, HF_CONNECT_OPEN, "");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_OPEN, "");

    server_must_stop(&server);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "Connection refused");
    start_postgresql(false);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "does not support SSL");
    expect_connection(ADDRESS, NULL, HF_CONNECT_REACHED, "");
    load_rules("hostssl all all all md5\n");
    expect_finding("a rule for TLS on a server without it", NO_CLIENT);
}

/* ---- MariaDB ---- */

static void start_mariadb(const char *settings)
{
    server = mariadb_request();
    server.address[0] = '\0';
    mariadb_settings(&server, hf_ship_path("innodb_buffer_pool_size = 32M\n%s", settings).text);
    (void)mariadb_must_start(&server);
}

static struct hf_ship_path sql(const char *statement)
{
    struct hf_ship_path value;
    mariadb_query(&server, statement, value.text, sizeof(value.text), NULL);
    return value;
}

static void mariadb_accounts(void **state)
{
    static const struct {
        const char *account, *more, *found;
    } rows[] = {
        {"app", "IDENTIFIED BY 'secret'", NULL},
        {"app", "ACCOUNT LOCK", NULL},
        {"app", "REQUIRE X509", NULL},
        {"app", "REQUIRE SUBJECT '/CN=app'", NULL},
        {"app", "IDENTIFIED VIA unix_socket", NULL},
        {"app", "IDENTIFIED VIA unix_socket OR mysql_native_password USING PASSWORD('a')", NULL},
        {"app", "IDENTIFIED VIA ed25519 USING PASSWORD('secret')", NULL},
        {"app@localhost", "", NULL},
        {"app@'127.0.0.1'", "", NULL},
        {"app@'::1'", "", NULL},
        {"app", "", "run ALTER USER 'app'@'%' IDENTIFIED BY"},
        {"app", "REQUIRE SSL", "has no password"},
        {"app", "PASSWORD EXPIRE", "has no password"},
        {"app", "IDENTIFIED BY ''", "has no password"},
        {"app", "IDENTIFIED VIA ed25519 USING PASSWORD('')", "has no password"},
        {"app", "IDENTIFIED VIA unix_socket OR mysql_native_password", "has no password"},
        {"app", "IDENTIFIED VIA mysql_native_password OR ed25519 USING PASSWORD('a')",
         "has no password"},
        {"app@'10.9.%'", "", "'app'@'10.9.%' has no password"},
        {"app@'127.example.org'", "", "has no password"},
        {"`a'b`@'2001:db8::%'", "", "'a\\'b'@'2001:db8::%' has no password"},
        {"''@localhost", "", "run DROP USER ''@'localhost'"},
        {"''@'%'", "IDENTIFIED BY 'secret'", "is anonymous"},
    };
    (void)state;
    bool ed25519 = access(PLUGINS "/auth_ed25519.so", R_OK) == 0;
    start_mariadb(ed25519 ? "plugin_dir = " PLUGINS "\nplugin_load_add = auth_ed25519" : "");
    (void)sql("CREATE ROLE readers");
    (void)sql("CREATE USER locked IDENTIFIED BY 'secret' ACCOUNT LOCK");
    (void)sql("GRANT REPLICATION SLAVE ON *.* TO repl@'10.9.0.2' IDENTIFIED BY 'secret'");
    (void)sql("CREATE USER holdfast_replication@'10.9.0.2' IDENTIFIED BY 'secret'");
    expect_finding("no account for clients", NO_CLIENT);
    (void)sql("GRANT ALL ON *.* TO client@'10.9.%' IDENTIFIED BY 'secret'");
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct hf_ship_path create =
            hf_ship_path("CREATE USER %s %s", rows[k].account, rows[k].more);
        if (!ed25519 && strstr(create.text, "ed25519"))
            continue;
        (void)sql(create.text);
        expect_finding(create.text, rows[k].found);
        (void)sql(hf_ship_path("DROP USER %s", rows[k].account).text);
    }
    mariadb_must_stop(&server);
    start_mariadb("skip_grant_tables = ON");
    expect_finding("skip_grant_tables", "remove skip_grant_tables");
    expect_connection(ADDRESS, NULL, HF_CONNECT_OPEN, "an unknown user");
}

static void mariadb_connections(void **state)
{
    (void)state;
    start_mariadb(hf_ship_path("ssl_cert = %s\nssl_key = %s\nmax_connect_errors = 1\n"
                               "performance_schema = ON",
                               file("server.crt").text, file("server.key").text)
                      .text);
    expect_connection(ADDRESS, "other.crt", HF_CONNECT_FAILED, "certificate");
    expect_connection(ADDRESS, "missing.crt", HF_CONNECT_FAILED, "");
    expect_connection(OTHER_ADDRESS, "server.crt", HF_CONNECT_FAILED, "certificate");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "");
    assert_string_equal(sql("SELECT COUNT(*) FROM performance_schema.host_cache").text, "0");
    const struct hf_connect_target other = {.host = ADDRESS, .port = 3306, .other_node = true};
    assert_int_equal(hf_mariadb_driver.connect(&other, &text), HF_CONNECT_SKIPPED);

    mariadb_must_stop(&server);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "Can't connect");
    start_mariadb("skip_name_resolve = ON");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "SSL");
    expect_connection(ADDRESS, NULL, HF_CONNECT_REACHED, "");
}

/* With skip_name_resolve, only Holdfast's own account admits the loopback address. */
static void mariadb_without_name_resolution(void **state)
{
    (void)state;
    const struct hf_ship_path settings =
        hf_ship_path("ssl_cert = %s\nssl_key = %s\nskip_name_resolve = ON", file("server.crt").text,
                     file("server.key").text);
    start_mariadb(settings.text);
    (void)sql(
        "DELETE FROM mysql.global_priv WHERE Host <> 'localhost' AND User <> 'holdfast_local'");
    (void)sql("FLUSH PRIVILEGES");
    (void)sql("CREATE USER app@'10.0.0.%' IDENTIFIED BY 'secret'");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "");
    expect_connection(ADDRESS, "other.crt", HF_CONNECT_FAILED, "certificate");

    /* A server that an earlier release started can lack that account. */
    (void)sql("DROP USER holdfast_local@'127.0.0.1'");
    expect_connection(ADDRESS, NULL, HF_CONNECT_FAILED, "at the next start");
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "at the next start");
    mariadb_must_stop(&server);
    (void)mariadb_must_start(&server);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_REACHED, "");

    /* A load balancer's connections do not come from a loopback address. */
    const struct hf_ship_path ca = file("server.crt");
    const struct hf_connect_target balancer = {
        .host = ADDRESS, .port = server.engine.port, .ca = ca.text};
    assert_int_equal(hf_mariadb_driver.connect(&balancer, &text), HF_CONNECT_FAILED);
    expect_part(text.text, "CREATE USER");
    (void)sql("CREATE USER holdfast_node@'" ADDRESS "' IDENTIFIED BY 'secret' ACCOUNT LOCK");
    assert_int_equal(hf_mariadb_driver.connect(&balancer, &text), HF_CONNECT_REACHED);
}

/* The certificate is its own authority, so only its dates are wrong. This test replaces it. */
static void expired_certificate(void **state)
{
    const char *script = "cd \"$0\"; openssl x509 -in server.crt -key server.key -days -1 -out "
                         "old.crt; mv old.crt server.crt";
    run(HF_ARGV("sh", "-ec", script, servers_folder()));
    start_postgresql(true);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "certificate verify failed");
    (void)end_server(state);
    start_mariadb(hf_ship_path("ssl_cert = %s\nssl_key = %s", file("server.crt").text,
                               file("server.key").text)
                      .text);
    expect_connection(ADDRESS, "server.crt", HF_CONNECT_FAILED, "expired");
}

static int all(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(postgresql_rules, end_server),
        cmocka_unit_test_teardown(postgresql_rules_that_are_not_loaded, end_server),
        cmocka_unit_test_teardown(postgresql_connections, end_server),
        cmocka_unit_test_teardown(mariadb_accounts, end_server),
        cmocka_unit_test_teardown(mariadb_connections, end_server),
        cmocka_unit_test_teardown(mariadb_without_name_resolution, end_server),
        cmocka_unit_test_teardown(expired_certificate, end_server),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}

int main(void)
{
    if (geteuid() != 0 || !hf_program_find(HF_ENGINE_MARIADB, "", 0, NULL).installed) {
        (void)fprintf(stderr, "needs root and MariaDB: skipped\n");
        return 77;
    }
    return servers_supervise(all);
}
