/* corosync.conf: golden text, refusals, and that the installed corosync takes it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "skip.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "group/corosync_conf.h"
#include "group/qdevice.h"

static const struct hf_corosync_node two[] = {
    {1, "db1", "10.77.1.11", "fd00::11", false},
    {2, "db2", "10.77.1.12", "fd00::12", false},
};

static const struct hf_corosync_conf good = {
    .cluster = "bts-prod", .token_ms = 500, .node_count = 2, .nodes = two};

static const char golden[] = "# Written by Holdfast; changes by hand are overwritten.\n"
                             "# Nodes: holdfast join. Timings: cluster.yaml and holdfast apply.\n"
                             "\n"
                             "totem {\n"
                             "    version: 2\n"
                             "    cluster_name: bts-prod\n"
                             "    transport: knet\n"
                             "    link_mode: active\n"
                             "    crypto_cipher: aes256\n"
                             "    crypto_hash: sha256\n"
                             "    knet_mtu: 1280\n"
                             "    token: 500\n"
                             "    token_coefficient: 0\n"
                             "    seqno_unchanged_const: 4\n"
                             "    consensus: 600\n"
                             "    interface {\n"
                             "        linknumber: 0\n"
                             "        knet_link_priority: 2\n"
                             "        knet_ping_interval: 200\n"
                             "        knet_ping_timeout: 1400\n"
                             "        knet_pong_count: 2\n"
                             "    }\n"
                             "    interface {\n"
                             "        linknumber: 1\n"
                             "        knet_link_priority: 1\n"
                             "        knet_ping_interval: 200\n"
                             "        knet_ping_timeout: 1400\n"
                             "        knet_pong_count: 2\n"
                             "    }\n"
                             "}\n"
                             "\n"
                             "nodelist {\n"
                             "    node {\n"
                             "        nodeid: 1\n"
                             "        name: db1\n"
                             "        ring0_addr: 10.77.1.11\n"
                             "        ring1_addr: fd00::11\n"
                             "    }\n"
                             "    node {\n"
                             "        nodeid: 2\n"
                             "        name: db2\n"
                             "        ring0_addr: 10.77.1.12\n"
                             "        ring1_addr: fd00::12\n"
                             "    }\n"
                             "}\n"
                             "\n"
                             "quorum {\n"
                             "    provider: corosync_votequorum\n"
                             "}\n"
                             "\n"
                             "system {\n"
                             "    move_to_root_cgroup: no\n"
                             "}\n"
                             "\n"
                             "logging {\n"
                             "    to_stderr: yes\n"
                             "    to_logfile: no\n"
                             "    to_syslog: yes\n"
                             "    timestamp: hires\n"
                             "}\n";

static void renders_golden(void **state)
{
    (void)state;
    struct hf_strbuf out HF_STRBUF_CLEANUP;
    hf_strbuf_init(&out);
    assert_int_equal(hf_corosync_conf_render(&good, &out, NULL), 0);
    assert_string_equal(out.data, golden);
    assert_int_equal(hf_corosync_conf_nodes(out.data), 3);
    assert_int_equal(hf_corosync_conf_nodes("nodeid: 64\nnodeid: 65\nnodeid: 0\nnodeid:"),
                     1ull << 63);
}

/* Renders with the first node and the head replaced; wants a refusal that says word. */
static void refuse(struct hf_corosync_conf conf, struct hf_corosync_node first, const char *word)
{
    struct hf_corosync_node nodes[2] = {first, two[1]};
    struct hf_error error = {""};
    struct hf_strbuf out HF_STRBUF_CLEANUP;
    hf_strbuf_init(&out);
    conf.nodes = nodes;
    assert_int_equal(hf_corosync_conf_render(&conf, &out, &error), -EINVAL);
    if (!strstr(error.text, word))
        fail_msg("\"%s\" does not say \"%s\"", error.text, word);
    assert_int_equal(out.length, 0);
}

