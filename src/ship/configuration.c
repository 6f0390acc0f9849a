/* configuration.c - keeps cluster.yaml in the repository. In a directory, only root can read it. */
#include "ship/configuration.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "config/yaml.h"
#include "driver/ship/rclone.h"
#include "driver/ship/stream.h"

#define NAME "cluster.yaml"
#define ENCRYPTED ".age"
#define HISTORY "holdfast.config"
#define NEEDS_KEY "encrypted. Give the backup key with --key FILE"
#define TEXT_MAX (4U << 20)
#define DEPTH_MAX 4  /* of cluster.yaml below the location that the user names */
#define TRIED_MAX 20 /* earlier versions, in the search for an authentic one */

static struct hf_ship_path history_of(const struct hf_ship *ship)
{
    return hf_ship_path("%s/" HISTORY, hf_json_text(ship->order, "cluster_home"));
}

int hf_saved_write(struct hf_ship *ship, const char *path, const char *text)
{
    struct hf_ship_path name =
        hf_ship_path("%s/.%s", history_of(ship).text, hf_json_text(ship->order, "address"));
    const char *draft = name.text;
    struct hf_transfer_file file;
    int from = hf_access_descriptor(text, strlen(text));
    (void)hf_repo_unlink(draft);
    int r = from < 0 ? -errno : hf_repo_create(draft, &file);
    if (r == 0) {
        const struct hf_stream stream = {hf_stream_read_fd, &from, hf_stream_write_fd,
                                         &file.fd,          false, hf_access_encrypts()};
        r = hf_stream_encode(&stream, 0, &ship->error);
        int closed = hf_repo_close(&file, r == 0);
        r = closed < 0 ? closed : r;
    }
    hf_ship_close(&from);
    if (r == 0 && hf_auth_write_tag(path, text, strlen(text), HF_TAG_OR_PREVIOUS, &ship->error) < 0)
        return -EIO;
    if (r == 0)
        r = hf_repo_rename(draft, path);
    if (r == 0)
        return hf_auth_write_tag(path, text, strlen(text),
                                 hf_json_bool(ship->order, "authenticated") ? HF_TAG_ONLY
                                                                            : HF_TAG_OR_UNTAGGED,
                                 &ship->error);
    return r != -ENOKEY ? hf_ship_fail(ship, "cannot write %s: %s", path, hf_repo_strerror(-r)) : r;
}

static ssize_t receive(void *user, void *data, size_t size)
{
    return hf_repo_receive(user, data, size);
}

static int collect(void *user, const void *data, size_t size)
{
    struct hf_strbuf *out = user;
    if (out->length + size > TEXT_MAX)
        return -EBADMSG;
    hf_strbuf_add_bytes(out, data, size);
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}

static int decode(struct hf_ship *ship, const char *path, struct hf_strbuf *out)
{
    struct hf_transfer_file file;
    const struct hf_stream stream = {receive, &file, collect, out, false, hf_access_encrypts()};
    sighandler_t before = signal(SIGPIPE, SIG_IGN);
    int r = hf_repo_open(NULL, path, &file);
    if (r == 0)
        r = hf_stream_decode(&stream, &ship->error);
    (void)hf_repo_close(&file, false);
    (void)signal(SIGPIPE, before);
    /* For a missing S3 object, rclone prints nothing and succeeds. */
    if (!file.received && (r == 0 || r == -EBADMSG))
        r = -ENOENT;
    if (r == -EBADMSG)
        (void)hf_ship_fail(ship, "cannot read %s: it is damaged%s", path,
                           hf_access_encrypts() ? ", or is encrypted with another key" : "");
    else if (r < 0 && r != -ENOKEY)
        (void)hf_ship_fail(ship, "cannot read %s: %s", path, hf_repo_strerror(-r));
    return r;
}

int hf_saved_read(struct hf_ship *ship, const char *path, struct hf_strbuf *out)
{
    int r = decode(ship, path, out);
    return r < 0 ? r
                 : hf_auth_check_tag(path, hf_access_relative(path), out->data, out->length,
                                     &ship->error);
}

/* ---- Saving ---- */

/* Only the cluster that saved last may save without a primary, so an empty one replaces nothing.
 * Returns 1 for that cluster. */
static int has_saved(struct hf_ship *ship, const char *home)
{
    json_auto_t *writer = hf_repo_fetch(NULL, hf_ship_path("%s/" HF_OWNER_OF_CLUSTER, home).text);
    if (!writer && errno == EREMOTEIO)
        return hf_ship_fail(ship, "cannot read %s: %s", home, hf_repo_strerror(errno));
    return hf_owner_id(ship)[0] && hf_json_is(writer, "cluster_id", hf_owner_id(ship));
}

