/* holdfast patch: all nodes are updated, one by one. The run is the cluster's: this only asks. */
#include <getopt.h>
#include <stdio.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/patch/patch.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "config/duration.h"
#include "config/unit.h"
#include "daemon/control/verbs.h"
#include "daemon/patch/files.h"

#define VERB "patch"

enum option_id {
    COMMAND,
    BEFORE,
    AFTER,
    WINDOW,
    REBOOT,
    REBOOT_LIMIT,
    UPDATE_LIMIT,
    DRY_RUN,
    YES,
    OVERRIDE,
    ANYWAY,
    JSON,
    OPTIONS
};

static const struct option known[] = {{"command", required_argument, NULL, COMMAND},
                                      {"before", required_argument, NULL, BEFORE},
                                      {"after", required_argument, NULL, AFTER},
                                      {"window", required_argument, NULL, WINDOW},
                                      {"reboot", required_argument, NULL, REBOOT},
                                      {"reboot-timeout", required_argument, NULL, REBOOT_LIMIT},
                                      {"update-timeout", required_argument, NULL, UPDATE_LIMIT},
                                      {"dry-run", no_argument, NULL, DRY_RUN},
                                      {"yes", no_argument, NULL, YES},
                                      {"override-survive", no_argument, NULL, OVERRIDE},
                                      {"anyway", no_argument, NULL, ANYWAY},
                                      {"json", no_argument, NULL, JSON},
                                      {0}};

struct wish {
    const char *action;
    const char *given[OPTIONS]; /* NULL = it was not */
    struct hf_patch_terms terms;
};

static int read_limit(const struct wish *wish, enum option_id id, uint32_t *ret_s)
{
    uint64_t ms = 0;
    if (!wish->given[id])
        return HF_EXIT_OK;
    if (!hf_duration_parse(wish->given[id], &ms) || ms < 10000 ||
        ms > HF_CONTROL_PATCH_MAX_S * 1000u)
        return hf_answer_usage(VERB, "--%s must be a duration from 10s to 24h, for example 20min",
                               known[id].name);
    *ret_s = (uint32_t)(ms / 1000);
    return HF_EXIT_OK;
}

static int check_command(const char *name, const char *command)
{
    bool plain = true;
    for (const char *at = command; *at; at++)
        plain &= (unsigned char)*at >= ' ' && *at != 0x7f;
    json_t *text = json_string(command);
    plain &= text != NULL;
    json_decref(text);
    if (plain && command[strspn(command, " ")] && strlen(command) <= HF_PATCH_COMMAND_MAX)
        return HF_EXIT_OK;
    return hf_answer_usage(
        VERB,
        "--%s must be one line of 1 to %u bytes; put longer commands in a script on each node",
        name, HF_PATCH_COMMAND_MAX);
}

static int read_terms(struct wish *wish)
{
    struct hf_patch_terms *terms = &wish->terms;
    const char *reboot = wish->given[REBOOT], *window = wish->given[WINDOW];
    terms->despite = wish->given[OVERRIDE] ? HF_DESPITE_RULE
                     : wish->given[YES]    ? HF_DESPITE_VERDICT
                                           : HF_DESPITE_NOTHING;
    while (reboot && terms->reboot < HF_REBOOTS &&
           strcmp(reboot, hf_patch_reboot_word(terms->reboot)) != 0)
        terms->reboot++;
    if (terms->reboot == HF_REBOOTS)
        return hf_answer_usage(VERB, "--reboot must be auto, never or always");
    if (window && (!hf_window_parse(window, &terms->from_min, &terms->to_min) ||
                   terms->from_min == terms->to_min))
        return hf_answer_usage(
            VERB, "--window must be two different times of day, for example 01:00-04:00");
    int code = read_limit(wish, REBOOT_LIMIT, &terms->reboot_s);
    if (code == HF_EXIT_OK)
        code = read_limit(wish, UPDATE_LIMIT, &terms->update_s);
    for (unsigned id = COMMAND; id <= AFTER && code == HF_EXIT_OK; id++)
        code = wish->given[id] ? check_command(known[id].name, wish->given[id]) : HF_EXIT_OK;
    return code;
}

static bool is(const struct wish *wish, const char *action)
{
    return strcmp(wish->action, action) == 0;
}

static bool controls_run(const struct wish *wish)
{
    return is(wish, "pause") || is(wish, "resume") || is(wish, "abort");
}

