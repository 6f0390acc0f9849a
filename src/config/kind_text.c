/* Texts: names, paths, host names, addresses; each with its own alphabet. */
#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "base/volume.h"
#include "config/address.h"
#include "config/kind.h"
#include "config/text.h"

static bool all_of(const char *text, const char *also)
{
    for (const char *c = text; *c; c++)
        if (!hf_text_alnum(*c) && !strchr(also, *c))
            return false;
    return text[0] != '\0';
}

static bool is_word(const char *text)
{
    return (hf_text_alnum(text[0]) || text[0] == '_') && all_of(text, "_.-");
}

static bool is_text(const char *text)
{
    size_t length = strlen(text);
    return length > 0 && text[0] != ' ' && text[length - 1] != ' ';
}

/* Absolute, and tidy; nothing that needs quoting. */
static bool is_path(const char *text)
{
    if (text[0] != '/' || !all_of(text, "/_.-+:@,=%~"))
        return false;
    for (const char *slash = text; slash; slash = strchr(slash + 1, '/')) {
        size_t part = strcspn(slash + 1, "/");
        if (part == 0 || (part == 1 && slash[1] == '.') ||
            (part == 2 && slash[1] == '.' && slash[2] == '.'))
            return false;
    }
    return true;
}

static bool is_device(const char *text)
{
    return is_path(text) && strncmp(text, "/dev/", 5) == 0;
}

static bool is_volume(const char *text)
{
    const char *path = hf_volume_export_path(text);
    return path ? !path[1] || is_path(path) : is_device(text);
}

/* An rclone remote has no options in it, because they could be secrets. */
static bool is_store(const char *text)
{
    char path[HF_PATH_MAX + 1];
    const char *colon = strchr(text, ':');
    if (text[0] == '/' || !colon)
        return is_path(text);
    bool s3 = strncmp(text, "s3://", strlen("s3://")) == 0;
    const char *rest = s3 ? text + strlen("s3://") : colon + 1;
    (void)snprintf(path, sizeof(path), "%s%s", rest[0] == '/' && !s3 ? "" : "/", rest);
    return isalnum((unsigned char)text[0]) && all_of(text, "/_.-+:=") && !strchr(colon + 1, ':') &&
           is_path(path);
}

static bool is_options(const char *text)
{
    return all_of(text, "_-=,.:/");
}

bool hf_config_is_fstab_option(const char *option, size_t length)
{
    static const char *const options[] = {"_netdev", "nofail", "noauto", "auto", "user",
                                          "nouser",  "users",  "owner",  "group"};
    for (size_t k = 0; k < sizeof(options) / sizeof(options[0]); k++)
        if (strlen(options[k]) == length && memcmp(options[k], option, length) == 0)
            return true;
    return strncmp(option, "x-", 2) == 0 || strncmp(option, "comment=", 8) == 0;
}

/* The kernel refuses what mount(8) keeps to itself: the disk could be mounted nowhere. */
static bool is_for_kernel(const char *text)
{
    for (const char *at = text; *at; at += *at == ',') {
        size_t length = strcspn(at, ",");
        if (hf_config_is_fstab_option(at, length))
            return false;
        at += length;
    }
    return true;
}

static bool is_host(const char *text)
{
    if (!all_of(text, "-."))
        return false;
    for (const char *label = text; label; label = strchr(label, '.')) {
        label += label != text;
        size_t length = strcspn(label, ".");
        if (length == 0 || length > 63 || label[0] == '-' || label[length - 1] == '-')
            return false;
    }
    return true;
}

static bool is_server(const char *text)
{
    struct in6_addr address;
    return is_host(text) || inet_pton(AF_INET6, text, &address) == 1;
}

static bool is_unit(const char *text)
{
    size_t length = strlen(text);
    return length > 8 && all_of(text, ":_.@-") && strcmp(text + length - 8, ".service") == 0;
}

static bool is_agent(const char *text)
{
    const char *slash = strchr(text, '/');
    return slash && slash != text && slash[1] && !strchr(slash + 1, '/') && all_of(text, "_.-/") &&
           text[0] != '.' && slash[1] != '.';
}

