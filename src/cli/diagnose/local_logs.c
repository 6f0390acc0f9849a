/* local_logs.c - reads the end of this node's logs, within the size and time limits of facts. */
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/encoding.h"
#include "base/engine.h"
#include "base/json.h"
#include "cli/diagnose/diagnose.h"
#include "daemon/join/node_file.h"
#include "driver/engines/examine.h"

#define SERVER_LOGS "/var/log/holdfast/"
#define TOTAL_BYTES (800U << 10) /* JSON escapes can double this; facts may have 2 MiB */
#define TOTAL_MS 15000U
#define COLLECTOR "logging_collector"
/* Starts the last line of `journalctl --show-cursor`. For a file, the cursor is "INODE OFFSET". */
#define CURSOR "-- cursor: "

struct reader {
    json_t *logs;
    size_t lines;
    int64_t since_ms; /* 0 = no limit */
    bool follows;
    const json_t *cursors; /* by source */
    uint64_t until_ms;
    struct hf_strbuf text; /* of the log that is being read */
};

/* Keeps whole lines only: the rest of a cut line could be a secret without its name. */
static void set_tail(json_t *log, const char *text, size_t lines, size_t bytes)
{
    size_t length = strlen(text), start = length;
    bool at_limit = lines == HF_LOG_LINES_MAX;
    for (; start && lines; lines--) {
        const char *newline = memrchr(text, '\n', start - 1);
        size_t previous = newline ? (size_t)(newline - text) + 1 : 0;
        if (length - previous > bytes) {
            (void)json_object_set_new(log, "truncated", json_true());
            break;
        }
        start = previous;
    }
    if (start && at_limit)
        (void)json_object_set_new(log, "truncated", json_true());
    (void)json_object_set_new(log, "text", json_string(text + start));
}

/* Moves the cursor from the last line of the text to the log. */
static void take_cursor(char *text, json_t *log)
{
    char *newline = memrchr(text, '\n', strlen(text) - 1);
    char *last = newline ? newline + 1 : text;
    if (strncmp(last, CURSOR, strlen(CURSOR)) != 0)
        return;
    const char *cursor = last + strlen(CURSOR);
    (void)json_object_set_new(log, "cursor", json_stringn(cursor, strlen(cursor) - 1));
    *last = '\0';
}

/* Adds the text that was read, if there is any. */
static bool finish_log(struct reader *reader, const char *name, const char *source)
{
    struct hf_strbuf *text = &reader->text;
    if (!text->length)
        return false;
    if (text->data[text->length - 1] != '\n')
        hf_strbuf_add(text, "\n");
    for (size_t k = 0; k < text->length; k++)
        if (text->data[k] == '\0' || text->data[k] == '\r')
            text->data[k] = ' ';
    for (char *line = text->data, *end = NULL; (end = strchr(line, '\n')); line = end + 1) {
        *end = '\0';
        hf_encoding_clean(line);
        *end = '\n';
    }
    json_t *log = json_pack("{s:s, s:s, s:b}", "name", name, "source", source, "truncated", false);
    bool continues = json_object_get(reader->cursors, source) != NULL;
    if (reader->follows)
        take_cursor(text->data, log);
    set_tail(log, text->data, continues ? HF_LOG_LINES_MAX : reader->lines, TOTAL_BYTES);
    if (reader->since_ms && !continues)
        hf_log_keep_since(log, reader->since_ms);
    hf_strbuf_clear(text);
    return json_array_append_new(reader->logs, log) == 0;
}

/* Reads one byte more than set_tail keeps, which then drops a cut first line. Returns the offset at
 * which to continue. When following, an unfinished last line is left for the next query. */
static off_t read_end(struct reader *reader, int fd, off_t from)
{
    static char bytes[TOTAL_BYTES + 1];
    struct stat file;
    if (fd < 0 || fstat(fd, &file) < 0 || !S_ISREG(file.st_mode))
        return from;
    bool skips = file.st_size - (off_t)sizeof(bytes) > from;
    from = skips ? file.st_size - (off_t)sizeof(bytes) : from;
    ssize_t got = pread(fd, bytes, sizeof(bytes), from);
    size_t length = got > 0 ? (size_t)got : 0;
    while (reader->follows && !skips && length && bytes[length - 1] != '\n')
        length--;
    hf_strbuf_add_bytes(&reader->text, bytes, length);
    if (length && bytes[length - 1] != '\n')
        hf_strbuf_add(&reader->text, "\n");
    return from + (off_t)length;
}

