#include "cli/validate/show.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"

#define WORD_WIDTH 9
#define SEEN_SHOWN 8u /* lines of a check before the rest is only counted */

static enum hf_colour colour_of(enum hf_result result)
{
    switch (result) {
    case HF_RESULT_PASS:
        return HF_GREEN;
    case HF_RESULT_NOT_RUN:
        return HF_DIM;
    case HF_RESULT_WARNING:
        return HF_YELLOW;
    case HF_RESULT_FAIL:
        return HF_RED;
    }
    return HF_PLAIN;
}

static void blanks(struct hf_strbuf *out, int count)
{
    for (int k = 0; k < count; k++)
        hf_strbuf_add(out, " ");
}

static void detail(const struct hf_terminal *terminal, const char *head, const char *text,
                   struct hf_strbuf *out)
{
    int indent = WORD_WIDTH + 2;
    blanks(out, indent);
    hf_strbuf_add(out, head);
    hf_terminal_wrap(terminal, out, indent + hf_terminal_columns(head),
                     indent + hf_terminal_columns(head), text);
}

/* True if the finding only repeats that its node was not checked; see show_missing. */
static bool repeats_missing(const struct hf_validate_input *input, const struct hf_seen *seen)
{
    if (seen->result != HF_RESULT_NOT_RUN || !seen->node[0])
        return false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (strcmp(input->spec->nodes[n].name, seen->node) == 0)
            return !input->facts[n];
    return false;
}

/* What made the result; passes are counted only. */
static void show_seen(const struct hf_terminal *terminal, const struct hf_validate_input *input,
                      const struct hf_outcome *outcome, struct hf_strbuf *out)
{
    char head[HF_NAME_MAX + 4];
    char text[64];
    unsigned shown = 0, left = 0;
    for (int level = HF_RESULT_FAIL; level > HF_RESULT_PASS; level--) {
        for (size_t k = 0; k < outcome->n_seen; k++) {
            const struct hf_seen *seen = &outcome->seen[k];
            if ((int)seen->result != level || repeats_missing(input, seen) ||
                (seen->inapplicable && hf_outcome_applies(outcome)))
                continue;
            if (shown++ >= SEEN_SHOWN) {
                left++;
                continue;
            }
            (void)snprintf(head, sizeof(head), "%s%s", seen->node, seen->node[0] ? ": " : "");
            detail(terminal, head, seen->text, out);
        }
    }
    (void)snprintf(text, sizeof(text), "and %u more; use --json to see all findings", left);
    if (left)
        detail(terminal, "", text, out);
}

static void show_outcome(const struct hf_terminal *terminal, const struct hf_validate_input *input,
                         const struct hf_outcome *outcome, struct hf_strbuf *out)
{
    enum hf_result result = hf_outcome_applicable_result(outcome);
    const char *word = hf_result_word(result);
    const struct hf_check *check = outcome->check;
    hf_strbuf_add(out, "  ");
    hf_terminal_add(terminal, out, colour_of(result), word);
    blanks(out, WORD_WIDTH - hf_terminal_columns(word));
    hf_strbuf_addf(out, "%s: ", check->id);
    hf_terminal_wrap(terminal, out, WORD_WIDTH + 4 + hf_terminal_columns(check->id), WORD_WIDTH + 2,
                     check->title);
    if (result == HF_RESULT_PASS)
        return;
    show_seen(terminal, input, outcome, out);
    if (result == HF_RESULT_NOT_RUN)
        return;
    detail(terminal, "why: ", check->why, out);
    detail(terminal, "fix: ", hf_outcome_advice(outcome), out);
}

static bool same_category(const struct hf_check *a, const struct hf_check *b)
{
    size_t length = hf_check_category(a);
    return length == hf_check_category(b) && strncmp(a->id, b->id, length) == 0;
}

static void show_category(const struct hf_terminal *terminal, const struct hf_check *check,
                          struct hf_strbuf *out)
{
    char name[32];
    (void)snprintf(name, sizeof(name), "%.*s", (int)hf_check_category(check), check->id);
    hf_terminal_add(terminal, out, HF_BOLD, name);
    hf_strbuf_add(out, "\n");
}

bool hf_validate_lists(const struct hf_validate_report *report, const struct hf_outcome *outcome)
{
    return !report->readiness || hf_outcome_applies(outcome);
}

void hf_validate_say_summary(const struct hf_validate_report *report, struct hf_strbuf *out)
{
    unsigned count[HF_RESULTS] = {0};
    size_t listed = 0;
    for (size_t k = 0; k < report->n_outcomes; k++) {
        if (!hf_validate_lists(report, &report->outcomes[k]))
            continue;
        count[hf_outcome_applicable_result(&report->outcomes[k])]++;
        listed++;
    }
    hf_strbuf_addf(out, "%zu check%s: %u passed, %u failed, %u with warnings, %u not run", listed,
                   listed == 1 ? "" : "s", count[HF_RESULT_PASS], count[HF_RESULT_FAIL],
                   count[HF_RESULT_WARNING], count[HF_RESULT_NOT_RUN]);
    if (listed < report->n_outcomes)
        hf_strbuf_addf(out, "; %zu omitted as not applicable", report->n_outcomes - listed);
    if (report->alone)
        hf_strbuf_add(out, "; only this node was checked");
}

