/*
 * needs.h - does this node have what a server reads at its start beside the instance's disks?
 *
 * Happy path: the server's user can read each file, and nothing is said. One that is missing, or
 * that its user may not read, gets a line: the setting, the path, and why. A server would end with
 * that, at the takeover.
 */
#ifndef HF_DRIVER_SERVER_NEEDS_H
#define HF_DRIVER_SERVER_NEEDS_H

#include "base/strbuf.h"
#include "driver/driver.h"

/* Whether it is below a mount point of the instance. */
bool hf_server_comes_along(const struct hf_driver_request *request, const char *path);

/* A place that a setting names for what the server writes for good: a line with that code where
 * it is below no mount point of the instance. None needs to be mounted; so what is relative, or
 * leads through a link, is left to the start (places.h). */
void hf_server_named_place(const struct hf_driver_request *request, enum hf_finding_code code,
                           const char *setting, const char *path, struct hf_strbuf *out);

/* The same, as doubts, of those of engine.settings that have one of these names. */
void hf_server_doubt_places(const struct hf_driver_request *request, const char *const *names,
                            size_t count, struct hf_strbuf *out);

/* One file or folder, of tmpdir also several; what: the setting that names it. What is below a
 * mount point of the instance comes with it, and passes. */
void hf_server_need(const struct hf_driver_request *request, const char *what, const char *path,
                    struct hf_strbuf *out);

/* What the request says that the running server needs, and what its settings name. names: those
 * whose values the server must read, NULL at the end. Any other missing path is only a doubt.
 * A driver that checks its settings itself passes no names. */
void hf_server_needs(const struct hf_driver_request *request, const char *const *names,
                     struct hf_strbuf *out);

/* What follows in the line of the request's needs that begins so, up to their end; NULL: none does.
 */
const char *hf_server_told(const struct hf_driver_request *request, const char *begin);

/* The server asks the kernel for so much in one piece. */
void hf_server_need_memory(const char *what, double bytes, struct hf_strbuf *out);

/* The least that a start may take: the setting of the degraded profile, else of the instance, else
 * what the running server has told in a line "setting value", else "". */
void hf_server_least(const struct hf_driver_request *request, const char *setting, char *ret,
                     size_t size);

/* PostgreSQL takes no key that others could read as well. what: the setting that names it. */
struct hf_process_user;
bool hf_server_is_open_key(const char *what, const char *path, const struct hf_process_user *user);

#endif
