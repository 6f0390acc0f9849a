/*
 * fuzz_repository.c - a backup directory: manifests, restore points, records and file names.
 *
 * The first part is the engine's name. The second is a JSON object that maps paths below the
 * cluster's directory to their contents: a string, or else a document. A capital letter at the
 * start makes the repository encrypted. A document with "mac": true then gets a valid tag.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "daemon/words/orders.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/ship/access.h"
#include "driver/ship/auth.h"
#include "driver/ship/layout.h"
#include "files.h"
#include "ship/jobs.h"

#define TARGET_MS INT64_C(1800000150000)

enum { ENGINE, FILES };

static struct fuzz_instance instance;

/* The program that unpacks a base backup seems to run, so that the backup is decoded. */
FUZZ_REPLACES(hf_ship_start);
pid_t fake_hf_ship_start(struct hf_ship *ship, const struct hf_ship_program *program)
{
    (void)ship;
    json_decref(program->argv);
    return INT_MAX;
}

FUZZ_REPLACES(hf_ship_wait);
int fake_hf_ship_wait(pid_t pid)
{
    (void)pid;
    return 0;
}

static void write_files(json_t *files)
{
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at)) {
        json_t *value = json_object_iter_value(at);
        struct hf_ship_path name = hf_ship_path("home/%s", json_object_iter_key(at));
        json_auto_t *tagged = NULL;
        if (json_is_true(json_object_get(value, "mac")) && json_object_del(value, "mac") == 0)
            tagged = hf_auth_sign(value, fuzz_path(name.text).text, NULL);
        value = tagged ? tagged : value;
        char *text = json_is_string(value) ? strdup(json_string_value(value))
                                           : json_dumps(value, JSON_ENCODE_ANY);
        HF_ASSERT(text);
        (void)fuzz_try_write(name.text, text, strlen(text));
        free(text);
    }
}

static void set_key(bool encrypted)
{
    json_auto_t *access =
        json_pack("{s:s, s:s, s:s, s:[s, s], s:{}}", "folder", instance.ship.folder, "key",
                  encrypted ? "/key" : "", "identities", "AGE-SECRET-KEY-1A\nAGE-SECRET-KEY-1B\n",
                  "recipients", "age1aaaaaaaaaaaaaaaaaaaa", "age1bbbbbbbbbbbbbbbbbbbb", "tag_keys");
    hf_access_import(access);
    (void)json_object_clear(hf_auth_refused());
}

static void list(struct hf_ship *cluster)
{
    json_auto_t *marks = json_object();
    json_auto_t *described = hf_range_list(cluster, "db");
    const json_t *ranges = json_object_get(described, "ranges");
    for (size_t n = 0; n < json_array_size(ranges); n++) {
        const json_t *range = json_array_get(ranges, n);
        /* A manifest with a time before 1970 has no meaningful range. */
        HF_ASSERT(hf_json_count(range, "from_ms") <= hf_json_uint(range, "to_ms"));
    }
    if (hf_job_list(cluster, marks) < 0)
        HF_ASSERT(cluster->error.text[0]);
}

/* The steps of a restore that precede the start of a server. */
static void plan_restore(struct hf_ship *ship, json_t *mark)
{
    json_t *cut = json_object_get(json_object_get(mark, "instances"), "db");
    json_auto_t *bases = cut ? hf_store_bases(ship) : NULL;
    json_auto_t *locations = json_object();
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_verifier_init(&verifier, ship, HF_VERIFY_RESTORE);
    const json_t *base = bases ? hf_restore_base(&verifier, bases, cut) : NULL;
    if (!base)
        return;
    (void)hf_verify_log(&verifier, base, cut);
    (void)hf_verify_keys(&verifier, base, cut);
    (void)hf_restore_scan(ship, base, cut);
    (void)hf_base_extract(ship, base, "base.tar", ship->data, json_array());
    (void)hf_config_files_restore(ship, hf_json_text(base, "path"), HF_SHIP_LATEST);
    json_auto_t *request =
        json_pack("{s:s, s:s, s:s}", "action", "restore", "base", hf_json_text(base, "path"),
                  "layout", hf_json_text(cut, "layout"));
    if (hf_json_is(ship->order, "type", "postgresql"))
        (void)hf_postgresql_layout.locations(ship, request, locations);
}

