/*
 * scrape.h - /metrics: gathers what metrics.h wants, once for all who ask at the same time, and at
 * most once a second. The plan is made anew only when what it is made from has changed.
 */
#ifndef HF_WEB_SCRAPE_H
#define HF_WEB_SCRAPE_H

#include "web/visit.h"

void hf_web_scrape(struct hf_visit *visit);

#endif
