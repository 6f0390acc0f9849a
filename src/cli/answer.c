#include "cli/answer.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/control_client.h"
#include "cli/result.h"
#include "cli/verbs.h"
#include "config/config.h"
#include "config/translate.h"
#include "daemon/words/reply.h"

#define AGAIN_MS 200
#define AGAIN_TIMES 75u

int hf_answer_exit(const char *code)
{
    static const struct {
        const char *code;
        int number;
    } exits[] = {
        {"not-permitted", HF_EXIT_NOT_PERMITTED}, {"no-quorum", HF_EXIT_NO_QUORUM},
        {"not-enough-nodes", HF_EXIT_NO_QUORUM},  {"no-corosync", HF_EXIT_NO_QUORUM},
        {"timed-out", HF_EXIT_TIMED_OUT},         {"bad-file", HF_EXIT_FILE},
        {"not-accepted", HF_EXIT_NOT_CONFIRMED},  {"no-daemon", HF_EXIT_UNREACHABLE},
    };
    for (size_t i = 0; i < sizeof(exits) / sizeof(exits[0]); i++)
        if (strcmp(code, exits[i].code) == 0)
            return exits[i].number;
    return HF_EXIT_REFUSED;
}

int hf_answer_failed(int result, const struct hf_error *error)
{
    (void)fprintf(stderr, "holdfast: %s\n", error->text);
    if (result == HF_CLIENT_UNREACHABLE)
        return HF_EXIT_UNREACHABLE;
    return result == HF_CLIENT_TIMED_OUT ? HF_EXIT_TIMED_OUT : HF_EXIT_REFUSED;
}

void hf_answer_render(const json_t *error, const struct hf_terminal *terminal,
                      struct hf_strbuf *out)
{
    const char *text = hf_json_text(error, "text");
    bool file = hf_json_is(error, "code", "bad-file");
    if (file) /* lines of file:line:column, as compilers write them */
        hf_strbuf_addf(out, "%s%s", text, text[0] && text[strlen(text) - 1] == '\n' ? "" : "\n");
    else
        hf_terminal_wrap(terminal, out, 0, 2,
                         text[0] ? text : "holdfastd refused the request without giving a reason");
    if (hf_json_text(error, "detail")[0]) {
        hf_strbuf_add(out, "  details: ");
        hf_terminal_wrap(terminal, out, 11, 4, hf_json_text(error, "detail"));
    }
    const json_t *log = json_object_get(error, "log");
    if (hf_json_text(log, "path")[0])
        hf_strbuf_addf(out, "  full log: %s, on %s\n", hf_json_text(log, "path"),
                       hf_json_text(log, "node"));
    size_t i = 0;
    json_t *rejected = NULL;
    json_array_foreach(json_object_get(error, "rejected"), i, rejected)
    {
        hf_strbuf_add(out, "  ");
        hf_terminal_wrap(terminal, out, 2, 4, hf_json_text(rejected, "text"));
    }
    if (hf_json_text(error, "hint")[0]) {
        hf_strbuf_add(out, "  ");
        hf_terminal_wrap(terminal, out, 2, 2, hf_json_text(error, "hint"));
    }
    if (file)
        hf_strbuf_add(out, "nothing was changed.\n");
}

int hf_answer_refused(const json_t *reply)
{
    const json_t *error = json_object_get(reply, "error");
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    struct hf_terminal plain = {0};
    hf_answer_render(error, &plain, &out);
    (void)fputs(out.data, stderr);
    int code = hf_answer_exit(hf_json_text(error, "code"));
    hf_result_error(error, code);
    return code;
}

bool hf_answer_again(json_t **reply, unsigned *tries)
{
    const char *why = hf_json_text(json_object_get(*reply, "error"), "code");
    if (strcmp(why, "votes-busy") != 0 || ++*tries > AGAIN_TIMES)
        return false;
    json_decref(*reply);
    *reply = NULL;
    (void)poll(NULL, 0, AGAIN_MS);
    return true;
}

static int without_edits(const json_t *request, json_t **reply, struct hf_error *error)
{
    const json_t *refusal = json_object_get(*reply, "error");
    if (!json_object_get(request, "edits") || !hf_json_is(refusal, "code", "bad-request") ||
        !strstr(hf_json_text(refusal, "text"), "no field 'edits'"))
        return 0;
    json_auto_t *status = json_pack("{s:s}", "verb", "status");
    json_auto_t *plain = json_deep_copy(request);
    (void)json_object_del(plain, "edits");
    json_decref(*reply);
    *reply = NULL;
    int r = hf_control_call(status, reply, error);
    if (r != 0 || !hf_json_bool(*reply, "ok"))
        return r;
    json_int_t version =
        hf_json_int(json_object_get(json_object_get(*reply, "data"), "cluster"), "config_version");
    json_decref(*reply);
    *reply = NULL;
    if (version == hf_json_int(request, "edits"))
        return hf_control_call(plain, reply, error);
    *reply = hf_control_error("config-conflict",
                              "someone else changed the configuration in the meantime",
                              "Run the command again.");
    return 0;
}

/* Whether the daemon refused the file of an apply with errors that begin with "FILE:LINE:". */
static bool faults_a_line(const json_t *request, const json_t *reply)
{
    const json_t *refusal = json_object_get(reply, "error");
    const char *text = hf_json_text(refusal, "text"), *name = hf_json_text(request, "file_name");
    size_t length = strlen(name);
    return hf_json_is(request, "verb", "apply") && hf_json_is(refusal, "code", "bad-file") &&
           strncmp(text, name, length) == 0 && (!length || text[length] == ':');
}

