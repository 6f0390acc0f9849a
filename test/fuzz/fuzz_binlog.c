/*
 * fuzz_binlog.c - binary and relay logs, GTID positions and GTID sets of MariaDB and MySQL.
 *
 * Two files of the input serve as the binary log, the relay log and the archive. The readers of
 * both dialects get every input. meson.build makes restore_split.c split short statements too.
 */
// NOLINTNEXTLINE(bugprone-suspicious-include): its parsers are static
#include "driver/engines/mariadb/copy_errant.c"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/mariadb/binlog.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/mysql.h"
#include "files.h"

enum { OLDER, NEWER, STATE, APPLIED, INDEX, BACKUP_INFO };
enum { FORMAT = 15, TABLE_MAP = 19, CHECKSUM = 4, EVENT_HEAD = sizeof(struct hf_binlog_event) };

static struct fuzz_instance instance;

FUZZ_REPLACES(hf_mariadb_do);
bool fake_hf_mariadb_do(struct hf_mariadb *own, const struct hf_driver_request *request,
                        const char *statement, uint64_t until_ms)
{
    (void)request;
    (void)statement;
    (void)until_ms;
    own->each(own->user, "Relay_Log_File", HF_MARIADB_RELAY ".000001");
    own->each(own->user, "Relay_Log_Pos", "4");
    return true;
}

FUZZ_REPLACES(hf_mariadb_ship_ask);
int fake_hf_mariadb_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows)
{
    (void)ship;
    (void)statement;
    return json_array_append_new(rows, json_pack("[s, s]", fuzz_path("data/binlog").text, "78"));
}

FUZZ_REPLACES(hf_mariadb_source_reach);
enum hf_source_said fake_hf_mariadb_source_reach(const struct hf_driver_request *request,
                                                 MYSQL **ret, struct hf_error *error)
{
    (void)request;
    (void)error;
    *ret = NULL;
    return HF_SOURCE_ADMITS;
}

FUZZ_REPLACES(hf_mysql_fetch_state);
bool fake_hf_mysql_fetch_state(MYSQL *source, struct hf_strbuf *out, struct hf_error *error)
{
    (void)source;
    (void)error;
    hf_strbuf_addf(out, ",%s", instance.parts[STATE].text);
    return true;
}

FUZZ_REPLACES(hf_archive_put);
int fake_hf_archive_put(struct hf_ship *ship, const char *directory, const json_t *files,
                        hf_archive_summarizer *summarize)
{
    (void)directory;
    (void)summarize(ship, json_string_value(json_array_get(json_array_get(files, 0), 0)));
    return 0;
}

/* ---- GTIDs ---- */

static void check_positions(const char *first, const char *second)
{
    struct hf_gtids a = {0}, b = {0}, again = {0};
    char text[HF_GTID_TEXT], repeated[HF_GTID_TEXT];
    if (!hf_gtids_add(&a, first) || !hf_gtids_add(&b, second))
        return;
    hf_gtids_text(&a, text);
    HF_ASSERT(hf_gtids_add(&again, text));
    hf_gtids_text(&again, repeated);
    HF_ASSERT(strcmp(text, repeated) == 0);
    if (!hf_gtids_add(&again, second))
        return;
    HF_ASSERT(hf_gtids_cover(&again, &a) && hf_gtids_cover(&again, &b));
    HF_ASSERT(hf_gtids_cover(&a, &b) == hf_gtids_cover(&a, &again));
}

static void check_errant(const char *state, struct hf_gtids applied)
{
    struct history history = {.state = hf_ship_path("%s", state + (state[0] == ',')), .server = 77};
    struct hf_gtids replicated = applied;
    char position[HF_GTID_TEXT];
    (void)split_state(&history, &replicated);
    HF_ASSERT(hf_gtids_cover(&replicated, &applied));
    hf_gtids_text(&replicated, position);
    (void)replicated_state(&history, position);
    (void)hf_mariadb_is_harmless(state);
}

