/* metrics_text.h - what the files of the metrics share: the writing of families and samples. */
#ifndef HF_WEB_METRICS_TEXT_H
#define HF_WEB_METRICS_TEXT_H

#include <stdbool.h>
#include <string.h>

#include "base/json.h"
#include "web/metrics.h"

struct hf_metrics {
    const struct hf_web_picture *picture;
    struct hf_strbuf *out;
    const char *cluster, *self; /* names; cluster NULL: samples have no such label */
    const json_t *nodes, *instances;
    char family[96];
    const char *help; /* NULL: the family's head is written */
};

/* The samples that follow are of holdfast_NAME; a counter when that ends with _total. One without
 * samples is not written at all. help: kept until then. */
void hf_metrics_family(struct hf_metrics *m, const char *name, const char *help);

/* After the value: a label's name, its value, and so on, then NULL. */
__attribute__((sentinel)) void hf_metrics_put(struct hf_metrics *m, double value, ...);

/* The same of a number or a truth of an answer, divided by per; nothing if it is neither. */
__attribute__((sentinel)) void hf_metrics_known(struct hf_metrics *m, const json_t *value,
                                                double per, ...);

/* metrics_use.c: what nodes have, what instances need, what is used. */
void hf_metrics_use(struct hf_metrics *m);

/* metrics_shipping.c */
void hf_metrics_shipping(struct hf_metrics *m);

/* metrics_history.c: the newest failover and outage of each instance; the counters. */
void hf_metrics_newest(struct hf_metrics *m);
void hf_metrics_counters(struct hf_metrics *m);

#define HF_METRICS_EACH(one, list)                                                                 \
    for (size_t at_##one = 0; (one = json_array_get(list, at_##one)) != NULL; at_##one++)

#endif
