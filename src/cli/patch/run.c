/* run.c - the programs that a patch run starts. Nobody can answer them: they read /dev/null. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "cli/patch/patch.h"

#define LAST_BYTES 160

static int run(const char *const argv[], int fd, struct hf_strbuf *out)
{
    const struct hf_child_spec spec = {
        .argv = argv, .in = HF_CHILD_NULL, .out = fd, .flags = HF_CHILD_INHERIT | HF_CHILD_CONFIRM};
    return hf_child_run(&spec, HF_CHILD_FOREVER, out);
}

int hf_patch_capture(const char *const argv[], struct hf_strbuf *out)
{
    int rc = run(argv, HF_CHILD_PIPE, out);
    return hf_strbuf_ok(out) ? rc : -ENOMEM;
}

/* Whole lines where there are some, as one. */
static void add_last_words(off_t from, struct hf_strbuf *said)
{
    char bytes[LAST_BYTES + 1] = "";
    off_t end = lseek(STDERR_FILENO, 0, SEEK_END);
    off_t at = end - from > LAST_BYTES ? end - LAST_BYTES : from;
    if (from < 0 || end <= at || pread(STDERR_FILENO, bytes, (size_t)(end - at), at) <= 0)
        return;
    char *rest = bytes, *line = strchr(bytes, '\n');
    if (at > from && line && line[1])
        rest = line;
    while ((line = strsep(&rest, "\r\n")) != NULL) {
        line += strspn(line, " \t");
        if (line[0])
            hf_strbuf_addf(said, "%s%s", said->length ? " " : "", line);
    }
}

int hf_patch_shell(const char *command, struct hf_strbuf *said)
{
    const char *const argv[] = {"/bin/sh", "-c", command, NULL};
    off_t from = lseek(STDERR_FILENO, 0, SEEK_END);
    int rc = run(argv, STDERR_FILENO, NULL);
    add_last_words(from, said);
    return rc;
}
