/* haproxy.h - keeps the guard's own HAProxy in line with a list of proxies (proxies.h). */
#ifndef HF_GUARD_HAPROXY_H
#define HF_GUARD_HAPROXY_H

#include "guard/proxies.h"

#define HF_GUARD_HAPROXY_UNIT "holdfast-guard-haproxy.service"
/* Both are in the state directory. */
#define HF_GUARD_HAPROXY_FILE "haproxy.cfg"
#define HF_GUARD_HAPROXY_SOCKET "haproxy.sock"

#define HF_GUARD_PROBES_MAX 6U

/* An unanswered command to an old process. Starts zeroed. */
struct hf_guard_probe {
    long pid; /* 0 = none */
    int fd;
};

/* Writes the file if it differs. Returns 1 if it did, 0, or a negative errno. */
int hf_guard_haproxy_save(const char *directory, const json_t *proxies);

/* Opens and closes servers, and ends sessions, in all of HAProxy's processes. Returns whether that
 * worked. *ret_stamp is that of the running configuration, or 0 if HAProxy did not report one. */
bool hf_guard_haproxy_steer(const char *directory, const json_t *proxies,
                            struct hf_guard_probe probes[static HF_GUARD_PROBES_MAX],
                            uint64_t *ret_stamp, struct hf_error *error);

/* Whether HAProxy is known not to listen on this port. */
bool hf_guard_haproxy_lacks(const char *directory, const char *port);

/* Does not wait for the result. Sessions continue in the old process. */
void hf_guard_haproxy_reload(const char *directory);

#endif