static void check_sets(const char *a, const char *b)
{
    struct hf_strbuf HF_STRBUF_CLEANUP both;
    hf_strbuf_init(&both);
    hf_strbuf_addf(&both, "%s,\n%s", a, b);
    HF_ASSERT(hf_mysql_count(both.data, NULL) == hf_mysql_count(a, NULL) + hf_mysql_count(b, NULL));
    struct hf_mysql_gtid first = hf_mysql_first(b, "");
    HF_ASSERT(!first.number ||
              (hf_mysql_contains(b, &first) && hf_mysql_contains(both.data, &first)));
    HF_ASSERT(hf_mysql_count(both.data, first.uuid) ==
              hf_mysql_count(a, first.uuid) + hf_mysql_count(b, first.uuid));
}

/* ---- Replication ---- */

static void check_fork(struct hf_mariadb_fork fork, size_t size)
{
    HF_ASSERT(fork.end == HF_BINLOG_FIRST_EVENT || fork.end <= (off_t)size);
    HF_ASSERT(fork.format_end <= fork.end && fork.offset < fork.end);
}

static void compare_logs(const char *state, const struct hf_gtids *applied)
{
    const struct hf_driver_request *request = instance.request;
    const char *user = request->engine.user;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    json_auto_t *xids = json_object();
    struct hf_mariadb_tail tail = {.xids = xids};
    struct hf_error error;
    struct hf_mariadb_fork mariadb = hf_mariadb_find_fork(user, logs, NEWER, state);
    struct hf_mariadb_fork mysql = hf_mysql_find_fork(user, logs, NEWER, state);
    check_fork(mariadb, instance.parts[NEWER].size);
    check_fork(mysql, instance.parts[NEWER].size);
    HF_ASSERT(mariadb.end == mysql.end && mariadb.format_end == mysql.format_end);
    if (hf_mariadb_find_tail(user, logs, state, &tail))
        HF_ASSERT(tail.file <= NEWER && tail.offset <= (off_t)instance.parts[tail.file].size);
    HF_ASSERT(hf_mariadb_checkpoint_log(user, logs) <= NEWER);
    hf_mariadb_record_owner(request);
    (void)hf_mariadb_log_has_gap(request, applied);
    (void)hf_mariadb_compare_history(request, state, &error);
    HF_ASSERT(hf_mariadb_save_discarded(request, state));
    (void)hf_mysql_has_diverged(request, &error);
    struct hf_mysql_gtid own = hf_mysql_first(state, "");
    (void)hf_mysql_errant_is_harmless(request,
                                      &(struct hf_mysql_sets){.uuid = own.uuid, .executed = state});
}

static void read_relay_log(const struct hf_gtids *applied)
{
    static struct hf_driver_copies copies;
    static struct hf_mariadb own;
    const struct hf_driver_engine *engine = &instance.request->engine;
    struct hf_gtids logged = {0}, end;
    struct hf_relay relay;
    struct hf_error error;
    (void)hf_gtids_add(&logged, instance.parts[STATE].text);
    if (hf_mariadb_relay_read(engine, applied, &logged, &relay, &error) == 0)
        HF_ASSERT(hf_gtids_cover(&relay.last, applied) && hf_gtids_cover(&relay.last, &logged) &&
                  hf_gtids_cover(&relay.last, &relay.pending));
    (void)hf_mariadb_relay_end(engine, HF_MARIADB_RELAY ".000002", &end);
    copies.apply_lag_ms = 1;
    hf_mariadb_measure_backlog(&own, instance.request, &(struct hf_advance){0}, &copies);
    HF_ASSERT(copies.unapplied <= instance.parts[OLDER].size + instance.parts[NEWER].size);
}

/* ---- Archiving and restores ---- */

static void read_archive(void)
{
    const char *gtids = instance.parts[APPLIED].text;
    struct hf_ship_path missing;
    uint32_t begun_s = 0;
    json_auto_t *joined = json_object();
    json_auto_t *end = json_pack("{s:i, s:s, s:s, s:o}", "line", 7, "file", "7.000001", "first",
                                 "7.000001", "gtids", hf_ship_string(gtids));
    json_auto_t *point = json_pack("{s:i, s:s, s:I, s:i}", "line", 7, "file", "7.000002",
                                   "position", (1LL << HF_MARIADB_OFFSET_BITS) + 4, "time_ms", 1);
    HF_ASSERT(hf_mariadb_join(&instance.ship, end, point, joined, &missing) <= 0);
    if (instance.parts[OLDER].size >= HF_BINLOG_FIRST_EVENT + sizeof(begun_s))
        memcpy(&begun_s, instance.parts[OLDER].text + HF_BINLOG_FIRST_EVENT, sizeof(begun_s));
    HF_ASSERT(hf_mariadb_locate(&instance.ship, (begun_s + UINT64_C(1)) * 1000, point) >= 0);
    int fd = open(fuzz_path("data/binlog.000002").text, O_RDONLY | O_CLOEXEC);
    off_t size = (off_t)instance.parts[NEWER].size;
    HF_ASSERT(hf_mariadb_find_after(fd, HF_BINLOG_FIRST_EVENT, gtids) < size);
    hf_ship_close(&fd);
}