static void refuses(void **state)
{
    (void)state;
    struct hf_corosync_conf conf = good;
    conf.cluster = "two words";
    refuse(conf, two[0], "is invalid");
    conf = good;
    conf.cluster = "x\n}\nlogging {";
    refuse(conf, two[0], "is invalid");
    conf = good;
    conf.token_ms = 20;
    refuse(conf, two[0], "token");
    conf = good;
    conf.node_count = 0;
    refuse(conf, two[0], "nodes");
    refuse(good, (struct hf_corosync_node){0, "a", "10.0.0.1", "fd00::1", false}, "node id");
    refuse(good, (struct hf_corosync_node){65, "a", "10.0.0.1", "fd00::1", false}, "node id");
    refuse(good, (struct hf_corosync_node){2, "a", "10.0.0.1", "fd00::1", false}, "ascending");
    refuse(good, (struct hf_corosync_node){1, "", "10.0.0.1", "fd00::1", false}, "name");
    refuse(good, (struct hf_corosync_node){1, "db2", "10.0.0.1", "fd00::1", false}, "both use db2");
    refuse(good, (struct hf_corosync_node){1, "a", "host", "fd00::1", false}, "private address");
    refuse(good, (struct hf_corosync_node){1, "a", "10.0.0.1", "10.0.1", false}, "public address");
    refuse(good, (struct hf_corosync_node){1, "a", "10.0.0.1", "10.0.0.1", false},
           "two separate networks");
    refuse(good, (struct hf_corosync_node){1, "a", "10.0.0.1", "10.0.1.1", false},
           "one address family");
    refuse(good, (struct hf_corosync_node){1, "a", "10.77.1.12", "fd00::1", false},
           "both use 10.77.1.12");
}

/* The section of the quorum, with a witness of either kind. */
static void renders_the_witness(void **state)
{
    static const struct {
        const char *host, *has, *has_not;
        bool tls;
    } rows[] = {{NULL, "model: disk\n", "model: net\n", false},
                {"qnetd.example.org", "            tls: required\n", "model: disk\n", true},
                {"10.0.0.9", "            tls: off\n", "tls: required\n", false}};
    (void)state;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        struct hf_corosync_conf conf = good;
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        char line[96];
        hf_strbuf_init(&out);
        conf.witness = true;
        conf.host = rows[k].host;
        conf.port = 5403;
        conf.tls = rows[k].tls;
        assert_int_equal(hf_corosync_conf_render(&conf, &out, NULL), 0);
        assert_non_null(strstr(out.data, "    expected_votes: 3\n"));
        assert_non_null(strstr(out.data, rows[k].has));
        assert_null(strstr(out.data, rows[k].has_not));
        (void)snprintf(line, sizeof(line), "            host: %s\n            port: 5403\n",
                       rows[k].host ? rows[k].host : "");
        assert_int_equal(strstr(out.data, line) != NULL, rows[k].host != NULL);
    }
    struct hf_corosync_conf conf = good;
    conf.witness = true;
    conf.host = "a\n}";
    conf.port = 5403;
    refuse(conf, two[0], "witness host");
}

/* As corosync-qdevice 3.0.3 says it. */
static void reads_what_qdevice_says(void **state)
{
    static const char said[] = "OK\nQdevice information\n-------------------\n"
                               "Model:\t\t\tNet\nNode ID:\t\t1\n\n"
                               "Qdevice-net information\n----------------------\n"
                               "Cluster name:\t\tdemo\nQNetd host:\t\tqnetd:5403\n"
                               "TLS:\t\t\tRequired\n"
                               "Poll timer running:\t%s\nState:\t\t\t%s\n";
    static const struct {
        const char *timer, *state, *host;
        bool tls, runs, answers, votes;
    } rows[] = {{"Yes (cast vote)", "Connected", "qnetd", true, true, true, true},
                {"Yes", "Connected", "qnetd", true, true, true, false},
                {"No", "Connecting", "qnetd", true, true, false, false},
                {"Yes (cast vote)", "Connected", "qnetd", false, false, false, false},
                {"Yes (cast vote)", "Connected", "netd", true, false, false, false}};
    (void)state;
    for (size_t k = 0; k < sizeof(rows) / sizeof(rows[0]); k++) {
        char text[1024];
        struct hf_qdevice_host host = {.port = 5403, .tls = rows[k].tls};
        struct hf_qdevice_seen seen;
        (void)snprintf(host.name, sizeof(host.name), "%s", rows[k].host);
        (void)snprintf(text, sizeof(text), said, rows[k].timer, rows[k].state);
        hf_qdevice_read(text, &host, &seen);
        assert_int_equal(seen.runs, rows[k].runs);
        assert_int_equal(seen.answers, rows[k].answers);
        assert_int_equal(seen.votes, rows[k].votes);
    }
}

/* Runs corosync -t on the file, quietly. Returns its exit status. */
static int corosync_test(const char *path)
{
    pid_t pid = fork();
    if (pid == 0) {
        (void)!freopen("/dev/null", "w", stdout);
        (void)!freopen("/dev/null", "w", stderr);
        execlp("corosync", "corosync", "-t", "-c", path, (char *)NULL);
        _exit(127);
    }
    int code = 0;
    waitpid(pid, &code, 0);
    return WIFEXITED(code) ? WEXITSTATUS(code) : -1;
}

/* corosync wants an address of this computer. The key's path is put into the text: the test must
 * not need /etc/corosync/authkey. */
