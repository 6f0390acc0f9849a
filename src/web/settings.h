/*
 * settings.h - /etc/holdfast/web.yaml: where this node's holdfast-web listens, and as whom.
 */
#ifndef HF_WEB_SETTINGS_H
#define HF_WEB_SETTINGS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "base/error.h"

#define HF_WEB_SETTINGS "/etc/holdfast/web.yaml"
#define HF_WEB_PORT 5412u
#define HF_WEB_PLAIN_PORT 5411u
#define HF_WEB_INSTANCE_PORTS_MAX 64u

struct hf_web_settings {
    char listen[64];                           /* "" = every address */
    uint16_t port, plain_port;                 /* 0 = off */
    json_t *name;                              /* as in address.h; the caller's */
    char certificate[PATH_MAX], key[PATH_MAX]; /* "" = its own */
    char public_name[256]; /* only for --renew: the node's host name in cluster.yaml, or "" */
    bool metrics_open;
    unsigned instance_port_count;
    struct {
        char instance[64];
        uint16_t port;
    } instance_ports[HF_WEB_INSTANCE_PORTS_MAX];
};

/* No file gives the defaults. 0, or a negative errno with a text that has file and line. */
int hf_web_settings_read(const char *path, struct hf_web_settings *ret, struct hf_error *error);

#endif
