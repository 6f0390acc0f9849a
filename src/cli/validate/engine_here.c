/* What an instance's engine says on this node, for the facts (driver/engines/examine.h). */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/finding_wire.h"
#include "cli/validate/source.h"
#include "config/config.h"
#include "daemon/words/reply.h"
#include "driver/engines/examine.h"
#include "driver/engines/server/apparmor.h"
#include "driver/engines/server/tls.h"
#include "driver/fit.h"

#define EACH_MS 3000u /* a server that hangs must not take the time of all */
#define LONG_MS 8000u /* for several health checks, or to run the server's program */

#define COPY(to, from) (void)snprintf(to, sizeof(to), "%s", from)

void hf_engine_request(const struct hf_instance_spec *spec, struct hf_driver_request *ret)
{
    const struct hf_engine_spec *engine = &spec->engine;
    *ret = (struct hf_driver_request){.disk_count = spec->disk_count};
    COPY(ret->instance, spec->name);
    COPY(ret->address, spec->address);
    for (unsigned d = 0; d < spec->disk_count; d++)
        COPY(ret->disks[d].mount, spec->disks[d].mount);
    COPY(ret->engine.type, hf_engine(engine->type)->word);
    ret->engine.version = engine->version;
    ret->engine.port = hf_config_engine_port(engine);
    COPY(ret->engine.unit, engine->unit);
    COPY(ret->engine.bindir, engine->bindir);
    COPY(ret->engine.data, engine->data);
    COPY(ret->engine.user, hf_config_engine_user(engine));
    COPY(ret->engine.settings, engine->settings);
    COPY(ret->engine.degraded, spec->degraded_settings);
    COPY(ret->tls.certificate, spec->tls.certificate);
    COPY(ret->tls.key, spec->tls.key);
    COPY(ret->tls.ca, spec->tls.ca);
    ret->copy.replicated = spec->storage == HF_STORAGE_REPLICATED;
    ret->health_level = spec->health.level;
    ret->check_count = spec->health.check_count;
    for (unsigned c = 0; c < ret->check_count; c++) {
        COPY(ret->checks[c].name, spec->health.checks[c].name);
        COPY(ret->checks[c].database, spec->health.checks[c].database);
        COPY(ret->checks[c].query, spec->health.checks[c].query);
        COPY(ret->checks[c].expect, spec->health.checks[c].expect);
    }
}

static void add_findings(struct hf_strbuf *lines, json_t *facts, const char *key)
{
    for (char *rest = lines->data, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] &&
            json_array_append_new(json_object_get(facts, key), hf_control_text(line)) == 0)
            (void)hf_finding_attach(facts, key, hf_strbuf_tag_of(lines, line));
}

/* Sets facts[key] to the list of findings, unless the check cannot run. */
static void examine(const struct hf_driver_request *request, enum hf_examination what,
                    uint64_t until_ms, json_t *facts, const char *key)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    uint64_t now_ms = hf_monotonic_ms();
    uint64_t most_ms = now_ms + (what == HF_EXAMINE_CHECKS || what == HF_EXAMINE_SETTINGS ||
                                         what == HF_EXAMINE_ACCESS
                                     ? LONG_MS
                                     : EACH_MS);
    uint64_t end_ms = until_ms && until_ms < most_ms ? until_ms : most_ms;
    if (now_ms >= end_ms || hf_engine_examine(request, what, end_ms, &lines) != 0)
        return;
    if (what == HF_EXAMINE_LACKS) {
        hf_fit_server(request, &lines);
        hf_tls_examine(request, &lines);
    }
    (void)json_object_set_new(facts, key, json_array());
    add_findings(&lines, facts, key);
}

static void examine_restores(const struct hf_driver_request *request, const char *scratch,
                             uint64_t until_ms, json_t *facts)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    hf_apparmor_check_restores(request, scratch, until_ms, &lines);
    add_findings(&lines, facts, "lacks");
}

/* "# msgbox reads hba_file /etc/..." (daemon/modules/facts) */
static void read_needs(const char *text, const char *instance, char *ret, size_t size)
{
    char begin[HF_NAME_MAX + 16];
    size_t used = 0;
    (void)snprintf(begin, sizeof(begin), HF_EXAMINE_READS, instance);
    for (const char *at = text ? strstr(text, begin) : NULL; at; at = strstr(at, begin)) {
        at += strlen(begin);
        size_t length = strcspn(at, "\n");
        if (used + length + 2 < size)
            used += (size_t)snprintf(ret + used, size - used, "%.*s\n", (int)length, at);
    }
}

json_t *hf_engine_here(void *user, const struct hf_instance_spec *spec, uint64_t until_ms)
{
    static const char *const words[] = {
        [HF_EXAMINE_SETTINGS] = "settings", [HF_EXAMINE_PLACES] = "places",
        [HF_EXAMINE_DURABLE] = "durable",   [HF_EXAMINE_FILES] = "files",
        [HF_EXAMINE_LACKS] = "lacks",       [HF_EXAMINE_STATES] = "states",
        [HF_EXAMINE_LOGIN] = "login",       [HF_EXAMINE_RIGHTS] = "rights",
        [HF_EXAMINE_CHECKS] = "checks",     [HF_EXAMINE_ACCESS] = "access"};
    struct hf_driver_request request;
    const struct hf_facts_request *asked = user;
    json_t *said = json_object();
    hf_engine_request(spec, &request);
    read_needs(asked->text, spec->name, request.needs, sizeof(request.needs));
    hf_engine_examine_together(&request, true);
    for (unsigned what = 0; what < sizeof(words) / sizeof(words[0]); what++) {
        if (what == HF_EXAMINE_CHECKS) /* these have sessions of their own, and may count them */
            hf_engine_examine_together(&request, false);
        if (words[what] && (what != HF_EXAMINE_ACCESS || hf_facts_in_force(asked)))
            examine(&request, (enum hf_examination)what, until_ms, said, words[what]);
    }
    hf_engine_examine_together(&request, false);
    if (spec->ship != HF_SHIP_NO)
        examine_restores(&request, asked->spec->cluster.shipping.scratch, until_ms, said);
    return said;
}

json_t *hf_engine_takes(const struct hf_instance_spec *spec)
{
    struct hf_driver_request request;
    hf_engine_request(spec, &request);
    json_t *facts = json_object();
    examine(&request, HF_EXAMINE_SETTINGS, 0, facts, "settings");
    return facts;
}
