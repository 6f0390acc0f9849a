/* The authority of a cluster key, across nodes and across renewals of that key. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "tls/authority.h"

#define NAMES "db.example.com,10.0.0.1,fd00::1"
#define LIFETIME_MS (90 * HF_DAY_MS)

/* Two nodes. */
#define ONE "one/authkey"
#define TWO "two/authkey"

static char directory[] = "/tmp/holdfast-authority-XXXXXX";
static struct hf_strbuf served, trusted;

static void set_key(const char *path, const char *key)
{
    assert_int_equal(hf_durable_file_write(path, key, strlen(key), 0600), 0);
}

static int begin(void **state)
{
    (void)state;
    hf_strbuf_init(&served);
    hf_strbuf_init(&trusted);
    (void)unlink("one/" HF_AUTHORITY_CHAIN);
    (void)unlink("two/" HF_AUTHORITY_CHAIN);
    set_key(ONE, "first key");
    set_key(TWO, "first key");
    return 0;
}

static int end(void **state)
{
    (void)state;
    hf_strbuf_release(&served);
    hf_strbuf_release(&trusted);
    return 0;
}

static struct hf_certificate_order order(const char *names, uint64_t lifetime_ms)
{
    return (struct hf_certificate_order){
        .common_name = "orders", .names = names, .lifetime_ms = lifetime_ms};
}

static void issue(const char *node)
{
    struct hf_authority authority;
    struct hf_certificate_order wanted = order(NAMES, LIFETIME_MS);
    wanted.key = hf_key_generate();
    hf_strbuf_clear(&served);
    assert_int_equal(hf_authority_open(node, &authority), 0);
    hf_authority_issue(&authority, wanted, &served);
    assert_true(hf_strbuf_ok(&served));
    hf_authority_close(&authority);
    EVP_PKEY_free(wanted.key);
}

static void trust(const char *node)
{
    hf_strbuf_clear(&trusted);
    assert_int_equal(hf_authority_publish(node, "ca.crt"), 0);
    assert_int_equal(hf_pem_read_file("ca.crt", &trusted), 0);
}

static bool verifies(void)
{
    hf_x509_list *chain = hf_pem_certificates(served.data);
    hf_x509_list *roots = hf_pem_certificates(trusted.data);
    bool good = !hf_certificate_verify(chain, roots);
    hf_x509_list_free(chain);
    hf_x509_list_free(roots);
    return good;
}

static uint64_t renewal_ms(const char *node, const char *names, uint64_t lifetime_ms)
{
    struct hf_authority authority;
    struct hf_certificate_order wanted = order(names, lifetime_ms);
    assert_int_equal(hf_authority_open(node, &authority), 0);
    uint64_t at_ms = hf_authority_renewal_ms(&authority, &wanted, served.data);
    hf_authority_close(&authority);
    return at_ms;
}

static void renew_key(const char *node, const char *key)
{
    assert_int_equal(hf_authority_endorse(node, key, strlen(key)), 0);
    set_key(node, key);
}

static void nodes_share_the_authority_of_their_key(void **state)
{
    (void)state;
    issue(ONE);
    trust(TWO);
    assert_true(verifies());
    set_key(TWO, "another cluster");
    trust(TWO);
    assert_false(verifies());
}

/* Clients keep their CA certificate across upgrades. The value is from `openssl ec -pubout` for the
 * HMAC of the label. */
static void derivation_is_stable(void **state)
{
    (void)state;
    trust(ONE);
    hf_x509_list *roots = hf_pem_certificates(trusted.data);
    const ASN1_BIT_STRING *point = X509_get0_pubkey_bitstr(sk_X509_value(roots, 0));
    char name[128];
    assert_memory_equal(point->data, "\x04\xbb\x8a\xc0\xad\xa2\x1d\x70\xbb", 9);
    assert_string_equal(
        X509_NAME_oneline(X509_get_subject_name(sk_X509_value(roots, 0)), name, sizeof(name)),
        "/O=Holdfast/CN=Holdfast-CA 175be08a");
    hf_x509_list_free(roots);
}

static void published_file_is_not_rewritten(void **state)
{
    struct stat before;
    struct stat after;
    (void)state;
    trust(ONE);
    assert_int_equal(stat("ca.crt", &before), 0);
    trust(TWO);
    assert_int_equal(stat("ca.crt", &after), 0);
    assert_int_equal(before.st_ino, after.st_ino);
}

/* MySqlConnector compares the bytes of the chain's root with those of its CA file. */
static bool ends_with_trusted(void)
{
    return strcmp(served.data + served.length - trusted.length, trusted.data) == 0;
}

