/*
 * copy_sync.c - a replica polls its primary for what WAL does not carry: configuration files
 * (copy_config.c) and replication slots (copy_mirror.c).
 *
 * It uses the replication login in database postgres. The files are sent when they have changed,
 * and every FULL_MS to correct edits on the replica. Sites keep their own configurations.
 * Equal files do not prove equal settings, so each transfer also compares the values in effect.
 */
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/ship/ship.h"

#define POLL_MS 1000u
#define FULL_MS 30000u
#define AGAIN_MS 5000u
#define REFUSED_MS 10000u /* the primary logs every refused login */
#define ANSWER_MS 10000u
#define STEP_MS 5u
#define SETTLE_MS 2000u

#define LIST "pg_ls_dir(text)"
#define STAT "pg_stat_file(text, boolean)"
#define READ "pg_read_binary_file(text)"

/* The settings that change a statement's result, unless cluster.yaml sets them for this server or
 * they belong to the session. The result is null on a server of an earlier release. */
#define BEHAVIOR(value, or_else)                                                                   \
    "SELECT json_object_agg(name, " value                                                          \
    ") FROM pg_settings s WHERE name ~* '^(default_(tr|ta|te)|"                                    \
    "timezone|datestyle|intervalstyle|lc_|extra_float|bytea_|xml|array_nulls|backslash_|"          \
    "standard_conforming|transform_null|quote_all|row_security|lo_compat|check_function|"          \
    "client_min|session_replication|password_encryption)' AND (source IN ('default', "             \
    "'environment variable', 'configuration file', 'command line')" or_else                        \
    ") AND lower(name) <> "                                                                        \
    "ALL (string_to_array(lower(current_setting('" HF_CONFIGURED_NAMES "', true)), ' '))"
#define IS_ISOLATION "name = 'default_transaction_isolation'"

static const char primary_behavior[] = BEHAVIOR("setting", "");
/* Holdfast's local session sets its own isolation level. */
static const char own_behavior[] = BEHAVIOR(
    "CASE WHEN " IS_ISOLATION " THEN coalesce((SELECT lower(f.setting) FROM pg_file_settings f "
    "WHERE lower(f.name) = s.name ORDER BY seqno DESC LIMIT 1), boot_val) ELSE setting END",
    " OR " IS_ISOLATION);

enum hf_answer hf_postgresql_ask_json(struct hf_connection *connection, const char *statement,
                                      uint64_t until_ms, json_t **ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    hf_strbuf_init(&rows);
    connection->rows = &rows;
    enum hf_answer answer =
        connection->pg ? hf_connection_ask(connection, statement, until_ms) : HF_ANSWER_ERROR;
    connection->rows = NULL;
    *ret = answer == HF_ANSWER_YES ? json_loads(rows.data, 0, NULL) : NULL;
    return answer == HF_ANSWER_YES && !*ret ? HF_ANSWER_ERROR : answer;
}

static enum hf_answer connect_to(const struct hf_driver_request *request, struct hf_sync *sync,
                                 uint64_t until_ms)
{
    struct hf_process_user user;
    if (sync->primary.state >= HF_CONNECTION_IDLE)
        return HF_ANSWER_YES;
    if (sync->primary.state == HF_CONNECTION_CLOSED) {
        char conninfo[HF_SESSION_CONNINFO_MAX];
        struct hf_error error;
        hf_connection_init(&sync->primary);
        if (hf_postgresql_session_conninfo(request, conninfo, &error) < 0) {
            hf_cut(sync->primary.text, sizeof(sync->primary.text), "%s", error.text);
            return HF_ANSWER_ERROR;
        }
        hf_cut(sync->conninfo, sizeof(sync->conninfo), "%s application_name=" HF_SYNC_APPLICATION,
               conninfo);
        sync->primary.conninfo = sync->conninfo;
        sync->primary.reserved = true;
    }
    if (hf_process_find_user(request->engine.user, &user) < 0 || hf_process_borrow(&user) < 0)
        return HF_ANSWER_ERROR;
    enum hf_answer answer = hf_connection_open(&sync->primary, NULL, 0, NULL, until_ms);
    hf_process_give_back();
    return answer;
}

static struct hf_ship_path question(const struct hf_sync *sync)
{
    return hf_ship_path(
        "SELECT json_build_object('login', quote_ident(current_user), 'permitted', (SELECT "
        "bool_and(has_function_privilege(f, 'EXECUTE')) "
        "FROM unnest(ARRAY['" LIST "', '" STAT "', '" READ
        "']) f), 'lacks_tls', current_setting('ssl') = 'on' AND NOT " HF_SESSION_IS_SECURE
        ", 'slots', (%s), 'members', (%s), 'sum', sum, 'files', CASE WHEN sum <> %lld THEN "
        "files END, 'behavior', CASE WHEN sum <> %lld THEN (%s) END) "
        "FROM (%s) own(files), hashtextextended(files::text, 0) sum",
        hf_postgresql_slots_sql, hf_postgresql_member_slots_sql, (long long)sync->files_sum,
        (long long)sync->files_sum, primary_behavior,
        sync->permitted ? hf_postgresql_files_sql : "SELECT NULL::json");
}

