/*
 * answer.c - answering who asks for this node's facts: one reading at a time, for all who
 * asked the same before it began, and then sent part by part. The next part is sent when the one
 * before has come back, so that the core's own messages never wait behind more than one of each
 * kind.
 *
 * A trial of disks is answered in the same way, by itself: it has to begin with those of the other
 * nodes, whoever reads facts meanwhile.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock.h"
#include "daemon/modules/facts/impl.h"

static void begin(struct hf_gather *gather);

static void rest(struct hf_gather_answer *answer)
{
    answer->state = HF_GATHER_RESTS;
    hf_strbuf_release(&answer->text);
    hf_strbuf_init(&answer->text);
    if (answer->next_count > 0)
        begin(answer->gather);
}

static uint16_t parts_of(const struct hf_gather_answer *answer)
{
    size_t parts = (answer->text.length + HF_GATHER_PART_BYTES - 1) / HF_GATHER_PART_BYTES;
    HF_ASSERT(parts <= HF_GATHER_PARTS_MAX);
    return answer->good ? (uint16_t)parts : 0;
}

/* What corosync does not take is missed by who asked, in time. */
static int send_part(const struct hf_gather_answer *answer)
{
    size_t at = (size_t)answer->part * HF_GATHER_PART_BYTES;
    HF_ASSERT(at <= answer->text.length);
    size_t left = answer->text.length - at;
    struct hf_gather_message message = {
        .type = HF_GATHER_PART,
        .id = answer->reading,
        .part = answer->part,
        .parts = parts_of(answer),
        .bytes = (const uint8_t *)answer->text.data + at,
        .length = left < HF_GATHER_PART_BYTES ? left : HF_GATHER_PART_BYTES,
    };
    return hf_gather_send(answer->gather, &message);
}

static void send_all(struct hf_gather_answer *answer, const char *text, size_t length, bool good)
{
    HF_ASSERT(answer->state == HF_GATHER_READS);
    answer->state = HF_GATHER_SENDS;
    answer->good = good;
    answer->part = 0;
    hf_strbuf_clear(&answer->text);
    hf_strbuf_add_bytes(&answer->text, text, length);
    if (!hf_strbuf_ok(&answer->text) || send_part(answer) < 0)
        rest(answer);
}

static void send_reason(struct hf_gather_answer *answer, const char *why)
{
    send_all(answer, why, strlen(why), false);
}

void hf_gather_was_sent(struct hf_gather *gather, const struct hf_gather_message *message)
{
    struct hf_gather_answer *answer =
        message->id & HF_GATHER_TRIAL_BIT ? &gather->trial : &gather->facts;
    if (answer->state != HF_GATHER_SENDS || message->id != answer->reading ||
        message->part != answer->part)
        return;
    answer->part++;
    if (answer->part >= parts_of(answer) || send_part(answer) < 0)
        rest(answer);
}

#define NOT_STARTED "cannot start the holdfast program to collect validation data on the node"
#define OUT_MAX (HF_GATHER_PART_BYTES * HF_GATHER_PARTS_MAX)

static void was_read(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_gather_answer *answer = user;
    char why[80] = "out of memory";
    answer->program = NULL;
    if (status == -ETIMEDOUT)
        return; /* already reported */
    if (status == -EFBIG)
        (void)snprintf(why, sizeof(why), "the validation data exceeds %u bytes", OUT_MAX);
    else if (status != -ENOMEM)
        (void)snprintf(why, sizeof(why), "the validation process exited with status %d", status);
    if (status)
        send_reason(answer, status == HF_CHILD_NOT_RUN ? NOT_STARTED : why);
    else if (out->length == 0)
        send_reason(answer, "the node returned no validation data");
    else
        send_all(answer, out->data, out->length, true);
}

static void timed_out(void *answer)
{
    send_reason(answer,
                "validation timed out: the node is overloaded, or a disk or program is hung");
}

/* Runs the program with that input, which is freed. */
static void run(struct hf_gather_answer *answer, const char *const argv[], char *input,
                uint32_t timeout_ms)
{
    const struct hf_uv_child_options options = {.spec = {.argv = argv,
                                                         .environment = HF_CHILD_C_ENVIRONMENT,
                                                         .user = answer,
                                                         .input = input,
                                                         .out = HF_CHILD_PIPE,
                                                         .err = HF_CHILD_NULL,
                                                         .output_max = OUT_MAX,
                                                         .flags = HF_CHILD_SESSION},
                                                .timeout_ms = timeout_ms,
                                                .late = timed_out,
                                                .done = was_read};
    int rc = hf_uv_child_start(answer->gather->loop, &options, &answer->program);
    free(input);
    if (rc < 0)
        send_reason(answer, NOT_STARTED);
}

