/* pem.h - converts between PEM text and OpenSSL's objects. The caller frees what is returned. */
#ifndef HF_TLS_PEM_H
#define HF_TLS_PEM_H

#include <openssl/x509.h>

#include "base/strbuf.h"

#define HF_PEM_MAX 1048576U /* bytes of a file; a system's whole trust store fits */

typedef STACK_OF(X509) hf_x509_list;

/* All certificates of the text, in order. The list can be empty. */
hf_x509_list *hf_pem_certificates(const char *text);
void hf_x509_list_free(hf_x509_list *list);

/* NULL if the text has no key, or only one with a passphrase. */
EVP_PKEY *hf_pem_key(const char *text);

/* A failure marks `out` as failed. */
void hf_pem_add_certificate(X509 *certificate, struct hf_strbuf *out);
void hf_pem_add_key(EVP_PKEY *key, struct hf_strbuf *out);

/* Appends what a descriptor has, and closes it. Returns 0 or a negative errno; a negative
 * descriptor stands for errno. */
int hf_pem_read(int fd, struct hf_strbuf *out);
/* The same for a file of root's. */
int hf_pem_read_file(const char *path, struct hf_strbuf *out);

#endif
