/* Different spellings of a file give the same configuration, and near misses get a useful hint. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "config/commit_rule.h"
#include "config/config.h"
#include "core/format.h"

#define BACKUP "backup: {folder: /mnt/b}"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct hf_spec spec;
static struct hf_config_errors errors;
static char text[2000];

/* `top` is line 4 of the file, and `own` is line 9, in a replicated instance. */
static int parse(const char *top, const char *own)
{
    (void)snprintf(text, sizeof(text),
                   "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                   "nodes: {a: {public: 10.0.0.1}, b: {public: 10.0.0.2}, c: {public: 10.0.0.3}}\n"
                   "%s\ninstances:\n  orders:\n    storage: replicated\n"
                   "    engine: {type: postgresql, data: /srv/orders}\n    %s\n",
                   top, own);
    return hf_config_parse("f", text, strlen(text), NULL, &spec, &errors);
}

static int parse_text(const char *whole)
{
    return hf_config_parse("f", whole, strlen(whole), NULL, &spec, &errors);
}

/* One instance on shared disks, with this engine map. */
static int parse_engine(const char *type, const char *settings)
{
    (void)snprintf(text, sizeof(text),
                   "cluster: c\nnodes: {a: 10.0.0.1}\ninstances:\n  i:\n"
                   "    disks: [{device: /dev/x, mount: /srv/i}]\n"
                   "    engine: {type: %s, data: /srv/i/data, settings: {%s}}\n",
                   type, settings);
    return parse_text(text);
}

static void export_of(const char *top, const char *own, struct hf_strbuf *out)
{
    if (parse(top, own) != 0)
        fail_msg("%s", errors.items[0].text);
    hf_strbuf_init(out);
    assert_int_equal(hf_config_write(&spec, out), 0);
}

static void expect_error(const char *part)
{
    assert_int_equal(errors.count, 1);
    if (!strstr(errors.items[0].text, part))
        fail_msg("\"%s\" is not in: %s", part, errors.items[0].text);
}

static void new_names_are_exported_as_released(void **unused)
{
    (void)unused;
    static const char *const cases[][4] = {
        {"", "replicas: {required: 0}", "", "copies: {required: 0}"},
        {"", "replicas: {preferred: 1}", "", "copies: {preferred: 1}"},
        {"x-d: &d {replicas: {required: 2}}", "<<: *d", "", "copies: {required: 2}"},
        {"timings: {failover_delay: 1s}", "", "timings: {patience: 1s}", ""},
        {BACKUP, "backup: folder", "shipping: {folder: /mnt/b}", "ship: folder"},
        {BACKUP, "ship: folder", "shipping: {folder: /mnt/b}", "ship: folder"},
        {"backup: /mnt/b", "backup: true", "shipping: {folder: /mnt/b}", "ship: folder"},
        {BACKUP, "backup: On", "shipping: {folder: /mnt/b}", "ship: folder"},
        {"", "backup: off", "", ""},
        {"", "address: 10.0.0.9/24", "", "address: 10.0.0.9"},
        {"", "address: {ip: 10.9.0.9/16}", "", "address: 10.9.0.9"},
        {"", "replicas: {reader_address: 10.0.0.9/24}", "", "copies: {reader_address: 10.0.0.9}"},
        {"", "backup: false", "", ""},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP new, HF_STRBUF_CLEANUP old;
        export_of(cases[k][0], cases[k][1], &new);
        export_of(cases[k][2], cases[k][3], &old);
        assert_string_equal(new.data, old.data);
        assert_non_null(strstr(new.data, cases[k][2]));
        assert_non_null(strstr(new.data, cases[k][3]));
    }
}

