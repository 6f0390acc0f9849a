/*
 * `holdfast inspect network-names -`: sets the network name of an instance in DNS, or those of all
 * in a hosts file. The daemon starts it when the configuration wants names to be kept
 * (daemon/names.c), and reads the answer: {} or {"why": "..."}.
 *
 * DNS: `nsupdate` sends the update (RFC 2136), signed with the key that an administrator tries it
 * with. Hosts file: our lines stand between two marks; everything else in the file stays as it is.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/hosts_file.h"
#include "base/strbuf.h"
#include "cli/exits.h"
#include "cli/json_get.h"
#include "cli/read_file.h"
#include "cli/validate/source.h"
#include "group/durable_file.h"

#define TTL_S 60
#define HOSTS_MAX (1u << 20)

/* ---- DNS ---- */

static int script_for(const json_t *task)
{
    const json_t *dns = json_object_get(task, "dns");
    const char *name = hf_json_str(task, "name"), *address = hf_json_str(task, "address");
    const char *kind = strchr(address, ':') ? "AAAA" : "A";
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "server %s\nzone %s\n", hf_json_str(dns, "server"),
                   hf_json_str(dns, "zone"));
    hf_strbuf_addf(&text, "update delete %s. A\nupdate delete %s. AAAA\n", name, name);
    hf_strbuf_addf(&text, "update add %s. %d %s %s\nsend\n", name, TTL_S, kind, address);
    int fd = memfd_create("nsupdate", 0);
    bool good = fd >= 0 && hf_strbuf_ok(&text) &&
                write(fd, text.data, text.length) == (ssize_t)text.length &&
                lseek(fd, 0, SEEK_SET) == 0;
    if (!good && fd >= 0)
        (void)close(fd);
    return good ? fd : -1;
}

static void execute(const char *key_file, int script, int out)
{
    const char *argv[8] = {"nsupdate", "-t", "8"};
    if (key_file[0]) {
        argv[3] = "-k";
        argv[4] = key_file;
    }
    (void)dup2(script, STDIN_FILENO);
    (void)dup2(out, STDOUT_FILENO);
    (void)dup2(out, STDERR_FILENO);
    (void)execvp(argv[0], (char **)(uintptr_t)argv);
    _exit(127);
}

/* What it says, on one line, without the marks of comments. Of a key file that it cannot read it
 * quotes the words, and all nodes would show them. */
static void take_reason(const char *said, const char *key_file, struct hf_strbuf *why)
{
    if (key_file[0] && strstr(said, key_file)) {
        hf_strbuf_addf(why, "nsupdate does not take the key in %s; tsig-keygen makes one",
                       key_file);
        return;
    }
    while (*said) {
        said += strspn(said, "; \n");
        size_t length = strcspn(said, "\n");
        if (length > 0)
            hf_strbuf_addf(why, "%s%.*s", why->length ? "; " : "", (int)length, said);
        said += length;
    }
}

/* As tsig-keygen writes one, or as dnssec-keygen does, whose two files nsupdate finds by either. */
static bool is_key_file(const char *path, struct hf_strbuf *why)
{
    char text[4096];
    struct stat found;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        hf_strbuf_addf(why, "%s: %s", path, strerror(errno));
        return false;
    }
    ssize_t got =
        fstat(fd, &found) == 0 && S_ISREG(found.st_mode) ? read(fd, text, sizeof(text) - 1) : 0;
    (void)close(fd);
    text[got > 0 ? got : 0] = '\0';
    bool is = (strcasestr(text, "key") && strcasestr(text, "secret") && strchr(text, '{')) ||
              strstr(text, "Private-key-format:") || strstr(text, " KEY ");
    explicit_bzero(text, sizeof(text));
    if (!is)
        hf_strbuf_addf(
            why, "%s is no key file of the form that nsupdate reads; tsig-keygen makes one", path);
    return is;
}

static void set_in_dns(const json_t *task, struct hf_strbuf *why)
{
    char said[2048] = "";
    size_t length = 0;
    int ends[2], status = -1;
    const char *key_file = hf_json_str(json_object_get(task, "dns"), "key_file");
    if (key_file[0] && !is_key_file(key_file, why))
        return;
    int script = script_for(task);
    if (script < 0 || pipe(ends) < 0) {
        hf_strbuf_add(why, "nsupdate cannot be started: out of memory or files");
        return;
    }
    pid_t pid = fork();
    if (pid == 0)
        execute(key_file, script, ends[1]);
    (void)close(ends[1]);
    (void)close(script);
    for (ssize_t got = 1; got > 0 && length<sizeof(said) - 1; length += got> 0 ? (size_t)got : 0)
        got = read(ends[0], said + length, sizeof(said) - 1 - length);
    (void)close(ends[0]);
    said[length] = '\0';
    if (pid < 0 || waitpid(pid, &status, 0) < 0 || !WIFEXITED(status))
        hf_strbuf_add(why, "nsupdate ended before it was done");
    else if (WEXITSTATUS(status) == 127)
        hf_strbuf_add(why, "nsupdate is not installed: apt install bind9-dnsutils");
    else if (WEXITSTATUS(status) != 0 && said[0])
        take_reason(said, key_file, why);
    else if (WEXITSTATUS(status) != 0)
        hf_strbuf_addf(why, "nsupdate ended with status %d", WEXITSTATUS(status));
}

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
        hf_strbuf_addf(out, "%s %s\n", hf_json_str(one, "address"), hf_json_str(one, "name"));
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
    (void)snprintf(begin, sizeof(begin), "# holdfast %.64s: begin", hf_json_str(task, "cluster"));
    (void)snprintf(end, sizeof(end), "# holdfast %.64s: end", hf_json_str(task, "cluster"));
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

static void set_in_file(const json_t *task, struct hf_strbuf *why)
{
    char path[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP new;
    struct stat like;
    int error = 0;
    hf_strbuf_init(&new);
    if (!hf_hosts_file_find(hf_json_str(task, "hosts"), path, why))
        return;
    char *old = old_text(path, &like, &error);
    if (error == EINVAL || (!error && !hf_hosts_file_is(old)))
        hf_strbuf_addf(why, "%s is no hosts file, and is left as it is", path);
    else if (error)
        hf_strbuf_addf(why, "%s: %s", path, strerror(error));
    else if (!replace(old, task, &new))
        hf_strbuf_addf(why,
                       "%s: the line `# holdfast %s: end` is missing; add it, or remove the lines "
                       "of this cluster",
                       path, hf_json_str(task, "cluster"));
    else if (!hf_strbuf_ok(&new))
        hf_strbuf_add(why, strerror(ENOMEM));
    else if (strcmp(old, new.data) != 0)
        error = hf_durable_file_write_like(path, new.data, new.length, &like);
    if (error < 0)
        hf_strbuf_addf(why, "%s: %s", path, strerror(-error));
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
    if (!in_dns && !hf_json_str(task, "hosts")[0]) {
        json_decref(task);
        (void)fprintf(stderr,
                      "holdfast inspect: there are no names to set\n  The daemon sets them, as "
                      "`names` in cluster.yaml says.\n");
        return HF_EXIT_FILE;
    }
    if (in_dns)
        set_in_dns(task, &why);
    else
        set_in_file(task, &why);
    json_t *answer = why.length ? json_pack("{s:s}", "why", why.data) : json_object();
    if (!answer) /* it is no UTF-8 */
        answer = json_pack("{s:s}", "why", "the reason cannot be read");
    bool good = answer && json_dumpf(answer, stdout, 0) == 0 && fflush(stdout) == 0;
    json_decref(answer);
    json_decref(task);
    return good ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
