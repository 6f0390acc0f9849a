/* Asks `corosync -t`. A refusal counts only when the same file is taken with other timings. */
#include "group/corosync_judge.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "group/corosync_conf.h"

#define TRY_MS 5000u
#define SAID_MAX 2048

enum answer { TAKEN, REFUSED, NONE };

static enum answer ask(uint32_t token_ms, uint32_t consensus_ms, char said[SAID_MAX])
{
    /* Where `make install` and packages put it; only root has these in PATH. */
    static const char *const programs[] = {"/usr/local/sbin/corosync", "/usr/sbin/corosync"};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_corosync_conf_trial(token_ms, consensus_ms, &text);
    if (!hf_strbuf_ok(&text))
        return NONE;
    const struct hf_child_spec spec = {.program = programs[access(programs[0], X_OK) != 0],
                                       .argv = HF_ARGV("corosync", "-t", "-c", "/proc/self/fd/0"),
                                       .environment = HF_ARGV("LC_ALL=C"),
                                       .input = text.data,
                                       .out = HF_CHILD_PIPE,
                                       .err = HF_CHILD_PIPE,
                                       .output_max = SAID_MAX,
                                       .flags = HF_CHILD_CONFIRM};
    int status = hf_child_read(&spec, hf_monotonic_ms() + TRY_MS, said, SAID_MAX);
    return status == 0 ? TAKEN : status < 0 || status > 128 ? NONE : REFUSED;
}

static void take_words(const char *said, struct hf_error *why)
{
    static const char mark[] = "parse error in config: ";
    const char *words = strstr(said, mark);
    words = words ? words + strlen(mark) : said;
    if (why)
        hf_error_set(why, "%.*s", (int)strcspn(words, "\n"), words);
}

enum hf_corosync_verdict hf_corosync_judge(uint32_t token_ms, uint32_t consensus_ms,
                                           struct hf_error *why)
{
    char said[SAID_MAX];
    enum answer answer = ask(token_ms, consensus_ms, said);
    if (answer != REFUSED)
        return answer == TAKEN ? HF_COROSYNC_TAKES : HF_COROSYNC_NOT_ASKED;
    take_words(said, why);
    if (consensus_ms && ask(token_ms, 0, said) == TAKEN)
        return HF_COROSYNC_REFUSES_CONSENSUS;
    return ask(HF_COROSYNC_TOKEN_MS, 0, said) == TAKEN ? HF_COROSYNC_REFUSES_TOKEN
                                                       : HF_COROSYNC_NOT_ASKED;
}

void hf_corosync_refusal(enum hf_corosync_verdict verdict, uint32_t token_ms, uint32_t consensus_ms,
                         struct hf_error *ret)
{
    bool token = verdict == HF_COROSYNC_REFUSES_TOKEN;
    hf_error_set(ret, "corosync refuses timings.%s of %" PRIu32 "ms", token ? "token" : "consensus",
                 token ? token_ms : consensus_ms);
}
