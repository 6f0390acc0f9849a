/*
 * fuzz_answers.c - what other programs and services send to Holdfast.
 *
 * The first byte selects a reader, and the later parts are its input. Three source files are
 * included, because their parsers are static and would otherwise need a server.
 */
// NOLINTBEGIN(bugprone-suspicious-include)
#include "driver/engines/mariadb/ship_base.c"
#include "driver/engines/postgresql/copy_rewind_relay.c"
#include "driver/ship/s3_list.c"
// NOLINTEND(bugprone-suspicious-include)

#include "base/bytes.h"
#include "cli/time_parse.h"
#include "driver/disk/layers/lvm/layout.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/ship/rclone.h"
#include "files.h"
#include "guard/haproxy.h"

#define HOME "s3://bucket/cluster/orders"

static struct fuzz_instance instance;

static void open_part(unsigned n, int flags, int *ret)
{
    fuzz_put("part", instance.parts[n]);
    *ret = open(fuzz_path("part").text, flags | O_CLOEXEC);
    HF_ASSERT(*ret >= 0);
}

/* ---- S3 and rclone ---- */

enum { CREDENTIALS = 1, RCLONE_LISTING, FIRST_PAGE };

static struct {
    struct hf_strbuf *body;
    unsigned next;
} bucket;

static CURLcode set_option(CURL *handle, CURLoption option, ...)
{
    va_list arguments;
    (void)handle;
    va_start(arguments, option);
    if (option == CURLOPT_WRITEDATA)
        bucket.body = va_arg(arguments, struct hf_strbuf *);
    va_end(arguments);
    return CURLE_OK;
}

static CURLcode send_page(CURL *handle)
{
    (void)handle;
    if (bucket.next == FUZZ_PARTS)
        return CURLE_COULDNT_CONNECT;
    struct fuzz_part page = instance.parts[bucket.next++];
    (void)receive(page.text, 1, page.size, bucket.body);
    return CURLE_OK;
}

FUZZ_REPLACES(hf_rclone_run);
int fake_hf_rclone_run(const char *const *arguments, const json_t *names, struct hf_strbuf *out)
{
    (void)arguments;
    (void)names;
    if (out)
        hf_strbuf_add(out, instance.parts[RCLONE_LISTING].text);
    return 0;
}

/* Searches bisect a listing, so it must be sorted and within its range. */
static void check_listing(const char *prefix)
{
    struct hf_listing listing;
    HF_ASSERT(hf_listing_prefix(NULL, prefix, &listing) == 0);
    for (size_t n = 0; n < listing.count; n++) {
        HF_ASSERT(strncmp(listing.files[n].path, prefix, strlen(prefix)) == 0);
        HF_ASSERT(!n || strcmp(listing.files[n - 1].path, listing.files[n].path) <= 0);
    }
}

static void list_bucket(void)
{
    json_auto_t *order =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "folder", "s3://bucket", "home", HOME, "user",
                  instance.ship.user, "endpoint", "s3.invalid", "credentials",
                  fuzz_path("credentials").text, "key", fuzz_path("credentials").text);
    struct hf_stored stored;
    struct hf_ship ship;
    fuzz_put("credentials", instance.parts[CREDENTIALS]);
    hf_access_load(order);
    hf_ship_init(&ship, order);
    curl = (__typeof__(curl)){getpid(), &bucket, set_option, send_page};
    bucket.next = FIRST_PAGE;
    hf_repo_refresh();
    check_listing(HOME "/log/0000000100");
    json_auto_t *names = hf_archive_names(&ship, HF_ARCHIVE_LOG);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (hf_archive_find(&ship, HF_ARCHIVE_LOG, name, &stored))
            HF_ASSERT(hf_archive_has(&ship, name));
    }
    (void)hf_archive_skip(&ship, names, 0, UINT64_MAX);
    check_listing(HOME "/log/");
    json_decref(hf_repo_names(NULL, HOME "/base"));
    (void)hf_repo_stat(NULL, HOME "/log/00000002.history", &(struct stat){0});
    (void)hf_repo_latest_change(HOME);
    hf_repo_refresh();
    hf_repo_use_cache(NULL); /* reads the listing that was saved above */
    check_listing(HOME "/log/");
}

/* ---- pg_rewind ---- */

FUZZ_REPLACES(PQsendQueryPrepared);
int fake_PQsendQueryPrepared(PGconn *pg, const char *name, int count, const char *const *values,
                             const int *lengths, const int *formats, int format)
{
    (void)pg, (void)lengths, (void)formats, (void)format;
    HF_ASSERT(strlen(name) < instance.parts[1].size);
    for (int n = 0; n < count; n++)
        HF_ASSERT(strlen(values[n]) < instance.parts[1].size);
    return 0;
}

/* There is no source, so every statement fails. */
static void serve_rewind(void)
{
    int fd;
    open_part(1, O_RDONLY, &fd);
    struct relay relay = {
        .request = instance.request, .in = fdopen(fd, "r"), .out = fopen("/dev/null", "we")};
    HF_ASSERT(relay.in && relay.out);
    while (!feof(relay.in)) {
        (void)serve_message(&relay);
        HF_ASSERT(relay.at <= relay.limit);
    }
    HF_ASSERT(fclose(relay.in) == 0 && fclose(relay.out) == 0);
}

/* ---- HAProxy ---- */

FUZZ_REPLACES(connect);
int fake_connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t length)
{
    (void)fd, (void)address, (void)length;
    return 0;
}

