/* web.h - all that holdfast-web has: one event loop, no threads. */
#ifndef HF_WEB_WEB_H
#define HF_WEB_WEB_H

#include <event2/event.h>
#include <openssl/ssl.h>

#include "base/systemd.h"
#include "web/settings.h"

struct hf_web {
    struct event_base *loop;
    struct hf_web_settings settings;
    json_t *announced;   /* address.h */
    json_t *tally;       /* metrics.h */
    SSL_CTX *tls;        /* NULL: that port is off */
    const char *socket;  /* holdfastd's */
    const char *program; /* holdfast */
    const char *console; /* the folder of its files */
};

/* One line to standard error, which is the journal. */
__attribute__((format(printf, 2, 3))) void hf_web_log(enum hf_log_level level, const char *format,
                                                      ...);

/* Runs after so many ms, in place of when it was to. */
void hf_web_after(struct event *timer, uint64_t ms);

#endif
