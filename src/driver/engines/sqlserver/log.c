/*
 * log.c - what the server prints, which is its error log: how far a start is, and why it ended.
 *
 * A line is "2026-01-02 03:04:05.67 spid7s      Text". Each login that it turns away, Holdfast's
 * own among them, costs it lines, writes and a handshake: none of that is progress.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/sqlserver/examine.h"

#define CPU_SHARE 10u /* an idle server uses some hundredths of a processor */
#define LOGIN_LOG_BYTES 150u
#define LOGIN_IO_BYTES 32768u
#define LOGIN_CPU_MS 20u

static const char *next_word(const char *at)
{
    at += strcspn(at, " ");
    return at + strspn(at, " ");
}

/* Who wrote it; NULL: the line has no time. */
static const char *source_of(const char *line)
{
    bool timed = strspn(line, "0123456789-") == strlen("2026-01-02") && line[10] == ' ';
    return timed ? next_word(next_word(line)) : NULL;
}

static const char *begin(const char *line)
{
    line += strspn(line, "\r");
    return source_of(line) ? next_word(source_of(line)) : line;
}

static bool is_news(const char *line)
{
    const char *source = source_of(line + strspn(line, "\r"));
    return line[strspn(line, " \t\r")] && !(source && strncmp(source, "Logon", 5) == 0) &&
           strncmp(line, "holdfast: ", 10) != 0;
}

static enum hf_log_weight weigh_news(const char *line)
{
    return is_news(line) ? HF_LOG_LINE : HF_LOG_NOTHING;
}

/* "Error: 17113, Severity: 16, State: 1." has its words in the next line. */
static enum hf_log_weight weigh_end(const char *line)
{
    static const char *const words[] = {"error", "fail", "cannot", "could not", "unable", "must "};
    const char *text = begin(line);
    if (!is_news(line))
        return HF_LOG_NOTHING;
    if (strncmp(text, "Error: ", 7) == 0 && strstr(text, "Severity: "))
        return HF_LOG_LINE;
    if (strcasestr(text, "errorlog") || strstr(text, "informational message"))
        return HF_LOG_LINE;
    if (strcasestr(text, "operating system error") || strstr(text, "occurred while opening") ||
        strstr(text, "failed to listen") || strstr(text, "sqlservr: "))
        return HF_LOG_CAUSE;
    for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (strcasestr(text, words[w]))
            return HF_LOG_ERROR;
    return HF_LOG_LINE;
}

void hf_sqlserver_log_reason(const char *path, off_t offset, char *ret, size_t size)
{
    hf_server_log_reason(path, offset, &(struct hf_log_words){weigh_end, begin}, ret, size);
}

bool hf_sqlserver_log_recovered(const char *path, off_t offset)
{
    char text[HF_SERVER_LOG_MAX + 1];
    text[hf_server_read_log(path, offset, text)] = '\0';
    return strstr(text, " Recovery is complete.") != NULL;
}

bool hf_sqlserver_log_crashed(const struct hf_driver_request *request)
{
    static const char fatal[] = "This program has encountered a fatal error";
    char path[PATH_MAX], text[HF_SERVER_LOG_MAX + 1];
    bool crashed = false;
    (void)hf_server_log(request->instance, request->engine.type, path, sizeof(path));
    text[hf_server_read_log(path, 0, text)] = '\0';
    for (char *rest = text, *line; (line = strsep(&rest, "\r\n")) != NULL;)
        crashed = strncmp(line, fatal, strlen(fatal)) == 0 ||
                  (crashed && !strstr(line, "Server process ID is"));
    return crashed;
}

/* Without a line that is news ret stays; the first one may be read in part. Returns the log's size.
 */
