#include "cli/verbs/config_versions.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/output/time_text.h"
#include "cli/verbs/apply_text.h"

#define VERB "config"
#define CHANGES_SHOWN 10u
#define INDENT 9

static void show_origin(const json_t *version, struct hf_strbuf *out)
{
    const char *what = hf_json_text(version, "what");
    const char *node = hf_json_text(version, "node");
    const char *who = hf_json_text(version, "who");
    const char *source = hf_json_text(version, "source");
    if (strcmp(what, "applied") != 0) {
        hf_strbuf_add(out, strcmp(what, "created") == 0      ? "the cluster was created"
                           : strcmp(what, "node-added") == 0 ? "a node joined"
                           : strcmp(what, "node-removed") == 0
                               ? "a node was removed"
                               : "a type of change that this Holdfast version does not recognize");
        hf_strbuf_addf(out, "%s%s", who[0] ? " by " : "", who);
        return;
    }
    hf_strbuf_addf(out, "%s applied %s%s%s", who[0] ? who : "an unknown user",
                   source[0] ? source : "a file", node[0] ? " on " : "", node);
}

static void show_changes(const json_t *changes, bool all, const struct hf_terminal *terminal,
                         struct hf_strbuf *out)
{
    size_t i = 0, count = json_array_size(changes);
    json_t *change = NULL;
    if (!json_is_array(changes))
        hf_strbuf_addf(out, "%*sthe list of changes was too long to store\n", INDENT, "");
    json_array_foreach((json_t *)(uintptr_t)changes, i, change)
    {
        if (i == CHANGES_SHOWN && count > CHANGES_SHOWN + 1 && !all) {
            hf_strbuf_addf(out, "%*sand %zu more; --all shows them\n", INDENT, "", count - i);
            return;
        }
        const char *text = json_string_value(change);
        hf_strbuf_addf(out, "%*s", INDENT, "");
        hf_terminal_wrap(terminal, out, INDENT, INDENT + 2, text ? text : "?");
    }
}

static void show_versions(const json_t *data, bool all, struct hf_strbuf *out)
{
    struct hf_terminal terminal = hf_terminal_get();
    const json_t *versions = json_object_get(data, "versions");
    size_t i = 0;
    json_t *version = NULL;
    json_array_foreach((json_t *)(uintptr_t)versions, i, version)
    {
        struct hf_time_text stamp = hf_time_stamp(hf_json_int(version, "time_ms"));
        hf_strbuf_addf(out, "%-*lld%.19s  ", INDENT, (long long)hf_json_int(version, "version"),
                       stamp.text);
        show_origin(version, out);
        hf_strbuf_add(out, "\n");
        show_changes(json_object_get(version, "changes"), all, &terminal, out);
    }
    hf_strbuf_addf(out, "the current version is %lld", (long long)hf_json_int(data, "version"));
    if (hf_json_int(data, "oldest") < hf_json_int(data, "version"))
        hf_strbuf_addf(
            out, "; to return to an earlier version (%lld or later): holdfast config rollback N",
            (long long)hf_json_int(data, "oldest"));
    hf_strbuf_add(out, "\n");
}

int hf_config_history(const struct hf_options *options)
{
    json_t *request = json_pack("{s:s}", "verb", "versions");
    if (options->count)
        (void)json_object_set_new(request, "count", json_integer(options->count));
    json_t *reply = NULL;
    int code = hf_answer_get(request, &reply);
    if (code == HF_EXIT_OK && options->json) {
        code = hf_answer_print_json(reply);
    } else if (code == HF_EXIT_OK) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        show_versions(json_object_get(reply, "data"), options->all, &out);
        code = hf_answer_print(&out);
    }
    json_decref(reply);
    return code;
}

static int take_version(const char *text, int *ret)
{
    char *end = NULL;
    errno = 0;
    long number = strtol(text, &end, 10);
    if (errno || end == text || *end || number < 1 || number > INT32_MAX)
        return hf_answer_usage(
            VERB, "invalid version number '%s'; run `holdfast config history` to list the versions",
            text);
    *ret = (int)number;
    return HF_EXIT_OK;
}

static int get(const struct hf_options *options, bool for_now, json_t **ret_reply)
{
    int version = 0;
    int code = take_version(options->arguments[1], &version);
    if (code != HF_EXIT_OK)
        return code;
    return hf_answer_get(
        json_pack("{s:s, s:i, s:b}", "verb", "export", "version", version, "for_now", for_now),
        ret_reply);
}

int hf_config_show(const struct hf_options *options)
{
    json_t *reply = NULL;
    int code = get(options, false, &reply);
    if (code != HF_EXIT_OK)
        return code;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_add(&out, hf_json_text(json_object_get(reply, "data"), "text"));
    json_decref(reply);
    return hf_answer_print(&out);
}

int hf_config_rollback(const struct hf_options *options)
{
    json_t *reply = NULL;
    char name[32];
    int code = get(options, true, &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(reply, "data");
    const char *text = hf_json_text(data, "text");
    (void)snprintf(name, sizeof(name), "version %lld", (long long)hf_json_int(data, "version"));
    struct hf_apply_text what = {.verb = VERB,
                                 .options = options,
                                 .name = name,
                                 .text = text,
                                 .length = strlen(text),
                                 .edits = hf_json_int(data, "present")};
    code = hf_apply_text(&what, NULL);
    json_decref(reply);
    return code;
}