static void errors_quote_the_file(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"", "copies: {required: 1}\n    replicas: {preferred: 1}",
         "f:10:5: instance orders: \"replicas\" and \"copies\" on line 9 are two names"},
        {"timings: {failover_delay: 1s, patience: 1s}", "", "Keep only `failover_delay`."},
        {"", "copies: {required: x}", ": copies.required \"x\" is not"},
        {"", "replicas: {required: x}", ": replicas.required \"x\" is not"},
        {"", "replicas: {required: 3}", "f:9:15: "},
        {"", "replicas: {failover_delay: 5s}", "cannot be used with `storage: replicated`"},
        {"", "replicas: 2", "list three nodes in owners.possible"},
        {"", "backup: {folder: /mnt/b}", "Use `backup: true` here"},
        {"", "backup: true", "f:9:13: instance orders: no destination"},
        {"backup: {folder: here}", "backup: true", "backup.folder \"here\" is not"},
        {"", "address: 10.0.0.9/16",
         "its network under `networks` is 10.0.0.0/24.\n  Use /24, or omit"},
        {"", "address: 10.0.0.9/33", "is not an IP address"},
        {"", "address: vip.example.com", "is not an IP address"},
        {"", "vip: 10.0.0.9", "`address: 10.77.0.101`"},
        {"", "parameters: {a: 1}", "engine.settings"},
        {"", "DATA_DIR: /srv", "engine.data"},
        {"", "pg_hba: [a, b]", "Edit pg_hba.conf"},
        {"", "ssl: true", "`tls: required`"},
        {"", "synchronous_mode: true", "replicas.commit"},
        {"", "tags: {nofailover: true}", "promote: false"},
        {"timings: {ttl: 30}", "", "timings.failover_delay"},
        {"etcd3: {host: a}", "", "store the cluster state themselves"},
        {"", "tls: {mode: required, cert_file: /a}",
         "`tls: required`. Put your own files beside it: `certificate:"},
        {"", "tls: [on]", "not a list.\n  Valid values: off, on, required."},
        {"", "replicas: {commit: {any: 1}}", "not a map.\n  Valid values: all, quorum."},
        {"", "ssl_cert_file: /a", "`certificate: {file: PATH"},
        {"", "availability_zone: a", "its zone in `site`"},
        {"backup: {bucket: acme}", "", "`repository: s3://BUCKET/PREFIX`"},
        {"shipping: {Region: eu-central-1}", "",
         "`region = REGION` in the file that backup.credentials"},
        {"backup: {retention_days: 30}", "", "`retention: 30d`"},
        {"```", "", "f:4:1: this line is a Markdown code fence"},
        {"marks: {ttl: 30}", "", "Valid keys here"},
        {"backup: {keep: 14}", "", "Use 14s, 14min, 14h or 14d."},
        {"backup: {keep: 3M}", "", "Use 90d (months of 30 days) or 3min (minutes)."},
        {"backup: {keep: 1 year}", "", "Use 365d (years of 365 days)."},
        {"", "copies: {required: 1, commit: all}\n    ship: folder",
         "This file uses the name `ship` for `backup`."},
        {"", "copiez: {required: 1}", "Did you mean `replicas`?"},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        assert_int_equal(parse(cases[k][0], cases[k][1]), HF_CONFIG_INVALID);
        expect_error(cases[k][2]);
    }
}

static void lookups_find_either_name(void **unused)
{
    (void)unused;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(parse("", "replicas:\n      commit: all"), 0);
    assert_int_equal(hf_config_line(text, strlen(text), "orders", "copies.commit"), 10);
    assert_int_equal(hf_config_rewrite(&spec, text, strlen(text), &out), 0);
    assert_non_null(strstr(out.data, "copies: {commit: all}"));
}

