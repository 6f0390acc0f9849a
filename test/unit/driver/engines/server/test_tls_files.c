/* Which of the administrator's certificates a server gets. */
#include <pwd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "driver/engines/server/tls_impl.h"
#include "tls/certificate.h"

#define NAMES "db.example.com,10.0.0.100,10.0.0.1"

static char directory[] = "/tmp/holdfast-tls-XXXXXX";
static struct hf_driver_request request;
static struct hf_error error;
static struct hf_certificate_order company, stranger; /* only their issuers */

static void put(const char *path, X509 *first, X509 *second, EVP_PKEY *key)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (first)
        hf_pem_add_certificate(first, &text);
    if (second)
        hf_pem_add_certificate(second, &text);
    if (key)
        hf_pem_add_key(key, &text);
    assert_int_equal(hf_durable_file_write(path, text.data, text.length, 0600), 0);
}

static struct hf_certificate_order authority(const char *name)
{
    struct hf_certificate_order order = {
        .organization = name, .common_name = name, .key = hf_key_generate()};
    return (struct hf_certificate_order){
        .organization = name, .issuer = hf_certificate_create(&order), .issuer_key = order.key};
}

static void issue(struct hf_certificate_order order, const char *name, const char *names,
                  uint64_t lifetime_ms)
{
    order.common_name = name;
    order.names = names;
    order.lifetime_ms = lifetime_ms;
    order.key = hf_key_generate();
    X509 *certificate = hf_certificate_create(&order);
    put(request.tls.certificate, certificate, NULL, NULL);
    put(request.tls.key, NULL, NULL, order.key);
    X509_free(certificate);
    EVP_PKEY_free(order.key);
}

/* The common name of the certificate that a server gets after a reboot, or "". */
static const char *chosen(void)
{
    static char name[64];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    error.text[0] = name[0] = '\0';
    hf_tls_choose_files(&request, "", &text, &error);
    hf_x509_list *chain = hf_pem_certificates(text.data);
    if (sk_X509_num(chain) > 0) {
        X509 *first = sk_X509_value(chain, 0);
        EVP_PKEY *key = hf_pem_key(text.data);
        assert_int_equal(X509_check_private_key(first, key), 1);
        EVP_PKEY_free(key);
        (void)X509_NAME_get_text_by_NID(X509_get_subject_name(first), NID_commonName, name,
                                        sizeof(name));
    }
    hf_x509_list_free(chain);
    return name;
}

static void expect_refused(const char *why)
{
    assert_string_equal(chosen(), "first");
    if (!strstr(error.text, why))
        fail_msg("expected '%s' in '%s'", why, error.text);
}

static int begin(void **state)
{
    (void)state;
    request = (struct hf_driver_request){.tls = {.on = true,
                                                 .certificate = "server.crt",
                                                 .key = "server.key",
                                                 .ca = "ca.crt",
                                                 .kept = "kept.pem",
                                                 .names = "," NAMES ",localhost",
                                                 .verified = "10.0.0.1"}};
    (void)unlink("kept.pem");
    put("ca.crt", company.issuer, NULL, NULL);
    issue(company, "first", NAMES, HF_DAY_MS);
    assert_string_equal(chosen(), "first");
    return 0;
}

static void a_renewal_is_loaded_and_kept_privately(void **state)
{
    struct stat kept;
    (void)state;
    issue(company, "second", NAMES ",other.example.com", HF_DAY_MS);
    assert_string_equal(chosen(), "second");
    assert_string_equal(error.text, "");
    assert_int_equal(stat("kept.pem", &kept), 0);
    assert_int_equal(kept.st_mode & 0777, 0600);
    assert_int_equal(unlink("server.key"), 0);
    assert_string_equal(chosen(), "second");
}

static void a_missing_name_is_refused(void **state)
{
    (void)state;
    issue(company, "second", "10.0.0.100,10.0.0.1", HF_DAY_MS);
    expect_refused("not valid for db.example.com");
    issue(company, "second", "db.example.com,10.0.0.100", HF_DAY_MS);
    expect_refused("not valid for 10.0.0.1,");
}