/* Replaces the socket by one that has the answer. */
FUZZ_REPLACES(send);
ssize_t fake_send(int fd, const void *command, size_t size, int flags)
{
    static const char *const questions[] = {"show proc", "show stat", "show info", "show sess"};
    unsigned n = 0;
    int ends[2];
    while (n < 4 && !memmem(command, size, questions[n], strlen(questions[n])))
        n++;
    struct fuzz_part answer = instance.parts[n + 1];
    (void)flags;
    HF_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    HF_ASSERT(write(ends[1], answer.text, answer.size) == (ssize_t)answer.size);
    HF_ASSERT(dup2(ends[0], fd) == fd && close(ends[0]) == 0 && close(ends[1]) == 0);
    return (ssize_t)size;
}

static void steer_haproxy(void)
{
    struct hf_guard_probe probes[HF_GUARD_PROBES_MAX] = {0};
    struct hf_error error;
    uint64_t stamp = 0;
    json_auto_t *proxies =
        json_pack("[{s:s, s:[s], s:b}, {s:s, s:[s], s:[s]}]", "name", "rw", "open", "db1",
                  "exclusive", true, "name", "ro", "open", "db2", "down", "db3");
    (void)hf_guard_haproxy_steer(instance.ship.folder, proxies, probes, &stamp, &error);
    (void)hf_guard_haproxy_lacks(instance.ship.folder, "5432");
}

/* ---- LVM ---- */

enum { SECTOR = 512, AREA_AT = 4096, TEXT_AT = AREA_AT + SECTOR, DEVICE_BYTES = 16384 };
enum { METADATA = 1, SUPERBLOCKS };

static void put_lvm_sum(uint8_t *ret, const uint8_t *bytes, size_t count)
{
    hf_little_put(ret, 4, fuzz_crc(FUZZ_CRC32, 0xf597a6cfU, bytes, count));
}

/* A physical volume with a label, and one metadata area that has the text. */
static void write_device(struct fuzz_part text)
{
    uint8_t device[DEVICE_BYTES] = "LABELONE";
    uint8_t *area = device + AREA_AT;
    size_t size = text.size < DEVICE_BYTES - TEXT_AT ? text.size : DEVICE_BYTES - TEXT_AT;
    hf_little_put(device + 20, 4, 32);
    hf_little_put(device + 88, 8, AREA_AT);
    put_lvm_sum(device + 16, device + 20, SECTOR - 20);
    memcpy(device + TEXT_AT, text.text, size);
    hf_little_put(area + 32, 8, DEVICE_BYTES - AREA_AT);
    hf_little_put(area + 40, 8, SECTOR);
    hf_little_put(area + 48, 8, size);
    put_lvm_sum(area + 56, device + TEXT_AT, size);
    put_lvm_sum(area, area + 4, SECTOR - 4);
    fuzz_write("device", device, sizeof(device));
}

static bool read_superblock(void *user, unsigned pv, uint64_t offset,
                            uint8_t ret[HF_LVM_SUPERBLOCK_BYTES])
{
    struct fuzz_part blocks = instance.parts[SUPERBLOCKS];
    size_t at = pv * HF_LVM_SUPERBLOCK_BYTES;
    (void)user, (void)offset;
    return at + HF_LVM_SUPERBLOCK_BYTES <= blocks.size &&
           memcpy(ret, blocks.text + at, HF_LVM_SUPERBLOCK_BYTES);
}

static void assess_volume(void)
{
    struct hf_lvm_layout layout = {0};
    struct hf_lvm_metadata group;
    char id[HF_LVM_ID_SIZE];
    write_device(instance.parts[METADATA]);
    struct hf_lvm_source source = {.fd = open(fuzz_path("device").text, O_RDONLY | O_CLOEXEC),
                                   .volume = "data",
                                   .visit = hf_lvm_layout_visit,
                                   .user = &layout};
    HF_ASSERT(hf_lvm_read_from(&source, id, &group));
    for (uint64_t missing = 0; missing < 4; missing++)
        (void)hf_lvm_assess(&(struct hf_lvm_survey){&layout, missing, read_superblock, NULL},
                            "data");
    free(layout.links);
    hf_ship_close(&source.fd);
}

/* ---- Short texts ---- */

FUZZ_REPLACES(hf_mariadb_ship_ask);
int fake_hf_mariadb_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows)
{
    (void)ship, (void)statement;
    return json_array_append_new(rows, json_pack("[s]", "0-1-1"));
}

static void read_texts(void)
{
    enum { BACKUP_ERRORS = 1, SITE, TIME, RCLONE_ERRORS };
    json_auto_t *manifest = json_object();
    struct hf_error error;
    int64_t time_ms = 0;
    int fd;
    open_part(BACKUP_ERRORS, O_RDONLY, &fd);
    note_position(&instance.ship, fd, manifest);
    note_corruption(fd, manifest);
    hf_ship_close(&fd);
    struct hf_site site = hf_site_parse(instance.parts[SITE].text);
    struct hf_site again = hf_site_parse(hf_site_format(&site).text);
    HF_ASSERT(site.term == again.term && site.id == again.id && site.role == again.role);
    hf_error_set(&error, "rclone failed");
    (void)hf_rclone_explain(instance.parts[RCLONE_ERRORS].text, &error);
    (void)hf_time_parse(instance.parts[TIME].text, INT64_C(1800000000000), HF_TIME_LOOSE, &time_ms,
                        &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* The digits 0 to 4 select them in this order. */
    static void (*const readers[])(void) = {list_bucket, serve_rewind, steer_haproxy, assess_volume,
                                            read_texts};
    fuzz_begin(&instance, "mariadb", data, size);
    readers[(uint8_t)(instance.parts[0].text[0] - '0') % (sizeof(readers) / sizeof(readers[0]))]();
    fuzz_end(&instance);
    return 0;
}
