#include "web/reply.h"

#include <stdarg.h>
#include <stdio.h>

#include <event2/buffer.h>

#define POLICY "Content-Security-Policy"

void hf_web_log(enum hf_log_level level, const char *format, ...)
{
    struct hf_error line;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line.text, sizeof(line.text), format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "%sholdfast-web: %s\n", hf_systemd_prefix(level), line.text);
}

void hf_web_after(struct event *timer, uint64_t ms)
{
    (void)evtimer_add(timer, (&(struct timeval){(time_t)(ms / 1000), (long)(ms % 1000 * 1000)}));
}

const char *hf_visit_header(const struct hf_visit *visit, const char *name)
{
    return evhttp_find_header(evhttp_request_get_input_headers(visit->request), name);
}

void hf_reply_header(struct hf_visit *visit, const char *name, const char *value)
{
    (void)evhttp_add_header(evhttp_request_get_output_headers(visit->request), name, value);
}

void hf_reply_headers(struct hf_visit *visit, const char *type)
{
    hf_reply_header(visit, "Content-Type", type);
    hf_reply_header(visit, "Cache-Control", "no-store");
    hf_reply_header(visit, "X-Content-Type-Options", "nosniff");
    if (!evhttp_find_header(evhttp_request_get_output_headers(visit->request), POLICY))
        hf_reply_header(visit, POLICY, "default-src 'none'; frame-ancestors 'none'");
}

struct evbuffer *hf_reply_body(struct hf_visit *visit)
{
    return evhttp_request_get_output_buffer(visit->request);
}

void hf_reply(struct hf_visit *visit, int status, const char *type)
{
    struct evhttp_request *request = visit->request;
    size_t length = evbuffer_get_length(hf_reply_body(visit));
    char number[24];
    (void)snprintf(number, sizeof(number), "%zu", length);
    hf_reply_headers(visit, type);
    hf_reply_header(visit, "Content-Length", number);
    if (status == 401)
        hf_reply_header(visit, "WWW-Authenticate", "Bearer");
    if (evhttp_request_get_command(request) == EVHTTP_REQ_HEAD) /* libevent would send it */
        (void)evbuffer_drain(hf_reply_body(visit), length);
    hf_visit_answered(visit, length);
    evhttp_send_reply(request, status, status == 429 ? "Too Many Requests" : NULL, NULL);
}

static int add(const char *text, size_t length, void *body)
{
    return evbuffer_add(body, text, length);
}

void hf_reply_json(struct hf_visit *visit, int status, json_t *json)
{
    bool whole = json && json_dump_callback(json, add, hf_reply_body(visit), JSON_COMPACT) == 0;
    json_decref(json);
    (void)evbuffer_add(hf_reply_body(visit), "\n", 1);
    hf_reply(visit, whole ? status : 500, HF_WEB_JSON);
}

void hf_reply_answer(struct hf_visit *visit, json_t *json)
{
    hf_reply_json(visit, hf_web_status(json), json);
}