static void damaged_files_are_refused(void **state)
{
    (void)state;
    issue(company, "second", NAMES, 0);
    expect_refused("has expired");
    issue(company, "second", NAMES, HF_DAY_MS);
    put("server.key", NULL, NULL, stranger.issuer_key);
    expect_refused("does not match the private key");
    put("server.crt", NULL, NULL, NULL);
    expect_refused("contains no PEM certificate");
    issue(company, "second", NAMES, HF_DAY_MS);
    assert_int_equal(unlink("ca.crt"), 0);
    expect_refused("certificate.ca");
}

static void another_authority_needs_an_overlap(void **state)
{
    (void)state;
    issue(stranger, "second", NAMES, HF_DAY_MS);
    expect_refused("cannot be verified");
    put("ca.crt", stranger.issuer, NULL, NULL);
    expect_refused("put both into that file");
    put("ca.crt", stranger.issuer, company.issuer, NULL);
    assert_string_equal(chosen(), "second");
    put("ca.crt", stranger.issuer, NULL, NULL);
    assert_string_equal(chosen(), "second");
    assert_string_equal(error.text, "");
}

static void other_paths_are_the_administrators_choice(void **state)
{
    (void)state;
    hf_cut(request.tls.certificate, sizeof(request.tls.certificate), "other.crt");
    expect_refused("other.crt");
    issue(company, "second", "10.0.0.100", HF_DAY_MS);
    assert_string_equal(chosen(), "second");
}

static void a_new_member_needs_the_address_that_replicas_verify(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lacks;
    (void)state;
    hf_strbuf_init(&lacks);
    request.tls.needs_address = true;
    issue(company, "second", "10.0.0.100", HF_DAY_MS);
    hf_tls_prepare(&request, &lacks);
    assert_string_equal(lacks.data, "");
    assert_int_equal(unlink("kept.pem"), 0);
    assert_string_equal(chosen(), "");
    hf_tls_prepare(&request, &lacks);
    assert_non_null(strstr(lacks.data, "which replicas verify"));
}

static void accept_elsewhere(X509 *root)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_pem_add_certificate(root, &text);
    request.tls.accepted.exists = true;
    hf_cut(request.tls.printed, sizeof(request.tls.printed), "10.0.0.100");
    hf_cut(request.tls.accepted.issuer, sizeof(request.tls.accepted.issuer), "%s",
           hf_tls_root_id(text.data).text);
    hf_cut(request.tls.accepted.trusted, sizeof(request.tls.accepted.trusted), "%s",
           request.tls.accepted.issuer);
}

static void expect_lack(const char *part)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lacks;
    hf_strbuf_init(&lacks);
    hf_tls_prepare(&request, &lacks);
    if (part ? !strstr(lacks.data, part) : lacks.length > 0)
        fail_msg("the node lacks '%s'", lacks.data);
}

static void wrong_first_files_are_reported_and_can_be_repaired(void **state)
{
    (void)state;
    accept_elsewhere(stranger.issuer);
    expect_lack("on the owner lacks");
    put("ca.crt", stranger.issuer, NULL, NULL);
    issue(stranger, "second", NAMES, HF_DAY_MS);
    assert_string_equal(chosen(), "second");
    expect_lack(NULL);
    assert_int_equal(unlink("kept.pem"), 0);
    issue(stranger, "third", "10.0.0.1", HF_DAY_MS);
    expect_lack("not valid for 10.0.0.100");
}

static void a_chain_that_servers_do_not_load_is_refused(void **state)
{
    struct hf_certificate_order order = company;
    (void)state;
    order.common_name = "intermediate";
    order.key = hf_key_generate();
    X509 *intermediate = hf_certificate_create(&order);
    assert_true(X509_sign(intermediate, company.issuer_key, EVP_sha1()) > 0);
    struct hf_certificate_order server = {.organization = "Company",
                                          .common_name = "second",
                                          .names = NAMES,
                                          .lifetime_ms = HF_DAY_MS,
                                          .key = order.key,
                                          .issuer = intermediate,
                                          .issuer_key = order.key};
    X509 *certificate = hf_certificate_create(&server);
    put("server.crt", certificate, intermediate, NULL);
    put("server.key", NULL, NULL, order.key);
    X509_free(certificate);
    X509_free(intermediate);
    EVP_PKEY_free(order.key);
    expect_refused("SHA-1");
}

