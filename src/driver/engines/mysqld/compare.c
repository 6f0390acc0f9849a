/*
 * compare.c - finds the differences between a replica and its primary that clients could notice.
 *
 * It compares all variables, the plugins, and the options that have no variable. Defaults differ
 * between versions, so servers of two versions are compared only in what either one configures.
 */
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/ship/ship.h"

#define ASK_MS 2000U
#define NAME_MAX_BYTES 1024U

/* clang-format off */
/* From MariaDB 11.4 on, every server has TLS. What matters is whose certificate it presents. */
static const char facts[] =
    "SELECT 'ssl_cert', IF(@@ssl_cert NOT LIKE '" HF_SERVER_RUN "/%' AND @@ssl_cert NOT IN ('', "
    "'server-cert.pem'), 'own', '') "
    "UNION ALL SELECT 'the system time zone', IF(@@global.time_zone = 'SYSTEM', "
    "CONCAT(CONVERT_TZ('2020-01-01', '+00:00', 'SYSTEM'), CONVERT_TZ('2020-07-01', '+00:00', "
    "'SYSTEM')), '')";

static const char plugins[] =
    "SELECT CONCAT('plugin ', LOWER(plugin_name)), '' FROM information_schema.plugins WHERE "
    "plugin_status = 'ACTIVE' AND (plugin_library IS NULL OR "
    HF_SQL_IS_USERS_PLUGIN("plugin_library") ") AND (plugin_library IS NOT NULL OR "
    "plugin_type = 'AUTHENTICATION')";
/* clang-format on */

struct cells {
    json_t *pairs;
    bool has_name;
    char name[NAME_MAX_BYTES];
};

static void take_cell(void *user, const char *column, const char *value)
{
    struct cells *cells = user;
    (void)column;
    if (cells->has_name)
        (void)json_object_set_new(cells->pairs, cells->name, json_string(value));
    else
        hf_cut(cells->name, sizeof(cells->name), "%s", value);
    cells->has_name = !cells->has_name;
}

json_t *hf_mysqld_own_pairs(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const char *query)
{
    json_auto_t *pairs = json_object();
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    if (!hf_mariadb_do(own, request, "SET NAMES utf8mb4", until_ms))
        return NULL;
    struct cells cells = {.pairs = pairs};
    own->each = take_cell;
    own->user = &cells;
    bool answered = hf_mariadb_do(own, request, query, until_ms);
    own->each = NULL;
    own->user = NULL;
    return answered ? json_incref(pairs) : NULL;
}

struct pair {
    json_t *primary, *replica;
};

struct comparison {
    struct hf_mariadb *own;
    const struct hf_driver_request *request;
    MYSQL *source;
    struct pair variables, options;
    struct hf_strbuf *out;
};

static void release(struct pair *pair)
{
    json_decref(pair->primary);
    json_decref(pair->replica);
}

static struct pair ask_both(const struct comparison *c, const char *query)
{
    return (struct pair){hf_mariadb_source_pairs(c->source, query),
                         hf_mysqld_own_pairs(c->own, c->request, query)};
}

static bool differs(const struct pair *pair, const char *name)
{
    return strcmp(hf_json_text(pair->primary, name), hf_json_text(pair->replica, name)) != 0;
}

static bool is_in_both(const struct pair *pair, const char *name)
{
    return json_object_get(pair->primary, name) && json_object_get(pair->replica, name);
}

static bool is_in_either(const struct pair *pair, const char *name)
{
    return json_object_get(pair->primary, name) || json_object_get(pair->replica, name);
}

/* Calls `judge` for each name on either side, if both have answered. */
static void mention_if(const struct comparison *c, const struct pair *pair,
                       bool (*judge)(const struct comparison *, const struct pair *, const char *))
{
    json_auto_t *all = pair->replica ? json_copy(pair->primary) : NULL;
    (void)json_object_update_missing(all, pair->replica);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
        if (judge(c, pair, json_object_iter_key(at)))
            hf_mysqld_mention(c->out, hf_mysqld_option_of(json_object_iter_key(at)));
    }
}

static bool is_noticed(const struct comparison *c, const char *name)
{
    char unused[8];
    return !hf_mysqld_is(HF_USE_LOCAL, name) && !hf_mysqld_is(HF_USE_UNNOTICED, name) &&
           !hf_mariadb_find_setting(c->request->engine.degraded, name, unused, sizeof(unused));
}

