/*
 * log.c - the reason in the log's lines of a server that ended while it started.
 *
 * Its last words may only say that something was wrong, and the lines before them what: a name in a
 * file, an address that another server has. Those are told instead.
 *
 * With logging_collector a process of the server writes them to a file that current_logfiles names,
 * in the data directory. Both are the engine's user's, who must not have us show files of others.
 */
#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "driver/process/cgroup.h"

#define COLLECTOR_MS 1000u /* to write what it still has */

/* "FATAL:  the database system is starting up" was said to a client. */
static enum hf_log_weight weigh(const char *line)
{
    if (strstr(line, "FATAL:  the database system is "))
        return HF_LOG_NOTHING;
    if (strstr(line, "FATAL:  ") || strstr(line, "PANIC:  "))
        return HF_LOG_REASON;
    if (strstr(line, "ERROR:  "))
        return HF_LOG_ERROR;
    return line[strspn(line, " \t\r")] ? HF_LOG_LINE : HF_LOG_NOTHING;
}

/* Where "LOG:  " or its like begins; NULL = nowhere. */
static const char *find_level(const char *line)
{
    static const char *const levels[] = {"FATAL:  ",   "PANIC:  ", "ERROR:  ",  "LOG:  ",
                                         "WARNING:  ", "HINT:  ",  "DETAIL:  ", "CONTEXT:  "};
    for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
        const char *found = strstr(line, levels[i]);
        if (found)
            return found;
    }
    return NULL;
}

/* The line without the time and process id that log_line_prefix put before it. */
static const char *without_prefix(const char *line)
{
    const char *level = find_level(line);
    return level ? level : line;
}

/* ---- What was said before the last words ---- */

static bool has_any(const char *line, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strstr(line, words[i]))
            return true;
    return false;
}

/* Last words that follow from what was said before. */
static bool follows(const char *line)
{
    static const char *const words[] = {"\" contains errors", "FATAL:  could not create any ",
                                        "FATAL:  could not load ",
                                        "PANIC:  could not locate a valid checkpoint record"};
    return has_any(line, words, sizeof(words) / sizeof(words[0]));
}

/* What every start says, and warnings, which repeat what is known. */
static bool is_usual(const char *line)
{
    static const char *const words[] = {"LOG:  starting ",        "LOG:  listening on ",
                                        "LOG:  redirecting ",     "HINT:  Future log output ",
                                        "LOG:  database system ", "WARNING:  "};
    return has_any(line, words, sizeof(words) / sizeof(words[0]));
}

static void add_cause(const char *line, char *cause, size_t size)
{
    size_t used = strlen(cause);
    const char *level = find_level(line);
    const char *words = level ? strstr(level, ":  ") + 3 : line;
    if (words[strspn(words, " \t\r")])
        (void)snprintf(cause + used, size - used, "%s%s", used ? "; " : "", words);
}

/* Cuts the lines apart. "" = the last words say it themselves. */
static void find_cause(char *lines, char *ret, size_t size)
{
    const char *line;
    char cause[HF_DRIVER_TEXT_MAX] = "";
    ret[0] = '\0';
    while ((line = strsep(&lines, "\n")) != NULL) {
        if (weigh(line) == HF_LOG_REASON) {
            (void)snprintf(ret, size, "%s", follows(line) ? cause : "");
            cause[0] = '\0';
        } else if (!is_usual(line)) {
            add_cause(line, cause, sizeof(cause));
        }
    }
    for (char *p = ret; *p; p++)
        *p = iscntrl((unsigned char)*p) ? ' ' : *p;
}

static void tell_reason(char *lines, char *ret, size_t size)
{
    const struct hf_log_words words = {.weigh = weigh, .begin = without_prefix};
    char copy[HF_SERVER_LOG_MAX + 1];
    (void)snprintf(copy, sizeof(copy), "%s", lines);
    find_cause(copy, ret, size);
    if (!ret[0])
        hf_server_lines_reason(lines, &words, ret, size);
}

void hf_postgresql_log_reason(const char *path, off_t offset, char *ret, size_t size)
{
    char text[HF_SERVER_LOG_MAX + 1];
    text[hf_server_read_log(path, offset, text)] = '\0';
    tell_reason(text, ret, size);
}

void hf_postgresql_add_lines(const char *text, struct hf_strbuf *out)
{
    const struct hf_log_words words = {.weigh = weigh, .begin = without_prefix};
    hf_server_add_lines(text, &words, HF_LOG_LINE, out);
}

/* "stderr log/postgresql-Mon.log", and other formats on lines of their own. */
void hf_postgresql_find_collected(const struct hf_driver_engine *engine,
                                  struct hf_postgresql_collected *ret)
{
    char text[1024];
    struct stat found;
    *ret = (struct hf_postgresql_collected){.path = ""};
    if (hf_server_read_file(engine->user, engine->data, "current_logfiles", text, sizeof(text)) < 0)
        return;
    const char *name = strncmp(text, "stderr ", 7) == 0 ? text : strstr(text, "\nstderr ");
    if (!name)
        return;
    name = strchr(name, ' ') + 1;
    int length = (int)strcspn(name, "\n");
    int n = snprintf(ret->path, sizeof(ret->path), "%s%s%.*s", name[0] == '/' ? "" : engine->data,
                     name[0] == '/' ? "" : "/", length, name);
    if (n >= (int)sizeof(ret->path))
        ret->path[0] = '\0';
    ret->size = hf_theirs_lstat(engine->user, ret->path, &found) == 0 ? found.st_size : 0;
}

void hf_postgresql_collected_reason(const struct hf_driver_request *request,
                                    const struct hf_postgresql_collected *before,
                                    const struct hf_process_user *user, char *ret, size_t size)
{
    char text[HF_SERVER_LOG_MAX + 1];
    struct hf_postgresql_collected now;
    struct stat found;
    ret[0] = '\0';
    hf_postgresql_find_collected(&request->engine, &now);
    if (!now.path[0])
        return;
    (void)hf_cgroup_wait_empty(request->instance, COLLECTOR_MS);
    int fd = hf_theirs_open(user->name, now.path, O_RDONLY | O_NOFOLLOW, 0);
    if (fd < 0)
        return;
    off_t from = strcmp(now.path, before->path) == 0 ? before->size : 0;
    bool is_its_own = fstat(fd, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == user->uid;
    text[is_its_own ? hf_server_read_end(fd, from, text) : 0] = '\0';
    (void)close(fd);
    tell_reason(text, ret, size);
}
