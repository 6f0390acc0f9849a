/* Of families: which arrays their disks are on, and the file with the login of their copies. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "validate/facts_impl.h"
#include "validate/family.h"

#define KEY_PATH "/etc/corosync/authkey"
#define FILE_MAX 4096u

struct walk {
    const struct hf_facts_source *source;
    const char *disk; /* the kernel's name of one path */
    json_t *marks;
};

static void add_mark(const struct walk *walk, const char *what, const char *file)
{
    char path[768], line[256];
    (void)snprintf(path, sizeof(path), "/sys/block/%.64s/device/%.600s", walk->disk, file);
    if (hf_facts_line(walk->source, path, line, sizeof(line)))
        (void)json_array_append_new(walk->marks, json_sprintf("%s %s", what, line));
}

static void of_session(void *user, const char *name)
{
    char file[320];
    (void)snprintf(file, sizeof(file), "../../iscsi_session/%.64s/targetname", name);
    add_mark(user, "iSCSI target", file);
}

static void of_port(void *user, const char *name)
{
    char file[320];
    (void)snprintf(file, sizeof(file), "../fc_transport/%.64s/node_name", name);
    add_mark(user, "Fibre Channel node", file);
}

static void of_path(void *user, const char *name)
{
    struct walk walk = *(struct walk *)user;
    char folder[256];
    walk.disk = name;
    add_mark(&walk, "NVMe subsystem", "subsysnqn");
    (void)snprintf(folder, sizeof(folder), "/sys/block/%.64s/device/../../iscsi_session", name);
    hf_facts_folder(walk.source, folder, of_session, &walk);
    (void)snprintf(folder, sizeof(folder), "/sys/block/%.64s/device/../fc_transport", name);
    hf_facts_folder(walk.source, folder, of_port, &walk);
}

static void of_lun(struct walk *walk, const char *name)
{
    char folder[320];
    of_path(walk, name);
    (void)snprintf(folder, sizeof(folder), "/sys/block/%s/slaves", name);
    hf_facts_folder(walk->source, folder, of_path, walk);
}

static json_t *array_of(const struct hf_facts_source *source, const char *device,
                        const json_t *volumes)
{
    struct walk walk = {source, NULL, json_array()};
    const json_t *luns = json_object_get(json_object_get(volumes, device), "luns");
    const char *slash = strrchr(device, '/');
    char name[256];
    if (!hf_facts_link(source, device, name, sizeof(name)))
        (void)snprintf(name, sizeof(name), "%s", slash ? slash + 1 : device);
    if (!luns)
        of_lun(&walk, name);
    for (size_t k = 0; k < json_array_size(luns); k++)
        of_lun(&walk, json_string_value(json_array_get(luns, k)));
    return walk.marks;
}

/* No link is followed, as by the driver. Returns how many bytes it has, or a negative errno. */
static int read_plain(const struct hf_facts_source *source, const char *path, char ret[FILE_MAX],
                      struct stat *found)
{
    char full[1024];
    hf_facts_path(source, path, full, sizeof(full));
    int fd = open(full, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return -errno;
    ssize_t n = fstat(fd, found) == 0 && S_ISREG(found->st_mode) ? read(fd, ret, FILE_MAX) : -1;
    (void)close(fd);
    return n < 0 ? -ELOOP : (int)n;
}

/* Without the line ends of Windows, and those behind the password. Returns the lines. */
static unsigned tidy(char *text, size_t *length)
{
    size_t kept = 0;
    unsigned lines = 1;
    for (size_t at = 0; at < *length; at++)
        if (text[at] != '\r' && text[at])
            text[kept++] = text[at];
    while (kept && text[kept - 1] == '\n')
        kept--;
    for (size_t at = 0; at < kept; at++)
        lines += text[at] == '\n';
    *length = kept;
    return kept ? lines : 0;
}

/* Keyed by the cluster's key: who reads the facts cannot try passwords against it. */
static json_t *print_of(const struct hf_facts_source *source, const char *text, size_t length)
{
    char key[FILE_MAX];
    unsigned char sum[32];
    struct stat found;
    int n = read_plain(source, KEY_PATH, key, &found);
    bool made =
        n > 0 && gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, (size_t)n, text, length, sum) == 0;
    explicit_bzero(key, sizeof(key));
    return made ? json_sprintf("%02x%02x%02x%02x", sum[0], sum[1], sum[2], sum[3]) : NULL;
}

json_t *hf_facts_fingerprint(const struct hf_facts_source *source, const char *path)
{
    char text[FILE_MAX];
    struct stat found;
    int n = read_plain(source, path, text, &found);
    json_t *print = n < 0 ? NULL : print_of(source, text, (size_t)n);
    explicit_bzero(text, sizeof(text));
    return print;
}

static json_t *login_of(const struct hf_facts_source *source, const char *path)
{
    char text[FILE_MAX];
    struct stat found = {0};
    int n = read_plain(source, path, text, &found);
    if (n == -EACCES)
        return NULL;
    if (n < 0)
        return json_pack("{s:s}", "fault",
                         n == -ELOOP ? "must be a regular file, not a symbolic link"
                                     : strerror(-n));
    size_t length = (size_t)n;
    unsigned lines = tidy(text, &length);
    json_t *login = json_pack("{s:I, s:i, s:i, s:o*}", "uid", (json_int_t)found.st_uid, "mode",
                              found.st_mode & 07777, "lines", (int)lines, "print",
                              print_of(source, text, length));
    explicit_bzero(text, sizeof(text));
    return login;
}

json_t *hf_facts_copies(const struct hf_facts_source *source, const struct hf_spec *spec,
                        const json_t *volumes)
{
    json_t *arrays = json_object(), *logins = json_object();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0])
            continue;
        if (one->copies.credentials[0])
            (void)json_object_set_new(logins, one->copies.credentials,
                                      login_of(source, one->copies.credentials));
        const struct hf_instance_spec *both[] = {one, hf_source_of(spec, one)};
        for (unsigned k = 0; one->copies.follows && k < 2; k++)
            for (unsigned d = 0; d < both[k]->disk_count; d++)
                (void)json_object_set_new(arrays, both[k]->disks[d].device,
                                          array_of(source, both[k]->disks[d].device, volumes));
    }
    if (json_object_size(arrays) || json_object_size(logins))
        return json_pack("{s:o, s:o}", "arrays", arrays, "logins", logins);
    json_decref(arrays);
    json_decref(logins);
    return NULL;
}