static void lists_in_settings(void **unused)
{
    (void)unused;
    static const char *const cases[][3] = {
        {"postgresql", "shared_preload_libraries: [a, $libdir/b]",
         "shared_preload_libraries = a,$libdir/b\n"},
        {"postgresql", "shared_preload_libraries: []", "shared_preload_libraries = \n"},
        {"postgresql", "search_path: [$user, public, App, 'a\"b', 'c, d', '\"E\"']",
         "search_path = \"$user\", public, \"App\", \"a\"\"b\", \"c, d\", \"E\"\n"},
        {"postgresql", "DateStyle: [ISO, MDY]", "DateStyle = ISO,MDY\n"},
        {"postgresql", "dynamic_library_path: [/opt/a, $libdir]",
         "dynamic_library_path = /opt/a:$libdir\n"},
        {"mariadb", "plugin-load-add: [a, b=b.so]", "plugin-load-add = a;b=b.so\n"},
        {"mariadb", "loose_server_audit_events: [CONNECT, QUERY]",
         "loose_server_audit_events = CONNECT,QUERY\n"},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        assert_int_equal(parse_engine(cases[k][0], cases[k][1]), 0);
        assert_string_equal(spec.instances[0].engine.settings, cases[k][2]);
    }
    assert_int_equal(parse_engine("mariadb", "replicate_do_db: [a, b]"), HF_CONFIG_INVALID);
    expect_error("replicate_do_db must be a single value");
    assert_int_equal(parse_engine("postgresql", "search_path: [a, [b]]"), HF_CONFIG_INVALID);
    expect_error("each entry of search_path");
}

static void markdown_fences_are_named(void **unused)
{
    (void)unused;
    static const char *const cases[][2] = {
        {"```yaml\ncluster: c\n```\n", "f:1:1: this line is a Markdown"},
        {"Here it is:\r\n\r\n  ```\r\n  cluster: c\r\n  ```\r\n", "f:3:1: this line is a Markdown"},
        {"~~~yaml\ncluster: c\n~~~", "f:1:1: this line is a Markdown"},
        {"cluster: c\n```", "f:2:1: this line is a Markdown"},
        {"# ```\ncluster: [c", "invalid YAML"},
    };
    for (size_t k = 0; k < COUNT(cases); k++) {
        assert_int_equal(parse_text(cases[k][0]), HF_CONFIG_INVALID);
        expect_error(cases[k][1]);
    }
}

static void short_forms(void **unused)
{
    (void)unused;
    assert_int_equal(parse_text("cluster: c\nnodes: {a: 10.0.0.1/24, b: 10.0.0.2}"), 0);
    assert_string_equal(spec.nodes[0].public_address, "10.0.0.1");
    assert_int_equal(parse_text("cluster: c\nnodes: {a: FILL-IN}"), HF_CONFIG_INVALID);
    expect_error("\"FILL-IN\" is not an IP address");
    assert_int_equal(parse_text("cluster: c\nnodes: {a: 10.0.1}"), HF_CONFIG_INVALID);
    expect_error("node a: public \"10.0.1\" is not an IP address");
    assert_int_equal(parse_text("cluster: c\nnodes: {a: 10.0.0.1}\n"
                                "instances: {i: {storage: replicated, engine: postgresql}}"),
                     HF_CONFIG_INVALID);
    expect_error("engine.data is missing");
    expect_error("`engine: {type: postgresql, data: /srv/orders/data}`");
}

static void host_names_are_not_looked_up(void **unused)
{
    (void)unused;
#define NAMED "cluster: c\nnodes: {a: {public: localhost, private: localhost}}"
#define RESOLVED "\n# holdfast resolved: a "
    assert_int_equal(parse_text(NAMED RESOLVED "public localhost 10.0.0.1"), HF_CONFIG_INVALID);
    expect_error("f:2:41: node a: the host name localhost has not been resolved");
    assert_int_equal(parse_text(NAMED RESOLVED "public localhost 10.0.0.9" RESOLVED
                                               "public localhost 10.0.0.1" RESOLVED
                                               "private localhost fd00::1"),
                     0);
    assert_string_equal(spec.nodes[0].public_address, "10.0.0.1");
    assert_string_equal(spec.nodes[0].private_address, "fd00::1");
}

#define BY_NAME(name) "cluster: c\nnodes: {a: " name "}" RESOLVED "public " name " 10.0.0.1"

static void add_change(const struct hf_config_change *change, void *out)
{
    assert_int_equal(change->effect, HF_EFFECT_NONE);
    hf_strbuf_addf(out, "%s %s: %s -> %s;", change->name, change->key, change->from, change->to);
}

