/* channels.c - compares a primary's incoming replication channels with the recorded ones. */
#include "driver/engines/mysqld/channels.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "base/cut.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy.h"

/* In the channel's GTID domain, the view would take the number of the source's next transaction. */
#define LOG_IN_OWN_DOMAIN "SET sql_log_bin = 1 /*M! , gtid_domain_id = 2147483647 */"
#define PREFIX_LENGTH (sizeof(HF_CHANNEL_VIEW) - 1)

static void take_name(struct hf_channels *channels, const char *value)
{
    size_t n = 0;
    for (; n < sizeof(channels->name) - 1 && value[n]; n++)
        channels->name[n] =
            isalnum((unsigned char)value[n]) ? (char)tolower((unsigned char)value[n]) : '_';
    channels->name[n] = '\0';
}

/* The name is MariaDB's first column, and one of MySQL's last. */
static void take_cell(void *user, const char *column, const char *value)
{
    struct hf_channels *channels = user;
    bool ends = strcmp(column, "Channel_Name") == 0;
    if (ends || strcmp(column, "Connection_name") == 0)
        take_name(channels, value);
    else if (fnmatch("*_IO_Running", column, 0) == 0)
        channels->receives = strcmp(value, "No") != 0;
    else if (fnmatch("*_SQL_Running", column, 0) == 0)
        channels->applies = strcmp(value, "No") != 0;
    ends |= strcmp(column, "Slave_SQL_Running") == 0;
    size_t used = strlen(channels->running);
    if (ends && channels->receives && channels->applies)
        hf_cut(channels->running + used, sizeof(channels->running) - used, HF_CHANNEL_VIEW "%s,",
               channels->name);
}

/* The first view of one list that the other lacks, or "". */
static struct hf_ship_path first_missing(const char *list, const char *other)
{
    const char *at = strchr(list, ',');
    for (const char *end; at && (end = strchr(at + 1, ',')) != NULL; at = end) {
        if (!strstr(other, hf_ship_path("%.*s", (int)(end - at + 1), at).text))
            return hf_ship_path("%.*s", (int)(end - at - 1), at + 1);
    }
    return (struct hf_ship_path){""};
}

static enum hf_answer list_running(struct hf_channels *channels, struct hf_mariadb *own,
                                   uint64_t until_ms)
{
    if (own->state == HF_MARIADB_IDLE)
        hf_cut(channels->running, sizeof(channels->running), ",");
    own->each = take_cell;
    own->user = channels;
    return channels->recorded[0]
               ? hf_mariadb_ask(own, "SHOW" HF_SQL("ALL SLAVES", "REPLICA") "STATUS", until_ms)
               : HF_ANSWER_YES;
}

static enum hf_answer record(struct hf_channels *channels, struct hf_mariadb *own,
                             uint64_t until_ms)
{
    struct hf_ship_path view = first_missing(channels->running, channels->recorded);
    bool full = strlen(channels->recorded) + strlen(view.text) + 1 >= sizeof(channels->recorded);
    if (!view.text[0] || full)
        return HF_ANSWER_YES;
    if (channels->step == HF_CHANNELS_LOG) {
        enum hf_answer answer = hf_mariadb_ask(own, LOG_IN_OWN_DOMAIN, until_ms);
        if (answer != HF_ANSWER_YES)
            return answer;
        channels->step = HF_CHANNELS_RECORD;
    }
    hf_cut(channels->statement, sizeof(channels->statement),
           HF_SQL_CREATE_VIEW "mysql.%s AS SELECT 1", view.text);
    return hf_mariadb_ask(own, channels->statement, until_ms);
}

enum hf_answer hf_channels_check(struct hf_channels *channels, struct hf_mariadb *own,
                                 uint64_t until_ms)
{
    enum hf_answer answer = HF_ANSWER_YES;
    if (channels->step == HF_CHANNELS_LIST)
        answer = list_running(channels, own, until_ms);
    if (answer == HF_ANSWER_YES && channels->step == HF_CHANNELS_LIST)
        channels->step = HF_CHANNELS_LOG;
    if (answer == HF_ANSWER_YES)
        answer = record(channels, own, until_ms);
    if (answer != HF_ANSWER_NOT_YET)
        channels->step = HF_CHANNELS_LIST;
    return answer;
}

void hf_channels_list(const struct hf_channels *channels, char *ret, size_t size)
{
    struct hf_ship_path text = {""};
    for (const char *at = channels->running; (at = strstr(at, "," HF_CHANNEL_VIEW)) != NULL;) {
        at += 1 + PREFIX_LENGTH;
        text = hf_ship_path("%s%sreplication channel '%.*s'", text.text, text.text[0] ? ", " : "",
                            (int)strcspn(at, ","), at);
    }
    hf_cut(ret, size, "%s", text.text);
}

void hf_channels_warn(const struct hf_channels *channels, char *ret, size_t size)
{
    struct hf_ship_path view = first_missing(channels->recorded, channels->running);
    ret[0] = '\0';
    if (strlen(view.text) >= PREFIX_LENGTH)
        hf_cut(ret, size,
               "replication channel '%s' is not running on the primary; set it up and start it "
               "there, or run DROP VIEW mysql.%s",
               view.text + PREFIX_LENGTH, view.text);
}

/* ---- MariaDB's files ---- */

static json_t *list_files(const struct hf_driver_engine *engine, const char *pattern)
{
    json_t *names = hf_ship_names(engine->user, engine->data);
    for (size_t n = json_array_size(names); n-- > 0;) {
        if (fnmatch(pattern, json_string_value(json_array_get(names, n)), FNM_EXTMATCH) != 0)
            (void)json_array_remove(names, n);
    }
    return names;
}

struct hf_ship_path hf_channels_first(const struct hf_driver_engine *engine)
{
    json_auto_t *files = list_files(engine, "master-*.info");
    const char *file = json_string_value(json_array_get(files, 0));
    return file ? hf_ship_path("%.*s", (int)(strlen(file) - strlen("master-.info")),
                               file + strlen("master-"))
                : (struct hf_ship_path){""};
}

/* The renamed files keep the positions for the administrator. */
bool hf_channels_prepare(const struct hf_driver_request *request, const json_t *options,
                         struct hf_server_command *command)
{
    const struct hf_driver_engine *engine = &request->engine;
    json_auto_t *files = list_files(engine, "@(master|relay-log)-*.info");
    json_auto_t *passed = hf_mariadb_passed_options(command);
    bool ends = hf_json_is(passed, "relay_log", HF_MARIADB_RELAY);
    char text[PATH_MAX];
    (void)options;
    for (size_t n = 0; !ends && n < json_array_size(files); n++)
        ends = hf_server_read_file(engine->user, engine->data,
                                   json_string_value(json_array_get(files, n)), text,
                                   sizeof(text)) == 0 &&
               strstr(text, HF_MARIADB_RELAY) != NULL;
    if (!ends || !json_array_size(files))
        return true;
    int r = hf_copy_data_write(request, hf_mariadb_dialect.created_file, "");
    for (size_t n = 0; r == 0 && n < json_array_size(files); n++) {
        const char *file = json_string_value(json_array_get(files, n));
        r = hf_copy_data_rename(request, file, hf_ship_path("holdfast.%s", file).text);
    }
    return r == 0;
}
