/* Planted secrets disappear from a report, and ordinary messages stay. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "cli/diagnose/redact.h"

#define SET(field, text) (void)snprintf(field, sizeof(field), "%s", text)

static const char *redacted(json_t *known, const char *text)
{
    static char result[1024];
    json_auto_t *string = json_string(text);
    hf_redact_json(known, "", string);
    SET(result, json_string_value(string));
    return result;
}

static void secrets_are_recognized_by_context(void **state)
{
    static const char *const texts[] = {
        "host=a password=s3same user=b",
        "PGPASSWORD='a s3same' psql",
        "Server=a;Pwd = s3same;",
        "{\"api_key\": \"s3same\"}",
        "ALTER ROLE a PASSWORD 's3same'",
        "alter role a password E's3same'",
        "PASSWORD $x$s3same$x$",
        "CREATE ROLE a PASSWORD\n\t's3same'",
        "CREATE USER a IDENTIFIED BY 's3same'",
        "IDENTIFIED BY\n 's3same'",
        "= PASSWORD('s3same')",
        "SET PASSWORD FOR a = 's3same'",
        "parameter \"a.secret\" changed to \"s3same\"",
        "postgresql://a:s3same@host/db",
        "s3://a:b/s3same@host",
        "https://s3same@host/",
        "https://host/hooks/s3same",
        "https://host?sig=s3same",
        "Authorization: Basic s3same",
        "bearer s3same",
        "push --password s3same",
        "mysql -uroot -ps3same",
        "mysqlbinlog -R -ps3same",
        "[Note] [MY-010454] [Server] A temporary password is generated for root@localhost: s3same",
        "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 's3same'",
        "CREATE USER a IDENTIFIED WITH caching_sha2_password AS 's3same'",
        "curl -u a:s3same",
        "token=123s3same",
        "AWS_SECRET_ACCESS_KEY=s3same",
        "pgbackrest --repo1-cipher-pass=s3same",
        "-----BEGIN EC PRIVATE KEY-----\ns3same\n-----END EC PRIVATE KEY-----",
    };
    (void)state;
    for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++)
        if (strstr(redacted(NULL, texts[k]), "s3same"))
            fail_msg("not hidden: %s", texts[k]);
    assert_string_equal(redacted(NULL, "a password=b\nnext\n"), "a password=(hidden)\nnext\n");
}

static void ordinary_text_stays(void **state)
{
    static const char text[] = "FATAL:  password authentication failed for user \"app\"\n"
                               "  token: 1500ms\npassword_encryption = scram-sha-256\n\n"
                               "a join token was created\npostgresql://app@db1:5432/orders";
    (void)state;
    assert_string_equal(redacted(NULL, text), text);
}

static void plant_file(char path[HF_PATH_MAX], const char *text)
{
    int fd = memfd_create("secret", 0);
    assert_true(dprintf(fd, "%s", text) > 0);
    (void)snprintf(path, HF_PATH_MAX, "/proc/self/fd/%d", fd);
}

static void configured_secrets_need_no_context(void **state)
{
    static struct hf_spec spec;
    json_auto_t *known = json_object();
    (void)state;
    spec.cluster.agent_count = spec.cluster.pooler_count = 1;
    SET(spec.instances[0].name, "orders");
    SET(spec.instances[0].engine.settings,
        "a.secret = 'one two'\nlink = host=db password=three port=1\n");
    SET(spec.cluster.alerts.webhook, "https://a:four@host/hooks/fivefivefive?x=1");
    SET(spec.cluster.alerts.header, "Key: Basic sixsix");
    SET(spec.cluster.shipping.archive, "push --token seven %p");
    plant_file(spec.cluster.agents[0].options_file, "username = admin\r\npassword = eight\r\n");
    plant_file(spec.cluster.poolers[0].passfile, "*:*:*:admin:nine\n");
    plant_file(spec.instances[0].copies.credentials, "admin\nnineteen\n");
    hf_redact_learn(known, &spec);
    assert_string_equal(
        redacted(known, "admin one twothreefourfivefivefivesixsixseveneightninenineteen hooks"),
        "admin (hidden) hooks");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(secrets_are_recognized_by_context),
        cmocka_unit_test(ordinary_text_stays),
        cmocka_unit_test(configured_secrets_need_no_context),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