static void fail(struct hf_sync *sync, bool late)
{
    const char *state = sync->primary.sqlstate;
    if (strcmp(state, "28000") == 0)
        hf_cut(sync->error, sizeof(sync->error), "%s",
               "add a rule to the primary's pg_hba.conf that lets the replication login connect to "
               "database postgres, and reload the primary");
    else if (strcmp(state, "42501") == 0 && !sync->primary.pg)
        hf_cut(sync->error, sizeof(sync->error), "%s",
               "for the replication login, run on the primary: GRANT CONNECT ON DATABASE postgres "
               "TO login_name");
    else
        hf_cut(sync->error, sizeof(sync->error), "cannot query the primary: %s",
               late ? "timed out" : sync->primary.text);
    if (state[0] && strncmp(state, "57", 2) != 0 && !sync->primary.pg)
        sync->next_ms = hf_monotonic_ms() + REFUSED_MS;
    hf_connection_close(&sync->primary);
    sync->permitted = sync->compared = sync->differed = false;
    sync->differs[0] = '\0';
    sync->files_sum = 0;
}

/* A reload takes a moment, so a difference counts when it is seen twice. */
static void compare_behavior(struct hf_connection *own, struct hf_sync *sync, json_t *primary)
{
    json_auto_t *local = NULL;
    char names[sizeof(sync->differs)] = "";
    const char *name = NULL;
    json_t *value = NULL;
    (void)hf_postgresql_ask_json(own, own_behavior, hf_monotonic_ms() + ANSWER_MS, &local);
    if (own->state == HF_CONNECTION_ASKING)
        hf_connection_close(own);
    json_object_foreach(primary, name, value)
    {
        size_t used = strlen(names);
        if (json_object_get(local, name) && !json_equal(json_object_get(local, name), value))
            hf_cut(names + used, sizeof(names) - used, "%s%s", used ? ", " : "", name);
    }
    hf_cut(sync->differs, sizeof(sync->differs), "%s", sync->differed ? names : "");
    sync->differed = names[0] != '\0';
}

static void take_files(const struct hf_driver_request *request, struct hf_connection *own,
                       struct hf_sync *sync, const json_t *result)
{
    json_t *files = json_object_get(result, "files");
    bool permitted = hf_json_bool(result, "permitted");
    struct hf_error error = {""};
    if (!permitted)
        hf_cut(sync->error, sizeof(sync->error),
               "in the primary's database postgres, run: GRANT EXECUTE ON FUNCTION " LIST ", " STAT
               ", " READ " TO %s",
               hf_json_text(result, "login"));
    else if (!sync->permitted)
        sync->next_ms = 0;
    sync->permitted = permitted;
    if (json_is_object(files)) {
        (void)hf_postgresql_config_install(request, own, files, &error);
        hf_cut(sync->error, sizeof(sync->error), "%s", error.text);
        compare_behavior(own, sync, json_object_get(result, "behavior"));
        bool edited = sync->files_sum != 0;
        sync->files_sum = hf_json_int(result, "sum");
        sync->next_full_ms = hf_monotonic_ms() + (edited || sync->differed ? AGAIN_MS : FULL_MS);
    } else if (hf_monotonic_ms() >= sync->next_full_ms) {
        sync->files_sum = 0;
    }
}

void hf_postgresql_sync(const struct hf_driver_request *request, struct hf_connection *own,
                        struct hf_sync *sync, char ret_slots[HF_COPY_LIST_MAX])
{
    uint64_t now_ms = hf_monotonic_ms();
    json_auto_t *result = NULL;
    if (request->copy.leads || !own->pg || now_ms < sync->next_ms)
        return;
    if (!sync->until_ms || !sync->primary.pg)
        sync->until_ms = now_ms + ANSWER_MS;
    enum hf_answer answer = connect_to(request, sync, now_ms + STEP_MS);
    sync->primary.polls = true;
    if (answer == HF_ANSWER_YES)
        answer =
            hf_postgresql_ask_json(&sync->primary, question(sync).text, now_ms + STEP_MS, &result);
    if (answer == HF_ANSWER_NOT_YET && now_ms < sync->until_ms)
        return;
    sync->until_ms = 0;
    sync->next_ms = now_ms + POLL_MS;
    if (answer != HF_ANSWER_YES) {
        fail(sync, answer == HF_ANSWER_NOT_YET);
        return;
    }
    sync->lacks_tls = hf_json_bool(result, "lacks_tls");
    take_files(request, own, sync, result);
    if (request->copy.replicated)
        hf_postgresql_mirror_member_slots(request, own, json_object_get(result, "members"));
    sync->slots_ready = hf_postgresql_mirror_slots(request, own, json_object_get(result, "slots"),
                                                   ret_slots, sync->missing_slots);
    sync->compared = true;
}

void hf_postgresql_sync_wait(const struct hf_driver_request *request)
{
    static const char *const names[] = {"pg_hba.conf", "pg_ident.conf", "postgresql.conf",
                                        "postgresql.auto.conf"};
    if (request->copy.role != HF_COPY_PRIMARY || request->copy.count < 2)
        return;
    for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
        struct stat file;
        if (hf_theirs_stat(request->engine.user,
                           hf_ship_path("%s/%s", request->engine.data, names[n]).text, &file) < 0)
            continue;
        uint64_t age_ms =
            hf_wall_ms() - (uint64_t)(file.st_mtim.tv_sec * 1000 + file.st_mtim.tv_nsec / 1000000);
        if (age_ms < SETTLE_MS && request->deadline_ms >= 8 * SETTLE_MS)
            hf_process_sleep(hf_monotonic_ms() + SETTLE_MS - age_ms);
    }
}
