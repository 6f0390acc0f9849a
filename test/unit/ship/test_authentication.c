/* The parts of the authentication of backups that test/backup/test_authentication.py cannot reach.
 */
#include <fcntl.h>
#include <pwd.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/child.h"
#include "base/cut.h"
#include "base/file.h"
#include "core/format.h"
#include "core/replication/site.h"
#include "daemon/words/orders.h"
#include "driver/engines/postgresql/copy_fetch.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/process/process.h"
#include "driver/ship/stream.h"
#include "ship/jobs.h"
#include "unit/skip.h"

static struct hf_ship_path root;

static int make_root(void **state)
{
    (void)state;
    root = hf_ship_path("/dev/shm/holdfast-auth.XXXXXX"); /* a repository must be mounted */
    return !mkdtemp(root.text) || mkdir(hf_ship_path("%s/prod", root.text).text, 0700) < 0;
}

static int remove_root(void **state)
{
    (void)state;
    return hf_ship_remove(root.text);
}

static void load(const char *folder)
{
    struct hf_ship_path key = hf_ship_path("%s/key", root.text);
    const struct hf_child_spec spec = {.argv = HF_ARGV("age-keygen", "-o", key.text),
                                       .environment = HF_SHIP_ENVIRONMENT,
                                       .err = HF_CHILD_NULL};
    if (stat(key.text, &(struct stat){0}) < 0 && hf_child_run(&spec, HF_CHILD_FOREVER, NULL) != 0)
        skip_because("needs age");
    json_auto_t *order = json_pack("{s:s, s:s}", "folder", folder, "key", key.text);
    hf_access_load(order);
}

static void a_saved_file_is_bound_to_its_name_and_contents(void **state)
{
    struct hf_ship_path path = hf_ship_path("%s/prod/cluster.yaml.age", root.text);
    const char *name = "prod/cluster.yaml.age";
    (void)state;
    load(root.text);
    assert_int_equal(hf_auth_check_tag(path.text, name, "a", 1, NULL), -ENODATA);
    assert_int_equal(hf_auth_write_tag(path.text, "a", 1, HF_TAG_ONLY, NULL), 0);
    load(hf_ship_path("%s/prod", root.text).text); /* as an administrator may name it */
    assert_int_equal(hf_auth_check_tag(path.text, name, "a", 1, NULL), 0);
    assert_int_equal(hf_auth_check_tag(path.text, name, "b", 1, NULL), -EBADMSG);
    assert_int_equal(hf_auth_check_tag(path.text, "test/cluster.yaml.age", "a", 1, NULL), -EBADMSG);
}

/* The primary would otherwise put its own tag on a list that someone else has written. */
static void the_part_list_of_a_replica_needs_a_tag(void **state)
{
    struct hf_ship ship = {0};
    struct hf_ship_path directory = hf_ship_path("%s/prod", root.text);
    json_auto_t *parts = json_pack("{s:{}}", "streams");
    json_auto_t *manifest = json_object();
    (void)state;
    load(root.text);
    assert_int_equal(hf_repo_write(parts, directory.text, "parts.json", true, NULL), 0);
    assert_true(hf_base_import_parts(&ship, directory.text, manifest) < 0);
    assert_int_equal(hf_auth_write(parts, directory.text, "parts.json", true, NULL), 0);
    assert_int_equal(hf_base_import_parts(&ship, directory.text, manifest), 0);
    assert_true(json_equal(manifest, parts));
}

static void a_directory_is_sealed_only_after_both_sites_are_upgraded(void **state)
{
    static const struct {
        const char *site;
        uint64_t partner;
        uint16_t format;
        bool seals;
    } cases[] = {{"", 0, HF_FORMAT_FOURTH, false},
                 {"", 0, HF_FORMAT_FIFTH, true},
                 {"192.0.2.7", 0, HF_FORMAT_FIFTH, false},
                 {"192.0.2.7", HF_SITE_ANONYMOUS, HF_FORMAT_FIFTH, false},
                 {"192.0.2.7", 77, HF_FORMAT_FIFTH, true}};
    static struct hf_state cluster;
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        json_auto_t *order = json_object();
        cluster.format = cases[n].format;
        cluster.instances[0].copy.site_partner = cases[n].partner;
        memcpy(cluster.spec.instances[0].copies.site, cases[n].site, strlen(cases[n].site) + 1);
        hf_order_add_writer(&cluster, 0, order);
        assert_int_equal(hf_json_bool(order, "authenticated"), cases[n].seals);
    }
}

