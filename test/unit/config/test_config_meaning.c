/* A file as people type it means what it says: each piece in another spelling, and the same
 * specification. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"

#define PART "{device: /dev/disk/by-id/wwn-0x6001405a11ce0001-part"

static const char plain[] =
    "cluster: c\n"
    "networks: {public: {subnet: 10.0.0.0/24}}\n"
    "nodes: {n1: {public: 10.0.0.1, capacity: {cpu: 1500m, memory: 1536MiB}}, n2: {public: "
    "10.0.0.2}}\n"
    "fencing: [reservation, watchdog]\n"
    "instances:\n"
    "  a:\n"
    "    engine: {type: postgresql, data: /srv/a/data, settings: {shared_buffers: 2GB}}\n"
    "    disks: [{device: /dev/x, mount: /srv/a, options: \"noatime,nodiratime\"}]\n"
    "    after: [b]\n"
    "    owners: {preferred: [n1, n2]}\n"
    "    databases: [{name: two words}]\n"
    "    failback: never\n"
    "    start_timeout: 90s\n"
    "    start_first: true\n"
    "  b: {engine: {type: service, unit: b.service}}\n";

/* A piece of it, and how else people write that. */
static const struct {
    const char *piece, *other;
} spellings[] = {
    {"cluster", "\xef\xbb\xbf"
                "cluster"},
    {"\n", "\r\n"},
    {"1500m", "1.5"},
    {"1500m", "1.5 cores"},
    {"1536MiB", "1.5GiB"},
    {"1536MiB", "1536 mib"},
    {"90s", "1.5 min"},
    {"90s", "90 S"},
    {"start_first: true", "start_first: Yes"},
    {"start_first: true", "start_first: y"},
    {"start_first: true", "start_first: \"ON\""},
    {"[reservation, watchdog]", "[Reservation, WATCHDOG]"},
    {"failback: never", "failback: Never"},
    {"type: postgresql", "type: PostgreSQL"},
    {"[n1, n2]", "[N1, n2]"},
    {"noatime,nodiratime", "noatime, nodiratime"},
    {"after: [b]", "after: b"},
    {"mount: /srv/a,", "mount: /srv/a/,"},
    {"mount: /srv/a,", "mount: /srv//./a/.,"},
    {"data: /srv/a/data", "data: /srv/a/data/"},
};

static char *with(const char *piece, const char *other)
{
    struct hf_strbuf text;
    hf_strbuf_init(&text);
    const char *at = plain;
    unsigned count = 0;
    for (const char *found; (found = strstr(at, piece)) != NULL; at = found + strlen(piece)) {
        hf_strbuf_add_bytes(&text, at, (size_t)(found - at));
        hf_strbuf_add(&text, other);
        count++;
    }
    hf_strbuf_add(&text, at);
    assert_true(count > 0 && hf_strbuf_ok(&text));
    char *copy = strdup(text.data);
    hf_strbuf_release(&text);
    return copy;
}

/* As it is written back; a refusal fails the test. */
static char *meaning(const char *text)
{
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    struct hf_strbuf out;
    assert_non_null(spec);
    assert_non_null(errors);
    if (hf_config_parse("f.yaml", text, strlen(text), NULL, spec, errors) != 0)
        fail_msg("%s\n%s", errors->items[0].text, text);
    hf_strbuf_init(&out);
    assert_int_equal(hf_config_write(spec, &out), 0);
    char *copy = strdup(out.data);
    hf_strbuf_release(&out);
    free(errors);
    free(spec);
    return copy;
}

static void test_one_meaning(void **state)
{
    (void)state;
    char *wanted = meaning(plain);
    assert_non_null(strstr(wanted, "mount: /srv/a,"));
    for (size_t k = 0; k < sizeof(spellings) / sizeof(spellings[0]); k++) {
        char *text = with(spellings[k].piece, spellings[k].other);
        char *found = meaning(text);
        assert_string_equal(found, wanted);
        free(found);
        free(text);
    }
    free(wanted);
}

/* One value is a list of it, also where each has keys. */
static void test_one_of_a_list(void **state)
{
    static const char *const files[] = {
        "fencing: [watchdog]\ninstances: {a: {engine: {type: service, unit: a.service}, disks: "
        "[{device: /dev/x}], owners: {possible: [n1]}}}\n",
        "fencing: watchdog\ninstances: {a: {engine: {type: service, unit: a.service}, disks: "
        "{device: /dev/x}, owners: {possible: n1}}}\n"};
    char *found[2];
    (void)state;
    for (unsigned k = 0; k < 2; k++) {
        char text[600];
        (void)snprintf(text, sizeof(text),
                       "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                       "nodes: {n1: {public: 10.0.0.1}}\n%s",
                       files[k]);
        found[k] = meaning(text);
    }
    assert_non_null(strstr(found[0], "possible: [n1]"));
    assert_string_equal(found[0], found[1]);
    free(found[0]);
    free(found[1]);
}

/* An instance may have two parts of one disk; where nothing is reserved, two instances may. */
/* The whole disk may be the data, as where it was /var/lib/mysql before. */
static void test_data_at_its_mount_point(void **state)
{
    (void)state;
    free(meaning("cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                 "nodes: {n1: {public: 10.0.0.1}}\ninstances: {a: {engine: {type: mariadb, data: "
                 "/var/lib/mysql}, disks: [{device: /dev/x, mount: /var/lib/mysql}]}}\n"));
}

static void test_parts_of_a_disk(void **state)
{
    static const char *const files[] = {
        "instances: {a: {engine: {type: service, unit: a.service}, disks: [" PART "1}, " PART
        "2}]}}\n",
        "fencing: [watchdog]\ninstances: {a: {engine: {type: service, unit: a.service}, disks: "
        "[" PART "1}]}, b: {engine: {type: service, unit: b.service}, disks: [" PART "2}]}}\n"};
    (void)state;
    for (unsigned k = 0; k < 2; k++) {
        char text[600];
        (void)snprintf(text, sizeof(text),
                       "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\n"
                       "nodes: {n1: {public: 10.0.0.1}}\n%s",
                       files[k]);
        free(meaning(text));
    }
}

/* What is seen stays; in quotes it is meant. */
static void test_blanks_inside_stay(void **state)
{
    (void)state;
    char *text = with("two words", "two\xc2\xa0words");
    char *found = meaning(text);
    assert_non_null(strstr(found, "two\xc2\xa0words"));
    free(found);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_meaning),
        cmocka_unit_test(test_one_of_a_list),
        cmocka_unit_test(test_data_at_its_mount_point),
        cmocka_unit_test(test_parts_of_a_disk),
        cmocka_unit_test(test_blanks_inside_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