static void served_root_has_the_bytes_of_every_published_file(void **state)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    (void)state;
    (void)unlink("ca.crt");
    issue(ONE);
    trust(TWO);
    assert_true(ends_with_trusted());
    hf_x509_list *roots = hf_pem_certificates(trusted.data);
    assert_true(X509_digest(sk_X509_value(roots, 0), EVP_sha256(), digest, NULL));
    assert_memory_equal(digest, "\xba\xc3\x75\x77\xbc\x2d\x5c\x43", 8); /* in every release */
    hf_x509_list_free(roots);
    renew_key(ONE, "second key");
    issue(ONE);
    assert_true(ends_with_trusted());
}

static void each_key_gives_a_valid_root(void **state)
{
    char key[32];
    (void)state;
    for (int n = 0; n < 300; n++) { /* some signatures have leading zeros */
        struct hf_authority authority;
        (void)snprintf(key, sizeof(key), "key %d", n);
        FILE *file = fopen(ONE, "we");
        assert_true(file && fputs(key, file) >= 0 && fclose(file) == 0);
        assert_int_equal(hf_authority_open(ONE, &authority), 0);
        assert_int_equal(X509_verify(authority.certificate, authority.key), 1);
        hf_authority_close(&authority);
    }
}

/* Release 0.3.0 gave each copy of the root a random serial number and signature. */
static void earlier_root_stays_trusted_and_is_replaced(void **state)
{
    struct hf_authority authority;
    struct hf_certificate_order wanted = order(NAMES, LIFETIME_MS);
    (void)state;
    assert_int_equal(hf_authority_open(ONE, &authority), 0);
    assert_true(ASN1_INTEGER_set(X509_get_serialNumber(authority.certificate), 4711));
    assert_true(X509_sign(authority.certificate, authority.key, EVP_sha256()) > 0);
    hf_pem_add_certificate(authority.certificate, &trusted);
    issue(TWO);
    assert_true(verifies());
    set_key("ca.crt", trusted.data);
    wanted.key = authority.key;
    hf_strbuf_clear(&served);
    hf_authority_issue(&authority, wanted, &served);
    hf_authority_close(&authority);
    trust(ONE);
    assert_true(verifies());
    assert_false(ends_with_trusted());
    assert_int_equal(renewal_ms(ONE, NAMES, LIFETIME_MS), 0);
    issue(ONE);
    assert_true(ends_with_trusted());
}

static void deleting_the_chain_ends_it_with_the_present_root(void **state)
{
    (void)state;
    renew_key(ONE, "second key");
    issue(ONE);
    trust(ONE);
    assert_int_equal(unlink("one/" HF_AUTHORITY_CHAIN), 0);
    assert_int_equal(renewal_ms(ONE, NAMES, LIFETIME_MS), 0);
    issue(ONE);
    assert_true(ends_with_trusted());
}

static void renewal_is_due_after_two_thirds_or_a_change(void **state)
{
    (void)state;
    issue(ONE);
    assert_in_range(renewal_ms(ONE, NAMES, LIFETIME_MS) - hf_wall_ms(), 59 * HF_DAY_MS,
                    60 * HF_DAY_MS);
    assert_int_equal(renewal_ms(ONE, NAMES ",10.0.0.2", LIFETIME_MS), 0);
    assert_int_equal(renewal_ms(ONE, NAMES, HF_DAY_MS), 0);
    renew_key(ONE, "second key");
    assert_int_equal(renewal_ms(ONE, NAMES, LIFETIME_MS), 0);
    hf_strbuf_clear(&served);
    assert_int_equal(renewal_ms(ONE, NAMES, LIFETIME_MS), 0);
}

static void old_clients_survive_seven_key_renewals(void **state)
{
    char key[32];
    (void)state;
    trust(ONE);
    for (int n = 1; n <= 8; n++) {
        (void)snprintf(key, sizeof(key), "key %d", n);
        renew_key(ONE, key);
        issue(ONE);
        assert_int_equal(verifies(), n <= 7);
    }
    trust(ONE);
    assert_true(verifies());
    issue(TWO); /* a removed node, which has the first key */
    assert_false(verifies());
}

static void cancelled_renewal_changes_nothing(void **state)
{
    (void)state;
    trust(ONE);
    renew_key(ONE, "second key");
    assert_int_equal(hf_authority_endorse(ONE, "unused", 6), 0);
    issue(ONE);
    assert_true(verifies());
}

static void new_node_adopts_the_chain(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP chain;
    (void)state;
    hf_strbuf_init(&chain);
    trust(ONE);
    renew_key(ONE, "second key");
    set_key(TWO, "second key");
    issue(TWO);
    assert_false(verifies());
    assert_int_equal(hf_pem_read_file("one/" HF_AUTHORITY_CHAIN, &chain), 0);
    assert_int_equal(hf_authority_adopt(TWO, chain.data), 0);
    assert_int_equal(hf_authority_adopt(TWO, trusted.data), 0); /* no chain: ignored */
    assert_int_equal(renewal_ms(TWO, NAMES, LIFETIME_MS), 0);
    issue(TWO);
    assert_true(verifies());
}

