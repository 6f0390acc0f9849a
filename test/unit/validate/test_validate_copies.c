/* The checks of copies, from the files of a node that is made up to what is said; and that a family
 * fails no other for being one. */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "config/reserved_port.h"
#include "unit/config/test_copies_file.h"
#include "validate/facts_impl.h"
#include "validate/validate.h"

#define NODES 3u

static struct hf_spec spec;
static char root[64];
static json_t *facts[NODES], *status;

/* Below the root, with its folders. */
static const char *place(const char *path)
{
    static char full[512];
    snprintf(full, sizeof(full), "%s%s", root, path);
    for (char *slash = full; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        (void)mkdir(full, 0700);
    }
    return full;
}

static void put(const char *path, const char *text, mode_t mode)
{
    FILE *file = fopen(place(path), "we");
    assert_true(file && fputs(text, file) >= 0 && fchmod(fileno(file), mode) == 0 &&
                fclose(file) == 0);
}

/* As the kernel has a disk of iSCSI. */
static void disk(const char *name, const char *target)
{
    char path[256], to[256];
    snprintf(path, sizeof(path), "/sys/devices/%s/iscsi_session/session1/targetname", name);
    put(path, target, 0644);
    snprintf(path, sizeof(path), "/sys/devices/%s/target0/0:0:0:1/state", name);
    put(path, "running\n", 0644);
    snprintf(to, sizeof(to), "../../devices/%s/target0/0:0:0:1", name);
    snprintf(path, sizeof(path), "/sys/block/%s/device", name);
    (void)unlink(place(path));
    assert_int_equal(symlink(to, place(path)), 0);
}

/* Whoever runs this owns the files. */
static void read_facts(unsigned n)
{
    json_t *copies = hf_facts_copies(&(struct hf_facts_source){.root = root}, &spec, NULL);
    json_t *login = json_object_get(json_object_get(copies, "logins"), "/etc/a.copies");
    if (json_object_get(login, "uid"))
        json_object_set_new(login, "uid", json_integer(0));
    json_object_set_new(facts[n], "copies", copies);
}

static int begin(void **unused)
{
    (void)unused;
    snprintf(root, sizeof(root), "/tmp/holdfast-copies-XXXXXX");
    assert_non_null(mkdtemp(root));
    assert_int_equal(family_parse("", "", &spec), 0);
    disk("sda", "iqn.2026-01.org.example:one\n");
    disk("sdb", "iqn.2026-01.org.example:two\n");
    put("/etc/corosync/authkey", "the key of this cluster", 0400);
    put("/etc/a.copies", "copier\nsecret\n", 0600);
    for (unsigned n = 0; n < NODES; n++) {
        facts[n] = json_object();
        read_facts(n);
    }
    status = NULL;
    return 0;
}

static int remove_one(const char *path, const struct stat *found, int kind, struct FTW *at)
{
    (void)found, (void)kind, (void)at;
    return remove(path);
}

