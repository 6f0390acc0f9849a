/* verification.c - decides what the replicas of an instance verify. */
#include "daemon/modules/certificates/verification.h"

#include <fnmatch.h>
#include <string.h>

#include "base/cut.h"
#include "base/json.h"
#include "core/codec.h"

static uint32_t mix(uint32_t hash, const char *text, size_t length)
{
    return hash * 31U + hf_crc32c(text, length);
}

static bool selects_certificate(const char *line)
{
    static const char *const keys[] = {"ssl", "skip?ssl", "ssl?cert*", "ssl?key*"};
    char key[64];
    hf_cut(key, sizeof(key), "%.*s", (int)strcspn(line, " =\n"), line);
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        if (fnmatch(keys[k], key, FNM_CASEFOLD) == 0)
            return true;
    }
    return false;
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
        if (selects_certificate(line))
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

bool hf_tls_is_outdated(const struct hf_tls_view *view, const json_t *report)
{
    return json_object_get(report, "config") && hf_json_uint(report, "config") != view->config;
}

enum hf_strength hf_tls_strength(const struct hf_tls_view *view)
{
    enum hf_strength least = HF_STRENGTH_FULL;
    for (unsigned k = 0; k < view->count; k++) {
        enum hf_strength one = hf_tls_strength_of(view, view->reports[k]);
        least = one < least && !hf_tls_is_outdated(view, view->reports[k]) ? one : least;
    }
    return least > view->minimum ? least : view->minimum;
}

/* The server has a certificate from the cluster only until the administrator's files are fixed. */
static bool is_replaced(const json_t *report)
{
    return hf_json_bool(report, "rejected") && !json_object_get(report, "file");
}

/* An absent member may rely on less, as may one that is not upgraded yet or lacks its own files. */
enum hf_strength hf_tls_minimum(const struct hf_tls_view *view)
{
    bool known = view->complete && view->count > 1;
    for (unsigned k = 0; k < view->count; k++)
        known &= hf_json_uint(view->reports[k], "config") == view->config &&
                 !is_replaced(view->reports[k]);
    return known ? hf_tls_strength(view) : view->minimum;
}

const json_t *hf_tls_find_accepted(const struct hf_tls_view *view, const json_t *own)
{
    const json_t *found = view->primary == own ? NULL : view->primary;
    for (unsigned k = 0; view->primary == own && k < view->count; k++) {
        const json_t *other = view->reports[k];
        if (other != own && found && !hf_json_is(found, "issuer", hf_json_text(other, "issuer")))
            return NULL;
        found = other == own ? found : other;
    }
    return hf_json_uint(found, "config") == view->config && !hf_json_bool(found, "rejected") ? found
                                                                                             : NULL;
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
    bool better = was && !view->complete;
    if (report == view->primary && !was && !is_replaced(report))
        return false;
    for (unsigned k = 0; k < view->count; k++)
        better |=
            json_object_get(view->reports[k], "config") && !is_rejected(view, view->reports[k]);
    return better && (is_rejected(view, report) || (was && view->count == 1));
}

struct hf_tls_record hf_tls_merge(struct hf_tls_record own, struct hf_tls_record other)
{
    bool newer = other.since == own.since ? other.minimum > own.minimum : other.since > own.since;
    return other.config == own.config && newer ? other : own;
}
