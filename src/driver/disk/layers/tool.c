/* tool.c - runs the storage tools, and keeps the layers' runtime files. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "driver/disk/filesystem_mounts.h"
#include "driver/disk/layers/layer.h"

#define OUTPUT_KEPT 170U

static void summarize(const struct hf_strbuf *printed, char ret[HF_DRIVER_TEXT_MAX])
{
    const char *from = printed->data;
    size_t length = 0;
    for (const char *end = strchr(from, '\n'); end && end[1] && strlen(from) > OUTPUT_KEPT;
         end = strchr(from, '\n'))
        from = end + 1;
    for (; *from && length + 1 < HF_DRIVER_TEXT_MAX; from++) {
        if (!isspace((unsigned char)*from))
            ret[length++] = *from;
        else if (length && from[1] && !isspace((unsigned char)from[1]))
            ret[length++] = ' ';
    }
    ret[length] = '\0';
}

static int run(const char *const *argv, const char *(*prepare)(void *user), unsigned flags,
               uint64_t until_ms, char output[HF_DRIVER_TEXT_MAX])
{
    /* Without udev, libdevmapper has to create the device nodes itself. */
    const char *udev = access("/run/udev/control", F_OK) == 0 ? NULL : "DM_DISABLE_UDEV=1";
    const struct hf_child_spec spec = {
        .argv = argv,
        .environment = HF_ARGV("LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", udev),
        .prepare = prepare,
        .in = HF_CHILD_NULL,
        .out = HF_CHILD_MEMORY, /* lvm can leave a background process that finishes a pvmove */
        .err = HF_CHILD_MEMORY,
        .flags = flags};
    struct hf_strbuf HF_STRBUF_CLEANUP printed;
    hf_strbuf_init(&printed);
    int status = hf_child_run(&spec, until_ms, &printed);
    if (status < 0)
        hf_strbuf_addf(&printed, "%s: %s", argv[0], strerror(-status));
    summarize(&printed, output);
    return status;
}

int hf_layer_run(const char *const *argv, const char *(*prepare)(void *user), uint64_t until_ms,
                 char output[HF_DRIVER_TEXT_MAX])
{
    return run(argv, prepare, HF_CHILD_TIED, until_ms, output);
}

int hf_layer_run_to_end(const char *const *argv, char output[HF_DRIVER_TEXT_MAX])
{
    return run(argv, NULL, HF_CHILD_SESSION, HF_CHILD_FOREVER, output);
}

bool hf_layer_require(const char *program, const char *package, struct hf_strbuf *out)
{
    static const char *const directories[] = {"/usr/sbin", "/usr/bin", "/sbin", "/bin"};
    for (size_t k = 0; k < sizeof(directories) / sizeof(directories[0]); k++) {
        char path[HF_DRIVER_PATH_MAX];
        (void)snprintf(path, sizeof(path), "%s/%s", directories[k], program);
        if (access(path, X_OK) == 0)
            return true;
    }
    hf_strbuf_addf(out, "program %s: not found; install %s\n", program, package);
    return false;
}

uint64_t hf_layer_hash(const char *text)
{
    uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
    for (; *text; text++)
        hash = (hash ^ (uint8_t)*text) * UINT64_C(1099511628211);
    return hash;
}

static void path_of(const char *kind, const char *name, char ret[HF_DRIVER_PATH_MAX])
{
    (void)snprintf(ret, HF_DRIVER_PATH_MAX, HF_LAYER_RUN "/%s-%016" PRIx64, kind,
                   hf_layer_hash(name));
}

bool hf_layer_recall(const char *kind, const char *name, char *ret, size_t size)
{
    char path[HF_DRIVER_PATH_MAX];
    path_of(kind, name, path);
    return hf_file_text(path, ret, size) > 0;
}

void hf_layer_remember(const char *kind, const char *name, const char *text)
{
    char path[HF_DRIVER_PATH_MAX];
    char unique[] = HF_LAYER_RUN "/new-XXXXXX";
    const struct hf_durable_file file = {
        .data = text, .length = strlen(text), .sync = HF_FSYNC_NONE, .unique = unique};
    path_of(kind, name, path);
    if (hf_mount_make_place(HF_LAYER_RUN) == 0)
        (void)hf_durable_file_write_at(AT_FDCWD, path, &file);
}