static int refuse_option(const struct wish *wish, unsigned id)
{
    const char *name = known[id].name;
    if (id == DRY_RUN)
        return hf_answer_usage(VERB, "--dry-run is only valid with start, pause, resume and abort");
    if (!is(wish, "resume"))
        return hf_answer_usage(VERB, "--%s is only valid with holdfast patch start", name);
    return hf_answer_usage(VERB,
                           "cannot change --%s after patching has started. To use another value:\n"
                           "  holdfast patch abort\n"
                           "  holdfast resume NODE (if a node is still drained)\n"
                           "  holdfast patch start --%s ...",
                           name, name);
}

static int read_wish(int argc, char **argv, struct wish *wish)
{
    int id = 0;
    opterr = optind = 0;
    while ((id = getopt_long(argc, argv, ":y", known, NULL)) != -1) {
        id = id == 'y' ? YES : id;
        if (id >= OPTIONS)
            return hf_answer_usage(VERB, id == ':' ? "%s requires a value" : "unknown option '%s'",
                                   argv[optind - 1]);
        if (wish->given[id])
            return hf_answer_usage(VERB, "--%s was specified twice", known[id].name);
        wish->given[id] = known[id].has_arg ? optarg : "";
    }
    if (argc - optind > 1)
        return hf_answer_usage(VERB, "unexpected argument '%s'; put shell commands in quotes",
                               argv[optind + 1]);
    wish->action = optind < argc ? argv[optind] : wish->given[DRY_RUN] ? "start" : "status";
    unsigned first = is(wish, "start") ? COMMAND : is(wish, "resume") ? YES : JSON;
    for (unsigned other = 0; other < first; other++)
        if (wish->given[other] && !(other == DRY_RUN && controls_run(wish)))
            return refuse_option(wish, other);
    return read_terms(wish);
}

/* ---- What a run would do ---- */

static void tell_verdicts(const json_t *verdicts, bool all, struct hf_strbuf *out)
{
    for (size_t k = 0; k < json_array_size(verdicts); k++) {
        const json_t *one = json_array_get(verdicts, k), *moves = json_object_get(one, "moves");
        bool stops = hf_json_int(one, "code") != HF_EXIT_OK;
        if (all || stops)
            hf_strbuf_addf(out, "%s %s: %s\n", stops ? "!" : " ", hf_json_text(one, "node"),
                           hf_json_text(one, "text"));
        for (size_t m = 0; all && m < json_array_size(moves); m++)
            hf_strbuf_addf(out, "    %s moves to %s and back\n",
                           hf_json_text(json_array_get(moves, m), "instance"),
                           hf_json_text(json_array_get(moves, m), "to"));
    }
    const char *reboot = hf_json_text(json_array_get(verdicts, 0), "reboot");
    if (reboot[0])
        hf_strbuf_addf(out, "Note: %s.\n", reboot);
}

static int foretell(const struct wish *wish, json_t *verdicts)
{
    const char *command = wish->given[COMMAND] ? wish->given[COMMAND] : hf_patch_manager()->update;
    json_t *pending = wish->given[COMMAND] ? NULL : hf_patch_pending();
    json_t *reply = json_pack("{s:{s:O, s:s, s:o?}}", "data", "nodes", verdicts, "command", command,
                              "pending", pending);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_add(&out, "Nodes would be patched in this order:\n");
    tell_verdicts(verdicts, true, &out);
    hf_strbuf_addf(&out, "Update command: %s\n", command);
    if (reply && pending)
        hf_strbuf_addf(&out,
                       "Pending updates on this node, according to %s's current package lists%s\n",
                       hf_patch_manager()->name, json_array_size(pending) ? ":" : ": none.");
    for (size_t k = 0; reply && k < json_array_size(pending); k++) {
        const json_t *one = json_array_get(pending, k);
        const char *before = json_string_value(json_array_get(one, 1));
        hf_strbuf_addf(&out, "  %s %s -> %s\n", json_string_value(json_array_get(one, 0)),
                       before ? before : "(none)", json_string_value(json_array_get(one, 2)));
    }
    hf_strbuf_add(&out, "Nothing was changed.\n");
    int code = wish->given[JSON] ? hf_answer_print_json(reply) : hf_answer_print(&out);
    json_decref(reply);
    return code;
}

/* The gravest first: --yes does not help against that. */
static int code_of(const json_t *verdicts)
{
    static const int codes[] = {HF_EXIT_REFUSED, HF_EXIT_RULE, HF_EXIT_NOT_CONFIRMED};
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++)
        for (size_t k = 0; k < json_array_size(verdicts); k++)
            if (hf_json_int(json_array_get(verdicts, k), "code") == codes[c])
                return codes[c];
    return HF_EXIT_OK;
}