/* Node TWO belongs to a new cluster, which has restored the backups of node ONE's. */
static void rebuild(bool with_signatures)
{
    struct hf_strbuf HF_STRBUF_CLEANUP saved;
    hf_strbuf_init(&saved);
    assert_int_equal(hf_authority_export(ONE, &saved), 0);
    assert_int_equal(hf_authority_inherit(TWO, saved.data, with_signatures), 0);
}

static void old_clients_trust_a_rebuilt_cluster(void **state)
{
    (void)state;
    trust(ONE);
    renew_key(ONE, "second key");
    set_key(TWO, "new cluster");
    issue(TWO);
    assert_false(verifies());
    rebuild(true);
    assert_int_equal(renewal_ms(TWO, NAMES, LIFETIME_MS), 0);
    issue(TWO);
    assert_true(verifies());
    trust(ONE);
    assert_true(verifies());
    trust(TWO);
    assert_true(verifies());
    issue(ONE);
    assert_false(verifies());
    assert_int_equal(hf_authority_inherit(TWO, trusted.data, true), -EBADMSG);
}

static void rebuilt_chain_replaces_that_of_earlier_renewals(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP own, inherited;
    (void)state;
    hf_strbuf_init(&own);
    hf_strbuf_init(&inherited);
    trust(ONE);
    set_key(TWO, "new cluster");
    renew_key(TWO, "renewed once");
    renew_key(TWO, "renewed twice");
    assert_int_equal(hf_pem_read_file("two/" HF_AUTHORITY_CHAIN, &own), 0);
    rebuild(true);
    assert_int_equal(hf_pem_read_file("two/" HF_AUTHORITY_CHAIN, &inherited), 0);
    set_key(ONE, "renewed twice");
    assert_int_equal(hf_authority_adopt(ONE, own.data), 0);
    assert_int_equal(hf_authority_adopt(ONE, inherited.data), 0);
    assert_int_equal(hf_authority_adopt(ONE, own.data), 0);
    issue(ONE);
    assert_true(verifies());
}

static void signatures_survive_a_rebuild_but_no_renewal(void **state)
{
    uint8_t signature[HF_AUTHORITY_SIGNATURE_MAX];
    (void)state;
    size_t length = hf_authority_sign(ONE, "token", signature);
    assert_false(hf_authority_inherited_signature(ONE, "token", signature, length));
    set_key(TWO, "new cluster");
    rebuild(false);
    assert_false(hf_authority_inherited_signature(TWO, "token", signature, length));
    set_key(TWO, "another new cluster");
    rebuild(true);
    assert_true(hf_authority_inherited_signature(TWO, "token", signature, length));
    assert_false(hf_authority_inherited_signature(TWO, "other", signature, length));
    renew_key(TWO, "renewed");
    rebuild(true);
    assert_false(hf_authority_inherited_signature(TWO, "token", signature, length));
    renew_key(ONE, "second key");
    set_key(TWO, "third new cluster");
    rebuild(true);
    assert_false(hf_authority_inherited_signature(TWO, "token", signature, length));
}

int main(void)
{
    static const char *const made[] = {
        ONE,   TWO,      "one/" HF_AUTHORITY_CHAIN, "two/" HF_AUTHORITY_CHAIN, "ca.crt", "one",
        "two", directory};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_share_the_authority_of_their_key, begin, end),
        cmocka_unit_test_setup_teardown(derivation_is_stable, begin, end),
        cmocka_unit_test_setup_teardown(published_file_is_not_rewritten, begin, end),
        cmocka_unit_test_setup_teardown(served_root_has_the_bytes_of_every_published_file, begin,
                                        end),
        cmocka_unit_test_setup_teardown(each_key_gives_a_valid_root, begin, end),
        cmocka_unit_test_setup_teardown(earlier_root_stays_trusted_and_is_replaced, begin, end),
        cmocka_unit_test_setup_teardown(deleting_the_chain_ends_it_with_the_present_root, begin,
                                        end),
        cmocka_unit_test_setup_teardown(renewal_is_due_after_two_thirds_or_a_change, begin, end),
        cmocka_unit_test_setup_teardown(old_clients_survive_seven_key_renewals, begin, end),
        cmocka_unit_test_setup_teardown(cancelled_renewal_changes_nothing, begin, end),
        cmocka_unit_test_setup_teardown(new_node_adopts_the_chain, begin, end),
        cmocka_unit_test_setup_teardown(old_clients_trust_a_rebuilt_cluster, begin, end),
        cmocka_unit_test_setup_teardown(rebuilt_chain_replaces_that_of_earlier_renewals, begin,
                                        end),
        cmocka_unit_test_setup_teardown(signatures_survive_a_rebuild_but_no_renewal, begin, end),
    };
    if (!mkdtemp(directory) || chdir(directory) < 0 || mkdir("one", 0700) < 0 ||
        mkdir("two", 0700) < 0)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    for (size_t n = 0; n < sizeof(made) / sizeof(made[0]); n++)
        (void)remove(made[n]);
    return failed;
}