/* Closes both files; either can be -1. After a rotation, the cursor points into the rotated file.
 */
static void read_files(struct reader *reader, const char *source, int rotated, int current)
{
    struct stat file = {0};
    char *rest = NULL;
    uintmax_t inode = strtoumax(hf_json_text(reader->cursors, source), &rest, 10);
    off_t offset = strtoll(rest, NULL, 10);
    bool exists = current >= 0 && fstat(current, &file) == 0;
    if (!exists || file.st_ino != inode || file.st_size < offset) {
        offset = read_end(reader, rotated, offset);
        offset = exists ? 0 : offset;
    }
    offset = read_end(reader, current, offset);
    if (reader->follows && (exists || rotated >= 0))
        hf_strbuf_addf(&reader->text, CURSOR "%ju %jd\n", (uintmax_t)file.st_ino, (intmax_t)offset);
    if (rotated >= 0)
        (void)close(rotated);
    if (current >= 0)
        (void)close(current);
}

static bool add_file(struct reader *reader, const char *path)
{
    const int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    char rotated[PATH_MAX + 2];
    (void)snprintf(rotated, sizeof(rotated), "%s.1", path);
    read_files(reader, path, open(rotated, flags), open(path, flags));
    return finish_log(reader, strrchr(path, '/') + 1, path);
}

/* Does not wait for a child that is stuck on a disk. Each child gets half of the remaining time. */
static void read_child(struct reader *reader, struct hf_child_spec spec)
{
    struct hf_child child;
    spec.out = HF_CHILD_MEMORY;
    spec.err = HF_CHILD_NULL;
    if (hf_child_spawn(&spec, &child) < 0)
        return;
    int status = hf_child_wait(&child, (hf_monotonic_ms() + reader->until_ms) / 2);
    hf_child_kill(&child);
    hf_child_collect(&child, &reader->text);
    if (status == -ETIMEDOUT)
        hf_strbuf_add(&reader->text, "\nholdfast: timed out reading this log\n");
}

/* unit is NULL for the kernel's messages, which include those from before a reset. */
static bool add_journal(struct reader *reader, const char *unit)
{
    char start[HF_PATH_MAX], match[HF_PATH_MAX + 32], name[HF_PATH_MAX + 8],
        source[HF_PATH_MAX + 48];
    (void)snprintf(match, sizeof(match), "%s=%s", unit ? "--unit" : "_TRANSPORT",
                   unit ? unit : "kernel");
    (void)snprintf(name, sizeof(name), "%s.log", unit ? unit : "kernel");
    (void)snprintf(source, sizeof(source), "journalctl %s", match);
    const char *cursor = hf_json_text(reader->cursors, source);
    if (cursor[0])
        (void)snprintf(start, sizeof(start), "--after-cursor=%s", cursor);
    else /* one more line shows whether the log is cut */
        (void)snprintf(start, sizeof(start), "--lines=%zu", reader->lines + 1);
    read_child(reader,
               (struct hf_child_spec){.argv = HF_ARGV("journalctl", "--quiet", "--no-pager",
                                                      "--output=short-iso-precise", start, match,
                                                      reader->follows ? "--show-cursor" : NULL),
                                      .environment = HF_CHILD_C_ENVIRONMENT});
    return finish_log(reader, name, source) || cursor[0];
}

static void add_service(struct reader *reader, const char *unit)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "/var/log/%s.log", unit);
    if (!add_journal(reader, unit))
        (void)add_file(reader, path);
}

struct collector {
    struct reader *reader;
    const struct hf_engine_spec *engine;
};

static int print_collector(void *user, int fd)
{
    const struct collector *collector = user;
    struct reader *reader = collector->reader;
    (void)fd;
    read_files(reader, COLLECTOR, -1, hf_logs_open_collector(collector->engine));
    return write(STDOUT_FILENO, reader->text.data, reader->text.length) < 0;
}

