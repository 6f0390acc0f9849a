#ifndef HF_WEB_METRICS_H
#define HF_WEB_METRICS_H

#include <jansson.h>

#include "base/strbuf.h"

struct hf_web_picture {
    const json_t *status, *history, *plan;
};

void hf_web_metrics(const struct hf_web_picture *picture, struct hf_strbuf *out);

#endif
