/*
 * fuzz_settings.c - the configuration of a database server that is adopted, copied or restored.
 *
 * The first byte selects the engine. The later parts are its files, and the output of its tools. In
 * all of them, DATA stands for the data directory.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/provision_config.h"
#include "driver/provision/provision.h"
#include "files.h"

enum { ENGINE, TOOL_OUTPUT };
enum { MAIN_FILE = TOOL_OUTPUT + 1, INCLUDED, ALTERED, ARGUMENTS, RULES, ENVIRONMENT };
enum { PERSISTED = TOOL_OUTPUT + 1, MANIFEST, KEYRING_CONFIG, OWN_KEYS, RESTORED_KEYS, FORMAT };

static struct fuzz_instance instance;
static struct hf_provision job;

FUZZ_REPLACES(hf_server_ask_program);
int fake_hf_server_ask_program(const struct hf_server_command *command, const char *user,
                               uint64_t until_ms, char *text, size_t size)
{
    (void)command;
    (void)user;
    (void)until_ms;
    hf_cut(text, size, "%s", instance.parts[TOOL_OUTPUT].text);
    return 0;
}

FUZZ_REPLACES(hf_mariadb_version);
struct hf_server_version fake_hf_mariadb_version(const struct hf_driver_engine *engine,
                                                 uint64_t until_ms)
{
    (void)engine;
    (void)until_ms;
    return (struct hf_server_version){.text = "8.4"};
}

static void ignore_step(void *user, const char *code, const char *text)
{
    (void)user;
    HF_ASSERT(code[0] && text[0]);
}

static void expand_data(struct fuzz_part *part)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const char *rest = part->text;
    hf_strbuf_init(&text);
    for (const char *at; (at = strstr(rest, "DATA")) != NULL; rest = at + strlen("DATA"))
        hf_strbuf_addf(&text, "%.*s%s", (int)(at - rest), rest, instance.ship.data);
    hf_strbuf_add_bytes(&text, rest, part->size - (size_t)(rest - part->text));
    free(part->text);
    *part = (struct fuzz_part){calloc(text.length + 1, 1), text.length};
    HF_ASSERT(part->text);
    memcpy(part->text, text.data, text.length);
}

static void begin_job(void)
{
    job = (struct hf_provision){.mode = HF_PROVISION_COPY,
                                .original = *instance.request,
                                .target = *instance.request,
                                .waldir = "",
                                .config = "my.cnf",
                                .step = ignore_step};
    hf_cut(job.target.engine.data, sizeof(job.target.engine.data), "%s",
           fuzz_path("new/data").text);
    fuzz_write("new/data/my.cnf", "", 0);
    hf_strbuf_init(&job.settings);
}

/* ---- PostgreSQL ---- */

/* A second installation of the same rules changes nothing, and so causes no reload. */
static void install_rules(void)
{
    static const char rule[] = "host all x 10.0.0.1/32 scram-sha-256" HF_MEMBER_RULE_MARK "\n";
    struct hf_ship_path path = fuzz_path("data/pg_hba.conf");
    HF_ASSERT(hf_postgresql_install_rules(instance.request, path.text, HF_MEMBER_RULE_MARK, rule) >=
              0);
    HF_ASSERT(hf_postgresql_install_rules(instance.request, path.text, HF_MEMBER_RULE_MARK, rule) ==
              0);
}

static void preload(void)
{
    static struct hf_server_command command;
    struct hf_process_user user;
    command = (struct hf_server_command){0};
    fuzz_write("data/PG_VERSION", "99\n", 3);
    fuzz_write("postgresql-99/" HF_MODULE ".so", "", 0);
    hf_postgresql_module_directory = instance.ship.folder;
    instance.request->copy.role = HF_COPY_PRIMARY;
    hf_cut(user.name, sizeof(user.name), "%s", instance.ship.user);
    HF_ASSERT(hf_server_add(&command, "postgres"));
    hf_postgresql_preload(instance.request, &user, &command);
    (void)hf_postgresql_unload(&command);
    HF_ASSERT(command.count == 1);
}

static void read_postgresql(const struct fuzz_part *parts)
{
    fuzz_put("data/postgresql.conf", parts[MAIN_FILE]);
    fuzz_put("data/conf.d/a.conf", parts[INCLUDED]);
    fuzz_put("data/extra", parts[INCLUDED]);
    fuzz_put("data/postgresql.auto.conf", parts[ALTERED]);
    fuzz_put("data/postmaster.opts", parts[ARGUMENTS]);
    fuzz_put("data/pg_hba.conf", parts[RULES]);
    fuzz_put("data/environment", parts[ENVIRONMENT]);
    hf_strbuf_add(&job.settings, instance.ship.data);
    if (hf_postgresql_review_config(&job))
        (void)hf_postgresql_gather_config(&job);
    install_rules();
    preload();
}

