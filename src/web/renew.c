/*
 * renew.c - issues the console's certificate from the cluster's authority.
 *
 * The key stays the same, so the running service never finds a mismatched pair. The file ends with
 * a CA certificate, so a client that trusts a copy of it keeps working after a renewal.
 */
#include "web/renew.h"

#include "base/clock.h"
#include "base/encoding.h"
#include "tls/pin.h"
#include "web/certificate.h"
#include "web/supplied.h"

static json_t *describe_supplied(const struct hf_web_settings *settings, const char *state)
{
    struct hf_error problem;
    SSL_CTX *tls = hf_web_supplied(settings, state, &problem);
    hf_encoding_clean(problem.text);
    json_t *result = json_pack("{s:s, s:s*}", "file", settings->certificate, "problem",
                               problem.text[0] ? problem.text : NULL);
    if (tls) {
        const X509 *certificate = SSL_CTX_get0_certificate(tls);
        (void)json_object_update_new(
            result, json_pack("{s:I, s:I, s:s}", "expires_ms",
                              (json_int_t)hf_certificate_expiry_ms(certificate), "renew_ms",
                              (json_int_t)hf_certificate_warning_ms(certificate), "pin",
                              hf_pin_of(hf_web_chain_end(tls)).text));
    }
    SSL_CTX_free(tls);
    return result;
}

/* Guards and scripts trust the self-signed certificate of an earlier release, so it stays for as
 * long as that release would have kept it. Returns that time, or 0. */
static uint64_t kept_until_ms(X509 *certificate, const struct hf_web_names *names)
{
    bool released =
        !hf_web_is_provisional(certificate) &&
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
        return describe_supplied(settings, state);
    hf_web_find_names(settings, &names);
    hf_web_own_read(state, &own, &text);
    struct hf_certificate_order order = {.common_name = names.host,
                                         .names = names.required,
                                         .lifetime_ms =
                                             lifetime_ms ? lifetime_ms : HF_WEB_LIFETIME_MS,
                                         .key = own.key};
    uint64_t renew_ms = own.certificate ? kept_until_ms(own.certificate, &names) : 0;
    struct hf_pin pin = hf_pin_of(renew_ms > hf_wall_ms() ? own.certificate : NULL);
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
    return renew_ms ? json_pack("{s:I, s:s*}", "renew_ms", (json_int_t)renew_ms, "pin",
                                pin.text[0] ? pin.text : NULL)
                    : NULL;
}