/* The next one's text, owned by the caller. */
static char *take_next(struct hf_gather_answer *answer)
{
    char *text = answer->next[0];
    answer->next_count--;
    memmove(answer->next, answer->next + 1, answer->next_count * sizeof(answer->next[0]));
    return text;
}

static void begin(struct hf_gather *gather)
{
    struct hf_gather_answer *answer = &gather->facts;
    const struct hf_gather_options *options = &gather->options;
    HF_ASSERT(answer->state == HF_GATHER_RESTS && answer->next_count > 0);
    answer->state = HF_GATHER_READS;
    answer->reading++;
    char *text = take_next(answer);
    char *configuration = answer->program ? NULL : options->configuration(options->user, text);
    free(text);
    if (answer->program) {
        send_reason(answer, "an earlier validation process was killed but is still blocked in the "
                            "kernel, probably on an unresponsive disk");
        return;
    }
    if (configuration)
        run(answer, options->argv, configuration, options->program_ms);
    else
        send_reason(answer, "the node does not have the cluster configuration yet; run `holdfast "
                            "status` on it to see why");
}

static int say_heard(struct hf_gather *gather, uint64_t id, uint64_t reading)
{
    struct hf_gather_message heard = {.type = HF_GATHER_HEARD, .id = id, .reading = reading};
    heard.clock_ms = hf_wall_ms();
    return hf_gather_send(gather, &heard);
}

/* Which of the next readings is of that text; it is added when none is. -1: there is no room. */
static int find_next(struct hf_gather_answer *answer, const struct hf_gather_message *message)
{
    char *text =
        message->length ? strndup((const char *)message->bytes, message->length) : strdup("");
    unsigned k = 0;
    while (text && k < answer->next_count && strcmp(answer->next[k], text) != 0)
        k++;
    if (!text || k == HF_GATHER_NEXT || k < answer->next_count) {
        bool known = text && k < answer->next_count;
        free(text);
        return known ? (int)k : -1;
    }
    answer->next[answer->next_count++] = text;
    return (int)k;
}

void hf_gather_be_asked(struct hf_gather *gather, const struct hf_gather_message *message)
{
    struct hf_gather_answer *answer = &gather->facts;
    int k = find_next(answer, message);
    if (k >= 0)
        (void)say_heard(gather, message->id, answer->reading + 1 + (unsigned)k);
    if (answer->state == HF_GATHER_RESTS && answer->next_count > 0)
        begin(gather);
}

void hf_gather_be_asked_to_try(struct hf_gather *gather, const struct hf_gather_message *message)
{
    struct hf_gather_answer *answer = &gather->trial;
    const struct hf_gather_options *options = &gather->options;
    const char *why = "";
    char instance[HF_NAME_MAX] = "";
    bool meant = message->members >> options->self & 1;
    if (!options->trial || !meant || answer->state != HF_GATHER_RESTS || answer->program ||
        say_heard(gather, message->id, answer->reading + 1) < 0)
        return;
    answer->state = HF_GATHER_READS;
    answer->reading++;
    memcpy(instance, message->bytes, message->length);
    unsigned round = (unsigned)(message->id % 63) + 1;
    char *task = options->trial(options->user, instance, message->members, round, &why);
    if (task)
        run(answer, options->try_argv, task, HF_GATHER_TRY_MS);
    else
        send_reason(answer, why);
}

static void forget_next(struct hf_gather_answer *answer)
{
    while (answer->next_count > 0)
        free(answer->next[--answer->next_count]);
}

static void drop(struct hf_gather_answer *answer)
{
    forget_next(answer);
    if (answer->state == HF_GATHER_SENDS)
        rest(answer);
}

/* corosync is lost, and with it who asked. What is under way ends by itself. */
void hf_gather_answer_drop(struct hf_gather *gather)
{
    drop(&gather->facts);
    drop(&gather->trial);
}

void hf_gather_answer_init(struct hf_gather *gather)
{
    gather->facts.gather = gather->trial.gather = gather;
    gather->trial.reading = HF_GATHER_TRIAL_BIT;
    hf_strbuf_init(&gather->facts.text);
    hf_strbuf_init(&gather->trial.text);
}

void hf_gather_answer_end(struct hf_gather *gather)
{
    forget_next(&gather->facts);
    hf_uv_child_abandon(gather->facts.program);
    hf_uv_child_abandon(gather->trial.program);
    hf_strbuf_release(&gather->facts.text);
    hf_strbuf_release(&gather->trial.text);
}
