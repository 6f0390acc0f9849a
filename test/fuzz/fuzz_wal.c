/*
 * fuzz_wal.c - PostgreSQL's WAL, timeline histories, pg_control and backup_label.
 *
 * The input has bare records. The target lays them out on small pages with correct links and
 * checksums, and then applies the input's damage. Without damage, every record must be found.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"
#include "files.h"

#define CRC32C 0x82f63b78U

enum { RECORDS, DAMAGE, OWN_HISTORY, OTHER_HISTORY, CONTROL, CONTROL_TEXT, ARGUMENTS, ALTERED };
enum { PAGE = 1024, SEGMENT = 4 * PAGE, SEGMENTS = 4, ORIGIN = SEGMENT, TIMELINE = 3 };
enum { HEAD = 24, LONG_HEAD = 40, INFO_AT = 16, KIND_AT = 17, SUM_AT = 20, SWITCH = 0x40 };
enum { RECORD_MAX = 2 * SEGMENT, RESIZE = 0x8000 };

struct image {
    uint8_t bytes[SEGMENTS * SEGMENT];
    size_t at, previous, sizes[SEGMENTS];
    unsigned records;
};

static struct fuzz_instance instance;

FUZZ_REPLACES(hf_source_history);
bool fake_hf_source_history(struct hf_source *source, uint32_t timeline, struct hf_strbuf *out)
{
    (void)source;
    hf_strbuf_clear(out);
    hf_strbuf_add(out, timeline > 1 ? instance.parts[OTHER_HISTORY].text : "");
    return true;
}

FUZZ_REPLACES(hf_server_ask_program);
int fake_hf_server_ask_program(const struct hf_server_command *command, const char *user,
                               uint64_t until_ms, char *text, size_t size)
{
    (void)command;
    (void)user;
    (void)until_ms;
    hf_cut(text, size, "%s", instance.parts[CONTROL_TEXT].text);
    return 0;
}

FUZZ_REPLACES(hf_postgresql_redirect_tablespace);
int fake_hf_postgresql_redirect_tablespace(const struct hf_driver_request *request,
                                           const char *location, struct hf_error *error)
{
    (void)request;
    (void)error;
    HF_ASSERT(location[0] == '/' && strlen(location) < PATH_MAX);
    return 0;
}

static void begin_page(struct image *image, uint32_t left)
{
    const struct {
        uint16_t magic, flags;
        uint32_t timeline;
        uint64_t address;
        uint32_t left, padding;
        uint64_t system;
        uint32_t segment_bytes, page_bytes;
    } header = {0xd110, left != 0, TIMELINE, ORIGIN + image->at, left, 0, 1, SEGMENT, PAGE};
    size_t size = image->at % SEGMENT ? HEAD : LONG_HEAD;
    memcpy(image->bytes + image->at, &header, size);
    image->at += size;
}

static bool is_switch(const uint8_t *record)
{
    return !record[KIND_AT] && (record[INFO_AT] & 0xf0) == SWITCH;
}

static void add_record(struct image *image, uint8_t *record, uint32_t length)
{
    if (image->at % PAGE == 0)
        begin_page(image, 0);
    uint64_t link = ORIGIN + image->previous;
    memcpy(record, &length, sizeof(length));
    memcpy(record + 8, &link, sizeof(link));
    uint32_t sum = ~fuzz_crc(CRC32C, fuzz_crc(CRC32C, UINT32_MAX, record + HEAD, length - HEAD),
                             record, SUM_AT);
    memcpy(record + SUM_AT, &sum, sizeof(sum));
    image->previous = image->at;
    for (size_t done = 0, piece; done < length; done += piece, image->at += piece) {
        if (image->at % PAGE == 0)
            begin_page(image, length - done);
        piece = PAGE - image->at % PAGE < length - done ? PAGE - image->at % PAGE : length - done;
        memcpy(image->bytes + image->at, record + done, piece);
    }
    size_t unit = is_switch(record) ? SEGMENT : 8;
    image->at = (image->at + unit - 1) / unit * unit;
    image->records++;
}

/* Zeros complete a record that is longer than the input. A switch record ends the last segment. */
static void lay_out(struct image *image, struct fuzz_part part)
{
    for (size_t at = 0; at + HEAD <= part.size;) {
        uint8_t record[RECORD_MAX] = {0};
        uint32_t length;
        memcpy(&length, part.text + at, sizeof(length));
        length = length % RECORD_MAX < HEAD ? HEAD : length % RECORD_MAX;
        if (image->at + length > (SEGMENTS - 1) * SEGMENT - PAGE)
            break;
        memcpy(record, part.text + at, length < part.size - at ? length : part.size - at);
        add_record(image, record, is_switch(record) ? HEAD : length);
        at += length;
    }
    add_record(image, (uint8_t[HEAD]){[INFO_AT] = SWITCH}, HEAD);
    for (size_t n = 0; n < SEGMENTS; n++)
        image->sizes[n] = SEGMENT;
}

