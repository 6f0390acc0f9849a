/*
 * names_dns.c - `nsupdate` sends the update (RFC 2136), signed with the key that an administrator
 * tries it with.
 *
 * A server says "done" to updates that no client will ever see: it drops an address beside a CNAME,
 * and keeps one below a delegation or a DNAME, or in a zone that another of its own hides. So the
 * update has conditions, and is looked at afterwards. What is in the way is somebody's, and may be
 * in use: it is told, and never removed.
 */
#include "cli/validate/names_dns.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/json.h"

#define TTL_S "60"
#define SAID_MAX 2048
#define NAME_BYTES 256
#define OBSTACLES_MAX NAME_BYTES /* two a label */

struct update {
    const char *server, *key_file, *address;
    const json_t *addresses;
    char name[NAME_BYTES], zone[NAME_BYTES]; /* without the last dot */
    char said[SAID_MAX];                     /* by the last program */
};

/* A record that must not be there. */
struct obstacle {
    const char *owner, *type;
    const char *is; /* for people */
};

/* Its exit status; -1: it could not be started, or was ended. */
static int run(const char *const argv[], const struct hf_strbuf *text, char said[SAID_MAX])
{
    const struct hf_child_spec spec = {
        .argv = argv, .input = text->data, .out = HF_CHILD_PIPE, .err = HF_CHILD_PIPE};
    int status = hf_strbuf_ok(text) ? hf_child_read(&spec, HF_CHILD_FOREVER, said, SAID_MAX) : -1;
    return status < 0 || status > 128 ? -1 : status;
}

/* One message; with conditions alone it changes nothing. */
static int send_lines(struct update *update, const char *lines)
{
    const char *const argv[] = {"nsupdate",       "-t", "8", update->key_file[0] ? "-k" : NULL,
                                update->key_file, NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "server %s\nzone %s.\n%ssend\n", update->server, update->zone, lines);
    return run(argv, &text, update->said);
}

/* What it says, on one line, without the marks of comments. Of a key file that it cannot read it
 * quotes the words, and all nodes would show them. */
