/* A program that does not answer in time must not make a check state a wrong fact. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "unit/config/test_replicated_file.h"
#include "validate/facts_impl.h"
#include "validate/validate.h"

static struct hf_spec spec;
static char root[] = "/tmp/holdfast-timeouts-XXXXXX";

struct answer {
    const char *argument; /* selects the commands that get this status */
    int status;
};

static int run(void *user, const char *const argv[], struct hf_strbuf *out)
{
    static const char *const outputs[][2] = {
        {"ip6tables-nft-save", "*filter\n:INPUT ACCEPT [0:0]\nCOMMIT\n"},
        {"ip", "[{\"ifname\":\"eth0\",\"flags\":[\"UP\"],\"mtu\":1500,\"addr_info\":"
               "[{\"local\":\"10.0.0.1\",\"prefixlen\":24,\"scope\":\"global\"}]}]"},
        {"ping", "5 packets transmitted, 5 received, 0% packet loss\n"}};
    const struct answer *answer = user;
    for (size_t k = 0; argv[k]; k++)
        if (strcmp(argv[k], answer->argument) == 0)
            return answer->status;
    for (size_t k = 0; argv[0] && k < sizeof(outputs) / sizeof(outputs[0]); k++)
        if (strcmp(argv[0], outputs[k][0]) == 0) {
            hf_strbuf_add(out, outputs[k][1]);
            return 0;
        }
    return -ENOENT;
}

static int in_root(const char *script)
{
    const struct hf_facts_source source = {.root = ""};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    return hf_facts_run(&source, HF_ARGV("sh", "-ec", script, root), &out);
}

static int set_up(void **unused)
{
    (void)unused;
    replicated_parse(&spec);
    (void)snprintf(spec.cluster.witness_host, sizeof(spec.cluster.witness_host), "witness");
    if (!mkdtemp(root))
        return -1;
    return in_root("cd \"$0\"; mkdir -p etc/holdfast usr/sbin;"
                   "echo name: db1 >etc/holdfast/node;"
                   "echo root:x:0:0::/:/bin/sh >etc/passwd;"
                   "echo passwd: files ldap >etc/nsswitch.conf;"
                   "install /dev/null usr/sbin/corosync-qdevice");
}

static int tear_down(void **unused)
{
    (void)unused;
    return in_root("rm -r -- \"$0\"");
}

static json_t *facts_with(const char *argument, int status)
{
    struct answer answer = {argument, status};
    const struct hf_facts_source source = {.root = root, .run = run, .user = &answer};
    return hf_facts_collect(&source, &spec);
}

/* Takes ownership of facts. */
static enum hf_result judge(const char *id, json_t *facts)
{
    struct hf_validate_input input = {
        .spec = &spec, .configured = true, .facts = {facts, facts, facts}};
    struct hf_outcome outcome;
    size_t count = 0;
    assert_non_null(facts);
    const struct hf_check *check = hf_checks(&count);
    while (strcmp(check->id, id) != 0)
        check++;
    assert_int_equal(hf_check_run(check, &input, &outcome), 0);
    enum hf_result result = outcome.result;
    hf_outcome_release(&outcome);
    json_decref(facts);
    return result;
}

static enum hf_result result_of(const char *id, const char *argument, int status)
{
    return judge(id, facts_with(argument, status));
}

static void certutil_times_out(void **unused)
{
    const char *id = "quorum.witness-certificate";
    (void)unused;
    assert_int_equal(result_of(id, "certutil", 0), HF_RESULT_PASS);
    assert_int_equal(result_of(id, "certutil", 255), HF_RESULT_FAIL);
    assert_int_equal(result_of(id, "certutil", -ENOENT), HF_RESULT_FAIL);
    assert_int_equal(result_of(id, "certutil", -ETIMEDOUT), HF_RESULT_NOT_RUN);
}

/* `apply` must still refuse, because the server could not look up its user either. */
static void directory_service_times_out(void **unused)
{
    (void)unused;
    assert_int_equal(result_of("identity.engine-user", "getent", 2), HF_RESULT_FAIL);
    assert_int_equal(result_of("identity.engine-user", "getent", -ETIMEDOUT), HF_RESULT_FAIL);
}

static void iptables_times_out(void **unused)
{
    (void)unused;
    assert_int_equal(result_of("network.firewall-corosync", "iptables-nft-save", 0),
                     HF_RESULT_PASS);
    assert_int_equal(result_of("network.firewall-corosync", "iptables-nft-save", -ETIMEDOUT),
                     HF_RESULT_NOT_RUN);
}

static void ip_times_out(void **unused)
{
    (void)unused;
    assert_int_equal(result_of("network.virtual-address", "ip", -ETIMEDOUT), HF_RESULT_NOT_RUN);
    json_auto_t *facts = facts_with("ip", -ETIMEDOUT);
    assert_null(json_object_get(facts, "peers"));
}

static void ping_times_out(void **unused)
{
    const char *id = "network.virtual-network";
    (void)unused;
    assert_int_equal(result_of(id, "none", 0), HF_RESULT_PASS);
    assert_int_equal(result_of(id, "ping", -ETIMEDOUT), HF_RESULT_NOT_RUN);
    assert_int_equal(result_of(id, "-t", -ETIMEDOUT),
                     HF_RESULT_NOT_RUN); /* the search for routers */
}

static enum hf_result data_version(const char *server, int major)
{
    return judge("engine.data-version",
                 json_pack("{s:{s:s}, s:{s:[{s:i, s:s?}]}}", "data", "orders", "11.4.2", "engines",
                           "mariadb", "major", major, "version", server));
}

static void server_version_times_out(void **unused)
{
    (void)unused;
    spec.instances[0].engine.type = HF_ENGINE_MARIADB;
    assert_int_equal(data_version("11.4.2", 11), HF_RESULT_PASS);
    assert_int_equal(data_version(NULL, 0), HF_RESULT_NOT_RUN);
    spec.instances[0].engine.version = 11;
    assert_int_equal(data_version("11.2.1", 11), HF_RESULT_FAIL);
    assert_int_equal(data_version(NULL, 0), HF_RESULT_NOT_RUN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(certutil_times_out), cmocka_unit_test(directory_service_times_out),
        cmocka_unit_test(iptables_times_out), cmocka_unit_test(ip_times_out),
        cmocka_unit_test(ping_times_out),     cmocka_unit_test(server_version_times_out)};
    return cmocka_run_group_tests_name("validate_timeouts", tests, set_up, tear_down);
}
