#include "web/scrape.h"

#include <malloc.h>

#include <event2/buffer.h>

#include "base/assert.h"
#include "base/clock.h"
#include "web/ask.h"
#include "web/certificate.h"
#include "web/metrics.h"
#include "web/reply.h"

#define FRESH_MS 1000u
#define DAEMON_MS 2000u /* for each of two questions; Prometheus waits 10 s for all */
#define WAIT_MS 4000u   /* for a plan; it goes on, for the next one who asks */
#define PLAN_MS 120000u
#define PLAN_KEPT_MS 60000u /* what is measured changes by itself */
#define RECORDS 512
#define EXPIRY "holdfast_web_certificate_expiry_timestamp_seconds"

static struct {
    struct hf_web *web;
    bool gathers, waits;
    json_t *status, *history;
    struct hf_strbuf text;
    bool has_text;
    struct event *timer; /* the end of waiting, then of the text */
} scrape;

static struct {
    json_t *data, *basis;
    uint64_t made_ms;
    struct hf_ask *ask;
} plan;

static void send_text(struct hf_visit *visit)
{
    (void)evbuffer_add(hf_reply_body(visit), scrape.text.data, scrape.text.length);
    hf_reply(visit, hf_strbuf_ok(&scrape.text) ? 200 : 500,
             "text/plain; version=0.0.4; charset=utf-8");
}

static void finish(void)
{
    hf_strbuf_init(&scrape.text);
    hf_web_metrics(&(struct hf_web_picture){.status = scrape.status,
                                            .history = scrape.history,
                                            .plan = scrape.status ? plan.data : NULL,
                                            .tally = scrape.web->tally},
                   &scrape.text);
    if (scrape.web->tls)
        hf_strbuf_addf(&scrape.text,
                       "# HELP " EXPIRY
                       " When the certificate of this holdfast-web expires.\n# TYPE " EXPIRY
                       " gauge\n" EXPIRY " %lld\n",
                       (long long)hf_web_certificate_ends(scrape.web->tls));
    json_decref(scrape.status);
    json_decref(scrape.history);
    scrape.status = scrape.history = NULL;
    scrape.gathers = scrape.waits = false;
    scrape.has_text = true;
    hf_web_after(scrape.timer, FRESH_MS);
    hf_visits_wake(&scrape);
}

static void on_timer(evutil_socket_t fd, short what, void *user)
{
    (void)fd, (void)what, (void)user;
    if (scrape.waits) {
        finish();
        return;
    }
    hf_strbuf_release(&scrape.text);
    scrape.has_text = false;
    (void)malloc_trim(0);
}

/* Takes over request. */
static struct hf_ask *ask(enum hf_lane lane, json_t *request,
                          void (*answer)(void *, struct hf_line))
{
    struct hf_ask *asked = hf_ask(
        scrape.web, &(struct hf_question){.lane = lane,
                                          .request = request,
                                          .within_ms = lane == HF_LANE_OWN ? DAEMON_MS : PLAN_MS,
                                          .answer = answer});
    json_decref(request);
    return asked;
}

static json_t *column(const json_t *rows, const char *key)
{
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++)
        (void)json_array_append(list, json_object_get(json_array_get(rows, i), key));
    return list;
}

/* All that changes a plan at once. */
static json_t *basis_of(const json_t *status)
{
    const json_t *cluster = json_object_get(status, "cluster");
    return json_pack("[O?, O?, O?, o, o, o]", json_object_get(cluster, "decisions"),
                     json_object_get(cluster, "current"), json_object_get(cluster, "votes"),
                     column(json_object_get(status, "nodes"), "state"),
                     column(json_object_get(status, "instances"), "could_not"),
                     column(json_object_get(status, "warnings"), "code"));
}

static void on_plan(void *user, struct hf_line line)
{
    (void)user;
    plan.ask = NULL;
    json_decref(plan.data);
    plan.data = hf_line_data(line);
    plan.made_ms = hf_monotonic_ms();
    if (scrape.waits)
        finish();
}

static void on_history(void *user, struct hf_line line)
{
    (void)user;
    scrape.history = hf_line_data(line);
    json_t *basis = basis_of(scrape.status);
    if (!json_equal(basis, plan.basis)) {
        hf_ask_cancel(plan.ask);
        json_decref(plan.data);
        plan.ask = NULL;
        plan.data = NULL;
    }
    json_decref(plan.basis);
    plan.basis = basis;
    if (!plan.ask && (!plan.data || hf_monotonic_ms() - plan.made_ms > PLAN_KEPT_MS))
        plan.ask =
            ask(HF_LANE_OWN_PLAN,
                json_pack("{s:s, s:b, s:b}", "verb", "plan", "singles", 1, "brief", 1), on_plan);
    scrape.waits = plan.ask != NULL;
    if (scrape.waits)
        hf_web_after(scrape.timer, WAIT_MS);
    else
        finish();
}

static void on_status(void *user, struct hf_line line)
{
    (void)user;
    scrape.status = hf_line_data(line);
    if (scrape.status)
        (void)ask(HF_LANE_OWN, json_pack("{s:s, s:i}", "verb", "history", "count", RECORDS),
                  on_history);
    else
        finish();
}

void hf_web_scrape(struct hf_visit *visit)
{
    if (scrape.has_text) {
        send_text(visit);
        return;
    }
    hf_visit_wait(visit, &scrape, send_text);
    if (scrape.gathers)
        return;
    scrape.web = visit->web;
    scrape.gathers = true;
    if (!scrape.timer)
        scrape.timer = evtimer_new(visit->web->loop, on_timer, NULL);
    HF_ASSERT(scrape.timer);
    (void)ask(HF_LANE_OWN, json_pack("{s:s}", "verb", "status"), on_status);
}
