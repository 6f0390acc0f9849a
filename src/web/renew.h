/* renew.h - `holdfast-web --renew`, which holdfastd runs as root to issue the console's
 * certificate.
 */
#ifndef HF_WEB_RENEW_H
#define HF_WEB_RENEW_H

#include "tls/authority.h"
#include "web/settings.h"

/* Issues the certificate in the state directory if that is due. Runs as the service's user.
 * lifetime_ms can be 0 for the default. Returns {"renew_ms"}, or NULL after a failure. For the
 * certificate in web.yaml, it adds "file", "expires_ms" and perhaps "problem". For any certificate
 * that the cluster has not issued, it adds the "pin" (tls/pin.h) of the end of its chain. */
json_t *hf_web_renew(const struct hf_authority *authority, const struct hf_web_settings *settings,
                     const char *state, uint64_t lifetime_ms);

#endif
