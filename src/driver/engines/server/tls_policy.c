/*
 * tls_policy.c - tells a replica what to verify, and which authorities to trust.
 *
 * holdfastd decides the former. A replica trusts the authorities of its own node, and the one that
 * the primary's node has named through Corosync. Different certificate.ca files therefore never
 * stand between a replica and a verified connection.
 */
#include "driver/engines/server/tls_impl.h"

#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/file.h"

#define TRUST_FILE "tls-ca.crt"
#define DIGITS 3

struct written {
    char text[HF_TLS_AUTHORITY_MAX + 16];
};

/* Returns the primary's authority, or "". */
static const char *read_policy(const struct hf_driver_request *request, struct written *ret)
{
    char path[HF_DRIVER_PATH_MAX];
    hf_cut(path, sizeof(path), HF_TLS_POLICY_FILE, request->instance);
    (void)hf_file_text(path, ret->text, sizeof(ret->text));
    return ret->text + strcspn(ret->text, "-");
}

void hf_tls_trust(const struct hf_driver_request *request)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct written written;
    hf_strbuf_init(&text);
    if (!request->tls.on)
        return;
    bool usable = hf_tls_add_authorities(request, &text);
    hf_strbuf_add(&text, read_policy(request, &written));
    /* A file that has become unusable must not cut the replica off. hf_tls_install reports it. */
    if (usable || access(hf_tls_runtime_file(request, TRUST_FILE).text, F_OK) < 0)
        (void)hf_tls_write_runtime(request, TRUST_FILE, &text);
}

static void trust_primary(const struct hf_driver_request *request, const char *path,
                          const char *authority)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!authority[0] || hf_tls_read_theirs(request, path, &text) < 0 ||
        strstr(text.data, authority))
        return;
    hf_strbuf_add(&text, authority);
    (void)hf_tls_write_runtime(request, TRUST_FILE, &text);
}

struct hf_tls_policy hf_tls_policy(const struct hf_driver_request *request, const char *address)
{
    struct hf_tls_policy policy = {.on = request->tls.on,
                                   .verify = request->tls.on ? HF_VERIFY_FULL : HF_VERIFY_NOTHING,
                                   .authorities = hf_tls_runtime_file(request, TRUST_FILE)};
    struct written written;
    bool site_trusted = request->tls.ca[0];
    trust_primary(request, policy.authorities.text, read_policy(request, &written));
    if (strlen(written.text) >= DIGITS) {
        policy.on = written.text[0] == '1';
        policy.verify = (enum hf_verify)(written.text[1] - '0');
        site_trusted = written.text[2] == '1';
        policy.encrypts = written.text[DIGITS] == HF_TLS_ENCRYPTS[0];
    }
    if (address[0] &&
        strcmp(address, request->copy.site) == 0) { /* no commit waits for that link */
        policy.verify = site_trusted && policy.on ? HF_VERIFY_FULL : HF_VERIFY_NOTHING;
        policy.encrypts = false;
    }
    policy.encrypts |= policy.verify != HF_VERIFY_NOTHING;
    return policy;
}