/* The scheduler is always off on a replica; what counts is its state after a promotion. */
static bool scheduler_differs(const struct comparison *c)
{
    bool wanted = hf_json_is(c->variables.primary, "event_scheduler", "ON");
    if (hf_json_is(c->variables.replica, "event_scheduler", "ON"))
        return !wanted;
    return wanted && !hf_mariadb_events_configured(&c->request->engine);
}

static bool variable_differs(const struct comparison *c, const struct pair *pair, const char *name)
{
    const char *option = hf_mysqld_option_of(name);
    if (strcmp(name, "event_scheduler") == 0)
        return scheduler_differs(c);
    if (!is_in_both(pair, name) || !differs(pair, name) || !is_noticed(c, option))
        return false;
    if (strcmp(name, "require_secure_transport") == 0) /* each server's own check restores it */
        return !c->request->tls.required;
    if (strcmp(name, "collation_server") == 0 && differs(pair, "character_set_server"))
        return false;
    return !differs(pair, "version") || is_in_either(&c->options, option) ||
           strstr(HF_MARIADB_RESULT_OPTIONS, hf_ship_path(",%s,", option).text);
}

static bool is_variable(const struct comparison *c, const char *option)
{
    return is_in_both(&c->variables, option) ||
           is_in_both(&c->variables, hf_ship_path("skip_%s", option).text) ||
           is_in_both(&c->variables, hf_mysqld_variable_of(option));
}

static bool option_differs(const struct comparison *c, const struct pair *pair, const char *name)
{
    json_auto_t *own =
        differs(pair, name) ? hf_mariadb_parse_settings(c->request->engine.settings) : NULL;
    return own && !json_object_get(own, name) && is_noticed(c, name) && !is_variable(c, name);
}

static bool fact_differs(const struct comparison *c, const struct pair *pair, const char *name)
{
    return differs(pair, name) &&
           (strcmp(name, "ssl_cert") == 0 || !differs(&c->variables, "time_zone"));
}

static bool is_in_one(const struct comparison *c, const struct pair *pair, const char *name)
{
    (void)c;
    return !is_in_both(pair, name);
}

static void compare_answers(const struct comparison *c, const char *query,
                            bool (*judge)(const struct comparison *, const struct pair *,
                                          const char *))
{
    struct pair pair = ask_both(c, query);
    mention_if(c, &pair, judge);
    release(&pair);
}

static struct pair read_options(const struct comparison *c)
{
    const struct hf_driver_engine *engine = &c->request->engine;
    struct hf_mysqld_reader reader = hf_mysqld_reader(engine);
    json_auto_t *profile = hf_mysqld_profile(c->source);
    json_auto_t *list = profile ? hf_mysqld_read_data(&reader, engine->data) : NULL;
    if (!list)
        return (struct pair){0};
    hf_mysqld_add_persisted(&reader, engine->data, list);
    for (size_t n = json_array_size(list); n-- > 0;) {
        if (!hf_mysqld_is_carried(hf_mysqld_name_at(list, n), hf_mysqld_value_at(list, n)))
            (void)json_array_remove(list, n);
    }
    return (struct pair){hf_mysqld_by_name(json_object_get(profile, "options")),
                         hf_mysqld_by_name(list)};
}

void hf_mysqld_compare(struct hf_mariadb *own, const struct hf_driver_request *request,
                       MYSQL *source, struct hf_strbuf *out)
{
    struct comparison c = {.own = own, .request = request, .source = source, .out = out};
    c.variables =
        ask_both(&c, "SHOW GLOBAL VARIABLES WHERE Variable_name NOT RLIKE " HF_SQL_SECRETS);
    if (c.variables.primary && c.variables.replica) {
        c.options = read_options(&c);
        compare_answers(&c, plugins, is_in_one);
        if (hf_dialect(request)->components)
            compare_answers(&c, hf_dialect(request)->components, is_in_one);
        mention_if(&c, &c.variables, variable_differs);
        compare_answers(&c, facts, fact_differs);
        mention_if(&c, &c.options, option_differs);
    }
    release(&c.variables);
    release(&c.options);
}
