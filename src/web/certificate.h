/*
 * certificate.h - the console's certificate: the administrator's, or the one in the state
 * directory. renew.h issues that one. Until then, the service uses a self-signed certificate.
 */
#ifndef HF_WEB_CERTIFICATE_H
#define HF_WEB_CERTIFICATE_H

#include <openssl/ssl.h>

#include "tls/certificate.h"
#include "web/settings.h"

/* With the backdating, this is the most that all browsers take. */
#define HF_WEB_LIFETIME_MS (824 * HF_DAY_MS)
/* A self-signed certificate is replaced so long before it expires. */
#define HF_WEB_RENEW_MS (60 * HF_DAY_MS)

/* state: the folder for its own. NULL: error says why. Else error may have something to be told.
 * ret_rejected: the files in web.yaml are not good (supplied.h). */
SSL_CTX *hf_web_tls(const struct hf_web_settings *settings, const char *state, bool *ret_rejected,
                    struct hf_error *error);

/* A context with these files, or NULL. Pass the same pointer twice for a file that has both. */
SSL_CTX *hf_web_tls_load(const char *certificate, const char *key, struct hf_error *error);

/* Changes when one of the files that hf_web_tls reads does. */
uint64_t hf_web_tls_files(const struct hf_web_settings *settings, const char *state);

/* SHA-256, as browsers show it. */
void hf_web_fingerprint(const SSL_CTX *tls, struct hf_strbuf *out);

/* The service has signed it itself, and holdfastd will replace it. */
bool hf_web_is_provisional(const X509 *certificate);

/* In seconds since 1970. */
int64_t hf_web_certificate_ends(const SSL_CTX *tls);

/* Lists are separated by commas. */
struct hf_web_names {
    char host[HOST_NAME_MAX + 1];
    char configured[256]; /* in web.yaml, or "" */
    char required[1024];  /* those two, and the node's host name and addresses in the cluster */
    char all[8192];       /* also the addresses that the node has now */
};

void hf_web_find_names(const struct hf_web_settings *settings, struct hf_web_names *ret);

/* The pair in the state directory. A missing key is generated. */
struct hf_web_own {
    EVP_PKEY *key;
    bool new_key;
    X509 *certificate; /* NULL if there is none for this key */
    int lock;          /* the service and a renewal take turns */
};

/* `text` gets the certificate's file. */
void hf_web_own_read(const char *state, struct hf_web_own *ret, struct hf_strbuf *text);
/* Returns 0 or a negative errno. */
int hf_web_own_store(const char *state, const struct hf_web_own *own, const struct hf_strbuf *text);
void hf_web_own_release(struct hf_web_own *own);

#endif
