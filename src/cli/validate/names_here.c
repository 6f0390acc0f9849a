/*
 * `holdfast inspect network-names -`: sets the network name of an instance in DNS, or those of all
 * in a hosts file. The daemon starts it when the configuration wants names to be kept
 * (daemon/modules/names), and reads the answer: {} or {"why": "..."}.
 *
 * DNS: names_dns.c. Hosts file: our lines stand between two marks; everything else in the file
 * stays as it is.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/encoding.h"
#include "base/hosts_file.h"
#include "base/json.h"
#include "base/strbuf.h"
#include "cli/exits.h"
#include "cli/read_file.h"
#include "cli/validate/names_dns.h"
#include "cli/validate/source.h"

#define HOSTS_MAX (1u << 20)

/* ---- Hosts file ---- */

static void write_block(const json_t *task, const char *begin, const char *end,
                        struct hf_strbuf *out)
{
    size_t i = 0;
    json_t *one = NULL;
    const json_t *names = json_object_get(task, "names");
    if (json_array_size(names) == 0)
        return;
    hf_strbuf_addf(out, "%s (holdfastd writes these lines)\n", begin);
    json_array_foreach((json_t *)(uintptr_t)names, i, one)
        hf_strbuf_addf(out, "%s %s\n", hf_json_text(one, "address"), hf_json_text(one, "name"));
    hf_strbuf_addf(out, "%s\n", end);
}

/* The start of a line that begins with that text; NULL: there is none. */
static const char *line_with(const char *text, const char *begins)
{
    for (const char *at = text; at && *at; at = strchr(at, '\n'), at = at ? at + 1 : NULL)
        if (strncmp(at, begins, strlen(begins)) == 0)
            return at;
    return NULL;
}

/* The old text with our lines in the place of those that were there. False: they have no end. */
static bool replace(const char *old, const json_t *task, struct hf_strbuf *out)
{
    char begin[128], end[128];
    (void)snprintf(begin, sizeof(begin), "# holdfast %.64s: begin", hf_json_text(task, "cluster"));
    (void)snprintf(end, sizeof(end), "# holdfast %.64s: end", hf_json_text(task, "cluster"));
    const char *from = line_with(old, begin);
    const char *to = from ? line_with(from, end) : NULL;
    if (from && !to)
        return false;
    size_t before = from ? (size_t)(from - old) : strlen(old);
    hf_strbuf_add_bytes(out, old, before);
    if (before > 0 && old[before - 1] != '\n')
        hf_strbuf_add(out, "\n");
    write_block(task, begin, end, out);
    if (to)
        hf_strbuf_add(out, to + strcspn(to, "\n") + (strchr(to, '\n') != NULL));
    return true;
}

/* A file that is not there is an empty one of root's. */
static char *old_text(const char *path, struct stat *like, int *error)
{
    char *text = calloc(1, HOSTS_MAX + 1);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    *error = text ? 0 : ENOMEM;
    *like = (struct stat){.st_mode = S_IFREG | 0644, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1};
    if (fd < 0) {
        *error = errno == ENOENT ? *error : errno;
        return text;
    }
    size_t length = 0;
    ssize_t got = text && fstat(fd, like) == 0 && S_ISREG(like->st_mode) ? 1 : -1;
    while (got > 0 && length < HOSTS_MAX && (got = read(fd, text + length, HOSTS_MAX - length)) > 0)
        length += (size_t)got;
    if (got < 0 || strlen(text) != length)
        *error = EINVAL;
    if (length == HOSTS_MAX)
        *error = EFBIG;
    (void)close(fd);
    return text;
}

static bool is_listed(const json_t *names, const char *name, const char *address)
{
    for (size_t k = 0; k < json_array_size(names); k++) {
        const json_t *one = json_array_get(names, k);
        if (strcasecmp(name, hf_json_text(one, "name")) == 0 &&
            strcasecmp(hf_json_text(one, "address"), address) == 0)
            return true;
    }
    return false;
}

