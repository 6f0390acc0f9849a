/* maintenance.c - `holdfast maintenance on|off [INSTANCE]`. */
#include <stdio.h>
#include <strings.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/warning_code.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/status_poll.h"
#include "cli/verbs.h"

/* A replicated instance fails over first, unless its election needs an administrator. */
static bool has_given_up(const json_t *status, const json_t *server)
{
    const json_t *warnings = json_object_get(status, "warnings");
    for (size_t w = 0; w < json_array_size(warnings); w++) {
        const json_t *warning = json_array_get(warnings, w);
        if (hf_warning_is(warning, HF_WARNING_NO_PRIMARY) && json_object_get(warning, "command") &&
            hf_json_is(warning, "instance", hf_json_text(server, "name")))
            return true;
    }
    if (hf_json_is(server, "storage", "replicated") &&
        hf_json_uint(json_object_get(server, "copy"), "safe_copies"))
        return false;
    return hf_json_is(server, "phase", "stranded") || hf_json_is(server, "phase", "failed");
}

/* Checks that the instances are back in service. Replicas may stay down. */
static int check_supervised(void *names, const json_t *status, struct hf_error *now)
{
    for (size_t k = 0; k < json_array_size(names); k++) {
        const char *name = json_string_value(json_array_get(names, k));
        const json_t *server = name ? hf_status_server(status, name) : NULL;
        bool replica = hf_json_is(json_object_get(server, "copy"), "role", "copy");
        bool down = hf_json_bool(server, "wanted") && !hf_json_is(server, "phase", "online");
        bool ending = hf_json_bool(server, "maintenance");
        if (!ending && (!down || replica))
            continue;
        hf_error_set(now, "%s is not back in service.\n  For details, run: holdfast why %s", name,
                     name);
        return has_given_up(status, server) && !ending ? HF_EXIT_REFUSED : HF_NOT_YET;
    }
    return HF_EXIT_OK;
}

static int wait_for_supervision(json_t *names, int timeout_s)
{
    struct hf_error now;
    uint64_t until_ms = hf_monotonic_ms() + (uint64_t)timeout_s * 1000;
    int code = hf_status_poll(check_supervised, names, until_ms, &now);
    if (code != HF_EXIT_OK && now.text[0])
        (void)fprintf(stderr, "holdfast: maintenance mode was turned off, but %s\n", now.text);
    return code;
}

int verb_maintenance(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(argc, argv, HF_OPTION_WAITING | HF_OPTION_DRY_RUN | HF_OPTION_JSON,
                                1, 2, "on or off", &options);
    if (code != HF_EXIT_OK)
        return code;
    bool on = strcasecmp(options.arguments[0], "on") == 0;
    const char *instance = options.argument_count > 1 ? options.arguments[1] : NULL;
    if (!on && strcasecmp(options.arguments[0], "off") != 0)
        return hf_answer_usage(argv[0], "expected on or off, not \"%s\"", options.arguments[0]);
    json_t *name = instance && instance[0] ? json_string(instance) : NULL;
    if (instance && !name)
        return hf_answer_usage(argv[0], "invalid instance name");
    json_t *reply = NULL;
    code = hf_answer_get(json_pack("{s:s, s:o*, s:b, s:b}", "verb",
                                   on ? "maintenance-on" : "maintenance-off", "instance", name,
                                   "dry_run", options.dry_run, "force", options.force),
                         &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(reply, "data");
    if (!on && !options.dry_run && !options.no_wait)
        code = wait_for_supervision(json_object_get(data, "instances"), options.timeout_s);
    if (code == HF_EXIT_OK && options.json)
        code = hf_answer_print_json(reply);
    else if (code == HF_EXIT_OK)
        (void)puts(hf_json_text(data, "text"));
    json_decref(reply);
    return code;
}