static int admit(const struct wish *wish)
{
    int code = HF_EXIT_OK;
    json_t *verdicts = hf_patch_verdicts(NULL, &wish->terms, &code);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (verdicts && wish->given[DRY_RUN])
        code = foretell(wish, verdicts);
    else if (verdicts)
        tell_verdicts(verdicts, false, &out);
    code = code == HF_EXIT_OK ? code_of(verdicts) : code;
    if (out.length)
        (void)fprintf(stderr, "%s%s", out.data,
                      code == HF_EXIT_OK ? "" : "Patching was not started.\n");
    json_decref(verdicts);
    return code;
}

/* ---- Asking ---- */

static json_t *request_of(const struct wish *wish)
{
    static const char *const despite[HF_DESPITES] = {NULL, "verdict", "policy"};
    const char *const *given = wish->given;
    json_t *request = json_pack("{s:o, s:s*, s:s*, s:s*}", "verb",
                                json_sprintf("patch-%s", wish->action), "window", given[WINDOW],
                                "reboot", given[REBOOT], "despite", despite[wish->terms.despite]);
    if (given[COMMAND] || given[BEFORE] || given[AFTER])
        (void)json_object_set_new(request, "commands",
                                  json_sprintf("%s\n%s\n%s", given[COMMAND] ? given[COMMAND] : "",
                                               given[BEFORE] ? given[BEFORE] : "",
                                               given[AFTER] ? given[AFTER] : ""));
    if (given[ANYWAY])
        (void)json_object_set_new(request, "anyway", json_true());
    if (wish->terms.reboot_s)
        (void)json_object_set_new(request, "reboot_s", json_integer(wish->terms.reboot_s));
    if (wish->terms.update_s)
        (void)json_object_set_new(request, "update_s", json_integer(wish->terms.update_s));
    return request;
}

static int show(const struct wish *wish, hf_answer_show_fn how, bool judged)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", VERB), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(reply, "data");
    struct hf_terminal terminal = hf_terminal_get();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    how(data, &terminal, &out);
    if (is(wish, "start"))
        hf_strbuf_add(&out, "\nPatching continues in the background. To follow the progress: "
                            "holdfast patch status\n");
    code = wish->given[JSON] ? hf_answer_print_json(reply) : hf_answer_print(&out);
    if (code == HF_EXIT_OK && judged && hf_json_is(data, "state", "failed"))
        code = HF_EXIT_REFUSED;
    json_decref(reply);
    return code;
}

static int ask(const struct wish *wish)
{
    json_t *reply = NULL;
    if (wish->given[DRY_RUN])
        return hf_preview(request_of(wish),
                          &(struct hf_options){.json = wish->given[JSON] != NULL, .dry_run = true});
    int code = hf_answer_get(request_of(wish), &reply);
    json_decref(reply);
    return code == HF_EXIT_OK ? show(wish, hf_patch_show_status, false) : code;
}

/* The verdicts, and what the daemon would say of the poolers. */
static int dry_run(const struct wish *wish)
{
    json_t *reply = NULL;
    int code = admit(wish), poolers = HF_EXIT_OK;
    bool judged = code == HF_EXIT_OK || code == HF_EXIT_RULE || code == HF_EXIT_NOT_CONFIRMED;
    if (judged && !wish->given[ANYWAY])
        poolers = hf_answer_get(json_pack("{s:s, s:b}", "verb", VERB, "dry_run", true), &reply);
    json_decref(reply);
    return poolers != HF_EXIT_OK ? poolers : code;
}

/* While one is open the daemon's refusal says more than a verdict. */
static int start(const struct wish *wish)
{
    json_t *status = NULL;
    if (wish->given[DRY_RUN])
        return dry_run(wish);
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &status);
    const json_t *data = json_object_get(status, "data");
    if (code == HF_EXIT_OK)
        code = hf_answer_may(data, HF_ROLE_ADMINISTER);
    if (code == HF_EXIT_OK && !json_object_get(data, "patch"))
        code = admit(wish);
    json_decref(status);
    return code == HF_EXIT_OK ? ask(wish) : code;
}

int verb_patch(int argc, char **argv)
{
    struct wish wish = {.action = ""};
    int code = read_wish(argc, argv, &wish);
    if (code != HF_EXIT_OK)
        return code;
    if (is(&wish, "start"))
        return start(&wish);
    if (is(&wish, "status") || is(&wish, "report"))
        return show(&wish, is(&wish, "status") ? hf_patch_show_status : hf_patch_show_report, true);
    if (controls_run(&wish))
        return ask(&wish);
    if (is(&wish, "work"))
        return hf_patch_work(HF_PATCH_STATE_DIR);
    return hf_answer_usage(
        VERB, "unknown subcommand '%s'; expected start, status, pause, resume, abort or report",
        wish.action);
}
