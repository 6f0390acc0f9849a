/*
 * job.c - a task at all poolers, a thread for each: none waits for another.
 *
 * Happy path: log in, read settings and databases, do the task. Failure modes: each is a finding of
 * that pooler; a thread that does not come back (libpq asks name servers without a deadline) is
 * given up, with all that it has.
 */
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/strbuf.h"
#include "driver/pooler/inside.h"
#include "driver/pooler/pooler.h"

#define LOGIN_MS 3000u
#define LAST_WORDS_MS 300u
#define FINDINGS_MAX 20u

static const struct {
    const char *word;
    bool (*does)(struct hf_job *job);
} tasks[] = {{"look", hf_job_look},
             {"watch", hf_job_watch},
             {"pause", hf_job_pause},
             {"release", hf_job_release}};

json_t *hf_pooler_plain(const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    json_t *whole = json_string(text);
    hf_strbuf_init(&out);
    for (const unsigned char *c = (const unsigned char *)text; *c; c++) {
        bool control = *c < ' ' || *c == 0x7f || (*c == 0xc2 && c[1] < 0xa0) ||
                       (c > (const unsigned char *)text && c[-1] == 0xc2 && *c < 0xa0);
        hf_strbuf_addf(&out, control || (*c > 0x7f && !whole) ? "%%%02X" : "%c", *c);
    }
    json_decref(whole);
    return json_string(out.data);
}

void hf_job_found(struct hf_job *job, const char *code, const char *weight, const char *hint,
                  const char *format, ...)
{
    json_t *findings = json_object_get(job->answer, "findings");
    char what[600], text[800];
    va_list arguments;
    if (json_array_size(findings) >= FINDINGS_MAX && strcmp(weight, HF_OBSTACLE) != 0)
        return;
    va_start(arguments, format);
    (void)vsnprintf(what, sizeof(what), format, arguments);
    va_end(arguments);
    (void)snprintf(text, sizeof(text), "pooler %.150s%s", job->label, what);
    (void)json_array_append_new(findings, json_pack("{s:s, s:s, s:o, s:o}", "code", code, "weight",
                                                    weight, "text", hf_pooler_plain(text), "hint",
                                                    hf_pooler_plain(hint)));
}

void hf_job_set(struct hf_job *job, const char *key, uint64_t number)
{
    (void)json_object_set_new(job->answer, key, json_integer((json_int_t)number));
}

PGresult *hf_job_ask(struct hf_job *job, const char *command, const char *database)
{
    if (!job->console.pg)
        return NULL; /* that was said */
    PGresult *result = hf_console_ask(&job->console, command, database, job->until_ms);
    if (!result)
        hf_job_found(job, "command", HF_OBSTACLE, "See the pooler's log.", ": %s%s%s: %s", command,
                     database ? " " : "", database ? database : "", job->console.why);
    return result;
}

bool hf_job_order(struct hf_job *job, const char *command, const char *database)
{
    PGresult *result = hf_job_ask(job, command, database);
    bool obeyed = result != NULL;
    PQclear(result);
    return obeyed;
}

static bool log_in(struct hf_job *job)
{
    uint64_t until_ms = hf_monotonic_ms() + LOGIN_MS;
    if (!hf_console_open(&job->console, json_object_get(job->pooler, "login"),
                         until_ms < job->until_ms ? until_ms : job->until_ms)) {
        hf_judge_refusal(job);
        return false;
    }
    job->config = hf_job_ask(job, "SHOW CONFIG", NULL);
    return job->config && hf_judge_login(job) && hf_view_databases(job);
}

static void *work(void *user)
{
    struct hf_job *job = user;
    bool reached = false;
    for (size_t t = 0; t < sizeof(tasks) / sizeof(tasks[0]); t++)
        if (hf_json_is(job->task, "do", tasks[t].word))
            reached = log_in(job) && tasks[t].does(job);
    (void)json_object_set_new(job->answer, "reached", json_boolean(reached));
    hf_console_close(&job->console);
    PQclear(job->config);
    PQclear(job->databases);
    PQclear(job->names);
    return NULL;
}

static json_t *new_answer(const char *label)
{
    return json_pack("{s:s, s:b, s:[], s:[]}", "label", label, "reached", false, "by_hand",
                     "findings");
}

struct running {
    struct hf_job *job;
    pthread_t thread;
    bool started;
};

/* Each has a task of its own, for one that is given up goes on reading it. */
static void start(struct running *one, const json_t *task, size_t p, uint64_t until_ms)
{
    struct hf_job *job = one->job = calloc(1, sizeof(*job));
    if (!job)
        return;
    job->task = json_deep_copy(task);
    job->pooler = json_array_get(json_object_get(job->task, "poolers"), p);
    job->label = hf_json_text(job->pooler, "label");
    job->until_ms = until_ms;
    job->answer = new_answer(job->label);
    one->started = job->pooler && job->answer && pthread_create(&one->thread, NULL, work, job) == 0;
}

static bool has_ended(pthread_t thread, uint64_t until_ms)
{
    uint64_t at_ms = hf_wall_ms() + (uint64_t)hf_left_ms(until_ms);
    struct timespec at = {(time_t)(at_ms / 1000), (long)(at_ms % 1000) * 1000000};
    return pthread_timedjoin_np(thread, NULL, &at) == 0;
}

static json_t *finish(struct running *one, const char *label, uint64_t until_ms)
{
    bool ended = one->started && has_ended(one->thread, until_ms);
    struct hf_job instead = {.label = label, .answer = ended ? NULL : new_answer(label)};
    json_t *answer = ended ? json_incref(one->job->answer) : instead.answer;
    if (!ended)
        hf_job_found(&instead, "unreachable", HF_OBSTACLE,
                     one->started ? "Check that this node's DNS server is responding."
                                  : "Try again.",
                     " cannot be reached: %s",
                     one->started ? "the host name lookup timed out" : "out of memory");
    if (one->job && (ended || !one->started)) {
        json_decref(one->job->answer);
        json_decref((json_t *)(uintptr_t)one->job->task);
        free(one->job);
    }
    return answer;
}

json_t *hf_poolers_do(const json_t *task)
{
    const json_t *poolers = json_object_get(task, "poolers");
    size_t count = json_array_size(poolers);
    uint64_t until_ms = hf_monotonic_ms() + hf_json_count(task, "within_ms");
    struct running *all = calloc(count + 1, sizeof(*all));
    json_t *answers = all ? json_array() : NULL;
    for (size_t p = 0; answers && p < count; p++)
        start(&all[p], task, p, until_ms);
    for (size_t p = 0; answers && p < count; p++)
        (void)json_array_append_new(
            answers, finish(&all[p], hf_json_text(json_array_get(poolers, p), "label"),
                            until_ms + LAST_WORDS_MS));
    free(all);
    return answers;
}