static void restore(json_t *order, struct hf_ship *cluster, struct hf_ship *ship)
{
    static const json_int_t targets_ms[] = {0, TARGET_MS, HF_SHIP_LATEST};
    hf_ship_set_text(order, "mark", "m");
    for (size_t n = 0; n < sizeof(targets_ms) / sizeof(targets_ms[0]); n++) {
        if (targets_ms[n])
            hf_ship_set_number(order, "target_ms", targets_ms[n]);
        json_auto_t *mark = hf_range_target(cluster);
        plan_restore(ship, mark);
    }
}

/* Retention never removes all base backups. */
static void judge_retention(struct hf_ship *ship, json_t *bases)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = hf_repo_names(NULL, hf_ship_path("%s/log", ship->home).text);
    json_auto_t *cuts = json_array();
    size_t kept = 0;
    hf_lineage_assign(shipper, bases);
    json_decref(hf_lineage_others(shipper, bases));
    hf_retention_correct_dates(bases, TARGET_MS);
    json_auto_t *spans = hf_retention(bases, cuts, TARGET_MS);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        (void)(hf_retention_keeps(shipper, spans, name) && shipper->is_orphan &&
               shipper->is_orphan(ship, bases, name));
    }
    for (size_t b = 0; b < json_array_size(bases); b++)
        kept += json_object_get(json_array_get(bases, b), "kept") != NULL;
    HF_ASSERT(kept || !json_array_size(bases));
}

static void maintain(struct hf_ship *ship)
{
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    json_auto_t *status = json_object();
    json_auto_t *bases = hf_store_bases(ship);
    hf_verifier_init(&verifier, ship, HF_VERIFY_QUICK);
    (void)hf_owner_check(ship);
    (void)hf_retention_now(ship);
    (void)hf_range_update(ship, status);
    (void)hf_verify_pass(&verifier, HF_VERIFY_ALL);
    hf_verify_manifests(&verifier);
    hf_gaps_report(&verifier, bases);
    hf_authenticity_report(&verifier);
    (void)hf_auth_check_tag(fuzz_path("home/cluster.yaml.age").text, "home/cluster.yaml.age", "", 0,
                            NULL);
    judge_retention(ship, bases);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *type = size && tolower(data[0]) == 'm' ? "mariadb" : "postgresql";
    struct hf_ship cluster, ship;
    fuzz_begin(&instance, type, data, size);
    json_auto_t *files = json_loads(instance.parts[FILES].text, 0, NULL);
    json_auto_t *part =
        json_pack("{s:s, s:s, s:s}", "type", type, "user", instance.ship.user, "way", "folder");
    json_auto_t *order = json_deep_copy(instance.order);
    HF_ASSERT(json_object_update_new(order, json_pack("{s:{s:O}, s:[s], s:i, s:I, s:s, s:[s]}",
                                                      "archived", "db", part, "only", "db", "count",
                                                      10, "keep_ms", (json_int_t)hf_wall_ms(),
                                                      "cluster_id", "c1", "addresses", "a")) == 0);
    json_auto_t *own = hf_order_marked(order, "db", part);
    hf_ship_set_text(own, "site", "b");
    hf_ship_init(&cluster, order);
    hf_ship_init(&ship, own);
    ship.into = ship.folder;
    fuzz_write("data/PG_VERSION", "15\n", 3);
    set_key(size && isupper(data[0]));
    write_files(files);
    if (hf_access_encrypts()) /* also makes the library forget the previous input's seal */
        (void)hf_auth_seal(&ship);
    list(&cluster);
    restore(order, &cluster, &ship);
    maintain(&ship);
    fuzz_end(&instance);
    return 0;
}