static int record_writer(struct hf_ship *ship, const char *history)
{
    json_auto_t *ours =
        json_pack("{s:s, s:s}", "cluster_id", hf_owner_id(ship), "instance", ship->name);
    return hf_owner_id(ship)[0]
               ? hf_repo_write(ours, history, basename(HF_OWNER_OF_CLUSTER), true, &ship->error)
               : 0;
}

/* Earlier versions stay, because a partly rebuilt cluster may lack some of the instances. */
int hf_job_configuration(struct hf_ship *ship, json_t *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP salted;
    const char *home = hf_json_text(ship->order, "cluster_home");
    const char *suffix = hf_access_encrypts() ? ENCRYPTED : "";
    const char *recipient = suffix[0] ? hf_access_recipient(&ship->error) : "";
    struct hf_ship_path path = hf_ship_path("%s/" NAME "%s", home, suffix);
    struct hf_ship_path history = history_of(ship);
    const char *text = hf_json_text(ship->order, "text");
    hf_strbuf_init(&salted);
    int may = hf_json_bool(ship->order, "no_primary") ? has_saved(ship, home) : 1;
    if (may <= 0)
        return may;
    if (!recipient || hf_ship_mounted(ship->folder, &ship->error) < 0 || hf_owner_check(ship) < 0 ||
        hf_owner_check_cluster(ship, home) < 0 || hf_store_make(ship, home, 0755) < 0 ||
        hf_store_make(ship, history.text, 0700) < 0)
        return -EIO;
    hf_strbuf_addf(&salted, "%s%s", text, recipient);
    struct hf_ship_path version = hf_ship_path(
        "%s/%.12s.yaml%s", history.text, hf_ship_digest_of(salted.data, salted.length).hex, suffix);
    if (hf_saved_write(ship, version.text, text) < 0 || record_writer(ship, history.text) < 0 ||
        hf_saved_write(ship, path.text, text) < 0)
        return -EIO;
    (void)hf_repo_unlink(hf_ship_path("%s/" NAME "%s", home, suffix[0] ? "" : ENCRYPTED).text);
    hf_ship_set_text(ret, "path", path.text);
    return hf_saved_authority_write(ship);
}

/* ---- Finding the saved file ---- */

static void find_local(const char *directory, int depth, json_t *found)
{
    json_auto_t *names = hf_ship_names(NULL, directory);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (depth > 1)
            find_local(hf_ship_path("%s/%s", directory, name).text, depth - 1, found);
        else if (strcmp(name, NAME) == 0 || strcmp(name, NAME ENCRYPTED) == 0)
            hf_ship_add(found, "%s/%s", directory, name);
    }
}

static int find_at(const char *location, int depth, json_t *found)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (!hf_ship_is_remote(location)) {
        find_local(location, depth, found);
        return access(location, R_OK | X_OK) < 0 ? -errno : 0;
    }
    int r = hf_rclone_run(HF_ARGV("lsf", "--recursive", "--files-only",
                                  hf_ship_path("--max-depth=%d", depth).text, "--include=" NAME,
                                  "--include=" NAME ENCRYPTED, "--",
                                  hf_rclone_directory(location).text),
                          NULL, &out);
    for (char *rest = r == 0 && out.length ? out.data : NULL; rest && *rest;)
        hf_ship_add(found, "%s/%s", location, strsep(&rest, "\n"));
    return r;
}

static int fail_ambiguous(struct hf_ship *ship, const json_t *found)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    for (size_t n = 0; n < json_array_size(found); n++) {
        const char *path = json_string_value(json_array_get(found, n));
        hf_strbuf_addf(&list, "\n  --from %.*s", (int)(basename(path) - 1 - path), path);
    }
    return hf_ship_fail(ship, "the repository has several clusters. Choose one:%s", list.data);
}

/* The path that the tag covers. The text names the cluster, because a downloaded directory can have
 * any name. A slash in that name would select the key of an instance. */
static struct hf_ship_path tagged_name(const char *path, const struct hf_strbuf *text)
{
    struct hf_config_errors errors = {0};
    struct hf_yaml_document *document = NULL;
    if (hf_yaml_load(NAME, text->data, text->length, &errors, &document) != 0)
        return hf_ship_path("%s", "");
    const struct hf_yaml *cluster = hf_yaml_get(hf_yaml_root(document), "cluster");
    const char *directory = strcmp(basename(path), NAME ENCRYPTED) == 0 ? "" : HISTORY "/";
    struct hf_ship_path name =
        cluster && cluster->text[0] && !strchr(cluster->text, '/')
            ? hf_ship_path("%s/%s%s", cluster->text, directory, basename(path))
            : hf_ship_path("%s", "");
    hf_yaml_free(document);
    return name;
}

