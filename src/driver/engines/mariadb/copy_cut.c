/*
 * copy_cut.c - removes the end of a running replica's binary log, and keeps the rest.
 *
 * Only RESET MASTER makes a server forget a GTID, and it deletes every log. So the older files get
 * a second name first, and return to the index afterwards. The server reads the index again at the
 * next rotation. If a file operation fails, the result is that of a plain RESET MASTER.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"

#define ASK_MS 30000U
#define KEPT ".kept"

struct cut {
    struct hf_ship_path stem, index;
    unsigned first, last; /* the files that stay */
    off_t length;         /* of the last one */
};

static struct hf_ship_path path_of(const struct cut *cut, unsigned number, const char *suffix)
{
    return hf_ship_path("%s.%06u%s", cut->stem.text, number, suffix);
}

static void take_cell(void *user, const char *column, const char *value)
{
    struct cut *cut = user;
    if (strcmp(column, "stem") == 0)
        cut->stem = hf_ship_path("%s", value);
    else if (strcmp(column, "list") == 0)
        cut->index = hf_ship_path("%s", value);
    else if (strcmp(column, "Log_name") == 0 && !cut->first)
        cut->first = hf_mariadb_file_number(value);
}

static int unlink_kept(void *argument)
{
    const struct cut *cut = argument;
    for (unsigned n = cut->first; n <= cut->last; n++)
        (void)unlink(path_of(cut, n, KEPT).text);
    return 0;
}

static int link_kept(void *argument)
{
    const struct cut *cut = argument;
    int r = unlink_kept(argument);
    for (unsigned n = cut->first; r == 0 && n <= cut->last; n++)
        r = link(path_of(cut, n, "").text, path_of(cut, n, KEPT).text);
    return r;
}

static int put_back(void *argument)
{
    const struct cut *cut = argument;
    int fd = open(path_of(cut, cut->last, KEPT).text, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    int r = ftruncate(fd, cut->length) < 0 ? -1 : fsync(fd);
    (void)close(fd);
    for (unsigned n = cut->first; r == 0 && n <= cut->last; n++)
        r = link(path_of(cut, n, KEPT).text, path_of(cut, n, "").text);
    return r;
}

/* The old files are listed in the same form as the only file that the index has now. */
static int extend_index(void *argument)
{
    const struct cut *cut = argument;
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    hf_strbuf_init(&index);
    char line[PATH_MAX];
    if (hf_file_text(cut->index.text, line, sizeof(line)) < 0)
        return -1;
    char *rest = line;
    const char *name = strsep(&rest, "\n");
    if ((rest && rest[0]) || hf_mariadb_file_number(name) != cut->last + 1)
        return -1;
    for (unsigned n = cut->first; n <= cut->last + 1; n++)
        hf_strbuf_addf(&index, "%.*s.%06u\n", (int)(strrchr(name, '.') - name), name, n);
    return hf_strbuf_ok(&index)
               ? hf_durable_file_write(cut->index.text, index.data, index.length, 0660)
               : -1;
}

static bool ask(struct hf_mariadb *own, const struct hf_driver_request *request, const char *sql)
{
    return hf_mariadb_do(own, request, sql, hf_monotonic_ms() + ASK_MS);
}

bool hf_mariadb_cut_log(struct hf_mariadb *own, const struct hf_driver_request *request,
                        struct hf_data_verdict verdict, const struct hf_mariadb_log_end *end)
{
    HF_ASSERT(hf_verdict_discards(verdict));
    const char *user = request->engine.user;
    struct cut cut = {.last = end->file, .length = end->offset};
    own->each = take_cell;
    own->user = &cut;
    bool done = ask(own, request, "SELECT @@log_bin_basename AS stem, @@log_bin_index AS list") &&
                ask(own, request, "SHOW BINARY LOGS");
    own->each = NULL;
    own->user = NULL;
    if (!done)
        return false;
    bool keeps = hf_theirs_do(user, link_kept, &cut) == 0;
    done = ask(own, request, hf_ship_path("RESET MASTER TO %u", cut.last + 1).text);
    keeps = keeps && done && hf_theirs_do(user, put_back, &cut) == 0;
    done =
        done &&
        ask(own, request, hf_ship_path("SET GLOBAL gtid_slave_pos = '%s'", end->position).text) &&
        ask(own, request, hf_ship_path("SET GLOBAL gtid_binlog_state = '%s'", end->state).text);
    if (done && keeps && hf_theirs_do(user, extend_index, &cut) == 0)
        done = ask(own, request, "FLUSH LOCAL BINARY LOGS");
    (void)hf_theirs_do(user, unlink_kept, &cut);
    return done;
}