/* ---- MariaDB and MySQL ---- */

/* A line break in a value must not begin another option. */
static void check_values(const json_t *list)
{
    for (size_t n = 0; n < json_array_size(list); n++) {
        struct hf_strbuf HF_STRBUF_CLEANUP line;
        hf_strbuf_init(&line);
        hf_mariadb_option_line(
            "name", hf_mysqld_value_at(list, n) ? hf_mysqld_value_at(list, n) : "", &line);
        HF_ASSERT(strcspn(line.data, "\n") == line.length - 1);
    }
}

static void read_options(void)
{
    const struct hf_driver_engine *engine = &instance.request->engine;
    struct hf_mysqld_reader reader = hf_mysqld_reader(engine);
    struct hf_strbuf HF_STRBUF_CLEANUP left_out;
    struct hf_ship_path into = fuzz_path("new");
    struct hf_error error;
    hf_strbuf_init(&left_out);
    (void)hf_mysqld_import(&job, 0);
    json_auto_t *list = hf_mysqld_read_data(&reader, engine->data);
    hf_mysqld_add_persisted(&reader, engine->data, list);
    check_values(list);
    HF_ASSERT(hf_mysqld_write_config(instance.request, list, &left_out, &error));
    json_auto_t *options = hf_mysqld_by_name(list);
    json_auto_t *cut = json_object();
    instance.ship.into = into.text;
    (void)hf_mariadb_restore_settings(&instance.ship, cut);
    HF_ASSERT(hf_mariadb_apply_format(&instance.ship, options) == 0);
    instance.ship.into = NULL;
}

/* A merge loses no key, and a second one adds none. */
static void read_keyring(const struct fuzz_part *parts)
{
    static struct hf_server_command command;
    const char *user = instance.ship.user;
    struct hf_ship_path own = fuzz_path("keys"), restored = fuzz_path("data/" HF_KEYRING_RESTORED);
    fuzz_put("bin/mysqld.my", parts[MANIFEST]);
    fuzz_put("lib/mysql/plugin/" HF_KEYRING_CONFIG, parts[KEYRING_CONFIG]);
    fuzz_put("data/" HF_KEYRING_CONFIG, parts[KEYRING_CONFIG]);
    fuzz_put("keys", parts[OWN_KEYS]);
    (void)hf_keyring_find(user, fuzz_path("bin/mysqld").text, "", instance.ship.data);
    command = (struct hf_server_command){0};
    HF_ASSERT(hf_server_add(&command, "mysqld") && hf_server_add(&command, "--no-defaults") &&
              hf_server_add(&command, "--read-only=ON"));
    instance.request->engine.copied = true;
    HF_ASSERT(hf_mysql_prepare(instance.request, NULL, &command));
    fuzz_put("data/" HF_KEYRING_RESTORED, parts[RESTORED_KEYS]);
    size_t before = hf_keyring_count(user, own.text);
    (void)hf_keyring_merge(user, restored.text, own.text);
    size_t merged = hf_keyring_count(user, own.text);
    (void)hf_keyring_merge(user, restored.text, own.text);
    HF_ASSERT(merged >= before && hf_keyring_count(user, own.text) == merged);
}

static void read_mysqld(const struct fuzz_part *parts)
{
    fuzz_write("data/my.cnf", "", 0);
    fuzz_put("data/" HF_MYSQL_PERSISTED, parts[PERSISTED]);
    fuzz_put("new/data/" HF_MYSQL_PERSISTED, parts[PERSISTED]);
    fuzz_put("new/data/holdfast.format.json", parts[FORMAT]);
    read_options();
    read_keyring(parts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const engines[] = {"postgresql", "mariadb", "mysql"};
    unsigned engine = size ? data[0] % 3 : 0; /* the digits 0, 1 and 2 */
    fuzz_begin(&instance, engines[engine], data, size);
    for (unsigned n = 0; n < FUZZ_PARTS; n++)
        expand_data(&instance.parts[n]);
    begin_job();
    if (engine == 0)
        read_postgresql(instance.parts);
    else
        read_mysqld(instance.parts);
    hf_strbuf_release(&job.settings);
    fuzz_end(&instance);
    return 0;
}