static void add_instance(struct reader *reader, const struct hf_instance_spec *instance,
                         bool with_file)
{
    char path[PATH_MAX];
    struct hf_engine_spec engine = instance->engine;
    struct collector collector = {reader, &engine};
    (void)snprintf(path, sizeof(path), SERVER_LOGS "%s-%s.log", instance->name,
                   hf_engine(engine.type)->word);
    if (with_file)
        (void)add_file(reader, path);
    if (engine.type == HF_ENGINE_SERVICE)
        add_service(reader, engine.unit);
    if (engine.type != HF_ENGINE_POSTGRESQL)
        return;
    read_child(reader, (struct hf_child_spec){
                           .run = print_collector, .user = &collector, .name = "hf:logs"});
    (void)snprintf(path, sizeof(path), "%s-collector.log", instance->name);
    (void)finish_log(reader, path, COLLECTOR);
}

/* wanted is an instance, a member, or NULL for all. */
static void add_instances(struct reader *reader, const struct hf_spec *spec, const char *self,
                          const char *wanted)
{
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        const char *name = spec->instances[i].name;
        size_t length = strcspn(name, "@");
        if (!length || hf_spec_is_group(&spec->instances[i]) ||
            (name[length] && strcmp(name + length + 1, self) != 0))
            continue;
        if (!wanted || strcmp(name, wanted) == 0 ||
            (strncmp(name, wanted, length) == 0 && !wanted[length]))
            add_instance(reader, &spec->instances[i], wanted != NULL);
    }
}

static void add_all(struct reader *reader, const struct hf_spec *spec, const char *self)
{
    glob_t files = {0};
    add_service(reader, "holdfastd");
    add_service(reader, "corosync");
    add_service(reader, "corosync-qdevice");
    add_service(reader, "holdfast-web");
    (void)add_journal(reader, NULL);
    (void)glob(SERVER_LOGS "*.log", 0, NULL, &files);
    for (size_t k = 0; k < files.gl_pathc; k++)
        (void)add_file(reader, files.gl_pathv[k]);
    globfree(&files);
    add_instances(reader, spec, self, NULL);
}

/* Shortens the longest logs until all fit. */
static void limit_size(const json_t *logs)
{
    for (size_t each = TOTAL_BYTES, total = SIZE_MAX; total > TOTAL_BYTES; each = each * 3 / 4) {
        total = 0;
        for (size_t k = 0; k < json_array_size(logs); k++) {
            json_t *log = json_array_get(logs, k);
            set_tail(log, hf_json_text(log, "text"), SIZE_MAX, each);
            total += strlen(hf_json_text(log, "text"));
        }
    }
}

json_t *hf_logs_local(const struct hf_spec *spec, const json_t *query)
{
    struct hf_node_file node = {0};
    struct hf_error error;
    (void)hf_node_file_read(HF_NODE_FILE_PATH, &node, &error);
    if (json_object_get(query, "node") && !hf_json_is(query, "node", node.name))
        return json_pack("{s:[]}", "logs");
    struct reader reader = {.logs = json_array(),
                            .lines = hf_json_count(query, "lines"),
                            .since_ms = hf_json_int(query, "since_ms"),
                            .follows = json_object_get(query, "after") != NULL,
                            .cursors = json_object_get(json_object_get(query, "after"),
                                                       node.id ? node.name : "localhost"),
                            .until_ms = hf_monotonic_ms() + TOTAL_MS};
    hf_strbuf_init(&reader.text);
    if (hf_json_bool(query, "all"))
        add_all(&reader, spec, node.name);
    else if (json_object_get(query, "instance"))
        add_instances(&reader, spec, node.name, hf_json_text(query, "instance"));
    else
        add_service(&reader, "holdfastd");
    hf_strbuf_release(&reader.text);
    limit_size(reader.logs);
    return json_pack("{s:o}", "logs", reader.logs);
}

json_t *hf_logs_requested(const struct hf_spec *spec, const char *text)
{
    json_auto_t *query = json_loads(text + strlen(HF_EXAMINE_LOGS), JSON_DISABLE_EOF_CHECK, NULL);
    return hf_logs_local(spec, query);
}
