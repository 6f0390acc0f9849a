/* access.c - reads the repository's credentials and keys. No error quotes their contents. */
#include "driver/ship/access.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/child.h"
#include "base/cut.h"
#include "base/file.h"

#define FILE_MAX 65536U
#define ROOT_RCLONE_CONFIG "/root/.config/rclone/rclone.conf"
#define SECRET_KEY "AGE-SECRET-KEY-1"
#define PUBLIC_KEY "age1"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* "folder", "key" (the path), "config", "identities", "recipients", and a fault for each file.
 * "tag_keys" has the keys for tags that were derived so far, by "ID CLUSTER/NAME". */
static json_t *loaded;

static char *trim(char *text)
{
    text += strspn(text, " \t\r\"'");
    size_t length = strlen(text);
    while (length && strchr(" \t\r\"'", text[length - 1]))
        text[--length] = '\0';
    return text;
}

/* Returns a static buffer. */
static char *read_file(const char *key, const char *path, struct hf_error *error)
{
    static char text[FILE_MAX + 2];
    int r = hf_file_text(path, text, sizeof(text));
    if (r >= 0 && r <= (int)FILE_MAX)
        return text + (strncmp(text, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0);
    hf_error_set(error, "cannot read %s (backup.%s): %s. Copy the file to every node", path, key,
                 r < 0 ? strerror(-r) : "it is larger than 64 KiB");
    return NULL;
}

/* ---- Credentials ---- */

/* By section, the values of an AWS credentials file or of a list of environment variables. */
static json_t *parse_profiles(const char *credentials)
{
    json_t *profiles = json_object();
    char *copy = strdup(credentials);
    const char *section = "default";
    for (char *rest = copy; rest;) {
        char *value = trim(strsep(&rest, "\n"));
        if (value[0] == '[') {
            value[strcspn(value, "]")] = '\0';
            section = trim(value + 1);
            continue;
        }
        char *name = trim(strsep(&value, "=:"));
        if (!value || name[0] == '#' || name[0] == ';')
            continue;
        for (const char *const *comment = HF_ARGV(" #", "\t#", " ;"); *comment; comment++)
            if (strstr(value, *comment))
                *strstr(value, *comment) = '\0';
        for (char *c = name; *c; c++)
            *c = (char)tolower((unsigned char)*c);
        for (const char *const *prefix = HF_ARGV("export ", "aws_", "default_"); *prefix; prefix++)
            name += strncmp(name, *prefix, strlen(*prefix)) == 0 ? strlen(*prefix) : 0;
        if (!json_object_get(profiles, section))
            (void)json_object_set_new(profiles, section, json_object());
        (void)json_object_set_new(json_object_get(profiles, section), name,
                                  json_string(trim(value)));
    }
    free(copy);
    return profiles;
}

int hf_access_s3_config(const char *endpoint, const char *credentials, struct hf_strbuf *out,
                        struct hf_error *error)
{
    json_auto_t *profiles = parse_profiles(credentials ? credentials : "");
    const json_t *profile = json_object_size(profiles) == 1
                                ? json_object_iter_value(json_object_iter(profiles))
                                : json_object_get(profiles, "default");
    bool role =
        !credentials || (json_object_size(profile) == 1 && json_object_get(profile, "https_proxy"));
    hf_strbuf_addf(out,
                   "[" HF_ACCESS_S3_REMOTE "]\ntype = s3\nprovider = %s\nendpoint = %s\n"
                   "no_check_bucket = true\nno_head = true\nuse_multipart_etag = false\n"
                   "env_auth = %s\n",
                   endpoint[0] ? "Other" : "AWS", endpoint, role ? "true" : "false");
    if (role)
        return 0;
    if (!hf_json_text(profile, "access_key_id")[0] ||
        !hf_json_text(profile, "secret_access_key")[0]) {
        hf_error_set(error, "%s",
                     !profile && json_object_size(profiles)
                         ? "it has several profiles, and none is named [default]"
                         : "it must set aws_access_key_id and aws_secret_access_key");
        return -EINVAL;
    }
    for (const char *const *name =
             HF_ARGV("access_key_id", "secret_access_key", "session_token", "region");
         *name; name++)
        hf_strbuf_addf(out, "%s = %s\n", *name, hf_json_text(profile, *name));
    return 0;
}

/* In an rclone configuration, the section is the remote's. */
static void load_proxies(const char *text, bool s3)
{
    json_auto_t *profiles = parse_profiles(text);
    const char *folder = hf_access_folder();
    const json_t *profile =
        json_object_size(profiles) == 1
            ? json_object_iter_value(json_object_iter(profiles))
            : json_object_get(profiles,
                              s3 ? "default"
                                 : hf_ship_path("%.*s", (int)strcspn(folder, ":"), folder).text);
    for (const char *const *name = HF_ARGV("http_proxy", "https_proxy"); *name; name++)
        (void)json_object_set(loaded, *name, json_object_get(profile, *name));
}

const char *hf_access_proxy(const char *name)
{
    return hf_json_text(loaded, name);
}

json_t *hf_access_s3_settings(void)
{
    if (strncmp(hf_access_folder(), HF_ACCESS_S3, strlen(HF_ACCESS_S3)) != 0)
        return NULL;
    json_auto_t *profiles = parse_profiles(hf_json_text(loaded, "config"));
    return json_incref(json_object_get(profiles, HF_ACCESS_S3_REMOTE));
}

static int load_credentials(const json_t *order, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP config;
    struct hf_error cause;
    hf_strbuf_init(&config);
    bool s3 = strncmp(hf_access_folder(), HF_ACCESS_S3, strlen(HF_ACCESS_S3)) == 0;
    const char *path = hf_json_text(order, "credentials");
    path = path[0] || s3 ? path : ROOT_RCLONE_CONFIG;
    const char *text = path[0] ? read_file("credentials", path, error) : NULL;
    if (path[0] && !text)
        return -EIO;
    if (text)
        load_proxies(text, s3);
    if (s3 && hf_access_s3_config(hf_json_text(order, "endpoint"), text, &config, &cause) < 0) {
        hf_error_set(error, "cannot use %s (backup.credentials): %s", path, cause.text);
        return -EINVAL;
    }
    if (json_object_set_new(loaded, "config", json_string(s3 ? config.data : text)) == 0)
        return 0;
    hf_error_set(error, "cannot use %s (backup.credentials): it is not UTF-8 text", path);
    return -EINVAL;
}

/* ---- Keys ---- */

static int load_keys(const char *path, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP keys;
    hf_strbuf_init(&keys);
    char *rest = read_file("encryption_key", path, error);
    if (!rest)
        return -EIO;
    while (rest) {
        char *line = trim(strsep(&rest, "\n"));
        for (char *c = line; *c; c++)
            *c = (char)toupper((unsigned char)*c);
        if (strncmp(line, SECRET_KEY, strlen(SECRET_KEY)) == 0)
            hf_strbuf_addf(&keys, "%s\n", line);
    }
    if (keys.length && json_object_set_new(loaded, "identities", json_string(keys.data)) == 0)
        return 0;
    hf_error_set(error,
                 "%s (backup.encryption_key) has no line that begins with " SECRET_KEY
                 ". Create the file with `age-keygen -o`",
                 path);
    return -EINVAL;
}

void hf_access_load(const json_t *order)
{
    struct hf_error error;
    const char *folder = hf_json_text(order, "folder");
    const char *key = hf_json_text(order, "key");
    json_decref(loaded);
    loaded = json_pack("{s:s, s:s, s:{}}", "folder", folder, "key", key, "tag_keys");
    if (hf_ship_is_remote(folder) && load_credentials(order, &error) < 0)
        hf_ship_set_text(loaded, "config_fault", error.text);
    if (key[0] && load_keys(key, &error) < 0)
        hf_ship_set_text(loaded, "key_fault", error.text);
}

static void derive_recipients(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    const struct hf_child_spec spec = {.argv = HF_ARGV("age-keygen", "-y"),
                                       .environment = HF_SHIP_ENVIRONMENT,
                                       .input = hf_json_text(loaded, "identities"),
                                       .out = HF_CHILD_PIPE,
                                       .err = HF_CHILD_NULL};
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, &out);
    json_auto_t *recipients = json_array();
    for (char *rest = status == 0 && out.length ? out.data : NULL; rest;) {
        const char *line = strsep(&rest, "\n");
        if (strlen(line) > strlen(PUBLIC_KEY) + HF_KEY_ID_LENGTH)
            hf_ship_add(recipients, "%s", line);
    }
    if (json_array_size(recipients))
        (void)json_object_set(loaded, "recipients", recipients);
    else if (status == HF_CHILD_NOT_RUN)
        hf_ship_set_text(loaded, "key_fault", "encrypted backups require age; install the package");
    else
        hf_ship_set_text(loaded, "key_fault",
                         hf_ship_path("%s (backup.encryption_key) contains an invalid key; check "
                                      "it with `age-keygen -y`",
                                      hf_json_text(loaded, "key"))
                             .text);
}

