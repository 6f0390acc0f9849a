/* configuration.c - keeps cluster.yaml in the repository. In a directory, only root can read it. */
#include <string.h>
#include <unistd.h>

#include "driver/ship/stream.h"
#include "ship/jobs.h"

#define NAME "cluster.yaml"
#define ENCRYPTED ".age"

/* An interrupted write leaves only the draft. */
static int write_file(struct hf_ship *ship, const char *draft, const char *path)
{
    const char *text = hf_json_text(ship->order, "text");
    struct hf_transfer_file file;
    int from = hf_access_descriptor(text, strlen(text));
    (void)hf_repo_unlink(draft);
    int r = from < 0 ? -errno : hf_repo_create(draft, &file);
    if (r == 0) {
        const struct hf_stream stream = {hf_stream_read_fd, &from, hf_stream_write_fd,
                                         &file.fd,          false, hf_access_encrypts()};
        r = hf_stream_encode(&stream, 0, &ship->error);
        int closed = hf_repo_close(&file, r == 0);
        r = closed < 0 ? closed : r;
    }
    hf_ship_close(&from);
    if (r == 0)
        r = hf_repo_rename(draft, path);
    if (r == 0)
        return hf_auth_write_tag(path, text, strlen(text), &ship->error);
    return r != -ENOKEY ? hf_ship_fail(ship, "cannot write %s: %s", path, hf_repo_strerror(-r)) : r;
}

static int record_writer(struct hf_ship *ship, const char *history)
{
    json_auto_t *ours =
        json_pack("{s:s, s:s}", "cluster_id", hf_owner_id(ship), "instance", ship->name);
    return hf_owner_id(ship)[0]
               ? hf_repo_write(ours, history, basename(HF_OWNER_OF_CLUSTER), true, &ship->error)
               : 0;
}

/* Earlier versions stay, because a partly rebuilt cluster may lack some of the instances. */
int hf_job_configuration(struct hf_ship *ship, json_t *ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP salted;
    const char *home = hf_json_text(ship->order, "cluster_home");
    const char *suffix = hf_access_encrypts() ? ENCRYPTED : "";
    const char *recipient = suffix[0] ? hf_access_recipient(&ship->error) : "";
    struct hf_ship_path path = hf_ship_path("%s/" NAME "%s", home, suffix);
    struct hf_ship_path history = hf_ship_path("%s/holdfast.config", home);
    struct hf_ship_path draft =
        hf_ship_path("%s/.%s", history.text, hf_json_text(ship->order, "address"));
    hf_strbuf_init(&salted);
    if (!recipient || hf_ship_mounted(ship->folder, &ship->error) < 0 || hf_owner_check(ship) < 0 ||
        hf_owner_check_cluster(ship, home) < 0 || hf_store_make(ship, home, 0755) < 0 ||
        hf_store_make(ship, history.text, 0700) < 0)
        return -EIO;
    hf_strbuf_addf(&salted, "%s%s", hf_json_text(ship->order, "text"), recipient);
    struct hf_ship_path version = hf_ship_path(
        "%s/%.12s.yaml%s", history.text, hf_ship_digest_of(salted.data, salted.length).hex, suffix);
    if (write_file(ship, draft.text, version.text) < 0 || record_writer(ship, history.text) < 0 ||
        write_file(ship, draft.text, path.text) < 0)
        return -EIO;
    (void)hf_repo_unlink(hf_ship_path("%s/" NAME "%s", home, suffix[0] ? "" : ENCRYPTED).text);
    hf_ship_set_text(ret, "path", path.text);
    return 0;
}
