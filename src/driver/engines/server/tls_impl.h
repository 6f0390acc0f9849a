/* tls_impl.h - what tls.c, tls_files.c and tls_policy.c share. */
#ifndef HF_DRIVER_SERVER_TLS_IMPL_H
#define HF_DRIVER_SERVER_TLS_IMPL_H

#include "driver/engines/server/tls.h"

#define HF_TLS_COPIED "#certificate.file\n" /* begins a copy of the administrator's files */

/* A file in the instance's directory in /run. */
struct hf_tls_path hf_tls_runtime_file(const struct hf_driver_request *request, const char *name);
int hf_tls_write_runtime(const struct hf_driver_request *request, const char *name,
                         const struct hf_strbuf *text);
/* Reads as the server's user. A relative path is below the data directory. */
int hf_tls_read_theirs(const struct hf_driver_request *request, const char *path,
                       struct hf_strbuf *out);

/* A short fingerprint followed by a space, as in hf_driver_served. */
struct hf_tls_id {
    char text[10];
};
/* Of the last certificate in the text; "" if there is none. */
struct hf_tls_id hf_tls_root_id(const char *certificates);

/* Appends the key and certificates that the server should have: the administrator's files, or else
 * the last good ones. Appends nothing if there are none. `present` is what the server has now.
 * `error` describes any fault in the files. */
void hf_tls_choose_files(const struct hf_driver_request *request, const char *present,
                         struct hf_strbuf *out, struct hf_error *error);

/* Appends the authorities of the cluster, of the last good certificate and of certificate.ca.
 * Returns false if that file is unusable. */
bool hf_tls_add_authorities(const struct hf_driver_request *request, struct hf_strbuf *out);

#endif