/* The alphabet of a kind, and what an error says of it. */
static const struct alphabet {
    enum hf_kind kind;
    bool (*valid)(const char *text);
    const char *text;
} alphabets[] = {
    {HF_KIND_NAME, hf_name_is,
     "not a valid name.\n"
     "  Use " HF_NAME_RULE "."},
    {HF_KIND_WORD, is_word,
     "not a valid identifier.\n"
     "  Use letters, digits, _ . and -."},
    {HF_KIND_TEXT, is_text,
     "empty, or begins or ends with a space.\n"
     "  Enter a value without leading or trailing spaces."},
    {HF_KIND_PATH, is_path,
     "not an absolute path.\n"
     "  The path must start with / and must not contain .. or spaces."},
    {HF_KIND_STORE, is_store,
     "not a backup location.\n"
     "  Use an absolute path, s3://BUCKET/PREFIX, or REMOTE:PATH for an rclone remote. For NFS, "
     "mount the export and use its path."},
    {HF_KIND_DEVICE, is_device,
     "not a device path.\n"
     "  Use a path in /dev/disk/by-id; `holdfast disks` lists the shared disks."},
    {HF_KIND_VOLUME, is_volume,
     "not a device path.\n"
     "  Use a path in /dev/disk/by-id; `holdfast disks` lists the shared disks. For LVM, use "
     "/dev/VG/LV; for NFS, HOST:/PATH."},
    {HF_KIND_OPTIONS, is_options,
     "not a list of mount options.\n"
     "  Use a comma-separated list such as noatime,nodiratime."},
    {HF_KIND_OPTIONS, is_for_kernel,
     "not valid: some of the options apply only to /etc/fstab.\n"
     "  Remove options such as _netdev, nofail, noauto, user and x-..., because Holdfast mounts "
     "the disk directly."},
    {HF_KIND_HOST, is_host, "not a host name.\n  Use letters, digits, - and dots."},
    {HF_KIND_SERVER, is_server,
     "not a host name or address.\n"
     "  Specify only the host, and set the port with the `port` key."},
    {HF_KIND_UNIT, is_unit,
     "not a systemd service.\n"
     "  Use the full unit name, such as NAME.service."},
    {HF_KIND_AGENT, is_agent,
     "not an OCF agent.\n"
     "  Use the form provider/type, such as heartbeat/redis."},
};

bool hf_kind_copy(struct hf_reader *r, const struct hf_yaml *yaml, const char *text, char *field,
                  size_t size)
{
    size_t length = strlen(text);
    if (length >= size) {
        hf_fault(r, yaml,
                 "%s is longer than %zu bytes.\n"
                 "  Use a shorter value.",
                 r->path, size - 1);
        return false;
    }
    memcpy(field, text, length + 1);
    return true;
}

/* "...; such as db1" */
static void text_fault(struct hf_reader *r, const struct alphabet *alphabet,
                       const struct hf_yaml *yaml)
{
    char near[HF_NAME_MAX] = "";
    if (alphabet->kind == HF_KIND_NAME)
        hf_name_near(yaml->text, near, sizeof(near));
    hf_fault(r, yaml, "%s \"%.100s\" is %s%s%s", r->path, yaml->text, alphabet->text,
             near[0] ? "\n  Suggested name: " : "", near);
}

/* /srv//a/./b/ is /srv/a/b: one meaning. What goes up (..) may lead elsewhere, over a link. */
static void tidy_path(const char *from, char *to)
{
    char *end = to;
    while (*from) {
        size_t part = strcspn(from + 1, "/");
        bool empty = *from == '/' && (part == 0 || (part == 1 && from[1] == '.'));
        if (!empty) {
            memcpy(end, from, part + 1);
            end += part + 1;
        }
        from += part + 1;
    }
    *end = '\0';
}

/* "noatime, nodiratime", as people write a list. */
static void tidy_options(const char *from, char *to)
{
    for (char before = '\0'; *from; from++)
        if (*from != ' ' || before != ',')
            before = *to++ = *from;
    *to = '\0';
}