static const json_t *recipients(struct hf_error *error)
{
    if (!hf_access_encrypts()) {
        hf_error_set(error, "backup.encryption_key is not set");
        return NULL;
    }
    if (!json_object_get(loaded, "recipients") && !json_object_get(loaded, "key_fault"))
        derive_recipients();
    if (json_object_get(loaded, "key_fault"))
        hf_error_set(error, "%s", hf_json_text(loaded, "key_fault"));
    return json_object_get(loaded, "recipients");
}

json_t *hf_access_export(const char *home)
{
    json_auto_t *ids = hf_access_key_ids(NULL);
    json_object_clear(json_object_get(loaded, "tag_keys"));
    for (size_t n = 0; n < json_array_size(ids); n++)
        (void)hf_access_tag_key(json_string_value(json_array_get(ids, n)), home);
    json_t *exported = loaded ? json_deep_copy(loaded) : json_object();
    (void)json_object_del(exported, "identities");
    return exported;
}

void hf_access_import(const json_t *exported)
{
    json_decref(loaded);
    loaded = json_deep_copy(exported);
}

const char *hf_access_folder(void)
{
    return hf_json_text(loaded, "folder");
}

bool hf_access_encrypts(void)
{
    return hf_json_text(loaded, "key")[0];
}

const char *hf_access_rclone_config(struct hf_error *error)
{
    if (!json_object_get(loaded, "config"))
        hf_error_set(error, "%s", hf_json_text(loaded, "config_fault"));
    return json_string_value(json_object_get(loaded, "config"));
}