static int read_version(struct hf_ship *ship, const char *path, struct hf_strbuf *out)
{
    int r = decode(ship, path, out);
    return r < 0 || !hf_access_encrypts() ? r
                                          : hf_auth_check_tag(path, tagged_name(path, out).text,
                                                              out->data, out->length, &ship->error);
}

static bool is_version(const char *path)
{
    const char *suffix = ".yaml" ENCRYPTED;
    return strlen(path) > strlen(suffix) &&
           strcmp(path + strlen(path) - strlen(suffix), suffix) == 0;
}

/* Returns "TIME;NAME" for each file, the oldest first. */
static json_t *list_by_time(const char *directory)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    bool remote = hf_ship_is_remote(directory);
    json_auto_t *lines = json_object();
    json_auto_t *names = remote ? NULL : hf_ship_names(NULL, directory);
    if (remote)
        (void)hf_rclone_run(
            HF_ARGV("lsf", "--format=tp", "--", hf_rclone_directory(directory).text), NULL, &out);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct stat found;
        if (stat(hf_ship_path("%s/%s", directory, name).text, &found) == 0)
            hf_strbuf_addf(&out, "%012lld.%09ld;%s\n", (long long)found.st_mtime,
                           found.st_mtim.tv_nsec, name);
    }
    for (char *rest = out.length ? out.data : NULL; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        if (strchr(line, ';') && is_version(line))
            (void)json_object_set(lines, line, json_true());
    }
    return hf_ship_sorted_keys(lines);
}

/* Adds the next step to the error about a damaged or forged file. */
static int fail_with_remedy(struct hf_ship *ship, const char *path, bool decrypted)
{
    const struct hf_error cause = ship->error;
    struct hf_ship_path history = hf_ship_path("%.*s" HISTORY, (int)(basename(path) - path), path);
    json_auto_t *lines = list_by_time(history.text);
    size_t count = json_array_size(lines);
    for (size_t n = 1; n <= count && n <= TRIED_MAX; n++) {
        struct hf_strbuf HF_STRBUF_CLEANUP text;
        hf_strbuf_init(&text);
        const char *line = json_string_value(json_array_get(lines, count - n));
        struct hf_ship_path version = hf_ship_path("%s/%s", history.text, strchr(line, ';') + 1);
        if (read_version(ship, version.text, &text) == 0)
            return hf_ship_fail(
                ship, "%s. For the newest authentic version, repeat the command with\n  --from %s",
                cause.text, version.text);
    }
    if (!decrypted)
        return hf_ship_fail(ship, "%s", cause.text);
    return hf_ship_fail(ship,
                        "%s. To read it unauthenticated, delete " NAME ENCRYPTED
                        ".json, or download the file alone, and repeat the command",
                        cause.text);
}

static int read_current(struct hf_ship *ship, const char *path, struct hf_strbuf *out)
{
    int r = read_version(ship, path, out);
    return r == -EBADMSG && hf_access_encrypts() ? fail_with_remedy(ship, path, out->length > 0)
                                                 : r;
}

/* With a key, an unencrypted file is never used: anyone who can write there could have added it. */
int hf_configuration_fetch(struct hf_ship *ship, struct hf_strbuf *out)
{
    json_auto_t *found = json_array();
    const char *wanted = hf_access_encrypts() ? NAME ENCRYPTED : NAME;
    if ((hf_ship_is_remote(ship->folder) && !hf_access_rclone_config(&ship->error)) ||
        (hf_access_encrypts() && !hf_access_identities(&ship->error)))
        return -ENOKEY;
    if (is_version(ship->folder))
        return hf_access_encrypts() ? read_version(ship, ship->folder, out)
                                    : hf_ship_fail(ship, "%s is " NEEDS_KEY, ship->folder);
    for (int depth = 1; depth <= DEPTH_MAX && !json_array_size(found); depth++) {
        int r = find_at(ship->folder, depth, found);
        if (r < 0)
            return hf_ship_fail(ship, "cannot read %s: %s", ship->folder, hf_repo_strerror(-r));
    }
    if (!json_array_size(found))
        return hf_ship_fail(ship,
                            "%s has no saved " NAME ". Give the lost cluster's backup.repository, "
                            "including any prefix in the bucket",
                            ship->folder);
    const char *first = json_string_value(json_array_get(found, 0));
    int length = (int)(basename(first) - first);
    for (size_t n = 1; n < json_array_size(found); n++)
        if (strncmp(json_string_value(json_array_get(found, n)), first, (size_t)length) != 0)
            return fail_ambiguous(ship, found);
    struct hf_ship_path path = hf_ship_path("%.*s%s", length, first, wanted);
    if (hf_json_contains(found, path.text))
        return read_current(ship, path.text, out);
    return hf_ship_fail(ship, "%s is %s", first,
                        hf_access_encrypts()
                            ? "not encrypted. If the cluster had no backup key, omit --key"
                            : NEEDS_KEY);
}
