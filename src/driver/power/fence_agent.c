/*
 * fence_agent.c - one question to a fence agent.
 *
 * Happy path: the agent is executed without a shell, reads its options and the action, answers with
 * its exit status, and its last line is kept for people.
 * Failure modes: it is not there, is not root's alone, or says that it failed -> HF_AGENT_FAILED
 * with its last words; no answer in time -> HF_AGENT_LATE, and it is killed with all that it
 * started.
 *
 * What it reads is a file in memory, and so is what it says: neither can block, and no secret
 * stands in a command line, an environment or a log.
 */
#include "driver/power/fence_agent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/roots.h"

#define SAID_MAX (1 << 20)

void hf_agent_path(const char *program, char *path, size_t room)
{
    (void)snprintf(path, room, "%s%s", program[0] == '/' ? "" : "/usr/sbin/", program);
}

/* The last line with something in it. */
static void keep_last_line(struct hf_agent *agent, int output)
{
    off_t end = lseek(output, 0, SEEK_CUR);
    char text[4096];
    off_t from = end > (off_t)sizeof(text) - 1 ? end - (off_t)sizeof(text) + 1 : 0;
    ssize_t n = pread(output, text, (size_t)(end - from), from);
    agent->said[0] = '\0';
    if (n <= 0)
        return;
    text[n] = '\0';
    hf_fence_options_hide(&agent->options, text);
    while (n > 0 && strchr(" \r\n", text[n - 1]))
        text[--n] = '\0';
    const char *line = strrchr(text, '\n');
    (void)snprintf(agent->said, sizeof(agent->said), "%.150s", line ? line + 1 : text);
    hf_encoding_clean(agent->said);
}

/* One run of an agent. */
struct question {
    const char *action;
    struct hf_child child;
    int status; /* negative until it has ended */
};

static enum hf_agent_answer wait_for(struct question *question, uint64_t until_ms)
{
    int ended = hf_child_poll(question->child.pidfd, until_ms);
    (void)close(question->child.pidfd);
    question->status = hf_child_stop(&question->child); /* also kills what it left running */
    if (ended < 0)
        return HF_AGENT_LATE;
    if (question->status == 2 && strcmp(question->action, "status") == 0)
        return HF_AGENT_OFF;
    return question->status == 0 ? HF_AGENT_DONE : HF_AGENT_FAILED;
}

static struct question put(struct hf_agent *agent, const char *action)
{
    char path[160], input[sizeof(agent->options.lines) + 64];
    struct question question = {.action = action, .status = -1};
    struct hf_error error;
    hf_agent_path(agent->program, path, sizeof(path));
    if (geteuid() == 0 && hf_roots_alone(path, &error) == -EPERM) {
        (void)snprintf(agent->said, sizeof(agent->said), "refusing to run the agent: %.128s",
                       error.text);
        return question;
    }
    size_t length = agent->options.length;
    memcpy(input, agent->options.lines, length);
    length += (size_t)snprintf(input + length, sizeof(input) - length, "action=%.50s\n", action);
    const struct hf_child_spec spec = {
        .argv = HF_ARGV(path),
        .environment = HF_ARGV("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                               "LANG=C.UTF-8", "HOME=/root"),
        .input = input,
        .input_length = length,
        .out = HF_CHILD_MEMORY,
        .err = HF_CHILD_MEMORY,
        .output_max = SAID_MAX,
        .flags = HF_CHILD_TIED | HF_CHILD_SESSION | HF_CHILD_PIDFD};
    if (hf_child_spawn(&spec, &question.child) < 0)
        (void)snprintf(agent->said, sizeof(agent->said), "cannot start %.130s", path);
    explicit_bzero(input, length);
    return question;
}

/* all: NULL, or SAID_MAX bytes for what it says. */
static enum hf_agent_answer hear(struct hf_agent *agent, struct question *question,
                                 uint64_t until_ms, char *all)
{
    enum hf_agent_answer answer = HF_AGENT_FAILED;
    if (question->child.pid > 0) {
        answer = wait_for(question, until_ms);
        keep_last_line(agent, question->child.fd);
        off_t length = lseek(question->child.fd, 0, SEEK_CUR);
        if (all && (length < 0 || pread(question->child.fd, all, (size_t)length, 0) < 0))
            answer = HF_AGENT_FAILED;
        (void)close(question->child.fd);
    }
    return answer;
}

static enum hf_agent_answer ask(struct hf_agent *agent, const char *action, uint64_t until_ms,
                                char *all)
{
    struct question question = put(agent, action);
    return hear(agent, &question, until_ms, all);
}

/* An agent that knows no metadata refuses the action. A shell or an interpreter that could not
 * start it, or broke down in it, has told nothing. */
static bool has_told(const struct question *question, const char *all)
{
    return question->status >= 0 && question->status < 126 &&
           (!strstr(all, "<resource-agent") || strstr(all, "</resource-agent>"));
}

bool hf_agent_meet(struct hf_agent *agent, uint64_t until_ms, struct hf_agent_traits *ret,
                   enum hf_agent_answer *ret_status)
{
    struct hf_agent bare = {.program = agent->program};
    char *all = calloc(1, SAID_MAX + 1);
    struct question metadata = put(&bare, "metadata");
    struct question status = {.status = -1};
    if (ret_status)
        status = put(agent, "status");
    (void)hear(&bare, &metadata, until_ms, all);
    bool known = all && has_told(&metadata, all);
    *ret = hf_agent_traits_of(agent->program, known ? all : "");
    free(all);
    bool wanted = known && ret->status && !hf_agent_refusal(ret);
    enum hf_agent_answer answer = hear(agent, &status, wanted ? until_ms : 0, NULL);
    if (ret_status)
        *ret_status = wanted ? answer : HF_AGENT_FAILED;
    if (!known)
        memcpy(agent->said, bare.said, sizeof(agent->said));
    return known;
}

enum hf_agent_answer hf_agent_ask(struct hf_agent *agent, const char *action, uint64_t until_ms)
{
    return ask(agent, action, until_ms, NULL);
}

/* The last one counts, as for the agent. */
static void find_plug(const struct hf_fence_options *options, char *ret, size_t size)
{
    const char *at = options->lines, *end = at + options->length, *next;
    ret[0] = '\0';
    for (; (next = memchr(at, '\n', (size_t)(end - at))) != NULL; at = next + 1)
        if (strncmp(at, "plug=", 5) == 0 || strncmp(at, "port=", 5) == 0)
            (void)snprintf(ret, size, "%.*s", (int)(next - at - 5), at + 5);
}

/* "outlet,alias"; agents take either. */
static bool is_line_of(const char *line, const char *plug)
{
    size_t length = strcspn(line, ",");
    return line[length] && ((length == strlen(plug) && strncmp(line, plug, length) == 0) ||
                            strcmp(line + length + 1, plug) == 0);
}

bool hf_agent_outlet(struct hf_agent *agent, uint64_t until_ms, char *ret, size_t size)
{
    char plug[256];
    ret[0] = '\0';
    find_plug(&agent->options, plug, sizeof(plug));
    if (!plug[0])
        return true;
    char *all = calloc(1, SAID_MAX + 1), *rest = all;
    bool listed = all && ask(agent, "list", until_ms, all) == HF_AGENT_DONE;
    for (const char *line; listed && !ret[0] && (line = strsep(&rest, "\r\n")) != NULL;)
        if (is_line_of(line, plug))
            (void)snprintf(ret, size, "%s", line);
    free(all);
    return listed;
}