static void take_reason(const char *said, const char *key_file, struct hf_strbuf *why)
{
    if (key_file[0] && strstr(said, key_file)) {
        hf_strbuf_addf(why, "nsupdate rejected the key in %s; create a key with tsig-keygen",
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
        hf_strbuf_addf(why, "%s is not a valid key file for nsupdate; create one with tsig-keygen",
                       path);
    return is;
}

static void tell_failure(const struct update *update, int status, struct hf_strbuf *why)
{
    if (status < 0)
        hf_strbuf_add(why, "nsupdate could not be started or did not finish");
    else if (status == HF_CHILD_NOT_RUN)
        hf_strbuf_add(why, "nsupdate is not installed; install bind9-dnsutils (RPM: bind-utils)");
    else
        take_reason(update->said, update->key_file, why);
    if (!why->length)
        hf_strbuf_addf(why, "nsupdate exited with status %d", status);
}

/* ---- What is in the way ---- */

static bool is_below(const char *name, const char *zone)
{
    size_t length = strlen(name), end = strlen(zone);
    return length > end && name[length - end - 1] == '.' &&
           strcasecmp(name + length - end, zone) == 0;
}

/* From the name up to the top of its zone. */
static size_t list_obstacles(const struct update *update, struct obstacle ret[OBSTACLES_MAX])
{
    size_t count = 0;
    ret[count++] = (struct obstacle){update->name, "CNAME", "is an alias"};
    for (const char *at = update->name; is_below(at, update->zone) && count + 2 <= OBSTACLES_MAX;) {
        ret[count++] = (struct obstacle){at, "NS", "is delegated to other name servers"};
        at = strchr(at, '.') + 1;
        ret[count++] = (struct obstacle){at, "DNAME", "redirects all names below it"};
    }
    return count;
}

static void add_condition(const struct obstacle *obstacle, struct hf_strbuf *lines)
{
    hf_strbuf_addf(lines, "prereq nxrrset %s. %s\n", obstacle->owner, obstacle->type);
}

static bool is_in_the_way(const struct update *update, int status)
{
    return status > 0 && strstr(update->said, "YXRRSET");
}

/* The server does not say which condition failed. */
static void tell_obstacle(struct update *update, const struct obstacle *obstacles, size_t count,
                          struct hf_strbuf *why)
{
    for (size_t k = 0; k < count && !why->length; k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP line;
        hf_strbuf_init(&line);
        add_condition(&obstacles[k], &line);
        if (is_in_the_way(update, send_lines(update, line.data)))
            hf_strbuf_addf(why,
                           "%s %s, so clients would not see the update; remove its %s record, or "
                           "choose another network_name",
                           obstacles[k].owner, obstacles[k].is, obstacles[k].type);
    }
    if (!why->length)
        hf_strbuf_add(why, "the update conflicts with a CNAME, NS or DNAME record");
}

/* The zone out of which the server answers for the name. A server that answers us no questions is
 * taken at its word. */
static void look_for_other_zone(struct update *update, struct hf_strbuf *why)
{
    char server[NAME_BYTES + 1], owner[NAME_BYTES], type[16];
    struct hf_strbuf HF_STRBUF_CLEANUP nothing;
    hf_strbuf_init(&nothing);
    (void)snprintf(server, sizeof(server), "@%s", update->server);
    const char *const argv[] = {"dig",
                                "-r",
                                server,
                                "-q",
                                update->name,
                                "-t",
                                "SOA",
                                "+norecurse",
                                "+time=2",
                                "+tries=1",
                                "+noall",
                                "+answer",
                                "+authority",
                                update->key_file[0] ? "-k" : NULL,
                                update->key_file,
                                NULL};
    if (run(argv, &nothing, update->said) != 0 ||
        sscanf(update->said, "%255s %*s IN %15s", owner, type) != 2 || strcmp(type, "SOA") != 0)
        return;
    owner[strlen(owner) - 1] = '\0';
    if (is_below(owner, update->zone))
        hf_strbuf_addf(why,
                       "the DNS server resolves the name from the zone %s, not %s; correct "
                       "names.dns.zone, or choose another network_name",
                       owner, update->zone);
}

/* ---- The update ---- */

static void add_records(const struct update *update, const char *command, const char *ttl,
                        struct hf_strbuf *lines)
{
    for (size_t k = 0; k == 0 || k < json_array_size(update->addresses); k++) {
        const char *ip = json_string_value(json_array_get(update->addresses, k));
        ip = ip ? ip : update->address;
        hf_strbuf_addf(lines, "%s %s. %s%s %s\n", command, update->name, ttl,
                       strchr(ip, ':') ? "AAAA" : "A", ip);
    }
}

static void verify(struct update *update, struct hf_strbuf *why)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    hf_strbuf_init(&line);
    add_records(update, "prereq yxrrset", "", &line);
    int status = send_lines(update, line.data);
    if (status > 0 && strstr(update->said, "NXRRSET"))
        hf_strbuf_addf(
            why, "the DNS server accepted the update, but the name does not resolve to only %s",
            json_array_size(update->addresses) > 1 ? "the instance's addresses" : update->address);
    else if (status != 0)
        tell_failure(update, status, why);
    else
        look_for_other_zone(update, why);
}

static void set(struct update *update, struct hf_strbuf *why)
{
    struct obstacle obstacles[OBSTACLES_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    size_t count = list_obstacles(update, obstacles);
    hf_strbuf_init(&lines);
    for (size_t k = 0; k < count; k++)
        add_condition(&obstacles[k], &lines);
    hf_strbuf_addf(&lines, "update delete %s. A\nupdate delete %s. AAAA\n", update->name,
                   update->name);
    add_records(update, "update add", TTL_S " ", &lines);
    int status = hf_strbuf_ok(&lines) ? send_lines(update, lines.data) : -1;
    if (is_in_the_way(update, status))
        tell_obstacle(update, obstacles, count, why);
    else if (status != 0)
        tell_failure(update, status, why);
    else
        verify(update, why);
}

static void take_name(const char *name, char ret[NAME_BYTES])
{
    size_t length = strlen(name);
    (void)snprintf(ret, NAME_BYTES, "%.*s", (int)(length - (length && name[length - 1] == '.')),
                   name);
}

void hf_names_set_in_dns(const json_t *task, struct hf_strbuf *why)
{
    const json_t *dns = json_object_get(task, "dns");
    struct update update = {.server = hf_json_text(dns, "server"),
                            .key_file = hf_json_text(dns, "key_file"),
                            .address = hf_json_text(task, "address")};
    update.addresses = json_object_get(task, "addresses");
    take_name(hf_json_text(task, "name"), update.name);
    take_name(hf_json_text(dns, "zone"), update.zone);
    if (!update.key_file[0] || is_key_file(update.key_file, why))
        set(&update, why);
}
