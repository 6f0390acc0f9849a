/* upgrade.c - runs initdb and pg_upgrade. The files are copied, so the old data stays usable. */
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

#include "base/child.h"
#include "base/cut.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/postgresql/shipper.h"

#define CHECKSUMS_BY_DEFAULT 18
#define OUTPUT_MAX 16384

static struct hf_program new_tool(const json_t *request, const char *name)
{
    return hf_program_find(HF_ENGINE_POSTGRESQL, hf_json_text(request, "bindir"),
                           (unsigned)hf_json_int(request, "version"), name);
}

static unsigned long number_behind(const char *text, const char *label)
{
    const char *at = strstr(text, label);
    return at ? strtoul(at + strlen(label), NULL, 10) : 0;
}

static int ask_server(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *rows = json_array();
    if (hf_postgresql_shipper.connect(ship) < 0 ||
        hf_postgresql_ship_ask(
            ship,
            "SELECT '--encoding=' || pg_encoding_to_char(encoding), '--lc-collate=' || datcollate, "
            "'--lc-ctype=' || datctype FROM pg_database WHERE datname = 'template0'",
            rows) < 0 ||
        hf_postgresql_ship_ask(ship,
                               "SELECT slot_name FROM pg_replication_slots WHERE slot_type = "
                               "'logical' AND current_setting('server_version_num')::int < 170000",
                               rows) < 0)
        return -EIO;
    if (json_array_size(rows) > 1)
        return hf_ship_fail(ship,
                            "pg_upgrade would lose the logical replication slot %s; let its "
                            "consumer catch up, then drop the slot",
                            hf_ship_cell(rows, 1, 0));
    return json_object_set(ret, "locale", json_array_get(rows, 0));
}

static int initialize(struct hf_ship *ship, const json_t *request, json_t *locale)
{
    char control[OUTPUT_MAX];
    struct hf_ship_path tool = hf_postgresql_tool(ship, ship->data, "pg_controldata");
    const struct hf_child_spec spec = {.argv = HF_ARGV(tool.text, ship->data),
                                       .out = HF_CHILD_PIPE};
    if (hf_child_read(&spec, HF_CHILD_FOREVER, control, sizeof(control)) != 0)
        return hf_ship_fail(ship, "%s cannot read %s", tool.text, ship->data);
    json_t *argv = json_pack("[s, s, s, s]", new_tool(request, "initdb").path, "--pgdata=data",
                             "--no-sync", "--auth=trust");
    (void)json_array_extend(argv, locale);
    hf_ship_add(argv, "--wal-segsize=%lu", number_behind(control, "Bytes per WAL segment:") >> 20);
    if (number_behind(control, "Data page checksum version:"))
        hf_ship_add(argv, "--data-checksums");
    else if (hf_json_int(request, "version") >= CHECKSUMS_BY_DEFAULT)
        hf_ship_add(argv, "--no-data-checksums");
    if (hf_ship_run(ship, ship->into, argv) < 0)
        return -EIO;
    unsigned version = hf_postgresql_version_in(ship, hf_ship_path("%s/data", ship->into).text);
    if (version != hf_json_uint(request, "version"))
        return hf_ship_fail(ship, "%s belongs to PostgreSQL %u; correct --to or --bindir",
                            new_tool(request, "initdb").path, version);
    /* Only pg_upgrade's servers use these rules. Their socket is in this private directory. */
    return hf_ship_run(ship, ship->into,
                       json_pack("[s, s, s]", "mv", "data/pg_hba.conf", "hba.conf"));
}

static json_t *server_options(const struct hf_ship *ship, const char *data)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    struct hf_server_setting setting;
    struct hf_error error;
    json_t *options = json_array();
    hf_cut(text, sizeof(text), "%s", hf_ship_settings(ship));
    for (char *rest = text; hf_postgresql_next_setting(&rest, &setting, &error) > 0;)
        hf_ship_add(options, "--%s=%s", setting.key, setting.value);
    hf_ship_add(options, "--data_directory=%s", data);
    hf_ship_add(options, "--hba_file=%s/hba.conf", ship->into);
    for (const char *const *fixed =
             HF_ARGV("archive_mode=off",
                     "synchronous_standby_names=", "external_pid_file=", "shared_buffers=128MB",
                     "huge_pages=off", "listen_addresses=", "logging_collector=off");
         *fixed; fixed++)
        hf_ship_add(options, "--%s", *fixed);
    return options;
}

/* pg_upgrade puts the options in double quotes for one shell, and pg_ctl passes them to another. */
static void add_options(json_t *argv, const char *flag, const json_t *options)
{
    struct hf_strbuf HF_STRBUF_CLEANUP inner;
    struct hf_strbuf HF_STRBUF_CLEANUP outer;
    hf_strbuf_init(&inner);
    hf_strbuf_init(&outer);
    for (size_t n = 0; n < json_array_size(options); n++) {
        hf_strbuf_add(&inner, " ");
        hf_ship_quote(json_string_value(json_array_get(options, n)), &inner);
    }
    for (const char *c = inner.data; *c; c++)
        hf_strbuf_addf(&outer, "%s%c", strchr("\"\\$`", *c) ? "\\" : "", *c);
    hf_ship_add(argv, "%s=%s", flag, outer.data);
}

static int check_settings(struct hf_ship *ship, const json_t *request, json_t *options)
{
    json_t *argv =
        json_pack("[s, s, s, s, s]", new_tool(request, NULL).path, "-C", "port", "-D", "data");
    (void)json_array_extend(argv, options);
    if (hf_ship_run(ship, ship->into, argv) < 0)
        return hf_ship_fail(ship, "the new version rejects the current settings: %s",
                            ship->error.text);
    return 0;
}

/* pg_upgrade only names the file with the cause. */
static int add_cause(struct hf_ship *ship)
{
    char cause[200] = "";
    const struct hf_child_spec spec = {
        .argv = HF_ARGV("grep", "-rhE", "-m1", "--include=pg_upgrade_dump_*.log",
                        "--include=loadable_libraries.txt", "error:|ERROR:", ship->into),
        .out = HF_CHILD_PIPE};
    (void)hf_child_read(&spec, HF_CHILD_FOREVER, cause, sizeof(cause));
    return hf_ship_fail(ship, "%s%s", cause, ship->error.text);
}

int hf_postgresql_upgrade(struct hf_ship *ship, const json_t *request, bool check, json_t *ret)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    struct hf_ship_path old_server = hf_postgresql_tool(ship, ship->data, "pg_ctl");
    json_auto_t *old_options = server_options(ship, ship->data);
    json_auto_t *new_options = server_options(ship, data.text);
    if ((check && ask_server(ship, ret) < 0) ||
        initialize(ship, request, json_object_get(check ? ret : request, "locale")) < 0 ||
        hf_postgresql_copy_settings(ship) < 0 || check_settings(ship, request, new_options) < 0)
        return -EIO;
    json_t *argv = json_pack("[s, s, s, s, s, s, s]", new_tool(request, "pg_upgrade").path, "-b",
                             dirname(old_server.text), "-d", ship->data, "-D", data.text);
    add_options(argv, "--old-options", old_options);
    add_options(argv, "--new-options", new_options);
    if (check) {
        hf_ship_add(argv, "--check");
        hf_ship_add(argv, "--old-port=%u", (unsigned)hf_json_int(ship->order, "port"));
    }
    if (hf_ship_run(ship, ship->into, argv) == 0)
        return 0;
    (void)hf_ship_remove(hf_ship_path("%s/base", data.text).text); /* the disk may be full */
    return add_cause(ship);
}