static void corosync_accepts(void **state)
{
    (void)state;
    char folder[] = "/tmp/hf-conf-XXXXXX";
    char key_path[64];
    char conf_path[64];
    uint8_t key[HF_COROSYNC_KEY_BYTES];
    struct hf_strbuf out HF_STRBUF_CLEANUP;
    hf_strbuf_init(&out);
    assert_non_null(mkdtemp(folder));
    (void)snprintf(key_path, sizeof(key_path), "%s/authkey", folder);
    (void)snprintf(conf_path, sizeof(conf_path), "%s/corosync.conf", folder);
    assert_int_equal(hf_corosync_key_make(key), 0);
    assert_int_equal(hf_durable_file_write(key_path, key, sizeof(key), 0400), 0);
    const struct hf_corosync_node local = {1, "db1", "127.0.0.1", "::1", false};
    struct hf_corosync_conf conf = good;
    conf.node_count = 1;
    conf.nodes = &local;
    assert_int_equal(hf_corosync_conf_render(&conf, &out, NULL), 0);
    struct hf_strbuf with_key HF_STRBUF_CLEANUP;
    hf_strbuf_init(&with_key);
    const char *at = strstr(out.data, "    token:");
    hf_strbuf_add_bytes(&with_key, out.data, (size_t)(at - out.data));
    hf_strbuf_addf(&with_key, "    keyfile: %s\n%s", key_path, at);
    assert_int_equal(hf_durable_file_write(conf_path, with_key.data, with_key.length, 0644), 0);
    int status = corosync_test(conf_path);
    struct stat about;
    assert_int_equal(stat(key_path, &about), 0);
    assert_int_equal(about.st_mode & 07777, 0400);
    assert_int_equal(hf_durable_file_remove(conf_path), 0);
    assert_int_equal(hf_durable_file_remove(conf_path), 0);
    assert_int_equal(hf_durable_file_remove(key_path), 0);
    assert_int_equal(rmdir(folder), 0);
    if (status == 127)
        skip_because("Corosync is not installed");
    assert_int_equal(status, 0);
}

static void writes_leave_nothing(void **state)
{
    (void)state;
    assert_int_equal(hf_durable_file_write("/nowhere/at/all", "x", 1, 0644), -ENOENT);
    char folder[] = "/tmp/hf-file-XXXXXX";
    char path[64];
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/sub", folder);
    assert_int_equal(mkdir(path, 0755), 0);
    assert_int_equal(hf_durable_file_write(path, "x", 1, 0644), -EISDIR);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(rmdir(folder), 0);
}

/* What the file says of token and consensus, added up. */
static void time_to_detect(void **state)
{
    struct hf_corosync_conf conf = good;
    (void)state;
    for (conf.token_ms = 100; conf.token_ms < 5000; conf.token_ms += 333) {
        conf.consensus_ms = conf.token_ms % 2 ? 150 : 0;
        unsigned token = 0;
        unsigned consensus = 0;
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        struct hf_error error;
        hf_strbuf_init(&out);
        assert_int_equal(hf_corosync_conf_render(&conf, &out, &error), 0);
        assert_int_equal(sscanf(strstr(out.data, "token:"), "token: %u", &token), 1);
        assert_int_equal(sscanf(strstr(out.data, "consensus:"), "consensus: %u", &consensus), 1);
        assert_int_equal(hf_corosync_detect_ms(conf.token_ms, conf.consensus_ms),
                         token + consensus);
    }
}

/* Never so much sooner that the margin of a node that stops by itself is used up. */
static void hurry_is_bounded(void **state)
{
    (void)state;
    assert_int_equal(hf_corosync_hurried_ms(HF_COROSYNC_TOKEN_MS, 0), 250);
    assert_int_equal(hf_corosync_hurried_ms(HF_COROSYNC_TOKEN_MS, 600), 0);
    assert_int_equal(hf_corosync_hurried_ms(1000, 0), 0);
    for (uint32_t token_ms = 126; token_ms <= 30000; token_ms++) {
        uint32_t hurried_ms = hf_corosync_hurried_ms(token_ms, 0);
        assert_in_range(hf_corosync_detect_ms(token_ms, 0) -
                            hf_corosync_detect_ms(token_ms, hurried_ms),
                        0, 350);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(renders_golden),          cmocka_unit_test(refuses),
        cmocka_unit_test(corosync_accepts),        cmocka_unit_test(writes_leave_nothing),
        cmocka_unit_test(time_to_detect),          cmocka_unit_test(renders_the_witness),
        cmocka_unit_test(reads_what_qdevice_says), cmocka_unit_test(hurry_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
