/*
 * log.c - what the server's log says: how much a recovery replayed, and why a server ended.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "driver/engines/mariadb/mariadb.h"

/* A file of settings is read before there is a log: what speaks against it looks otherwise. */
static bool is_of_defaults(const char *line)
{
    static const char *const begins[] = {"error: ", "Could not open required defaults file",
                                         "Can't read dir of "};
    for (size_t k = 0; k < sizeof(begins) / sizeof(begins[0]); k++)
        if (strncmp(line, begins[k], strlen(begins[k])) == 0)
            return true;
    return false;
}

/* The farewell that follows every error is none. */
static enum hf_log_weight weigh(const char *line)
{
    /* MySQL starts although a plugin is named twice. */
    if (strstr(line, "[MY-013180]") || strstr(line, "[MY-010736]"))
        return HF_LOG_NOTHING;
    if (strstr(line, "[ERROR] Aborting") || strstr(line, "[Server] Aborting") ||
        strncmp(line, "Fatal error in defaults", 23) == 0)
        return HF_LOG_NOTHING;
    if (strstr(line, "[ERROR] ") || is_of_defaults(line))
        return HF_LOG_CAUSE;
    return line[strspn(line, " \t\r")] ? HF_LOG_LINE : HF_LOG_NOTHING;
}

static const char *begin(const char *line)
{
    const char *error = strstr(line, "[ERROR] ");
    if (!error)
        return line;
    error += strlen("[ERROR] ");
    /* MySQL adds a code and a subsystem: [MY-000067] [Server] */
    const char *code = strncmp(error, "[MY-", strlen("[MY-")) == 0 ? strstr(error, "] [") : NULL;
    const char *end = code ? strstr(code + 1, "] ") : NULL;
    return end ? end + 2 : error;
}

void hf_mariadb_log_reason(const char *path, off_t offset, char *ret, size_t size)
{
    const struct hf_log_words words = {.weigh = weigh, .begin = begin};
    hf_server_log_reason(path, offset, &words, ret, size);
}

/* It starts without a plugin whose library is gone, and calls that an error, too. */
static enum hf_log_weight weigh_settings(const char *line)
{
    bool starts = strstr(line, "Can't open shared library") || strstr(line, "Can't find symbol") ||
                  strstr(line, "Couldn't load plugins");
    return starts ? HF_LOG_NOTHING : weigh(line);
}

void hf_mariadb_add_errors(const char *text, struct hf_strbuf *out)
{
    const struct hf_log_words words = {.weigh = weigh_settings, .begin = begin};
    hf_server_add_lines(text, &words, HF_LOG_CAUSE, out);
}

static bool number_after(const char *text, const char *words, uint64_t *ret)
{
    const char *found = strstr(text, words);
    if (!found || !isdigit((unsigned char)found[strlen(words)]))
        return false;
    *ret = strtoull(found + strlen(words), NULL, 10);
    return true;
}

bool hf_mariadb_log_replayed(const char *path, off_t offset, uint64_t *ret)
{
    char text[HF_SERVER_LOG_MAX + 1];
    uint64_t from = 0, to = 0;
    text[hf_server_read_log(path, offset, text)] = '\0';
    if (!number_after(text, "End of log at LSN=", &to))
        return false;
    bool crashed = number_after(text, "crash recovery from checkpoint LSN=", &from);
    *ret = crashed && to > from ? to - from : 0;
    return true;
}
