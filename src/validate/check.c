/* The table of all checks, and running one. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/encoding.h"
#include "validate/rules.h"

#define CHECKS_MAX 192u

const char *hf_result_word(enum hf_result result)
{
    switch (result) {
    case HF_RESULT_PASS:
        return "pass";
    case HF_RESULT_NOT_RUN:
        return "not-run";
    case HF_RESULT_WARNING:
        return "warning";
    case HF_RESULT_FAIL:
        return "fail";
    }
    return "";
}

const struct hf_check *hf_checks(size_t *ret_count)
{
    static struct hf_check all[CHECKS_MAX];
    static size_t count;
    if (count == 0) {
#define HF_COPY_TABLE(name)                                                                        \
    for (size_t k = 0; k < hf_checks_##name##_count && count < CHECKS_MAX; k++)                    \
        all[count++] = hf_checks_##name[k];
        HF_CATEGORIES(HF_COPY_TABLE)
#undef HF_COPY_TABLE
    }
    *ret_count = count;
    return all;
}

size_t hf_check_category(const struct hf_check *check)
{
    return strcspn(check->id, ".");
}

static bool is_category(const char *word, size_t length)
{
    size_t count = 0;
    const struct hf_check *all = hf_checks(&count);
    for (size_t k = 0; k < count; k++)
        if (hf_check_category(&all[k]) == length && strncmp(all[k].id, word, length) == 0)
            return true;
    return false;
}

bool hf_check_matches(const struct hf_check *check, const char *word, size_t length)
{
    const char *own = check->id + hf_check_category(check) + 1;
    if (strlen(own) == length && strncmp(own, word, length) == 0 && !is_category(word, length))
        return true;
    return strncmp(check->id, word, length) == 0 &&
           (check->id[length] == '\0' || length == hf_check_category(check));
}

bool hf_check_is_trial(const struct hf_check *check)
{
    return strncmp(check->id, "storage.try-", strlen("storage.try-")) == 0;
}

static void look(struct hf_run *run, const struct hf_check *check)
{
    if (check->node)
        hf_each_with(run, hf_all_nodes(run), check->section, check->node);
    else if (check->owner)
        hf_each_owner(run, check->section, check->owner);
    else if (check->disk && check->by_lun)
        hf_each_lun(run, check->disk);
    else if (check->disk)
        hf_each_disk(run, check->disk);
    else if (check->disk_there)
        hf_each_disk_there(run, check->disk_there);
    else if (check->alike.path)
        hf_alike_fact(run, hf_all_nodes(run), check->alike.what, check->alike.differs,
                      check->alike.path);
    else
        check->run(run);
}

int hf_check_run(const struct hf_check *check, const struct hf_validate_input *input,
                 struct hf_outcome *ret)
{
    *ret = (struct hf_outcome){.check = check};
    struct hf_run run = {.in = input, .spec = input->spec, .out = ret};
    look(&run, check);
    if (ret->n_seen == 0)
        hf_no_need(&run, "nothing to check");
    if (run.failed)
        hf_outcome_release(ret);
    return run.failed ? -ENOMEM : 0;
}

void hf_outcome_release(struct hf_outcome *outcome)
{
    free(outcome->seen);
    outcome->seen = NULL;
    outcome->n_seen = 0;
}

/* Whether the newest line was there already, as of one user for each instance. Instances come one
 * after the other, each with its nodes. */
static bool repeats(const struct hf_outcome *out)
{
    const struct hf_seen *newest = &out->seen[out->n_seen - 1];
    for (unsigned back = 1; back < out->n_seen && back <= HF_NODES_MAX; back++) {
        const struct hf_seen *seen = newest - back;
        if (seen->result == newest->result && strcmp(seen->node, newest->node) == 0 &&
            strcmp(seen->text, newest->text) == 0)
            return true;
    }
    return false;
}

static void add_seen(struct hf_run *run, enum hf_result result, bool inapplicable, const char *node,
                     const char *format, va_list args)
{
    struct hf_outcome *out = run->out;
    struct hf_seen *more = realloc(out->seen, (out->n_seen + 1) * sizeof(*more));
    if (!more) {
        run->failed = true;
        return;
    }
    out->seen = more;
    struct hf_seen *seen = &more[out->n_seen++];
    *seen = (struct hf_seen){.result = result, .inapplicable = inapplicable, .about = run->about};
    (void)snprintf(seen->node, sizeof(seen->node), "%s", node);
    (void)vsnprintf(seen->text, sizeof(seen->text), format, args);
    hf_encoding_clean(seen->text); /* it has what files and programs of a node say */
    out->result = result > out->result ? result : out->result;
    out->n_seen -= repeats(out);
}

void hf_about(struct hf_run *run, const struct hf_instance_spec *instance)
{
    run->about = (struct hf_seen_about){0};
    if (instance)
        memcpy(run->about.instance, instance->name, sizeof(run->about.instance));
}

void hf_saw(struct hf_run *run, enum hf_result result, const char *node, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_seen(run, result, false, node, format, args);
    va_end(args);
}

void hf_advise(struct hf_run *run, const char *format, ...)
{
    char sentence[HF_SEEN_MAX], *all = run->out->advice;
    size_t used = strlen(all);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(sentence, sizeof(sentence), format, args);
    va_end(args);
    hf_encoding_clean(sentence);
    if (!strstr(all, sentence) && used + 1 + strlen(sentence) < sizeof(run->out->advice))
        (void)snprintf(all + used, sizeof(run->out->advice) - used, "%s%s", used ? " " : "",
                       sentence);
}

const char *hf_outcome_advice(const struct hf_outcome *outcome)
{
    return outcome->advice[0] ? outcome->advice : outcome->check->advice;
}

void hf_no_need(struct hf_run *run, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_seen(run, HF_RESULT_NOT_RUN, true, "", format, args);
    va_end(args);
}

void hf_no_need_on(struct hf_run *run, const char *node, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_seen(run, HF_RESULT_NOT_RUN, true, node, format, args);
    va_end(args);
}

bool hf_outcome_applies(const struct hf_outcome *outcome)
{
    for (size_t k = 0; k < outcome->n_seen; k++)
        if (!outcome->seen[k].inapplicable)
            return true;
    return false;
}

enum hf_result hf_outcome_applicable_result(const struct hf_outcome *outcome)
{
    enum hf_result worst = hf_outcome_applies(outcome) ? HF_RESULT_PASS : HF_RESULT_NOT_RUN;
    for (size_t k = 0; k < outcome->n_seen; k++)
        if (!outcome->seen[k].inapplicable && outcome->seen[k].result > worst)
            worst = outcome->seen[k].result;
    return worst;
}
