/*
 * version.h - for a server of which a node has one major version: is this node's the instance's?
 *
 * That is engine.version; without it the one that ran the data last, as the owner tells among what
 * it needs. A newer one converts the data, so only a person asks for it, by stating it.
 */
#ifndef HF_DRIVER_SERVER_VERSION_H
#define HF_DRIVER_SERVER_VERSION_H

#include "base/strbuf.h"
#include "driver/driver.h"

#define HF_SERVER_VERSION_NEED "major-version " /* released nodes read only the first number */

/* "16", or "11.8" for an engine with release series; "" = unknown. */
struct hf_server_version {
    char text[24];
};

/* Takes up to two numbers from the start of text. */
struct hf_server_version hf_server_version_parse(const char *text);
struct hf_server_version hf_server_version_major(unsigned major);

/* Returns the installed version. */
typedef struct hf_server_version hf_server_version_fn(const struct hf_driver_engine *engine,
                                                      uint64_t until_ms);

/* Adds a line where has is not for this instance. ran: the one that ran its data last. */
void hf_server_version_judge(const struct hf_driver_request *request, struct hf_server_version has,
                             struct hf_server_version ran, struct hf_strbuf *out);

/* The same for HF_EXAMINE_LACKS; it asks only when there is something to compare with. */
void hf_server_version_lacks(const struct hf_driver_request *request,
                             hf_server_version_fn *installed, uint64_t until_ms,
                             struct hf_strbuf *out);

#endif