const char *hf_access_identities(struct hf_error *error)
{
    return recipients(error) ? hf_json_text(loaded, "identities") : NULL;
}

const char *hf_access_recipient(struct hf_error *error)
{
    const json_t *all = recipients(error);
    return json_string_value(json_array_get(all, json_array_size(all) - 1));
}

static struct hf_ship_path id_of(const char *recipient)
{
    return hf_ship_path("%.*s", HF_KEY_ID_LENGTH, recipient ? recipient + strlen(PUBLIC_KEY) : "");
}

struct hf_ship_path hf_access_key_id(void)
{
    struct hf_error ignored;
    return id_of(hf_access_recipient(&ignored));
}

json_t *hf_access_key_ids(struct hf_error *error)
{
    const json_t *all = recipients(error);
    json_t *ids = all ? json_array() : NULL;
    for (size_t n = 0; n < json_array_size(all); n++)
        hf_ship_add(ids, "%s", id_of(json_string_value(json_array_get(all, n))).text);
    return ids;
}

int hf_access_check_key(const char *id, struct hf_error *error)
{
    struct hf_error cause;
    json_auto_t *ids = id[0] ? hf_access_key_ids(&cause) : NULL;
    if (!id[0] || hf_json_contains(ids, id))
        return 0;
    if (ids)
        hf_error_set(&cause, "that key is not in %s", hf_json_text(loaded, "key"));
    hf_error_set(error, "is encrypted for the public key " PUBLIC_KEY "%s..., but %s", id,
                 cause.text);
    return -ENOKEY;
}

const char *hf_access_relative(const char *path)
{
    size_t length = strlen(hf_access_folder());
    if (!length || strncmp(path, hf_access_folder(), length) != 0 || path[length] != '/')
        return "";
    return path + length + strspn(path + length, "/");
}

/* age-keygen prints the recipients in the order of the identities. */
static struct hf_ship_digest derive_tag_key(const char *id, const char *scope)
{
    const json_t *all = recipients(NULL);
    const char *line = hf_json_text(loaded, "identities");
    for (size_t n = 0; line[0] && n < json_array_size(all); n++) {
        int length = (int)strcspn(line, "\n");
        if (strcmp(id_of(json_string_value(json_array_get(all, n))).text, id) == 0)
            return hf_ship_hmac(hf_ship_path("%.*s", length, line).text, "holdfast", scope,
                                strlen(scope));
        line += length + 1;
    }
    return (struct hf_ship_digest){""};
}

struct hf_ship_digest hf_access_tag_key(const char *id, const char *path)
{
    struct hf_ship_digest key = {""};
    const char *relative = hf_access_relative(path);
    const char *slash = strchr(relative, '/');
    if (!slash || !hf_access_encrypts())
        return key;
    struct hf_ship_path name =
        hf_ship_path("%s %.*s", id, (int)(strchrnul(slash + 1, '/') - relative), relative);
    json_t *keys = json_object_get(loaded, "tag_keys");
    if (name.text[0] && !json_object_get(keys, name.text))
        hf_ship_set_text(keys, name.text, derive_tag_key(id, name.text + strlen(id) + 1).hex);
    hf_cut(key.hex, sizeof(key.hex), "%s", hf_json_text(keys, name.text));
    return key;
}

int hf_access_descriptor(const void *data, size_t length)
{
    int fd = memfd_create("holdfast", MFD_CLOEXEC);
    if (fd >= 0 && pwrite(fd, data, length, 0) != (ssize_t)length) {
        (void)close(fd);
        return -1;
    }
    return fd;
}