/* Of a line "ADDRESS NAME...": whether it gives one of our names another address. */
static bool contradicts(char *line, const json_t *names, const char *path, struct hf_strbuf *why)
{
    char *rest = NULL;
    const char *address = strtok_r(line, " \t\r", &rest);
    for (const char *name; address && (name = strtok_r(NULL, " \t\r", &rest)) != NULL;)
        for (size_t k = 0; k < json_array_size(names); k++) {
            const json_t *one = json_array_get(names, k);
            if (strcasecmp(name, hf_json_text(one, "name")) != 0 || is_listed(names, name, address))
                continue;
            hf_strbuf_addf(why, "another line in %s maps %s to %s; remove that line", path, name,
                           address);
            return true;
        }
    return false;
}

/* Lines that no cluster keeps are somebody's: they are told of, and stay. */
static void look_for_other_lines(const char *text, const json_t *task, const char *path,
                                 struct hf_strbuf *why)
{
    static const char mark[] = "# holdfast ";
    bool kept = false;
    for (; *(text += strspn(text, "\n")); text += strcspn(text, "\n")) {
        char line[1024];
        if (strncmp(text, mark, strlen(mark)) == 0)
            kept = memmem(text, strcspn(text, "\n"), ": begin", 7) != NULL;
        (void)snprintf(line, sizeof(line), "%.*s", (int)strcspn(text, "#\n"), text);
        if (!kept && contradicts(line, json_object_get(task, "names"), path, why))
            return;
    }
}

static void set_in_file(const json_t *task, struct hf_strbuf *why)
{
    char path[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP new;
    struct stat like;
    int error = 0;
    hf_strbuf_init(&new);
    if (!hf_hosts_file_find(hf_json_text(task, "hosts"), path, why))
        return;
    char *old = old_text(path, &like, &error);
    if (error == EINVAL || (!error && !hf_hosts_file_is(old)))
        hf_strbuf_addf(why, "%s is not a hosts file and was not changed", path);
    else if (error)
        hf_strbuf_addf(why, "%s: %s", path, strerror(error));
    else if (!replace(old, task, &new))
        hf_strbuf_addf(why,
                       "%s: the line `# holdfast %s: end` is missing; add it, or remove this "
                       "cluster's entries",
                       path, hf_json_text(task, "cluster"));
    else if (!hf_strbuf_ok(&new))
        hf_strbuf_add(why, strerror(ENOMEM));
    else if (strcmp(old, new.data) != 0)
        error = hf_durable_file_write_like(path, new.data, new.length, &like);
    if (error < 0)
        hf_strbuf_addf(why, "%s: %s", path, strerror(-error));
    if (!why->length)
        look_for_other_lines(new.data, task, path, why);
    free(old);
}

int hf_inspect_network_names(const char *file)
{
    struct hf_strbuf HF_STRBUF_CLEANUP why;
    size_t length = 0;
    hf_strbuf_init(&why);
    char *text = hf_read_file("inspect", file ? file : "-", &length, "");
    json_t *task = text ? json_loadb(text, length, 0, NULL) : NULL;
    free(text);
    bool in_dns = json_is_object(json_object_get(task, "dns"));
    if (!in_dns && !hf_json_text(task, "hosts")[0]) {
        json_decref(task);
        (void)fprintf(stderr, "holdfast inspect: the input contains no network names to update\n"
                              "  This command is used internally by holdfastd. Configure name "
                              "updates with `names` in cluster.yaml.\n");
        return HF_EXIT_FILE;
    }
    if (in_dns)
        hf_names_set_in_dns(task, &why);
    else
        set_in_file(task, &why);
    json_t *answer = why.length ? json_pack("{s:s}", "why", why.data) : json_object();
    if (!answer) /* it is no UTF-8 */
        answer = json_pack("{s:s}", "why",
                           "the update failed with an error message that is not valid UTF-8");
    bool good = answer && json_dumpf(answer, stdout, 0) == 0 && fflush(stdout) == 0;
    json_decref(answer);
    json_decref(task);
    return good ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
