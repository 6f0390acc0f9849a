/* files.c - the parts of an input, and the scratch directory. */
#include "files.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/cut.h"
#include "base/match.h"
#include "driver/ship/archive.h"

#define SEPARATOR "\n--8<--\n"
#define CHAIN_MAX 32U
#define OPEN_DIRECTORIES 16

static char root[] = "/dev/shm/holdfast-fuzz.XXXXXX";
static struct hf_driver_request blank;
static int free_fd;
static bool confined;

/* An input can name any path, for example in an include directive. Only those in the scratch
 * directory exist for the product. */
static bool is_hidden(const char *path)
{
    bool inside = hf_path_within(path, root) || !strchr(path, '/');
    if (!confined || (inside && !strstr(path, "..")) || strcmp(path, "/dev/null") == 0)
        return false;
    errno = ENOENT;
    return true;
}

int real_open(const char *path, int flags, ...) __asm__("__real_open64");
int confined_open(const char *path, int flags, mode_t mode) __asm__("__wrap_open64");
int confined_open(const char *path, int flags, mode_t mode)
{
    return is_hidden(path) ? -1 : real_open(path, flags, mode);
}

int real_access(int at, const char *path, int mode, int flags) __asm__("__real_faccessat");
int confined_access(int at, const char *path, int mode, int flags) __asm__("__wrap_faccessat");
int confined_access(int at, const char *path, int mode, int flags)
{
    return is_hidden(path) ? -1 : real_access(at, path, mode, flags);
}

int real_touch(int at, const char *path, const struct timespec *times,
               int flags) __asm__("__real_utimensat");
int confined_touch(int at, const char *path, const struct timespec *times,
                   int flags) __asm__("__wrap_utimensat");
int confined_touch(int at, const char *path, const struct timespec *times, int flags)
{
    return is_hidden(path) ? -1 : real_touch(at, path, times, flags);
}

FUZZ_REPLACES(hf_scratch_path);
struct hf_ship_path fake_hf_scratch_path(const char *about, const char *suffix)
{
    return hf_ship_path("%s/%.16s.%s", root, hf_ship_digest_of(about, strlen(about)).hex, suffix);
}

/* An input can also name a program. None is started. */
FUZZ_REPLACES(hf_child_spawn);
int fake_hf_child_spawn(const struct hf_child_spec *spec, struct hf_child *ret)
{
    (void)spec;
    *ret = (struct hf_child){0};
    return -ENOENT;
}

FUZZ_REPLACES(hf_child_run);
int fake_hf_child_run(const struct hf_child_spec *spec, uint64_t until_ms, struct hf_strbuf *out)
{
    (void)spec, (void)until_ms, (void)out;
    return -ENOENT;
}

static int remove_entry(const char *path, const struct stat *found, int type, struct FTW *place)
{
    (void)found;
    (void)type;
    return place->level ? remove(path) : 0;
}

static void empty_root(void)
{
    HF_ASSERT(nftw(root, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) == 0);
}

static void remove_root(void)
{
    empty_root();
    (void)rmdir(root);
}

static void create_root(void)
{
    const struct passwd *self = getpwuid(geteuid());
    HF_ASSERT(self && mkdtemp(root) && atexit(remove_root) == 0);
    hf_archive_chain_max = CHAIN_MAX;
    hf_cut(blank.instance, sizeof(blank.instance), "fuzz");
    hf_cut(blank.engine.user, sizeof(blank.engine.user), "%s", self->pw_name);
    hf_cut(blank.engine.data, sizeof(blank.engine.data), "%s/data", root);
    hf_cut(blank.engine.bindir, sizeof(blank.engine.bindir), "%s/bin", root);
}

static int first_free_fd(void)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    HF_ASSERT(fd >= 0 && close(fd) == 0);
    return fd;
}

static void split(const uint8_t *data, size_t size, struct fuzz_part *parts)
{
    size_t at = 0;
    for (unsigned n = 0; n < FUZZ_PARTS; n++) {
        const uint8_t *end =
            at < size ? memmem(data + at, size - at, SEPARATOR, strlen(SEPARATOR)) : NULL;
        size_t length = end ? (size_t)(end - data) - at : size - at;
        parts[n] = (struct fuzz_part){calloc(length + 1, 1), length};
        HF_ASSERT(parts[n].text);
        if (length)
            memcpy(parts[n].text, data + at, length);
        at += length + (end ? strlen(SEPARATOR) : 0);
    }
}

void fuzz_begin(struct fuzz_instance *ret, const char *type, const uint8_t *data, size_t size)
{
    static struct hf_driver_request request;
    if (!blank.instance[0])
        create_root();
    free_fd = first_free_fd();
    confined = true;
    split(data, size, ret->parts);
    request = blank;
    hf_cut(request.engine.type, sizeof(request.engine.type), "%s", type);
    ret->request = &request;
    ret->order = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "name", request.instance, "type",
                           type, "user", request.engine.user, "data", request.engine.data, "bindir",
                           request.engine.bindir, "folder", root, "home", fuzz_path("home").text);
    hf_ship_init(&ret->ship, ret->order);
}

void fuzz_end(struct fuzz_instance *instance)
{
    for (unsigned n = 0; n < FUZZ_PARTS; n++)
        free(instance->parts[n].text);
    json_decref(instance->order);
    confined = false;
    hf_archive_forget();
    empty_root();
    HF_ASSERT(first_free_fd() == free_fd);
}

struct hf_ship_path fuzz_path(const char *name)
{
    return hf_ship_path("%s/%s", root, name);
}

bool fuzz_try_write(const char *name, const void *bytes, size_t size)
{
    struct hf_ship_path path = fuzz_path(name);
    if (!path.text[0] || is_hidden(path.text))
        return false;
    for (char *slash = path.text + strlen(root); (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        (void)mkdir(path.text, 0700);
        *slash = '/';
    }
    int fd = open(path.text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return fd >= 0 && write(fd, bytes, size) == (ssize_t)size && close(fd) == 0;
}

void fuzz_write(const char *name, const void *bytes, size_t size)
{
    HF_ASSERT(fuzz_try_write(name, bytes, size));
}

void fuzz_put(const char *name, struct fuzz_part part)
{
    fuzz_write(name, part.text, part.size);
}

#ifdef __clang__
__attribute__((no_sanitize("coverage")))
#endif
uint32_t
fuzz_crc(uint32_t polynomial, uint32_t sum, const void *bytes, size_t count)
{
    for (const uint8_t *at = bytes; count--; at++) {
        sum ^= *at;
        for (int bit = 0; bit < 8; bit++)
            sum = sum >> 1 ^ (sum & 1 ? polynomial : 0);
    }
    return sum;
}