static int end(void **unused)
{
    (void)unused;
    for (unsigned n = 0; n < NODES; n++)
        json_decref(facts[n]);
    json_decref(status);
    return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

/* words: of one finding with that result. */
static void expect(const char *id, enum hf_result result, const char *node, const char *words)
{
    struct hf_validate_input input = {.spec = &spec, .configured = true, .status = status};
    struct hf_outcome outcome;
    size_t count = 0;
    const struct hf_check *check = hf_checks(&count);
    bool said = false;
    for (unsigned n = 0; n < NODES; n++)
        input.facts[n] = facts[n];
    while (strcmp(check->id, id) != 0)
        check++;
    assert_int_equal(hf_check_run(check, &input, &outcome), 0);
    for (size_t s = 0; s < outcome.n_seen; s++)
        said |= outcome.seen[s].result == result && strcmp(outcome.seen[s].node, node) == 0 &&
                strstr(outcome.seen[s].text, words);
    if (!said || outcome.result != result)
        fail_msg("%s is %s, and has no \"%s\": %s", id, hf_result_word(outcome.result), words,
                 outcome.seen[0].text);
    hf_outcome_release(&outcome);
}

static void one_array_is_told(void **unused)
{
    (void)unused;
    expect("storage.copy-apart", HF_RESULT_PASS, "", "different storage targets");
    disk("sdb", "iqn.2026-01.org.example:one\n");
    read_facts(2);
    expect("storage.copy-apart", HF_RESULT_WARNING, "", "iSCSI target iqn.2026-01.org.example:one");
    for (unsigned n = 0; n < NODES; n++)
        json_object_clear(facts[n]);
    expect("storage.copy-apart", HF_RESULT_NOT_RUN, "", "cannot identify the storage arrays");
}

static void a_node_that_cannot_watch_the_source_is_told(void **unused)
{
    (void)unused;
    expect("storage.copy-watches", HF_RESULT_PASS, "", "instance b");
    assert_int_equal(
        family_parse("    databases:", "    owners: {possible: [n1, n2]}\n    databases:", &spec),
        0);
    expect("storage.copy-watches", HF_RESULT_WARNING, "n3",
           "does not monitor the disks of its primary a");
}

static void the_login_is_closed_whole_and_alike(void **unused)
{
    static const struct {
        const char *text;
        mode_t mode;
        enum hf_result result;
        const char *words;
    } files[] = {{"copier\r\nsecret", 0400, HF_RESULT_PASS, "accessible only to root"},
                 {"copier\nsecret\n", 0640, HF_RESULT_FAIL, "mode 0640"},
                 {"secret\n", 0600, HF_RESULT_FAIL, "two lines"},
                 {"copier\nSecret\n", 0600, HF_RESULT_FAIL, "on other nodes"},
                 {NULL, 0, HF_RESULT_FAIL, "No such file"}};
    (void)unused;
    for (size_t k = 0; k < sizeof(files) / sizeof(files[0]); k++) {
        assert_int_equal(unlink(place("/etc/a.copies")), 0);
        if (files[k].text)
            put("/etc/a.copies", files[k].text, files[k].mode);
        read_facts(1);
        expect("engine.copy-login", files[k].result, "n2", files[k].words);
    }
}

static void a_family_shares_its_port_and_its_address(void **unused)
{
    (void)unused;
    assert_int_equal(family_parse("    address: 10.0.0.102\n", "", &spec), 0);
    expect("engine.port", HF_RESULT_PASS, "", "instance b has no conflict on port 5432");
    status = json_pack("{s:[{s:s, s:s, s:s, s:{s:s}}, {s:s, s:s, s:s}]}", "instances", "name", "a",
                       "owner", "n1", "phase", "online", "copy", "leader", "b", "name", "b",
                       "owner", "n2", "phase", "online");
    memset(&spec.instances[2], 0, sizeof(spec.instances[2]));
    for (unsigned n = 0; n < NODES; n++)
        json_object_set_new(facts[n], "virtual",
                            json_pack("[{s:s, s:b, s:b, s:[]}]", "address", "10.0.0.101", "here",
                                      n == 1, "answers", 1, "others"));
    expect("network.virtual-address", HF_RESULT_PASS, "n2", "active only on the owner");
}

static void the_shipping_folder_is_mounted_everywhere(void **unused)
{
    static const struct {
        const char *mounts, *fstab;
        bool link;
        enum hf_result result;
        const char *words;
    } nodes[] = {
        {"nas:/b /mnt/backup nfs\n", "nas:/b /mnt/backup/ nfs\n", false, HF_RESULT_PASS,
         "at /mnt/backup"},
        {"nas:/b /mnt/back nfs\n", "", false, HF_RESULT_FAIL, "root file system"},
        {"/dev/sdx /mnt ext4\n", "nas:/b /mnt/backup nfs\n", false, HF_RESULT_FAIL, "/etc/fstab"},
        {"nas:/b /nas nfs\n", "", true, HF_RESULT_PASS, "at /nas"}};
    char table[256];
    (void)unused;
    expect("storage.shipping", HF_RESULT_PASS, "", "no archive directory");
    assert_int_equal(
        family_parse("instances:", "shipping: {folder: /mnt/backup}\ninstances:", &spec), 0);
    put("/nas/b/file", "", 0600);
    for (size_t k = 0; k < sizeof(nodes) / sizeof(nodes[0]); k++) {
        snprintf(table, sizeof(table), "/dev/vda / ext4\n%s", nodes[k].mounts);
        put("/proc/self/mounts", table, 0600);
        put("/etc/fstab", nodes[k].fstab, 0600);
        if (nodes[k].link)
            assert_int_equal(symlink("../nas/b", place("/mnt/backup")), 0);
        for (unsigned n = 0; n < (k ? 1 : NODES); n++)
            json_object_set_new(facts[n], "shipping",
                                hf_facts_shipping(&(struct hf_facts_source){.root = root}, &spec));
        expect("storage.shipping", nodes[k].result, "n1", nodes[k].words);
    }
    assert_int_equal(
        family_parse(
            "instances:", "shipping: {folder: 's3://b/p', encryption_key: /k}\ninstances:", &spec),
        0);
    expect("storage.shipping", HF_RESULT_PASS, "", "object storage");
    for (unsigned n = 0; n < NODES; n++)
        json_object_set_new(facts[n], "repository", json_pack("{s:[s]}", "keys", "aaaaaaaa"));
    expect("storage.repository", HF_RESULT_PASS, "n1", "s3://b/p");
    json_object_set_new(facts[0], "repository", json_pack("{s:s}", "fault", "access denied"));
    expect("storage.repository", HF_RESULT_FAIL, "n1", "access denied");
    json_object_set_new(facts[0], "repository", json_pack("{s:[s]}", "keys", "bbbbbbbb"));
    expect("storage.repository", HF_RESULT_FAIL, "n1", "age1bbbbbbbb");
    for (unsigned n = 0; n < NODES; n++)
        json_object_set_new(facts[n], "repository", json_pack("{s:s}", "write_fault", ""));
    expect("storage.backup-write", HF_RESULT_PASS, "n1", "writable");
    json_object_set_new(facts[0], "repository", json_pack("{s:s}", "write_fault", "read-only"));
    expect("storage.backup-write", HF_RESULT_FAIL, "n1", "read-only");
}

static void mariadb_replicas_need_the_backup_port(void **unused)
{
    json_auto_t *opens = json_pack("[s, s]", "tcp/3306", "tcp/5432");
    (void)unused;
    for (unsigned n = 0; n < NODES; n++)
        json_object_set_new(facts[n], "firewall",
                            json_pack("{s:s, s:O}", "policy", "drop", "opens", opens));
    spec.instances[2].engine.type = HF_ENGINE_MARIADB; /* has no replica */
    expect("network.firewall-engine", HF_RESULT_PASS, "n1", "");
    spec.instances[0].engine.type = spec.instances[1].engine.type = HF_ENGINE_MARIADB;
    expect("network.firewall-engine", HF_RESULT_WARNING, "n1", "5413");
    json_array_append_new(opens, json_string("tcp/5413"));
    expect("network.firewall-engine", HF_RESULT_WARNING, "n1", "25306");
    json_array_append_new(opens, json_string("tcp/25306"));
    expect("network.firewall-engine", HF_RESULT_PASS, "n1", "");
    spec.instances[2].engine.port = 25306;
    expect("network.firewall-engine", HF_RESULT_WARNING, "n1", "25307");
    char settings[HF_SETTINGS_MAX] = "a = 1";
    hf_reserved_port_add(&spec, &spec.instances[0], settings);
    assert_string_equal(settings, "a = 1\nextra_port = 25307\n");
    strcpy(spec.instances[0].engine.settings, "extra_port = 0\n");
    expect("network.firewall-engine", HF_RESULT_PASS, "n1", "");
}

static void mysql_replicas_need_only_the_reserved_port(void **unused)
{
    json_auto_t *opens = json_pack("[s, s]", "tcp/3306", "tcp/5432");
    (void)unused;
    for (unsigned n = 0; n < NODES; n++)
        json_object_set_new(facts[n], "firewall",
                            json_pack("{s:s, s:O}", "policy", "drop", "opens", opens));
    spec.instances[0].engine.type = spec.instances[1].engine.type = HF_ENGINE_MYSQL;
    expect("network.firewall-engine", HF_RESULT_WARNING, "n1", "25306");
    json_array_append_new(opens, json_string("tcp/25306"));
    expect("network.firewall-engine", HF_RESULT_PASS, "n1", "");
}

static void both_units_of_mysql_conflict(void **unused)
{
    static const char *const units[] = {"mysql.service", "mysqld.service"};
    (void)unused;
    spec.instances[2].engine.type = HF_ENGINE_MYSQL;
    for (size_t k = 0; k < sizeof(units) / sizeof(units[0]); k++) {
        for (unsigned n = 0; n < NODES; n++)
            json_object_update_new(facts[n],
                                   json_pack("{s:[s], s:[]}", "units", units[k], "pg_clusters"));
        expect("system.engine-unit", HF_RESULT_FAIL, "n1", units[k]);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_array_is_told),
        TEST(a_node_that_cannot_watch_the_source_is_told),
        TEST(the_login_is_closed_whole_and_alike),
        TEST(the_shipping_folder_is_mounted_everywhere),
        TEST(a_family_shares_its_port_and_its_address),
        TEST(mariadb_replicas_need_the_backup_port),
        TEST(mysql_replicas_need_only_the_reserved_port),
        TEST(both_units_of_mysql_conflict),
    };
    return cmocka_run_group_tests_name("validate: copies", tests, NULL, NULL);
}
