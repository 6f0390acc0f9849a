/* repository.c - whether this node can use the backup repository and its keys. */
#include <string.h>
#include <unistd.h>

#include "cli/validate/source.h"
#include "daemon/words/orders.h"
#include "driver/ship/access.h"
#include "driver/ship/repository.h"

static void check_mode(const char *path, json_t *facts)
{
    struct stat found;
    if (path[0] && stat(path, &found) == 0 && (found.st_uid != 0 || found.st_mode & 077))
        hf_ship_set_text(facts, "exposed", path);
}

/* storage.shipping reports a directory that is not mounted. */
static void check_write(const json_t *order, json_t *facts)
{
    struct hf_error error = {""};
    const char *folder = hf_access_folder();
    const char *home = hf_json_text(order, "home");
    bool remote = hf_ship_is_remote(folder);
    bool whole = hf_json_bool(order, "read_back");
    json_t *archived = remote ? NULL : json_object_get(order, "archived");
    if (!folder[0] || hf_ship_mounted(folder, &error) < 0)
        return;
    int r =
        hf_repo_check_write(NULL, remote || access(home, F_OK) == 0 ? home : folder, whole, &error);
    for (void *at = json_object_iter(archived); r == 0 && at;
         at = json_object_iter_next(archived, at))
        r = hf_repo_check_write(hf_json_text(json_object_iter_value(at), "user"),
                                hf_ship_path("%s/%s", home, json_object_iter_key(at)).text, whole,
                                &error);
    hf_ship_set_text(facts, "write_fault", r < 0 ? error.text : "");
    if (whole && r >= 0)
        hf_ship_set_text(facts, "read_back_fault", r ? error.text : "");
}

/* Runs in a child, which is killed with its rclone at the deadline. */
static int probe(void *user, int fd)
{
    const json_t *order = user;
    struct hf_error error = {""};
    json_auto_t *facts = json_object();
    hf_access_load(order);
    check_mode(hf_json_text(order, "credentials"), facts);
    check_mode(hf_json_text(order, "key"), facts);
    if (hf_access_encrypts())
        (void)json_object_set_new(facts, "keys", hf_access_key_ids(&error));
    if (hf_ship_is_remote(hf_access_folder()) && hf_repo_check_rclone() == -EREMOTEIO)
        hf_error_set(&error, "%s", hf_repo_strerror(EREMOTEIO));
    if (!error.text[0] && hf_ship_is_remote(hf_access_folder())) {
        struct hf_ship_path path = hf_ship_path("%s/holdfast.drill", hf_json_text(order, "home"));
        json_auto_t *document = hf_repo_fetch(NULL, path.text);
        if (!document && errno == EREMOTEIO)
            hf_error_set(&error, "cannot read %s: %s", hf_access_folder(), hf_repo_strerror(errno));
    }
    if (error.text[0])
        hf_ship_set_text(facts, "fault", error.text);
    else
        check_write(order, facts);
    return json_dumpfd(facts, fd, JSON_COMPACT) < 0;
}

json_t *hf_repository_here(void *user, const struct hf_spec *spec, uint64_t until_ms)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (geteuid() != 0)
        return NULL;
    json_auto_t *order = hf_order_cluster(spec);
    (void)json_object_set_new(order, "read_back", json_boolean(hf_facts_in_force(user)));
    const struct hf_child_spec child = {
        .run = probe, .user = order, .fd = HF_CHILD_PIPE, .flags = HF_CHILD_GROUP | HF_CHILD_TIED};
    if (hf_child_run(&child, until_ms, &out) == -ETIMEDOUT)
        return json_pack("{s:o}", "fault",
                         json_sprintf("%s does not respond", spec->cluster.shipping.folder));
    return json_loads(out.data, 0, NULL);
}
