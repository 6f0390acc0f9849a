/* ship_continuity.c - keeps the WAL archive continuous across switchovers and major upgrades. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define TIMELINE_DIGITS 8

static int read_control(const struct hf_ship *ship, struct hf_postgresql_control *ret)
{
    struct hf_driver_engine engine = {0};
    hf_cut(engine.data, sizeof(engine.data), "%s", ship->data);
    hf_cut(engine.user, sizeof(engine.user), "%s", ship->user);
    return hf_postgresql_read_control(&engine, ret);
}

static bool has_timeline(const struct hf_ship *ship, const char *log, const char *history,
                         uint64_t system)
{
    json_auto_t *names = hf_ship_names(NULL, log);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_segment_header header;
        if (hf_postgresql_is_segment(name) && strncmp(name, history, TIMELINE_DIGITS) == 0 &&
            hf_postgresql_read_segment(ship->user, hf_ship_path("%s/%s", log, name).text,
                                       &header) &&
            header.system == system)
            return true;
    }
    return !names;
}

/* pg_upgrade continues the WAL positions but restarts at timeline 1 with a new system identifier.
 * If the old system has taken the name of a history file, the new one gets NAME.IDENTIFIER. */
int hf_postgresql_put(struct hf_ship *ship, const char *path)
{
    struct hf_ship_path log = hf_ship_path("%s/log", ship->home);
    struct hf_postgresql_control control;
    const char *name = basename(path);
    int r = hf_ship_mounted(ship->folder, &ship->error);
    if (r == 0)
        r = hf_ship_put(path, log.text, name, &ship->error);
    if (r != -EEXIST || !strstr(name, ".history") || read_control(ship, &control) < 0)
        return r;
    struct hf_ship_path own = hf_ship_path("%s.%" PRIu64, name, control.system);
    if (hf_theirs_access(ship->user, hf_ship_path("%s/%s", log.text, own.text).text, F_OK) < 0 &&
        has_timeline(ship, log.text, name, control.system))
        return r;
    return hf_ship_put(path, log.text, own.text, &ship->error);
}

struct hf_ship_path hf_postgresql_history_suffix(const struct hf_ship *ship, const json_t *cut)
{
    const char *system = strchrnul(hf_ship_text(cut, "layout"), '/');
    system += *system != '\0';
    struct hf_ship_path suffix = hf_ship_path(".%.*s", (int)strspn(system, "0123456789"), system);
    struct hf_ship_path path = hf_ship_path("%s/log/%08X.history%s", ship->home,
                                            (unsigned)hf_ship_number(cut, "line"), suffix.text);
    return hf_theirs_access(ship->user, path.text, F_OK) == 0 ? suffix : (struct hf_ship_path){""};
}

static bool is_before_redo(const struct hf_ship *ship, const char *path, uint64_t redo)
{
    struct hf_segment_header header;
    char needed[HF_WAL_NAME_MAX];
    if (!hf_postgresql_is_segment(basename(path)) ||
        !hf_postgresql_read_segment(ship->user, path, &header))
        return false;
    hf_wal_name(0, redo, header.segment_bytes, needed);
    return strcmp(basename(path) + TIMELINE_DIGITS, needed + TIMELINE_DIGITS) < 0;
}

/* A standby marks the WAL that it receives as done, so a .ready file dates from its time as the
 * primary. It does not archive such a segment, and recycles it at its next restartpoint. */
int hf_postgresql_unarchived(struct hf_ship *ship, json_t *files)
{
    struct hf_postgresql_control control;
    struct hf_ship_path status = hf_ship_path("%s/pg_wal/archive_status", ship->data);
    json_auto_t *names = hf_ship_names(NULL, status.text);
    if (hf_theirs_access(ship->user, hf_ship_path("%s/standby.signal", ship->data).text, F_OK) < 0)
        return 0;
    if (!names || read_control(ship, &control) < 0)
        return hf_ship_fail(ship, "cannot read pg_control or %s", status.text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        const char *suffix = strstr(name, ".ready");
        if (!suffix)
            continue;
        struct hf_ship_path path =
            hf_ship_path("%s/pg_wal/%.*s", ship->data, (int)(suffix - name), name);
        (void)json_array_append_new(files,
                                    json_pack("{s:s, s:o, s:b}", "path", path.text, "flag",
                                              json_sprintf("%s/%s", status.text, name), "unused",
                                              is_before_redo(ship, path.text, control.redo)));
    }
    return 0;
}
