/*
 * renew.c - issues the console's certificate from the cluster's authority.
 *
 * The key stays the same, so the running service never finds a mismatched pair. The file ends with
 * the CA certificate, so a client that trusts a copy of it keeps working after a renewal.
 */
#include "web/renew.h"

#include <string.h>

#include "base/ca.h"
#include "base/clock.h"
#include "web/certificate.h"

static json_t *describe(const char *path, const X509 *certificate)
{
    if (!certificate)
        return NULL;
    return json_pack("{s:s, s:I, s:I}", "file", path, "expires_ms",
                     (json_int_t)hf_certificate_expiry_ms(certificate), "renew_ms",
                     (json_int_t)hf_certificate_warning_ms(certificate));
}

static json_t *describe_file(const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    (void)hf_pem_read_file(path, &text);
    hf_x509_list *all = hf_pem_certificates(text.data);
    json_t *result = describe(path, sk_X509_value(all, 0));
    hf_x509_list_free(all);
    return result;
}

/* Guards and scripts trust the self-signed certificate of an earlier release, so it stays for as
 * long as that release would have kept it. Returns that time, or 0. */
static uint64_t kept_until_ms(X509 *certificate, const struct hf_web_names *names)
{
    char organization[64] = "";
    (void)X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_organizationName,
                                    organization, sizeof(organization));
    bool released =
        strcmp(organization, HF_WEB_PROVISIONAL) != 0 &&
        X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(certificate)) == 0;
    return released && hf_certificate_covers(certificate, names->configured)
               ? hf_certificate_expiry_ms(certificate) - HF_WEB_RENEW_MS
               : 0;
}

json_t *hf_web_renew(const struct hf_authority *authority, const struct hf_web_settings *settings,
                     const char *state, uint64_t lifetime_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_web_names names;
    struct hf_web_own own;
    hf_strbuf_init(&text);
    if (!settings->port)
        return json_object();
    if (settings->certificate[0])
        return describe_file(settings->certificate);
    hf_web_find_names(settings, &names);
    hf_web_own_read(state, &own, &text);
    struct hf_certificate_order order = {.common_name = names.host,
                                         .names = names.required,
                                         .lifetime_ms =
                                             lifetime_ms ? lifetime_ms : HF_WEB_LIFETIME_MS,
                                         .key = own.key};
    uint64_t renew_ms = own.certificate ? kept_until_ms(own.certificate, &names) : 0;
    if (own.certificate && !renew_ms)
        renew_ms = hf_authority_renewal_ms(authority, &order, text.data);
    if (renew_ms <= hf_wall_ms()) {
        order.names = names.all;
        hf_strbuf_clear(&text);
        hf_authority_issue(authority, order, &text);
        bool stored = hf_web_own_store(state, &own, &text) == 0;
        renew_ms = stored ? hf_authority_renewal_ms(authority, &order, text.data) : 0;
    }
    hf_web_own_release(&own);
    return renew_ms ? json_pack("{s:I}", "renew_ms", (json_int_t)renew_ms) : NULL;
}
