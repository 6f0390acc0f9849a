/* result.c - captures a command's output and completes it as one JSON object. */
#include "cli/result.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/exits.h"
#include "daemon/words/reply.h"

#define MESSAGES_MAX 65536U
#define CLEAR_LINE "\r\033[K"
#define BLANKS " \n"

static struct {
    int captured_fd, stdout_fd;
    FILE *real_stderr; /* NULL unless a result is being collected */
    bool changed, passes_through;
    json_t *would_change, *error;
    int error_exit;
    size_t length;
} result;

static char messages[MESSAGES_MAX + 1]; /* the most recent part of standard error */

void hf_result_changed(void)
{
    result.changed = true;
}

void hf_result_would_change(bool would_change)
{
    result.would_change = json_boolean(would_change);
}

void hf_result_error(const json_t *error, int code)
{
    json_decref(result.error);
    result.error = json_is_object(error) ? json_deep_copy(error) : NULL;
    result.error_exit = code;
}

json_t *hf_result_recorded_error(int code)
{
    return result.error_exit == code ? result.error : NULL;
}

static ssize_t copy_message(void *cookie, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (result.length == MESSAGES_MAX) {
            result.length = MESSAGES_MAX / 2;
            memmove(messages, messages + result.length, result.length);
        }
        messages[result.length++] = bytes[i];
    }
    return (ssize_t)fwrite(bytes, 1, count, cookie);
}