static off_t read_title(const struct hf_driver_request *request, off_t offset, char *ret,
                        size_t size)
{
    char path[PATH_MAX], text[HF_SERVER_LOG_MAX + 1], title[HF_DRIVER_TEXT_MAX];
    struct stat found;
    (void)hf_server_log(request->instance, request->engine.type, path, sizeof(path));
    size_t length = hf_server_read_log(path, offset, text);
    text[length] = '\0';
    hf_server_lines_reason(text + (length == HF_SERVER_LOG_MAX ? strcspn(text, "\n") : 0),
                           &(struct hf_log_words){weigh_news, begin}, title, sizeof(title));
    if (title[0])
        hf_cut(ret, size, "%s", title);
    return hf_theirs_stat(request->engine.user, path, &found) == 0 ? found.st_size : 0;
}

void hf_sqlserver_log_last(const struct hf_driver_request *request, off_t offset, char *ret,
                           size_t size)
{
    (void)read_title(request, offset, ret, size);
}

bool hf_sqlserver_advances(const struct hf_driver_request *request, off_t offset,
                           struct hf_sqlserver_progress *progress)
{
    struct hf_sqlserver_progress was = *progress;
    const struct hf_server_progress *before = &was.done, *now = &progress->done;
    hf_server_progress_look(request, &progress->done);
    memcpy(progress->done.title, before->title, sizeof(before->title));
    progress->log_size = read_title(request, offset, progress->done.title, sizeof(now->title));
    progress->at_ms = hf_monotonic_ms();
    progress->asked = 0;
    uint64_t logged = progress->log_size > was.log_size
                          ? (uint64_t)(progress->log_size - was.log_size) / LOGIN_LOG_BYTES
                          : 0;
    uint64_t logins = logged > was.asked ? logged : was.asked;
    uint64_t idle_ms = (progress->at_ms - was.at_ms) / CPU_SHARE + (logins + 1) * LOGIN_CPU_MS;
    return !was.at_ms || strcmp(before->title, now->title) != 0 ||
           now->io_bytes > before->io_bytes + logged * LOGIN_IO_BYTES ||
           now->cpu_ms > before->cpu_ms + idle_ms;
}

uint32_t hf_sqlserver_log_doubts(const struct hf_driver_request *request)
{
    char path[PATH_MAX], text[HF_SERVER_LOG_MAX + 1];
    char *rest = text;
    const char *line, *last = "";
    uint32_t print = 0;
    (void)hf_server_log(request->instance, request->engine.type, path, sizeof(path));
    text[hf_server_read_log(path, 0, text)] = '\0';
    while ((line = strsep(&rest, "\n")) != NULL)
        if (is_news(line) && (strstr(line, "Error: ") || strstr(line, "Starting up database") ||
                              strstr(line, "Setting database option")))
            last = line;
    for (; *last; last++)
        print = print * 31 + (unsigned char)*last;
    return print;
}

/* Its own file begins with each start. Of UTF-16 what is ASCII will do. */
int hf_sqlserver_log_key(const struct hf_driver_request *request)
{
    char path[PATH_MAX], text[4 * HF_SERVER_LOG_MAX];
    size_t length = 0;
    hf_sqlserver_error_log(request, path);
    int fd = hf_theirs_open(request->engine.user, path, O_RDONLY, 0);
    if (fd < 0)
        return -errno;
    ssize_t n = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    for (ssize_t k = 0; k < n; k++)
        if (text[k])
            text[length++] = text[k];
    text[length] = '\0';
    return length ? strstr(text, "Service Master Key could not be decrypted") != NULL : -ENODATA;
}

void hf_sqlserver_log_note(const struct hf_driver_request *request, const char *text)
{
    char path[PATH_MAX];
    struct hf_process_user user;
    if (hf_server_log(request->instance, request->engine.type, path, sizeof(path)) < 0 ||
        hf_process_find_user(request->engine.user, &user) < 0)
        return;
    int fd = hf_process_open_log(path, &user);
    if (fd < 0)
        return;
    (void)dprintf(fd, "holdfast: %s\n", text);
    (void)close(fd);
}