/* No seal is in the repository, as after someone has deleted it. */
static void a_replica_fetches_a_segment_without_a_tag_only_beside_older_nodes(void **state)
{
    static const struct {
        const char *key;
        bool authenticated;
        int result;
    } cases[] = {
        {"key", true, -ENOENT}, {"missing", true, -ENOENT}, {"key", false, 0}, {"", true, 0}};
    static struct hf_driver_request request;
    const struct hf_segment_header header = {.system = 7, .segment_bytes = 1U << 20};
    struct hf_fetch fetch = {.request = &request,
                             .state = hf_fetch_state_new(-1),
                             .segment_bytes = header.segment_bytes,
                             .timeline = 1,
                             .system = header.system,
                             .archive = hf_ship_path("%s/prod/a", root.text)};
    (void)state;
    if (geteuid() == 0 && /* root would leave a scratch directory in /run */
        (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
         mount("tmpfs", "/run", "tmpfs", 0, NULL) < 0))
        skip_because("needs a mount namespace");
    load(root.text);
    for (const char *const *name =
             HF_ARGV("prod/a", "prod/a/log", "pg_wal", "pg_wal/archive_status");
         *name; name++)
        assert_int_equal(mkdir(hf_ship_path("%s/%s", root.text, *name).text, 0700), 0);
    int fd = creat(
        hf_ship_path("%s/log/%s", fetch.archive.text, hf_fetch_name(&fetch, 0).text).text, 0600);
    assert_int_equal(write(fd, &header, sizeof(header)), sizeof(header));
    assert_int_equal(ftruncate(fd, header.segment_bytes), 0);
    hf_ship_close(&fd);
    hf_cut(request.engine.user, sizeof(request.engine.user), "%s", getpwuid(geteuid())->pw_name);
    hf_cut(request.engine.data, sizeof(request.engine.data), "%s", root.text);
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        hf_cut(request.engine.backups, sizeof(request.engine.backups),
               "{\"folder\": \"%s\", \"key\": \"%s\", \"authenticated\": %s}", root.text,
               cases[n].key[0] ? hf_ship_path("%s/%s", root.text, cases[n].key).text : "",
               cases[n].authenticated ? "true" : "false");
        fetch.state->next = 0;
        assert_int_equal(hf_fetch_from_archive(&fetch, header.segment_bytes), cases[n].result);
        assert_int_equal(fetch.state->next, cases[n].result ? 0 : header.segment_bytes);
    }
    hf_fetch_state_free(fetch.state);
}

/* Waits until age runs, and then ends the stream with the result of opening its key. */
static ssize_t open_key_of_age(void *user, void *data, size_t size)
{
    char pid[32] = "";
    char name[32] = "";
    (void)data, (void)size;
    (void)hf_file_text("/proc/thread-self/children", pid, sizeof(pid));
    pid[strcspn(pid, " ")] = '\0';
    while (hf_file_text(hf_ship_path("/proc/%s/comm", pid).text, name, sizeof(name)) > 0 &&
           strcmp(name, "age\n") != 0)
        (void)sched_yield();
    *(int *)user =
        open(hf_ship_path("/proc/%s/fd/3", pid).text, O_RDONLY | O_CLOEXEC) < 0 ? errno : 0;
    return 0;
}

static int decrypt_as_user(void *user, int fd)
{
    struct hf_error error;
    int result = ECHILD;
    const struct hf_stream stream = {.read = open_key_of_age,
                                     .source = &result,
                                     .write = hf_stream_write_fd,
                                     .target = &fd,
                                     .encrypted = true};
    if (hf_ship_become(&(struct hf_ship){.user = ((struct hf_process_user *)user)->name}) == 0)
        (void)hf_stream_decode(&stream, &error);
    _exit(result); /* the leak checker cannot inspect this process either */
}

static void the_database_user_cannot_read_the_key_from_age(void **state)
{
    struct hf_process_user user;
    (void)state;
    if (geteuid() != 0 || hf_process_find_user("daemon", &user) < 0 ||
        access("/proc/thread-self/children", R_OK) < 0)
        skip_because("needs root, the user daemon, and the list of a process's children");
    load(root.text);
    const struct hf_child_spec spec = {
        .run = decrypt_as_user, .user = &user, .flags = HF_CHILD_NO_SIGPIPE};
    assert_int_equal(hf_child_run(&spec, HF_CHILD_FOREVER, NULL), EACCES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_saved_file_is_bound_to_its_name_and_contents),
        cmocka_unit_test(the_part_list_of_a_replica_needs_a_tag),
        cmocka_unit_test(a_directory_is_sealed_only_after_both_sites_are_upgraded),
        cmocka_unit_test(a_replica_fetches_a_segment_without_a_tag_only_beside_older_nodes),
        cmocka_unit_test(the_database_user_cannot_read_the_key_from_age),
    };
    return cmocka_run_group_tests(tests, make_root, remove_root);
}
