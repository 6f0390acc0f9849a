/*
 * tls.h - a database server's certificate, and what its replicas verify.
 *
 * The certificate and the trusted authorities are files in the instance's directory in /run, so no
 * key is on the instance's disk, in a backup or on a replica.
 */
#ifndef HF_DRIVER_SERVER_TLS_H
#define HF_DRIVER_SERVER_TLS_H

#include "driver/engines/server/server.h"

/* holdfastd writes three digits to this file: whether `tls` is on, an enum hf_verify, and whether
 * the other site can be verified. HF_TLS_ENCRYPTS can follow, and then the primary's
 * HF_TLS_AUTHORITY_FILE. A replica reads the file for each connection, because its driver request
 * can be older than a change of `tls`. */
#define HF_TLS_POLICY_FILE HF_SERVER_RUN "/%s.tls"
#define HF_TLS_ENCRYPTS "E"

/* The PEM certificates that verify a running server, if the cluster did not issue its own. */
#define HF_TLS_AUTHORITY_FILE HF_SERVER_RUN "/%s.authority"
#define HF_TLS_AUTHORITY_MAX 16384U

struct hf_tls_path {
    char text[HF_DRIVER_PATH_MAX];
};

/* The file with the server's private key and certificates. */
struct hf_tls_path hf_tls_server_file(const struct hf_driver_request *request);

/* Whether `path`, from the server's own configuration, names a certificate that clients may depend
 * on. Holdfast does not replace such a certificate, unless `certificate.file` is set. */
bool hf_tls_is_own(const struct hf_driver_request *request, const char *path);

/* Creates or renews that file. If clients would reject certificate.file, the server gets the last
 * good one or an issued certificate, and ret->problem says why. Returns 1 if the file has changed,
 * 0, or a negative errno. */
int hf_tls_install(const struct hf_driver_request *request, struct hf_driver_served *ret);
/* Returns whether there was such a file. */
bool hf_tls_remove(const struct hf_driver_request *request);

/* Describes the certificate that the running server has loaded from `path`; "" = it has none. */
void hf_tls_describe(const struct hf_driver_request *request, const char *path,
                     struct hf_driver_served *ret);

/* Call this after hf_tls_describe, with the server's OpenSSL cipher list. Reports a list that
 * cannot be used with an issued certificate. */
void hf_tls_check_ciphers(const struct hf_driver_request *request, const char *list,
                          struct hf_driver_served *ret);

/* Adds a line if certificate.file, .key or .ca would not work on this node. */
void hf_tls_examine(const struct hf_driver_request *request, struct hf_strbuf *out);

/* For a node that does not run the server. Keeps good files for a later start, and adds a line if
 * clients would reject the server here. */
void hf_tls_prepare(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Writes the file with the authorities that a replica trusts. Does nothing with `tls: off`. */
void hf_tls_trust(const struct hf_driver_request *request);

struct hf_tls_policy {
    bool on;
    bool encrypts; /* a connection without TLS must fail, even if nothing is verified */
    enum hf_verify verify;
    struct hf_tls_path authorities;
};

/* For a connection to `address`, which is the primary or the other site. */
struct hf_tls_policy hf_tls_policy(const struct hf_driver_request *request, const char *address);

#endif
