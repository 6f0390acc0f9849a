/* The file of roles as people write it; which files are root's alone; which settings are secrets.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/roots.h"
#include "base/secret.h"
#include "daemon/control/roles.h"
#include "unit/skip.h"

#define NOBODY 65534

static const char *told(const struct hf_roles *roles)
{
    static char text[1024];
    size_t used = 0;
    text[0] = '\0';
    for (unsigned g = 0; g < roles->count; g++)
        used += snprintf(text + used, sizeof(text) - used, "%s%s=%c", g ? "|" : "",
                         roles->given[g].group, hf_role_word(roles->given[g].role)[0]);
    return text;
}

static void one_meaning_is_read(void **unused)
{
    static const char *const rows[][2] = {
        {"", "holdfast=a"},
        {"view: a, b\noperate: c\nadminister: d", "a=v|b=v|c=o|d=a|holdfast=a"},
        {"---\r\n# who\r\n\r\n  VIEW = %a ,@b,  # these\r\n", "a=v|b=v|holdfast=a"},
        {"operate: [a, 'on call']\nview:\n  - b\n  - \"domain users\"",
         "a=o|on call=o|b=v|domain users=v|holdfast=a"},
        {"view: EXAMPLE\\staff, dba@example.net", "EXAMPLE\\staff=v|dba@example.net=v|holdfast=a"},
        {"operate: holdfast", "holdfast=o"},
    };
    struct hf_roles roles;
    (void)unused;
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
        hf_roles_parse(rows[r][0], "roles", "holdfast", &roles);
        assert_string_equal(told(&roles), rows[r][1]);
        assert_string_equal(roles.fault.text, "");
    }
}

static void a_line_with_a_fault_gives_nothing(void **unused)
{
    static const char *const rows[][2] = {
        {"view: a\nadminister: b, domain users", "roles:2: separate groups with commas"},
        {"admin: b\nview: a", "roles:1: expected a role"},
        {"view: a\nadministrators:\n - b", "roles:2: expected a role"},
        {"view: a\nb: operate", "roles:2: expected a role"},
        {"view: a\noperate: b; c", "roles:2: separate groups with commas"},
        {"view: a\noperate", "roles:2: expected a role"},
    };
    struct hf_roles roles;
    char many[1024] = "view: a\noperate: g";
    (void)unused;
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
        hf_roles_parse(rows[r][0], "roles", "holdfast", &roles);
        assert_string_equal(told(&roles), "a=v");
        assert_non_null(strstr(roles.fault.text, rows[r][1]));
    }
    for (unsigned g = 0; g < HF_ROLES_GROUPS_MAX; g++)
        memcpy(many + strlen(many), ",g", 3);
    hf_roles_parse(many, "roles", "holdfast", &roles);
    assert_string_equal(told(&roles), "a=v");
    assert_non_null(strstr(roles.fault.text, "at most 64"));
}

static void a_fault_raises_nobody_and_all_are_told(void **unused)
{
    struct hf_roles roles;
    char many[2048] = "";
    (void)unused;
    hf_roles_parse("viewer: holdfast\noperate: a\nview: holdfast b", "roles", "holdfast", &roles);
    assert_string_equal(told(&roles), "a=o");
    assert_true(strstr(roles.fault.text, "roles:1: ") && strstr(roles.fault.text, "roles:3: "));
    hf_roles_parse("view: holdfast\nx", "roles", "holdfast", &roles);
    assert_string_equal(told(&roles), "holdfast=v");
    for (unsigned line = 0; line < 500; line++)
        memcpy(many + strlen(many), "x\n", 3);
    hf_roles_parse(many, "roles", "holdfast", &roles);
    assert_non_null(strstr(roles.fault.text, "also line 20; "));
    assert_non_null(strstr(roles.fault.text, "and more; invalid lines are ignored"));
    assert_non_null(strstr(roles.fault.text, "holdfast loses its default role"));
}

static uint64_t sum_of(const char *text)
{
    struct hf_roles roles;
    hf_roles_parse(text, "roles", "holdfast", &roles);
    return hf_roles_sum(&roles);
}

static void files_that_give_the_same_have_one_sum(void **unused)
{
    uint64_t sum = sum_of("view: a, b\noperate: c");
    (void)unused;
    assert_int_equal(sum, sum_of("operate: c # x\nview: b, a, a, c\nadminister: holdfast"));
    assert_int_not_equal(sum, sum_of("view: a, c\noperate: b"));
    assert_int_not_equal(sum, sum_of("view: a\noperate: c"));
}

static void put(const char *path, const void *bytes, size_t length)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, length, file), length);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0644), 0);
}

static void expect_roles(const char *path, const char *given, const char *fault)
{
    struct hf_roles roles;
    hf_roles_read(path, "holdfast", &roles);
    assert_string_equal(told(&roles), given);
    if (!strstr(roles.fault.text, fault) || !fault[0] != !roles.fault.text[0])
        fail_msg("\"%s\" is wanted: %s", fault, roles.fault.text);
}

static void only_roots_file_counts(void **unused)
{
    static const char wide[] = "\xff\xfev\0i\0e\0w\0:\0a\0", marked[] = "\xef\xbb\xbfview: a\n";
    char folder[] = "/tmp/hf_roles.XXXXXX", path[64], link[64], below[80];
    struct hf_error error;
    (void)unused;
    if (geteuid() != 0)
        skip_because("needs root");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/roles", folder);
    (void)snprintf(link, sizeof(link), "%s/link", folder);
    expect_roles(path, "holdfast=a", "");
    put(path, wide, sizeof(wide) - 1);
    expect_roles(path, "a=v|holdfast=a", "");
    uint64_t stamp = hf_roles_stamp(path);
    put(path, marked, sizeof(marked) - 1);
    assert_int_not_equal(stamp, hf_roles_stamp(path));
    assert_int_equal(symlink("nowhere", link), 0);
    assert_int_equal(hf_roots_alone(link, &error), -ENOENT);
    expect_roles(link, "", "link is a broken symbolic link");
    (void)snprintf(below, sizeof(below), "%s/roles", link);
    expect_roles(below, "", "link is a broken symbolic link");
    assert_true(unlink(link) == 0 && symlink("./roles", link) == 0);
    expect_roles(link, "a=v|holdfast=a", "");
    assert_int_equal(chmod(path, 0646), 0);
    expect_roles(link, "", "users other than root can write");
    assert_true(chmod(path, 0664) == 0 && chown(path, 0, NOBODY) == 0);
    expect_roles(path, "", "users other than root can write");
    assert_true(chmod(path, 0644) == 0 && lchown(link, NOBODY, 0) == 0);
    expect_roles(link, "", "chown -h root");
    assert_int_equal(chown(folder, NOBODY, 0), 0);
    expect_roles(path, "", "is not owned by root");
    assert_true(chmod(folder, 0777) == 0 && chmod(path, 0666) == 0);
    assert_int_equal(hf_roots_alone(path, &error), -EPERM);
    assert_non_null(strstr(error.text, "(chown root); users other than root can write"));
    assert_non_null(strstr(error.text, "/roles (chmod go-w)"));
    assert_int_equal(chmod(folder, 0700), 0);
    assert_true(chown(folder, 0, 0) == 0 && unlink(link) == 0 && symlink("link", link) == 0);
    assert_int_equal(hf_roots_alone(link, &error), -ELOOP);
    assert_true(unlink(link) == 0 && unlink(path) == 0 && rmdir(folder) == 0);
}

static void secrets_are_known_by_name_or_value(void **unused)
{
    static const char *const secrets[][2] = {
        {"report-password", "x"},
        {"S3_SECRET_KEY", "x"},
        {"wsrep_sst_auth", "a:b"},
        {"file_key_management_filekey", "x"},
        {"ssl_passphrase_command", "echo x"},
        {"test_passwd", "x"},
        {"pwd", "x"},
        {"ext.pass", "x"},
        {"bind-pw", "x"},
        {"odbc", "Server=a;Uid=b;Pwd=c"},
        {"json", "{\"password\": \"x\"}"},
        {"archive_command", "push --password x %p"},
        {"archive_command", "push --secret-key=x %p"},
        {"archive_command", "curl -u a:b -T %p"},
        {"archive_command", "curl -H 'Authorization: Bearer x'"},
        {"archive_command", "sshpass -p x scp %p a:"},
        {"archive_command", "copy file:///a https://a:b@c/"},
        {"primary_conninfo", "host=a password = b"},
        {"archive_command", "PGPASSWORD=x push %p"},
        {"archive_command", "curl -T %p https://a:b@example.net/"}};
    static const char *const others[][2] = {
        {"password_encryption", "scram-sha-256"},
        {"ssl_key_file", "/k"},
        {"bypass", "on"},
        {"archive_command", "push --no-password a --password-file /p -u b c:/d"},
        {"key_buffer_size", "8M"},
        {"primary_conninfo", "host=a passfile=/p"},
        {"archive_command", "push https://a@b:1/"},
        {"report_password", ""},
        {"max_password_errors", "3"}};
    char lines[64] = "a = 1\nx_pass = 'b c'\nd = 2\ntoken = e\n", tight[20] = "token = e\nd = 2\n";
    (void)unused;
    for (size_t s = 0; s < sizeof(secrets) / sizeof(secrets[0]); s++)
        assert_true(hf_is_secret(secrets[s][0], secrets[s][1]));
    for (size_t s = 0; s < sizeof(others) / sizeof(others[0]); s++)
        assert_false(hf_is_secret(others[s][0], others[s][1]));
    hf_secrets_hide(lines, sizeof(lines));
    assert_string_equal(lines, "a = 1\nx_pass = (hidden)\nd = 2\ntoken = (hidden)\n");
    hf_secrets_hide(tight, sizeof(tight));
    assert_string_equal(tight, "d = 2\n");
    assert_true(hf_secrets_in(lines));
    hf_secrets_without(lines);
    assert_string_equal(lines, "a = 1\nd = 2\n");
    assert_false(hf_secrets_in(lines));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_meaning_is_read),
        cmocka_unit_test(a_line_with_a_fault_gives_nothing),
        cmocka_unit_test(a_fault_raises_nobody_and_all_are_told),
        cmocka_unit_test(files_that_give_the_same_have_one_sum),
        cmocka_unit_test(only_roots_file_counts),
        cmocka_unit_test(secrets_are_known_by_name_or_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
