/* The parts of the backup repository that need no server: ownership, credentials, names, streams.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "driver/ship/archive.h"
#include "driver/ship/stream.h"

#define RENEWED_MS 1000000000
#define LEASE_MS 15000

static void only_a_claim_without_a_renewal_takes_over(void **state)
{
    (void)state;
    json_auto_t *owner = json_pack("{s:s, s:i, s:i}", "cluster_id", "1", "renewed_ms", RENEWED_MS,
                                   "lease_ms", LEASE_MS);
    json_auto_t *claim = json_pack("{s:s, s:i, s:i}", "cluster_id", "2", "seen_ms", RENEWED_MS,
                                   "time_ms", RENEWED_MS + 1000);
    assert_int_equal(hf_owner_judge(NULL, NULL, "2", RENEWED_MS), 0);
    assert_int_equal(hf_owner_judge(owner, claim, "1", RENEWED_MS), 0);
    assert_int_equal(hf_owner_judge(owner, NULL, HF_OWNER_SITES, RENEWED_MS), 0);
    assert_int_equal(hf_owner_judge(owner, NULL, "2", UINT32_MAX), -EPERM);
    assert_int_equal(hf_owner_judge(owner, claim, "3", UINT32_MAX), -EPERM);
    assert_int_equal(hf_owner_judge(owner, claim, "2", RENEWED_MS + LEASE_MS), -EAGAIN);
    assert_int_equal(hf_owner_judge(owner, claim, "2", RENEWED_MS + 1000 + LEASE_MS), 0);
    hf_ship_set_number(owner, "renewed_ms", RENEWED_MS + 2000);
    assert_int_equal(hf_owner_judge(owner, claim, "2", UINT32_MAX), -EPERM);
}

static void credentials_are_read_as_people_write_them(void **state)
{
    static const char *const same[] = {
        "[default]\naws_access_key_id = id # ours\naws_secret_access_key = a/b+c=\nregion = r\n",
        "# comment\r\n[backup]\r\nAWS_Access_Key_Id=id "
        "\r\naws_secret_access_key:\ta/b+c=\r\nregion=r",
        "export AWS_ACCESS_KEY_ID=\"id\"\nexport "
        "AWS_SECRET_ACCESS_KEY='a/b+c='\nAWS_DEFAULT_REGION=r",
        "[x]\naccess_key_id=no\n[default]\naccess_key_id=id\nsecret_access_key=a/b+c=\nregion=r"};
    static const char *const refused[][2] = {
        {"id:hunter2", "must set aws_access_key_id"},
        {"[a]\naccess_key_id=hunter2\n[b]\naccess_key_id=hunter2", "several profiles"}};
    struct hf_strbuf HF_STRBUF_CLEANUP config;
    struct hf_error error;
    (void)state;
    hf_strbuf_init(&config);
    for (size_t n = 0; n < sizeof(same) / sizeof(same[0]); n++) {
        hf_strbuf_clear(&config);
        assert_int_equal(hf_access_s3_config("http://s3", same[n], &config, &error), 0);
        assert_non_null(strstr(config.data,
                               "env_auth = false\naccess_key_id = id\n"
                               "secret_access_key = a/b+c=\nsession_token = \nregion = r\n"));
    }
    for (size_t n = 0; n < sizeof(refused) / sizeof(refused[0]); n++) {
        assert_int_equal(hf_access_s3_config("", refused[n][0], &config, &error), -EINVAL);
        assert_non_null(strstr(error.text, refused[n][1]));
        assert_null(strstr(error.text, "hunter2"));
    }
}

static void only_complete_names_are_encoded_files(void **state)
{
    static const char *const plain[] = {"1.000003",
                                        "1.000003.zst",
                                        "a-b.zst.age",
                                        "-----.zst",
                                        "1.3-5-0123456789abcdef-7-0123456789abcdef-c.zst.age",
                                        "1.3-5-0123456789abcdef-7-0123456789abcdef-c.zst.bak"};
    struct hf_stored stored;
    (void)state;
    for (size_t n = 0; n < sizeof(plain) / sizeof(plain[0]); n++)
        assert_false(hf_archive_parse(plain[n], &stored));
    const char *file = "1.3-5-0123456789abcdef-7-fedcba9876543210-c-qqqqqqqq.zst.age";
    assert_true(hf_archive_parse(file, &stored));
    assert_string_equal(hf_archive_name_of(file).text, "1.3");
    assert_int_equal(stored.bytes, 7);
    assert_string_equal(stored.key, "qqqqqqqq");
}

static int append(void *user, const void *data, size_t size)
{
    hf_strbuf_add_bytes(user, data, size);
    return 0;
}

static int decode(const struct hf_strbuf *encoded, size_t length, struct hf_strbuf *out)
{
    int fd = hf_access_descriptor(encoded->data, length);
    hf_strbuf_clear(out);
    int r = hf_stream_decode(&(struct hf_stream){hf_stream_read_fd, &fd, append, out, true, false},
                             NULL);
    hf_ship_close(&fd);
    return r;
}

static void a_truncated_or_changed_stream_is_damaged(void **state)
{
    static char original[1 << 19];
    struct hf_strbuf HF_STRBUF_CLEANUP encoded;
    struct hf_strbuf HF_STRBUF_CLEANUP decoded;
    (void)state;
    hf_strbuf_init(&encoded);
    hf_strbuf_init(&decoded);
    for (size_t n = 0; n < sizeof(original) / 2; n++)
        original[n] = (char)(n * n >> 7);
    int fd = hf_access_descriptor(original, sizeof(original));
    assert_int_equal(
        hf_stream_encode(&(struct hf_stream){hf_stream_read_fd, &fd, append, &encoded, true, false},
                         2, NULL),
        0);
    hf_ship_close(&fd);
    assert_int_equal(decode(&encoded, encoded.length, &decoded), 0);
    assert_int_equal(decoded.length, sizeof(original));
    assert_memory_equal(decoded.data, original, sizeof(original));
    assert_int_equal(decode(&encoded, encoded.length - 1, &decoded), -EBADMSG);
    assert_int_equal(decode(&encoded, 0, &decoded), -EBADMSG);
    encoded.data[encoded.length / 2] ^= 1;
    assert_int_equal(decode(&encoded, encoded.length, &decoded), -EBADMSG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_claim_without_a_renewal_takes_over),
        cmocka_unit_test(credentials_are_read_as_people_write_them),
        cmocka_unit_test(only_complete_names_are_encoded_files),
        cmocka_unit_test(a_truncated_or_changed_stream_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
