/*
 * settings.h - guard.yaml: which cluster is followed, which units depend on what, and the routes.
 */
#ifndef HF_GUARD_SETTINGS_H
#define HF_GUARD_SETTINGS_H

#include <limits.h>

#include <jansson.h>

#include "config/config.h"
#include "guard/order.h"

#define HF_GUARD_NODES_MAX 16u
#define HF_GUARD_ROUTES_MAX 64u
#define HF_GUARD_NEEDS_MAX 16u
#define HF_GUARD_TEXT_MAX 256u /* a unit's name, a node's, a user's */
#define HF_GUARD_TIMEOUT_MS 60000

struct hf_guard_rule {
    char unit[HF_GUARD_TEXT_MAX];
    unsigned line;
    bool pauses; /* else it is recycled */
    unsigned need_count;
    char needs[HF_GUARD_NEEDS_MAX][HF_NAME_MAX + 1];
    uint64_t after;               /* set of rules */
    json_t *pause, *resume;       /* the words of its own commands; NULL: it is frozen */
    char user[HF_GUARD_TEXT_MAX]; /* who runs those; "" = the unit's */
    int64_t timeout_ms;
};

struct hf_guard_route {
    char instance[HF_NAME_MAX + 1];
    unsigned line;
    char write[HF_GUARD_TEXT_MAX], read[HF_GUARD_TEXT_MAX]; /* IP:port to listen on; "" = none */
};

struct hf_guard_settings {
    char cluster[HF_GUARD_TEXT_MAX];
    unsigned node_count, nodes_line;
    char nodes[HF_GUARD_NODES_MAX][HF_GUARD_TEXT_MAX]; /* host:port, as in a URL */
    char certificates[PATH_MAX], token_file[PATH_MAX];
    unsigned certificates_line, token_line;
    int64_t spread_ms, lost_after_ms;
    unsigned count;
    struct hf_guard_rule rules[HF_GUARD_UNITS_MAX];
    unsigned route_count;
    struct hf_guard_route routes[HF_GUARD_ROUTES_MAX];
};

/* Whether it is sound; else errors says why. Either way ret, which begins as zeros, is released by
 * the caller. */
bool hf_guard_settings_parse(const char *name, const char *text, size_t length,
                             struct hf_guard_settings *ret, struct hf_config_errors *errors);
bool hf_guard_settings_read(const char *path, struct hf_guard_settings *ret,
                            struct hf_config_errors *errors);
void hf_guard_settings_release(struct hf_guard_settings *settings);

#endif
