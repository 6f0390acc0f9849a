#include "web/known.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/json.h"
#include "web/address.h"
#include "web/ask.h"

#define FRESH_MS 200u
#define WITHIN_MS 1000u

/* Ages count from the question, and by a clock that goes on while the computer stands still: what
 * was so before a pause is not told after it. */
static struct {
    json_t *serving; /* as it was last heard */
    json_t *before;  /* the last answer of a daemon that has exited */
    bool answers, hangs;
    uint64_t of_ms, asked_ms;
    struct hf_ask *ask;
} known;

static void keep_newer(json_t *answer)
{
    if (hf_json_uint(answer, "valid_until_ms") <= hf_json_uint(known.before, "valid_until_ms"))
        return;
    json_decref(known.before);
    known.before = json_incref(answer);
}

/* A daemon leaves its final answer next to its socket, unless it crashes. */
static void note_restart(const struct hf_web *web)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s.serving", web->socket);
    json_auto_t *final = json_load_file(path, 0, NULL);
    keep_newer(final);
    keep_newer(known.serving);
}

static void on_answer(void *user, struct hf_line line)
{
    json_t *data = hf_line_data(line);
    known.ask = NULL;
    known.hangs = hf_boottime_ms() - known.asked_ms >= WITHIN_MS;
    known.answers = data && !known.hangs;
    known.of_ms = known.hangs ? hf_boottime_ms() : known.asked_ms;
    if (!known.hangs &&
        (!data || hf_json_uint(data, "started_ms") != hf_json_uint(known.serving, "started_ms")))
        note_restart(user);
    if (data) {
        json_decref(known.serving);
        known.serving = data;
    }
    hf_visits_wake(&known);
}

void hf_known_then(struct hf_visit *visit, void (*go_on)(struct hf_visit *visit))
{
    uint64_t age_ms = hf_boottime_ms() - known.of_ms;
    if (age_ms >= FRESH_MS / 2 && !known.ask) {
        json_t *request = json_pack("{s:s}", "verb", "serving");
        known.asked_ms = hf_boottime_ms();
        known.ask = hf_ask(visit->web, &(struct hf_question){.lane = HF_LANE_KEPT,
                                                             .request = request,
                                                             .within_ms = WITHIN_MS,
                                                             .answer = on_answer,
                                                             .user = visit->web});
        json_decref(request);
    }
    if (age_ms < (known.hangs ? 2 * WITHIN_MS : FRESH_MS))
        go_on(visit);
    else
        hf_visit_wait(visit, &known, go_on);
}

const json_t *hf_known_serving(void)
{
    return known.answers ? known.serving : NULL;
}

const json_t *hf_known_before_restart(void)
{
    bool same_daemon = known.answers && hf_json_uint(known.before, "started_ms") ==
                                            hf_json_uint(known.serving, "started_ms");
    return !same_daemon && hf_boottime_ms() < hf_json_uint(known.before, "valid_until_ms")
               ? known.before
               : NULL;
}

json_t *hf_known_peers(const struct hf_web *web)
{
    const char *self =
        json_string_value(json_object_get(json_object_get(known.serving, "self"), "name"));
    const char *name;
    json_t *address, *peers = json_array();
    json_object_foreach(json_object_get(known.serving, "nodes"), name, address)
    {
        struct hf_web_url url = hf_web_url(
            web->announced, name, json_is_string(address) ? json_string_value(address) : "");
        if (url.text[0])
            (void)json_array_append_new(peers,
                                        json_pack("{s:s, s:s, s:b}", "name", name, "url", url.text,
                                                  "self", self && strcmp(self, name) == 0));
    }
    return peers;
}

/* A node is also known by its bare name and by its address, whatever name is stated. */
bool hf_known_origin(const struct hf_web *web, const char *origin)
{
    const char *name;
    json_t *value, *bare = json_pack("{s:i}", "port", web->settings.port);
    bool found = false;
    json_object_foreach(json_object_get(known.serving, "nodes"), name, value)
    {
        const char *address = json_is_string(value) ? json_string_value(value) : "";
        found |= strcasecmp(origin, hf_web_url(web->announced, name, address).text) == 0 ||
                 strcasecmp(origin, hf_web_url(bare, name, address).text) == 0 ||
                 strcasecmp(origin, hf_web_url(bare, name, name).text) == 0;
    }
    json_decref(bare);
    return found && origin[0];
}