/* Returns the intermediate certificate, which `sent` adds to the server's file. */
static X509 *issue_by_intermediate(const char *name, bool sent, long seconds_left)
{
    struct hf_certificate_order order = company;
    order.common_name = "intermediate";
    order.key = stranger.issuer_key;
    X509 *intermediate = hf_certificate_create(&order);
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(intermediate), seconds_left));
    assert_true(X509_sign(intermediate, company.issuer_key, EVP_sha256()) > 0);
    struct hf_certificate_order server = {.organization = "Company",
                                          .common_name = name,
                                          .names = NAMES,
                                          .lifetime_ms = HF_DAY_MS,
                                          .key = order.key,
                                          .issuer = intermediate,
                                          .issuer_key = order.key};
    X509 *certificate = hf_certificate_create(&server);
    put("server.crt", certificate, sent ? intermediate : NULL, NULL);
    put("server.key", NULL, NULL, order.key);
    X509_free(certificate);
    return intermediate;
}

static void a_renewal_must_keep_its_intermediate(void **state)
{
    (void)state;
    X509_free(issue_by_intermediate("first", true, 3600));
    assert_string_equal(chosen(), "first");
    assert_string_equal(error.text, "");
    X509 *intermediate = issue_by_intermediate("second", false, 3600);
    put("ca.crt", company.issuer, intermediate, NULL);
    X509_free(intermediate);
    expect_refused("lacks its intermediate");
}

static void an_intermediate_limits_the_validity(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP present;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_driver_served served = {0};
    (void)state;
    hf_strbuf_init(&present);
    hf_strbuf_init(&text);
    X509_free(issue_by_intermediate("second", true, 3600));
    hf_cut(request.engine.user, sizeof(request.engine.user), "%s", getpwuid(geteuid())->pw_name);
    hf_cut(request.engine.data, sizeof(request.engine.data), "%s", directory);
    hf_cut(request.instance, sizeof(request.instance), "no/instance");
    hf_tls_describe(&request, "server.crt", &served);
    assert_in_range(served.expires_ms, hf_wall_ms(), hf_wall_ms() + 3600000);
    assert_string_equal(served.file, "a CA of server.crt");

    X509_free(issue_by_intermediate("second", true, -1));
    hf_strbuf_add(&present, HF_TLS_COPIED);
    assert_int_equal(hf_pem_read_file("server.crt", &present), 0);
    assert_int_equal(unlink("kept.pem"), 0);
    hf_tls_choose_files(&request, present.data, &text, &error);
    assert_int_equal(text.length, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_renewal_is_loaded_and_kept_privately, begin),
        cmocka_unit_test_setup(a_missing_name_is_refused, begin),
        cmocka_unit_test_setup(damaged_files_are_refused, begin),
        cmocka_unit_test_setup(another_authority_needs_an_overlap, begin),
        cmocka_unit_test_setup(other_paths_are_the_administrators_choice, begin),
        cmocka_unit_test_setup(a_new_member_needs_the_address_that_replicas_verify, begin),
        cmocka_unit_test_setup(wrong_first_files_are_reported_and_can_be_repaired, begin),
        cmocka_unit_test_setup(a_chain_that_servers_do_not_load_is_refused, begin),
        cmocka_unit_test_setup(a_renewal_must_keep_its_intermediate, begin),
        cmocka_unit_test_setup(an_intermediate_limits_the_validity, begin),
    };
    static const char *const files[] = {"server.crt", "server.key", "other.crt", "ca.crt",
                                        "kept.pem"};
    if (!mkdtemp(directory) || chdir(directory) < 0)
        return 1;
    company = authority("Company");
    stranger = authority("Stranger");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    for (size_t k = 0; k < sizeof(files) / sizeof(files[0]); k++)
        (void)unlink(files[k]);
    return failed || rmdir(directory) < 0;
}
