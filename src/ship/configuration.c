/* configuration.c - keeps cluster.yaml in the backup directory. Only root can read it. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "ship/jobs.h"

/* Earlier versions stay, because a partly rebuilt cluster may lack some of the instances. */
int hf_job_configuration(struct hf_ship *ship, json_t *ret)
{
    const char *text = hf_json_text(ship->order, "text");
    struct hf_ship_path path = hf_ship_path("%s/cluster.yaml", ship->home);
    struct hf_ship_path history = hf_ship_path("%s/holdfast.config", ship->home);
    struct hf_ship_path draft = hf_ship_path("%s/.XXXXXX", history.text);
    if (hf_ship_mounted(ship->folder, &ship->error) < 0 ||
        hf_store_make(ship, ship->home, 0755) < 0 || hf_store_make(ship, history.text, 0700) < 0)
        return -EIO;
    const struct hf_durable_file file = {
        .data = text, .length = strlen(text), .unique = draft.text};
    int r = hf_durable_file_write_at(AT_FDCWD, path.text, &file);
    if (r < 0)
        return hf_ship_fail(ship, "cannot write %s: %s", path.text, strerror(-r));
    json_auto_t *checksum = hf_ship_checksum(path.text);
    hf_ship_set_text(ret, "path", path.text);
    return hf_ship_put(path.text, history.text,
                       hf_ship_path("%.12s.yaml", hf_json_text(checksum, "sha256")).text,
                       &ship->error);
}
