/*
 * Programs that answer questions. Each has a clean environment, no input, and a deadline after
 * which it is killed: a hanging answer is a missing fact, not a hanging validation.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "validate/facts_impl.h"

#define RUN_MS 5000
#define OUTPUT_MAX (4u << 20)

static bool find(const char *name, char *path, size_t size)
{
    static const char *const folders[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
                                          "/usr/bin",        "/sbin",          "/bin"};
    if (strchr(name, '/')) {
        (void)snprintf(path, size, "%s", name);
        return access(path, X_OK) == 0;
    }
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        (void)snprintf(path, size, "%s/%s", folders[i], name);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

static int start(const char *const argv[], struct hf_child *ret)
{
    char path[256];
    const struct hf_child_spec spec = {.program = path,
                                       .argv = argv,
                                       .environment = HF_CHILD_C_ENVIRONMENT,
                                       .in = HF_CHILD_NULL,
                                       .out = HF_CHILD_PIPE,
                                       .err = HF_CHILD_PIPE,
                                       .output_max = OUTPUT_MAX,
                                       .flags = HF_CHILD_INHERIT | HF_CHILD_CONFIRM};
    return find(argv[0], path, sizeof(path)) ? hf_child_spawn(&spec, ret) : -ENOENT;
}

static int finish(struct hf_child *child, uint64_t until_ms, struct hf_strbuf *out)
{
    int status = hf_child_finish(child, until_ms, out);
    return status > 0 && child->signal ? -EIO : status;
}

static uint64_t deadline(const struct hf_facts_source *source)
{
    uint64_t until_ms = hf_monotonic_ms() + RUN_MS;
    return source->until_ms && (source->slow || source->until_ms < until_ms) ? source->until_ms
                                                                             : until_ms;
}

int hf_facts_run(const struct hf_facts_source *source, const char *const argv[],
                 struct hf_strbuf *out)
{
    if (source->run)
        return source->run(source->user, argv, out);
    struct hf_child child;
    int r = start(argv, &child);
    return r < 0 ? r : finish(&child, deadline(source), out);
}

bool hf_facts_no_answer(int status)
{
    return status < 0 && status != -ENOENT;
}

/* At most so many at once, so that a large cluster does not flood its own networks. */
#define AT_ONCE 16u

void hf_facts_run_all(const struct hf_facts_source *source, const char *const (*argv)[16],
                      unsigned count, struct hf_strbuf *out, int *status)
{
    struct hf_child programs[AT_ONCE];
    for (unsigned k = 0; source->run && k < count; k++)
        status[k] = source->run(source->user, argv[k], &out[k]);
    for (unsigned first = 0; !source->run && first < count; first += AT_ONCE) {
        unsigned some = count - first < AT_ONCE ? count - first : AT_ONCE;
        for (unsigned k = 0; k < some; k++)
            status[first + k] = start(argv[first + k], &programs[k]);
        uint64_t until_ms = deadline(source);
        for (unsigned k = 0; k < some; k++)
            if (status[first + k] == 0)
                status[first + k] = finish(&programs[k], until_ms, &out[first + k]);
    }
}

void hf_facts_version(const char *text, char *version, size_t size)
{
    version[0] = '\0';
    for (const char *at = text; *at; at++) {
        size_t length = strspn(at, "0123456789.");
        bool word = at == text || strchr(" \t\n(-v'", at[-1]);
        if (length == 0)
            continue;
        if (word && at[0] != '.' && memchr(at, '.', length)) {
            while (at[length - 1] == '.')
                length--;
            (void)snprintf(version, size, "%.*s", (int)length, at);
            return;
        }
        at += length - 1;
    }
}

json_t *hf_facts_program_version(const struct hf_facts_source *source, const char *program,
                                 const char *option)
{
    const char *const argv[] = {program, option, NULL};
    char version[32];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int rc = hf_facts_run(source, argv, &out);
    if (rc == -ENOENT)
        return NULL;
    hf_facts_version(rc < 0 ? "" : out.data, version, sizeof(version));
    return version[0] ? json_string(version) : json_null();
}