/* Only the stderr stream is replaced, not its descriptor, so progress still reaches a terminal. */
int hf_result_begin(void)
{
    result.stdout_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    int memory = result.stdout_fd < 0 ? -1 : memfd_create("result", MFD_CLOEXEC);
    if (memory < 0)
        return -errno;
    /* The file must not take the place of a closed standard input or error. */
    result.captured_fd = fcntl(memory, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    (void)close(memory);
    if (result.captured_fd < 0 || dup2(result.captured_fd, STDOUT_FILENO) < 0)
        return -errno;
    FILE *copy = fopencookie(stderr, "w", (cookie_io_functions_t){.write = copy_message});
    if (!copy)
        return -ENOMEM;
    (void)setvbuf(copy, NULL, _IONBF, 0);
    result.real_stderr = stderr;
    stderr = copy;
    return 0;
}

void hf_result_pass_through(void)
{
    if (!result.real_stderr)
        return;
    (void)fflush(stdout);
    (void)dup2(result.stdout_fd, STDOUT_FILENO);
    result.passes_through = true;
}

/* Standard error without the progress lines that were overwritten. */
static const char *message_text(void)
{
    while (result.length && messages[result.length - 1] == '\n')
        result.length--;
    messages[result.length] = '\0';
    for (char *line = messages, *clear; (clear = strstr(line, CLEAR_LINE));) {
        char *newline = memrchr(line, '\n', (size_t)(clear - line));
        const char *rest = clear + strlen(CLEAR_LINE);
        line = newline ? newline + 1 : line;
        memmove(line, rest, strlen(rest) + 1);
    }
    return messages;
}

static const char *error_code(enum hf_exit code)
{
    switch (code) {
    case HF_EXIT_USAGE:
        return "usage";
    case HF_EXIT_UNREACHABLE:
        return "no-daemon";
    case HF_EXIT_NOT_PERMITTED:
        return "not-permitted";
    case HF_EXIT_NO_QUORUM:
        return "no-quorum";
    case HF_EXIT_TIMED_OUT:
        return "timed-out";
    case HF_EXIT_FILE:
        return "bad-file";
    case HF_EXIT_NOT_CARRIED:
        return "not-tolerated";
    case HF_EXIT_CHECK_FAILED:
        return "check-failed";
    case HF_EXIT_NOT_CONFIRMED:
        return "not-confirmed";
    case HF_EXIT_RULE:
        return "breaks-rule";
    case HF_EXIT_DRILL_FAILED:
        return "drill-failed";
    case HF_EXIT_DIFFERENT:
        return "different";
    case HF_EXIT_NOT_NOW:
        return "not-now";
    case HF_EXIT_OK:
    case HF_EXIT_REFUSED:
        break;
    }
    return "failed";
}

static json_t *make_error(int code)
{
#define MEANING(name, number, meaning) [number] = (meaning),
    static const char *const meanings[] = {HF_EXITS(MEANING)};
#undef MEANING
    if (result.error && result.error_exit == code)
        return json_incref(result.error);
    const char *text = message_text();
    if (!text[0])
        text = meanings[(size_t)code < sizeof(meanings) / sizeof(meanings[0]) ? code
                                                                              : HF_EXIT_REFUSED];
    return json_pack("{s:s, s:o}", "code", error_code((enum hf_exit)code), "text",
                     hf_control_text(text));
}

/* Returns the closing brace if text is exactly one object, and removes that object's keys from
 * fields. A plan can have tens of megabytes, so the text is scanned instead of parsed. */
static const char *scan_object(const char *text, json_t *fields)
{
    unsigned depth = 0;
    for (const char *at = text; text[0] == '{' && (at = strpbrk(at, "\"{}")); at++) {
        if (*at != '"') {
            depth = *at == '{' ? depth + 1 : depth - 1;
            if (depth == 0)
                return at[1 + strspn(at + 1, BLANKS)] ? NULL : at;
            continue;
        }
        const char *start = ++at;
        while (*at && *at != '"')
            at += at[0] == '\\' && at[1] ? 2 : 1;
        if (!*at)
            break;
        if (depth == 1 && at[1] == ':') {
            char key[32];
            (void)snprintf(key, sizeof(key), "%.*s", (int)(at - start), start);
            (void)json_object_del(fields, key);
        }
    }
    return NULL;
}

static bool print_completed(const char *output, json_t *fields)
{
    if (output[0] != '{' && output[0] != '[') {
        if (output[0])
            (void)json_object_set_new(fields, "text", hf_control_text(output));
        return json_dumpf(fields, stdout, JSON_INDENT(2)) == 0 && puts("") >= 0;
    }
    const char *end = scan_object(output, fields);
    if (!end || json_object_size(fields) == 0)
        return fputs(output, stdout) >= 0;
    bool indented = end[-1] == '\n';
    size_t length = (size_t)(end - output) - indented;
    char *added = json_dumps(fields, indented ? JSON_INDENT(2) : JSON_COMPACT);
    bool printed = added && fwrite(output, 1, length, stdout) == length &&
                   printf("%s%s\n", length > 1 ? "," : "", added + 1) > 0;
    free(added);
    return printed;
}

static bool print_result(int code)
{
    json_auto_t *fields =
        json_pack("{s:b, s:O*}", "changed", result.changed, "would_change", result.would_change);
    if (code != HF_EXIT_OK)
        (void)json_object_set_new(fields, "error", make_error(code));
    off_t size = lseek(result.captured_fd, 0, SEEK_END) + 1; /* with a terminating NUL */
    if (size < 1 || ftruncate(result.captured_fd, size) < 0)
        return false;
    char *output = mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, result.captured_fd, 0);
    if (output == MAP_FAILED)
        return false;
    bool printed = print_completed(output, fields) && fflush(stdout) == 0;
    (void)munmap(output, (size_t)size);
    return printed;
}

int hf_result_end(int code)
{
    bool complete = result.passes_through && code == HF_EXIT_OK;
    hf_result_pass_through();
    FILE *copy = stderr;
    stderr = result.real_stderr;
    result.real_stderr = NULL;
    (void)fclose(copy);
    if (complete || print_result(code))
        return code;
    (void)fprintf(stderr, "holdfast: cannot write the output: %s\n", strerror(errno));
    return code == HF_EXIT_OK ? HF_EXIT_REFUSED : code;
}