/* Applies a file to `spec`, as the daemon of a cluster with this format does. */
static void expect_apply(uint16_t format, const char *file, const char *changes, const char *name)
{
    static struct hf_spec next;
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&found);
    assert_int_equal(hf_config_parse_for(format, "f", file, strlen(file), &spec, &next, &errors),
                     0);
    assert_true(hf_config_diff(&spec, &next, add_change, &found) >= 0);
    assert_string_equal(found.data, changes);
    assert_string_equal(next.nodes[0].public_name, name);
    assert_true(hf_spec_format(&next) <= format);
    assert_int_equal(hf_spec_format(&next) == HF_FORMAT_FIFTH, name[0] != '\0');
    hf_spec_assign(&spec, &next);
}

static void the_public_host_name_is_kept_from_format_5(void **unused)
{
    (void)unused;
    struct hf_strbuf HF_STRBUF_CLEANUP before, HF_STRBUF_CLEANUP after;
    hf_strbuf_init(&before);
    hf_strbuf_init(&after);
    assert_int_equal(parse_text(BY_NAME("a.example")), 0);
    assert_int_equal(hf_config_write(&spec, &before), 0);
    expect_apply(4, BY_NAME("a.example"), "", "");
    expect_apply(5, BY_NAME("a.example"), "a public: 10.0.0.1 -> a.example;", "a.example");
    expect_apply(5, BY_NAME("A.Example."), "", "a.example");
    assert_int_equal(hf_config_write(&spec, &after), 0);
    assert_string_equal(after.data, before.data);
    expect_apply(5, after.data, "", "a.example");
    expect_apply(5, BY_NAME("a"), "a public: a.example -> a;", "a");
}

static void a_private_host_name_is_not_kept(void **unused)
{
    (void)unused;
    assert_int_equal(parse_text("cluster: c\nnodes: {a: {public: 10.0.0.1, private: 10.1.0.1}}"),
                     0);
    expect_apply(
        5, "cluster: c\nnodes: {a: {public: 10.0.0.1, private: p}}" RESOLVED "private p 10.1.0.1",
        "", "");
}

static void a_patroni_file_gets_one_error(void **unused)
{
    (void)unused;
    assert_int_equal(parse_text("scope: orders\nname: db1\nrestapi: {listen: '0.0.0.0:8008'}\n"
                                "bootstrap: {dcs: {ttl: 30}}\npostgresql: {data_dir: /srv}\n"),
                     HF_CONFIG_INVALID);
    expect_error("docs/how-to/migrate.md");
}

static void minimal_wal_is_refused_unless_in_force(void **unused)
{
    (void)unused;
    static struct hf_spec current;
    static const char replicated[] =
        "cluster: c\nnodes: {a: 10.0.0.1, b: 10.0.0.2}\ninstances: {i: {storage: replicated, "
        "engine: {type: postgresql, data: /srv/i, settings: {WAL_level: Minimal}}}}";
    assert_int_equal(parse_engine("postgresql", "wal_level: minimal"), 0);
    (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "    backup: true\n" BACKUP);
    assert_int_equal(parse_text(text), HF_CONFIG_INVALID);
    expect_error("not write enough WAL for backups");
    assert_int_equal(parse_text(replicated), HF_CONFIG_INVALID);
    expect_error("not write enough WAL for replication");
    assert_int_equal(
        hf_config_parse_in_force("f", replicated, strlen(replicated), &current, &errors), 0);
    assert_int_equal(hf_config_parse("f", replicated, strlen(replicated), &current, &spec, &errors),
                     0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_names_are_exported_as_released),
        cmocka_unit_test(errors_quote_the_file),
        cmocka_unit_test(lookups_find_either_name),
        cmocka_unit_test(lists_in_settings),
        cmocka_unit_test(short_forms),
        cmocka_unit_test(markdown_fences_are_named),
        cmocka_unit_test(host_names_are_not_looked_up),
        cmocka_unit_test(the_public_host_name_is_kept_from_format_5),
        cmocka_unit_test(a_private_host_name_is_not_kept),
        cmocka_unit_test(a_patroni_file_gets_one_error),
        cmocka_unit_test(minimal_wal_is_refused_unless_in_force),
    };
    return cmocka_run_group_tests_name("config spelling", tests, NULL, NULL);
}