void hf_validate_say_verdict(const json_t *readiness, struct hf_strbuf *out)
{
    size_t count = json_array_size(json_object_get(readiness, "missing"));
    if (count)
        hf_strbuf_addf(out, "Not ready for production: %zu requirement%s not met.", count,
                       count == 1 ? " is" : "s are");
    else
        hf_strbuf_add(out, "Ready for production.");
}

static void show_items(const struct hf_terminal *terminal, const json_t *items, const char *word,
                       struct hf_strbuf *out)
{
    for (size_t k = 0; k < json_array_size(items); k++) {
        const json_t *item = json_array_get(items, k);
        const char *code = hf_json_text(item, "code");
        hf_strbuf_addf(out, "  %-*s%s: ", WORD_WIDTH, word, code);
        hf_terminal_wrap(terminal, out, WORD_WIDTH + 4 + hf_terminal_columns(code), WORD_WIDTH + 2,
                         hf_json_text(item, "text"));
        detail(terminal, "fix: ", hf_json_text(item, "fix"), out);
    }
}

static void show_readiness(const struct hf_terminal *terminal, const json_t *readiness,
                           struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP verdict;
    const json_t *missing = json_object_get(readiness, "missing");
    const json_t *notes = json_object_get(readiness, "notes");
    hf_strbuf_init(&verdict);
    if (json_array_size(missing) || json_array_size(notes)) {
        hf_strbuf_add(out, "\n");
        hf_terminal_add(terminal, out, HF_BOLD, "production");
        hf_strbuf_add(out, "\n");
        show_items(terminal, missing, "missing", out);
        show_items(terminal, notes, "note", out);
        hf_strbuf_add(out, "\n");
    }
    hf_validate_say_verdict(readiness, &verdict);
    hf_terminal_add(terminal, out, json_array_size(missing) ? HF_YELLOW : HF_GREEN, verdict.data);
    hf_strbuf_add(out, "\n");
}

/* Nodes that nobody looked at, once, ahead of all that did not run because of it. */
static void show_missing(const struct hf_validate_report *report,
                         const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const struct hf_validate_input *input = report->input;
    bool any = false;
    hf_strbuf_init(&text);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!input->spec->nodes[n].name[0] || input->facts[n])
            continue;
        hf_strbuf_addf(&text, "%s was not checked: %s", input->spec->nodes[n].name,
                       input->missing[n] ? input->missing[n]
                                         : "no --facts file was given for this node");
        hf_terminal_add(terminal, out, HF_YELLOW, "! ");
        hf_terminal_wrap(terminal, out, 2, 2, text.data);
        hf_strbuf_clear(&text);
        any = true;
    }
    if (any) {
        blanks(out, 2);
        hf_terminal_wrap(terminal, out, 2, 2,
                         "A check that needs an unchecked node shows not-run, unless it finds a "
                         "problem on another node.");
    }
}

void hf_validate_show(const struct hf_validate_report *report, const struct hf_terminal *terminal,
                      struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    show_missing(report, terminal, out);
    const struct hf_check *last = NULL;
    for (size_t k = 0; k < report->n_outcomes; k++) {
        const struct hf_check *check = report->outcomes[k].check;
        if (!hf_validate_lists(report, &report->outcomes[k]))
            continue;
        if (!last || !same_category(check, last)) {
            if (out->length)
                hf_strbuf_add(out, "\n");
            show_category(terminal, check, out);
        }
        show_outcome(terminal, report->input, &report->outcomes[k], out);
        last = check;
    }
    hf_validate_say_summary(report, &text);
    hf_strbuf_add(out, "\n");
    hf_terminal_add(terminal, out,
                    report->count[HF_RESULT_FAIL]      ? HF_RED
                    : report->count[HF_RESULT_WARNING] ? HF_YELLOW
                                                       : HF_GREEN,
                    text.data);
    hf_strbuf_add(out, "\n");
    if (report->readiness)
        show_readiness(terminal, report->readiness, out);
}

void hf_validate_list(const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    size_t count = 0;
    const struct hf_check *checks = hf_checks(&count);
    for (size_t k = 0; k < count; k++) {
        if (k == 0 || !same_category(&checks[k], &checks[k - 1])) {
            hf_strbuf_add(out, k ? "\n" : "");
            show_category(terminal, &checks[k], out);
        }
        hf_strbuf_addf(out, "  %-29s ", checks[k].id);
        hf_terminal_wrap(terminal, out, 32, 32, checks[k].title);
    }
    hf_strbuf_addf(out, "\n%zu checks\n", count);
}
