/*
 * copy_truncate.c - removes diverged WAL that a delayed standby has not applied yet.
 *
 * pg_rewind would bring the standby up to the primary's current state, and so cancel its delay.
 * Normal sequence: check that the data files are not ahead of the fork; delete the later segments;
 * zero the rest of the fork's segment. An interrupted run can be repeated.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/wal.h"

uint64_t hf_postgresql_lsn_after(const char *text, const char *label)
{
    char *rest = strstr(text, label);
    if (!rest)
        return 0;
    uint64_t high = strtoull(rest + strlen(label), &rest, 16);
    return *rest == '/' ? high << 32 | strtoull(rest + 1, NULL, 16) : 0;
}

uint64_t hf_postgresql_consistent_at(const struct hf_driver_engine *engine)
{
    char text[8192];
    return hf_postgresql_controldata(engine, text, sizeof(text))
               ? hf_postgresql_lsn_after(text, "Minimum recovery ending location:")
               : 0;
}

bool hf_postgresql_can_truncate(const struct hf_driver_request *request, uint64_t fork)
{
    if (!request->copy.delay_ms || !hf_postgresql_has_file(&request->engine, HF_STANDBY_SIGNAL))
        return false;
    uint64_t applied = hf_postgresql_consistent_at(&request->engine);
    return applied && applied <= fork;
}

static int zero_from(const char *user, const char *path, uint64_t offset, uint64_t size)
{
    static const char zeros[65536];
    int fd = hf_theirs_open(user, path, O_WRONLY, 0);
    if (fd < 0)
        return -errno;
    while (offset < size) {
        size_t piece = size - offset < sizeof(zeros) ? size - offset : sizeof(zeros);
        if (pwrite(fd, zeros, piece, (off_t)offset) != (ssize_t)piece)
            break;
        offset += piece;
    }
    int r = offset == size && fsync(fd) == 0 ? 0 : -EIO;
    (void)close(fd);
    return r;
}

int hf_postgresql_truncate_wal(const struct hf_driver_request *request,
                               struct hf_data_verdict verdict, uint64_t fork,
                               uint64_t segment_bytes, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_ship_path directory = hf_ship_path("%s/pg_wal", engine->data);
    json_auto_t *names = hf_ship_names(engine->user, directory.text);
    char last[HF_WAL_NAME_MAX];
    HF_ASSERT(verdict.action == HF_VERDICT_REWIND);
    hf_wal_name(hf_postgresql_timelines(engine).written, fork, segment_bytes, last);
    int fd = hf_theirs_open(engine->user, directory.text, O_RDONLY | O_DIRECTORY, 0);
    int r = fd < 0 ? -errno : 0;
    for (size_t n = json_array_size(names); r == 0 && n-- > 0;) {
        const char *name = json_string_value(json_array_get(names, n));
        if (hf_postgresql_is_segment(name) && strcmp(name, last) > 0 &&
            hf_theirs_unlink(engine->user, hf_ship_path("%s/%s", directory.text, name).text) < 0)
            r = -errno;
    }
    if (r == 0 && fsync(fd) < 0)
        r = -errno;
    if (fd >= 0)
        (void)close(fd);
    if (r == 0)
        r = zero_from(engine->user, hf_ship_path("%s/%s", directory.text, last).text,
                      fork % segment_bytes, segment_bytes);
    if (r < 0)
        hf_error_set(error, "cannot remove diverged WAL from %s: %s", directory.text, strerror(-r));
    return r;
}