/* Three bytes set one byte of the WAL, or shorten a segment together with its stated size. */
static void damage(struct image *image, struct fuzz_part part)
{
    const uint8_t *bytes = (const uint8_t *)part.text;
    for (size_t n = 0; n + 3 <= part.size; n += 3) {
        size_t word = bytes[n] | bytes[n + 1] << 8, at = word % sizeof(image->bytes);
        uint32_t size = at % SEGMENT;
        if (word & RESIZE) {
            image->sizes[at / SEGMENT] = size;
            memcpy(image->bytes + at - size + offsetof(struct hf_segment_header, segment_bytes),
                   &size, sizeof(size));
        } else {
            image->bytes[at] = bytes[n + 2];
        }
    }
}

static struct hf_ship_path segment_in(const char *directory, size_t n)
{
    char name[HF_WAL_NAME_MAX];
    hf_wal_name(TIMELINE, ORIGIN + n * SEGMENT, SEGMENT, name);
    return hf_ship_path("%s%s", directory, name);
}

struct tally {
    unsigned records;
    uint64_t end;
};

static bool count_record(void *context, const struct hf_wal_record *record)
{
    struct tally *tally = context;
    HF_ASSERT(record->end > tally->end);
    *tally = (struct tally){tally->records + 1, record->end};
    return true;
}

static void read_records(const struct image *image, bool intact)
{
    struct tally tally = {0};
    struct hf_wal wal = {.user = instance.ship.user,
                         .data = instance.ship.data,
                         .timeline = TIMELINE,
                         .file_bytes = SEGMENT,
                         .page_bytes = PAGE,
                         .next = ORIGIN + LONG_HEAD,
                         .on_record = count_record,
                         .context = &tally};
    HF_ASSERT(hf_wal_advance(&wal) == 0 && wal.stopped >= wal.next);
    HF_ASSERT(!intact || tally.records == image->records);
    HF_ASSERT(!intact || hf_wal_end(&wal) == ORIGIN + image->at);
    for (size_t n = 0; n < image->at / SEGMENT; n++) {
        struct hf_ship_path path = fuzz_path(segment_in("data/pg_wal/", n).text);
        bool corrupt = hf_postgresql_log_is_corrupt(&instance.ship, path.text);
        struct hf_archive_summary summary = hf_postgresql_summarize(&instance.ship, path.text);
        HF_ASSERT(!intact || (!corrupt && strcmp(summary.note, HF_NOTE_CORRUPT) != 0));
    }
}

static void locate(const struct image *image, bool intact)
{
    json_auto_t *names = hf_archive_names(&instance.ship, HF_ARCHIVE_LOG);
    json_auto_t *point =
        json_pack("{s:i, s:i, s:i, s:s}", "line", TIMELINE, "position", ORIGIN + LONG_HEAD,
                  "file_bytes", SEGMENT, "file", segment_in("", 0).text);
    hf_postgresql_extend(&instance.ship, names, point);
    int r = hf_postgresql_locate(&instance.ship, UINT64_C(1900000000000), point);
    HF_ASSERT(!intact || r >= 0 || json_object_get(point, "blocked"));
    HF_ASSERT(!intact || r < 0 || hf_json_uint(point, "stop") < ORIGIN + image->at);
}