struct census {
    size_t events, wrong; /* other than table maps; with a wrong checksum */
    bool summed;
};

/* Corrects each checksum after counting it. */
static struct census take_census(char *log, size_t size)
{
    struct census census = {0};
    struct hf_binlog_event event;
    for (size_t at = HF_BINLOG_FIRST_EVENT; at + EVENT_HEAD <= size; at += event.length) {
        memcpy(&event, log + at, EVENT_HEAD);
        if (event.length < EVENT_HEAD || event.length > size - at)
            break;
        census.events += event.type != TABLE_MAP;
        char *stated = log + at + event.length - CHECKSUM;
        uint32_t sum = ~fuzz_crc(FUZZ_CRC32, UINT32_MAX, log + at, event.length - CHECKSUM);
        if (at == HF_BINLOG_FIRST_EVENT)
            census.summed =
                event.length > EVENT_HEAD + CHECKSUM && stated[-1] == 1 && event.type == FORMAT;
        census.wrong += memcmp(stated, &sum, CHECKSUM) != 0;
        memcpy(stated, &sum, CHECKSUM);
    }
    return census;
}

/* A split adds only table maps, and keeps the checksums correct. */
static void split_statements(void)
{
    struct fuzz_part log = instance.parts[NEWER];
    struct census before = take_census(log.text, log.size);
    struct hf_strbuf HF_STRBUF_CLEANUP result;
    unsigned long long from = 0, to = log.size;
    unsigned number = 0;
    hf_strbuf_init(&result);
    fuzz_put("data/split", log);
    fuzz_put("data/xtrabackup_binlog_info", instance.parts[BACKUP_INFO]);
    if (!hf_mariadb_backup_position(instance.ship.user, instance.ship.data, &number, &from))
        from = HF_BINLOG_FIRST_EVENT;
    if (hf_mariadb_split(&instance.ship, fuzz_path("data/split").text, from, &to) < 0)
        return;
    HF_ASSERT(hf_copy_data_read(instance.request, "split", &result) == 0 && result.length == to);
    struct census after = take_census(result.data, result.length);
    if (from == HF_BINLOG_FIRST_EVENT)
        HF_ASSERT(after.events == before.events && (!before.summed || !after.wrong));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char index[] = "./binlog.000001\n./binlog.000002\n";
    struct hf_gtids applied = {0};
    fuzz_begin(&instance, size % 2 ? "mysql" : "mariadb", data, size);
    const struct fuzz_part *parts = instance.parts;
    check_positions(parts[STATE].text, parts[APPLIED].text);
    check_sets(parts[STATE].text, parts[APPLIED].text);
    for (unsigned n = OLDER; n <= NEWER; n++) {
        fuzz_put(hf_ship_path("data/binlog.%06u", n + 1).text, parts[n]);
        fuzz_put(hf_ship_path("data/" HF_MARIADB_RELAY ".%06u", n + 1).text, parts[n]);
        fuzz_put(hf_ship_path("home/log/7.%06u", n + 1).text, parts[n]);
    }
    /* The paths in this index can lead anywhere, so they are listed but not opened. */
    fuzz_put("data/binlog.index", parts[INDEX]);
    json_decref(hf_mariadb_list_logs(instance.request));
    fuzz_write("data/binlog.index", index, strlen(index));
    fuzz_put("data/" HF_MARIADB_RELAY ".index", parts[INDEX]);
    (void)hf_gtids_add(&applied, parts[APPLIED].text);
    check_errant(parts[STATE].text, applied);
    compare_logs(parts[STATE].text, &applied);
    read_relay_log(&applied);
    read_archive();
    split_statements();
    fuzz_end(&instance);
    return 0;
}