static void read_text(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                      void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    char path[HF_PATH_MAX * 2];
    if (!text)
        return;
    if (key->kind == HF_KIND_PATH && strcmp(key->name, "command") == 0 && strchr(text, ' ')) {
        hf_fault(r, yaml,
                 "%s cannot have arguments and is not run by a shell.\n"
                 "  Put the command in a script, and specify the script's absolute path.",
                 r->path);
        return;
    }
    if (key->kind == HF_KIND_OPTIONS && strlen(text) < sizeof(path)) {
        tidy_options(text, path);
        text = path;
    }
    if ((key->kind == HF_KIND_PATH || key->kind == HF_KIND_DEVICE || key->kind == HF_KIND_VOLUME ||
         key->kind == HF_KIND_STORE) &&
        text[0] == '/' && strlen(text) < sizeof(path)) {
        tidy_path(text, path);
        text = path;
    }
    if (key->kind == HF_KIND_STORE && text[0] != '/' && strlen(text) < sizeof(path)) {
        size_t length = strlen(text);
        while (length && text[length - 1] == '/')
            length--;
        (void)snprintf(path, sizeof(path), "%.*s", (int)length, text);
        if (strncmp(path, "S3://", strlen("S3://")) == 0)
            path[0] = 's';
        text = path;
    }
    const char *export = key->kind == HF_KIND_VOLUME ? hf_volume_export_path(text) : NULL;
    if (export && export[1] && strlen(text) < sizeof(path)) {
        memcpy(path, text, (size_t)(export - text));
        tidy_path(export, path + (export - text));
        text = path;
    }
    for (size_t i = 0; i < sizeof(alphabets) / sizeof(alphabets[0]); i++)
        if (alphabets[i].kind == key->kind && !alphabets[i].valid(text)) {
            text_fault(r, &alphabets[i], yaml);
            return;
        }
    if (key->beyond && strlen(text) >= key->size)
        hf_fault(r, yaml, "%s is longer than %zu bytes.\n  %s", r->path, key->size - 1,
                 key->beyond);
    else
        (void)hf_kind_copy(r, yaml, text, hf_kind_field(key, entity), key->size);
}

static void read_subnet(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    struct hf_subnet subnet;
    char base[HF_ADDRESS_MAX];
    if (!text)
        return;
    if (!hf_subnet_parse(text, &subnet)) {
        hf_fault(r, yaml,
                 "%s \"%.60s\" is not a subnet.\n"
                 "  Use CIDR notation, such as 10.77.0.0/24 or fd00:77::/64.",
                 r->path, text);
        return;
    }
    if (hf_subnet_mask(&subnet)) {
        hf_subnet_print(&subnet, base);
        hf_fault(r, yaml,
                 "%s \"%.60s\" is a host address, not a subnet.\n"
                 "  Use the network address: %s.",
                 r->path, text, base);
        return;
    }
    hf_subnet_print(&subnet, hf_kind_field(key, entity));
}

const struct hf_kind_row hf_kind_texts[] = {
    {HF_KIND_NAME, read_text, hf_format_text, "name (a-z, 0-9, _ and -)"},
    {HF_KIND_WORD, read_text, hf_format_text, "word"},
    {HF_KIND_TEXT, read_text, hf_format_text, "text"},
    {HF_KIND_PATH, read_text, hf_format_text, "absolute path"},
    {HF_KIND_STORE, read_text, hf_format_text, "path, URL or rclone remote"},
    {HF_KIND_DEVICE, read_text, hf_format_text, "device path"},
    {HF_KIND_VOLUME, read_text, hf_format_text, "device path or NFS export"},
    {HF_KIND_OPTIONS, read_text, hf_format_text, "mount options"},
    {HF_KIND_HOST, read_text, hf_format_text, "host name"},
    {HF_KIND_SERVER, read_text, hf_format_text, "host"},
    {HF_KIND_UNIT, read_text, hf_format_text, "systemd service"},
    {HF_KIND_AGENT, read_text, hf_format_text, "provider/type"},
    {HF_KIND_ADDRESS, hf_read_address, hf_format_text, "IP address"},
    {HF_KIND_NODE_ADDRESS, hf_read_node_address, hf_format_text, "IP address or host name"},
    {HF_KIND_SUBNET, read_subnet, hf_format_text, "subnet"},
    {0},
};

void hf_format_text(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                    struct hf_strbuf *out)
{
    (void)spec;
    const char *text = hf_kind_const_field(key, entity);
    if (text[0])
        hf_text_quote(out, text);
}