static void read_control(void)
{
    struct hf_driver_request *request = instance.request;
    json_auto_t *fingerprint = json_object();
    struct hf_error error;
    struct hf_wal wal;
    request->engine.copied = true;
    (void)hf_postgresql_unknown_format(&request->engine);
    (void)hf_postgresql_consistent_at(&request->engine);
    (void)hf_postgresql_lsn_after(instance.parts[CONTROL_TEXT].text, "START WAL LOCATION:");
    (void)hf_postgresql_read_ahead(request, &wal, &error);
    (void)hf_wal_end(&wal);
    if (hf_postgresql_fingerprint(&instance.ship, instance.ship.data, fingerprint) == 0)
        (void)hf_postgresql_has_no_commits(&instance.ship, fingerprint);
}

static void read_histories(void)
{
    static struct hf_source source;
    const char *own = instance.parts[OWN_HISTORY].text, *other = instance.parts[OTHER_HISTORY].text;
    struct hf_ship_path path = fuzz_path("data/pg_wal/00000003.history");
    struct hf_strbuf HF_STRBUF_CLEANUP untagged;
    uint64_t position = 0;
    hf_strbuf_init(&untagged);
    HF_ASSERT(!hf_postgresql_histories_conflict(own, own));
    HF_ASSERT(hf_postgresql_histories_conflict(own, other) ==
              hf_postgresql_histories_conflict(other, own));
    source.request = instance.request;
    source.timeline = TIMELINE - 1 + instance.parts[OTHER_HISTORY].size % 4;
    (void)hf_postgresql_lineage(&source, &position);
    HF_ASSERT(hf_postgresql_next_timeline(&source, 2, position) <= source.timeline);
    (void)hf_postgresql_common_end(&source, &position);
    (void)hf_postgresql_promotions_proved(&source);
    (void)hf_postgresql_lacks_own_tag(instance.request);
    (void)hf_postgresql_summarize(&instance.ship, path.text);
    hf_postgresql_drop_partial_switch(instance.request);
    HF_ASSERT(hf_postgresql_untag_history(instance.ship.user, path.text) == 0);
    HF_ASSERT(hf_copy_data_read(instance.request, "pg_wal/00000003.history", &untagged) == 0);
    HF_ASSERT(!hf_postgresql_histories_conflict(own, untagged.length ? untagged.data : ""));
}

/* What a server leaves behind if it ran outside Holdfast. */
static void read_traces(void)
{
    fuzz_put("data/postmaster.opts", instance.parts[ARGUMENTS]);
    fuzz_put("data/postgresql.auto.conf", instance.parts[ALTERED]);
    HF_ASSERT(remove(fuzz_path("data/" HF_STANDBY_SIGNAL).text) == 0);
    instance.request->copy.replicated = true;
    (void)hf_postgresql_unmanaged_cause(instance.request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct image image;
    fuzz_begin(&instance, "postgresql", data, size);
    memset(&image, 0, sizeof(image));
    lay_out(&image, instance.parts[RECORDS]);
    damage(&image, instance.parts[DAMAGE]);
    for (size_t n = 0; n < image.at / SEGMENT; n++) {
        fuzz_write(segment_in("data/pg_wal/", n).text, image.bytes + n * SEGMENT, image.sizes[n]);
        fuzz_write(segment_in("home/log/", n).text, image.bytes + n * SEGMENT, image.sizes[n]);
    }
    fuzz_put("data/pg_wal/00000003.history", instance.parts[OWN_HISTORY]);
    fuzz_put("home/log/00000004.history", instance.parts[OTHER_HISTORY]);
    fuzz_put("data/global/pg_control", instance.parts[CONTROL]);
    fuzz_write("data/PG_VERSION", "15\n", 3);
    fuzz_write("data/" HF_STANDBY_SIGNAL, "", 0);
    read_records(&image, !instance.parts[DAMAGE].size);
    locate(&image, !instance.parts[DAMAGE].size);
    read_control();
    read_histories();
    read_traces();
    fuzz_end(&instance);
    return 0;
}
