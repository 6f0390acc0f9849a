/*
 * authority.h - the cluster's certificate authority (README.md).
 *
 * key_path names the cluster key. Each int is 0 or a negative errno.
 */
#ifndef HF_TLS_AUTHORITY_H
#define HF_TLS_AUTHORITY_H

#include "tls/certificate.h"

#define HF_AUTHORITY_KEY "/etc/corosync/authkey"
#define HF_AUTHORITY_CHAIN "holdfast-chain.pem" /* the cross-certificates, next to the key */

struct hf_authority {
    EVP_PKEY *key;
    X509 *certificate;
    hf_x509_list *chain; /* pairs of a cross-certificate and its issuer, newest first */
};

/* Close it after a failure too. */
int hf_authority_open(const char *key_path, struct hf_authority *ret);
void hf_authority_close(struct hf_authority *authority);

/* Appends a new certificate and its chain. Fills in the order's issuer and organization. */
void hf_authority_issue(const struct hf_authority *authority, struct hf_certificate_order order,
                        struct hf_strbuf *out);

/* When the certificates in `text` need replacing, which is when a third of the lifetime is left. 0
 * if they are not what this authority would issue for the order. */
uint64_t hf_authority_renewal_ms(const struct hf_authority *authority,
                                 const struct hf_certificate_order *order, const char *text);

/* Writes the CA certificate to a file, unless that file already has it. */
int hf_authority_publish(const char *key_path, const char *path);

/* Lets the present authority sign that of a new cluster key. */
int hf_authority_endorse(const char *key_path, const void *new_key, size_t length);

/* Stores another node's cross-certificates if they reach further back than this node's. */
int hf_authority_adopt(const char *key_path, const char *text);

/* ---- Rebuilding a cluster ---- */

#define HF_AUTHORITY_SIGNATURE_MAX 72U

/* Appends the authority's private key and certificates. They do not reveal the cluster key. */
int hf_authority_export(const char *key_path, struct hf_strbuf *out);
bool hf_authority_is_exported(const char *key_path, const char *exported);

/* Lets an exported authority sign the present one, unless it already has. -EBADMSG: the text is no
 * authority. with_signatures: hf_authority_inherited_signature accepts what it has signed. */
int hf_authority_inherit(const char *key_path, const char *exported, bool with_signatures);

/* Returns the signature's length, or 0. The text must not look like a certificate. */
size_t hf_authority_sign(const char *key_path, const char *text,
                         uint8_t ret[HF_AUTHORITY_SIGNATURE_MAX]);

/* Whether a lost cluster has signed the text, and no cluster key was renewed since. */
bool hf_authority_inherited_signature(const char *key_path, const char *text,
                                      const uint8_t *signature, size_t length);

#endif
