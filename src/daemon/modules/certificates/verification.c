/* verification.c - decides what the replicas of an instance verify. */
#include "daemon/modules/certificates/verification.h"

#include <string.h>

#include "base/json.h"
#include "core/codec.h"

static uint32_t mix(uint32_t hash, const char *text, size_t length)
{
    return hash * 31U + hf_crc32c(text, length);
}

uint32_t hf_tls_config(const struct hf_instance_spec *root)
{
    const char *const texts[] = {root->tls.certificate, root->tls.key, root->tls.ca,
                                 root->storage == HF_STORAGE_REPLICATED ? "" : root->address};
    uint32_t hash = root->tls.mode != HF_TLS_OFF;
    for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++)
        hash = mix(hash, texts[k], strlen(texts[k]));
    for (const char *line = root->engine.settings; *(line += strspn(line, "\n"));) {
        size_t length = strcspn(line, "\n");
        if (memmem(line, strcspn(line, "=\n"), "ssl", 3))
            hash = mix(hash, line, length);
        line += length;
    }
    return hash ? hash : 1;
}

static bool lacks_authority(const json_t *report, const json_t *server)
{
    const char *issuer = hf_json_text(server, "issuer");
    const char *trusted = hf_json_text(report, "trusted");
    return issuer[0] && trusted[0] && !strstr(trusted, issuer);
}

unsigned hf_tls_find_distrust(const struct hf_tls_view *view, const json_t *report)
{
    unsigned k = 0;
    while (k < view->count && !lacks_authority(view->reports[k], report))
        k++;
    return k;
}

/* A node of release 0.3.0 does not send its authority to the replicas. */
enum hf_strength hf_tls_strength_of(const struct hf_tls_view *view, const json_t *report)
{
    json_int_t verify = hf_json_int(report, "verify");
    if (verify <= 0)
        return json_object_get(report, "file") ? HF_STRENGTH_ENCRYPTED : HF_STRENGTH_PLAIN;
    if (!json_object_get(report, "config") && hf_tls_find_distrust(view, report) < view->count)
        return HF_STRENGTH_ENCRYPTED;
    return verify == 1 ? HF_STRENGTH_ISSUER : HF_STRENGTH_FULL;
}

enum hf_strength hf_tls_strength(const struct hf_tls_view *view)
{
    enum hf_strength least = HF_STRENGTH_FULL;
    for (unsigned k = 0; k < view->count; k++) {
        enum hf_strength one = hf_tls_strength_of(view, view->reports[k]);
        least = one < least ? one : least;
    }
    return least > view->minimum ? least : view->minimum;
}

/* An absent member, or one that is not upgraded yet, may rely on less. */
enum hf_strength hf_tls_minimum(const struct hf_tls_view *view)
{
    bool known = view->complete && view->count > 1;
    for (unsigned k = 0; k < view->count; k++)
        known &= hf_json_uint(view->reports[k], "config") == view->config;
    return known ? hf_tls_strength(view) : view->minimum;
}

/* Clients trust the authority that the nodes have in common. */
static bool is_rejected(const struct hf_tls_view *view, const json_t *report)
{
    bool alone = view->count > 1;
    for (unsigned k = 0; k < view->count; k++)
        alone &= view->reports[k] == report || lacks_authority(view->reports[k], report);
    uint64_t expires_ms = hf_json_uint(report, "expires_ms");
    return alone || hf_json_bool(report, "rejected") ||
           (expires_ms && expires_ms <= view->now_ms) ||
           hf_tls_strength_of(view, report) < view->minimum;
}

bool hf_tls_is_untrusted(const struct hf_tls_view *view, const json_t *report, bool was)
{
    bool replaced = hf_json_bool(report, "rejected") && !json_object_get(report, "file");
    bool better = was && !view->complete;
    if (report == view->primary && !was && !replaced)
        return false;
    for (unsigned k = 0; k < view->count; k++)
        better |=
            json_object_get(view->reports[k], "config") && !is_rejected(view, view->reports[k]);
    return better && (is_rejected(view, report) || (was && view->count == 1));
}
