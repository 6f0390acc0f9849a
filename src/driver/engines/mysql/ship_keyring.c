/*
 * ship_keyring.c - stores the master keys with an encrypted base backup, and restores them.
 *
 * A server rewrites its whole keyring file from memory, so two servers must not share one. A
 * restored server therefore gets a plugin directory of its own, which names HF_KEYRING_RESTORED.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/mysql/keyring.h"
#include "driver/ship/access.h"

#define STREAM "keyring"

int hf_keyring_back_up(struct hf_ship *ship, const char *directory, json_t *manifest)
{
    json_auto_t *rows = json_array();
    if (hf_mariadb_ship_ask(ship, "SELECT " HF_KEYRING_NEEDED ", " HF_KEYRING_FILE, rows) < 0)
        return -EIO;
    const char *needed = hf_ship_cell(rows, 0, 0);
    const char *file = hf_ship_cell(rows, 0, 1);
    if (!file[0] || !hf_access_encrypts()) {
        if (needed[0])
            hf_ship_set_text(manifest, "lacks_keys",
                             hf_ship_path("%s is encrypted; %s", needed,
                                          file[0] ? "set backup.encryption_key"
                                                  : "migrate the keyring to " HF_KEYRING_COMPONENT)
                                 .text);
        return 0;
    }
    struct hf_ship_path path = hf_ship_path("%s/%s", file[0] == '/' ? "" : ship->data, file);
    size_t count = hf_keyring_count(ship->user, path.text);
    if (!count)
        return needed[0] ? hf_ship_fail(ship, "cannot read the keys in %s", file) : 0;
    (void)json_object_set_new(manifest, "needs_keyring", json_boolean(needed[0]));
    int r = hf_mariadb_back_up_file(ship, path.text, directory, STREAM, manifest);
    /* The server rewrites the file in place. */
    return r < 0 || hf_keyring_count(ship->user, path.text) == count
               ? r
               : hf_ship_fail(ship, "%s changed while it was backed up", file);
}

static bool has_keys(const json_t *manifest)
{
    return json_object_get(json_object_get(manifest, "streams"), STREAM) != NULL;
}

int hf_keyring_check_base(struct hf_ship *ship, const json_t *manifest)
{
    json_auto_t *rows = json_array();
    if (hf_mariadb_ship_ask(ship, "SELECT " HF_KEYRING_NEEDED, rows) < 0)
        return -EIO;
    return hf_ship_cell(rows, 0, 0)[0] && !has_keys(manifest) &&
                   !json_object_get(manifest, "lacks_keys")
               ? hf_ship_fail(ship, "the replica's backup has no keys for the encrypted tables")
               : 0;
}

static struct hf_keyring find(const struct hf_ship *ship, const char *data)
{
    struct hf_mysqld_reader reader = hf_mariadb_ship_reader(ship);
    json_auto_t *options = hf_mariadb_options(&reader, data, hf_ship_settings(ship));
    return hf_keyring_find(ship->user, hf_mariadb_ship_tool(ship, NULL).path,
                           hf_json_text(options, "plugin_dir"), data);
}

static int make_plugin_directory(struct hf_ship *ship, const char *original, const char *file)
{
    struct hf_ship_path own = hf_ship_path("%s/" HF_MARIADB_RESTORED_PLUGINS, ship->into);
    if (hf_theirs_mkdir(ship->user, own.text, 0700) < 0)
        return hf_ship_fail(ship, "cannot create %s: %s", own.text, strerror(errno));
    if (hf_ship_run(ship, own.text,
                    json_pack("[s, s, s, o, s]", "cp", "-rs", "--no-preserve=mode",
                              json_sprintf("%s/.", original), ".")) < 0)
        return -EIO;
    int r = hf_keyring_write_config(ship->user, own.text, file); /* replaces the link */
    return r < 0 ? hf_ship_fail(ship, "cannot write to %s: %s", own.text, strerror(-r)) : 0;
}

/* A backup without keys may need those of this node. */
static void add_local_keys(const struct hf_ship *ship, const struct hf_keyring *keyring,
                           const char *file)
{
    struct hf_keyring member = find(ship, ship->data);
    if (keyring->file.text[0])
        (void)hf_keyring_merge(ship->user, keyring->file.text, file);
    if (member.file.text[0])
        (void)hf_keyring_merge(ship->user, member.file.text, file);
}

/* The binary log can create the first encrypted table, so every restore gets a keyring. */
int hf_keyring_unpacked(struct hf_ship *ship, const json_t *manifest)
{
    struct hf_ship_path data = hf_ship_path("%s/data", ship->into);
    struct hf_ship_path file = hf_ship_path("%s/" HF_KEYRING_RESTORED, data.text);
    struct hf_keyring keyring = find(ship, data.text);
    if (!keyring.loads)
        return hf_json_bool(manifest, "needs_keyring")
                   ? hf_ship_fail(ship,
                                  "the backup has encrypted tables, and %s does not "
                                  "load " HF_KEYRING_COMPONENT " on this node",
                                  keyring.manifest.text)
                   : 0;
    if (has_keys(manifest)) {
        int r = hf_base_extract(ship, manifest, STREAM, data.text,
                                json_pack("[s, s, s, s, s]", "install", "-m", "600", "/dev/stdin",
                                          HF_KEYRING_RESTORED));
        if (r < 0)
            return r;
    }
    add_local_keys(ship, &keyring, file.text);
    struct hf_ship_path local = hf_ship_path("%s/" HF_KEYRING_MANIFEST, data.text);
    if (keyring.local_manifest && hf_theirs_access(ship->user, local.text, F_OK) < 0 &&
        hf_keyring_write_manifest(ship->user, data.text) < 0)
        return hf_ship_fail(ship, "cannot write to %s", data.text);
    return make_plugin_directory(ship, keyring.plugins.text, file.text);
}

/* A database that has never had a keyring gets none from a restore in place. */
static void remove_unused(const struct hf_ship *ship)
{
    struct hf_ship_path file = hf_ship_path("%s/data/" HF_KEYRING_RESTORED, ship->into);
    struct hf_ship_path config = hf_ship_path("%s/data/" HF_KEYRING_CONFIG, ship->into);
    if (hf_json_bool(ship->order, "stages") || hf_keyring_count(ship->user, file.text) ||
        hf_theirs_access(ship->user, config.text, F_OK) == 0)
        return;
    (void)hf_theirs_unlink(ship->user, file.text);
    (void)hf_theirs_unlink(ship->user,
                           hf_ship_path("%s/data/" HF_KEYRING_MANIFEST, ship->into).text);
}

int hf_keyring_recovered(struct hf_ship *ship)
{
    json_auto_t *rows = json_array();
    remove_unused(ship);
    if (hf_mariadb_ship_ask(ship, "SELECT " HF_KEYRING_UNREADABLE, rows) < 0)
        return -EIO;
    return hf_ship_cell(rows, 0, 0)[0]
               ? hf_ship_fail(ship,
                              "neither the backup nor this node has the master key of tablespace "
                              "%s; restore on the node that took the base backup",
                              hf_ship_cell(rows, 0, 0))
               : 0;
}