int hf_answer_for_older(const json_t *request, json_t **reply, struct hf_error *error)
{
    const char *file = hf_json_text(request, "text");
    int r = without_edits(request, reply, error);
    struct hf_spec *valid =
        r == 0 && faults_a_line(request, *reply) ? hf_config_try_parse(file, strlen(file)) : NULL;
    if (!valid)
        return r;
    free(valid);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_config_translate(file, HF_NAMES_RELEASED, &text);
    json_auto_t *released = json_deep_copy(request);
    json_auto_t *second = NULL;
    if (!hf_strbuf_ok(&text) || json_object_set_new(released, "text", json_string(text.data)) < 0)
        return 0;
    r = hf_control_call(released, &second, error);
    if (r == 0)
        r = without_edits(released, &second, error);
    /* Only the first answer has the user's line numbers. */
    if (r != 0 || !faults_a_line(request, second)) {
        json_decref(*reply);
        *reply = json_incref(second);
    }
    return r;
}

int hf_answer_get(json_t *request, json_t **ret_reply)
{
    struct hf_error error = {0};
    json_t *reply = NULL;
    unsigned tries = 0;
    int r = 0;
    do
        r = hf_control_call(request, &reply, &error);
    while (r == 0 && (r = hf_answer_for_older(request, &reply, &error)) == 0 &&
           hf_answer_again(&reply, &tries));
    json_decref(request);
    if (r != 0)
        return hf_answer_failed(r, &error);
    if (!hf_json_bool(reply, "ok")) {
        int code = hf_answer_refused(reply);
        json_decref(reply);
        return code;
    }
    *ret_reply = reply;
    return HF_EXIT_OK;
}

/* An older daemon has no roles, and says nothing. */
bool hf_answer_lacks(const json_t *status, enum hf_user_role needed)
{
    const char *has = hf_json_text(json_object_get(status, "you"), "role");
    for (enum hf_user_role role = HF_ROLE_NONE; role < needed; role++)
        if (strcmp(has, hf_role_word(role)) == 0)
            return true;
    return false;
}

int hf_answer_may(const json_t *status, enum hf_user_role needed)
{
    const json_t *you = json_object_get(status, "you");
    const char *node = hf_json_text(json_object_get(status, "self"), "name");
    if (!hf_answer_lacks(status, needed))
        return HF_EXIT_OK;
    (void)fprintf(
        stderr,
        "permission denied: %s has the role %s on %s, but this command requires the role %s. "
        "Nothing was changed.\n"
        "  Use sudo, or ask root to grant the role to one of your groups in " HF_ROLES_PATH
        ". To list the roles: holdfast inspect roles\n",
        hf_json_text(you, "name"), hf_json_text(you, "role"), node[0] ? node : "this node",
        hf_role_word(needed));
    return HF_EXIT_NOT_PERMITTED;
}

int hf_answer_ask_may(enum hf_user_role needed)
{
    struct hf_error error;
    json_t *reply = NULL;
    int code = HF_EXIT_OK;
    json_t *request = json_pack("{s:s}", "verb", "status");
    if (hf_control_call(request, &reply, &error) == 0)
        code = hf_json_is(json_object_get(reply, "error"), "code", "not-permitted")
                   ? hf_answer_refused(reply)
                   : hf_answer_may(json_object_get(reply, "data"), needed);
    json_decref(request);
    json_decref(reply);
    return code;
}

static int written(bool whole)
{
    if (!whole)
        (void)fprintf(stderr, "holdfast: cannot write the output: %s\n",
                      ferror(stdout) ? strerror(errno) : "out of memory");
    return whole ? HF_EXIT_OK : HF_EXIT_REFUSED;
}

int hf_answer_print_json(const json_t *reply)
{
    int r = json_dumpf(json_object_get(reply, "data"), stdout, JSON_INDENT(2));
    return written(r == 0 && printf("\n") > 0 && fflush(stdout) == 0);
}

int hf_answer_print(const struct hf_strbuf *out)
{
    return written(fputs(out->data, stdout) >= 0 && fflush(stdout) == 0 && hf_strbuf_ok(out));
}

int hf_answer_dry_run(bool json, bool would_change)
{
    hf_result_would_change(would_change);
    return written(json || (puts("Dry run: nothing was changed.") >= 0 && fflush(stdout) == 0));
}

int hf_answer_list(json_t *request, bool json, hf_answer_show_fn show)
{
    json_t *reply = NULL;
    int code = hf_answer_get(request, &reply);
    if (code != HF_EXIT_OK)
        return code;
    if (json) {
        code = hf_answer_print_json(reply);
    } else {
        struct hf_terminal terminal = hf_terminal_get();
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        show(json_object_get(reply, "data"), &terminal, &out);
        code = hf_answer_print(&out);
    }
    json_decref(reply);
    return code;
}

int hf_answer_usage(const char *verb, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)fprintf(stderr, "holdfast %s: ", verb);
    (void)vfprintf(stderr, format, args);
    va_end(args);
    const struct hf_verb *row = hf_verbs_find(verb);
    if (row)
        (void)fprintf(stderr,
                      "\nusage: holdfast %s%s%s\n"
                      "  For options and examples: holdfast help %s\n",
                      row->name, row->arguments[0] ? " " : "", row->arguments, row->name);
    else
        (void)fprintf(stderr, "\n");
    return HF_EXIT_USAGE;
}
