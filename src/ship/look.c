/* The job look: how far an instance's log is shipped. What waits is told before the store is
 * touched, which may hang. */
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "ship/configuration.h"

#define NEXT_MS 5000

static int look_at_folder(struct hf_ship *ship, json_t *ret)
{
    struct hf_file_room room;
    if (!ship->folder[0])
        return 0;
    int r = hf_ship_mounted(ship->folder, &ship->error);
    if (r == 0 && !hf_ship_is_remote(ship->folder) && hf_file_room(ship->folder, &room) == 0) {
        hf_ship_set_number(ret, "free_bytes", room.free);
        hf_ship_set_number(ret, "size_bytes", room.size);
    }
    if (r == 0)
        r = hf_owner_renew(ship);
    json_auto_t *notes = hf_backlog_notes(ship);
    (void)json_object_set(ret, "backlog", json_array_get(notes, 0));
    return ship->by_commands ? 0 : r; /* then it is the base backups' trouble */
}

static int look(struct hf_ship *ship, const struct hf_shipper *shipper, json_t *ret)
{
    struct hf_file_room room;
    json_auto_t *point = json_object();
    if (hf_file_room(ship->data, &room) == 0)
        hf_ship_set_number(ret, "source_free_bytes", room.free);
    int r = shipper->connect(ship);
    if (r == 0 && shipper->put)
        hf_archiver_publish(ship);
    if (r < 0 || (r = shipper->look(ship, ret)) < 0 || (r = shipper->check(ship)) < 0 ||
        (r = shipper->point(ship, point)) < 0)
        return r;
    (void)json_object_set_new(ret, "history", hf_store_history(point));
    hf_job_say(ret);
    r = look_at_folder(ship, ret);
    /* The archiver has reported the same outage. Two texts would alternate in the log. */
    if (r < 0 && r != -EPERM && hf_ship_is_remote(ship->home) && hf_json_text(ret, "fault")[0])
        return hf_ship_fail(ship, "%s", hf_json_text(ret, "fault"));
    if (r < 0 || !shipper->push)
        return r;
    /* The job tidy makes the instance's folders, and says when it cannot. */
    if (!ship->by_commands && !hf_ship_is_remote(ship->home) &&
        access(hf_ship_path("%s/log", ship->home).text, F_OK) < 0)
        return 0;
    r = shipper->push(ship);
    if (r > 0)
        hf_ship_set_number(ret, "next_ms", 0);
    return r < 0 ? r : shipper->look(ship, ret);
}

int hf_job_look(struct hf_ship *ship, json_t *ret)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    hf_repo_use_cache(NULL);
    hf_take_over_note(ship, ret);
    int r = shipper ? look(ship, shipper, ret) : -ENOTSUP;
    /* With an external archive, the tidy job reports the faults of the backup directory. */
    if (r == 0 && hf_config_files_archive(ship, 0) < 0 && !ship->by_commands)
        r = -EIO;
    if (!json_object_get(ret, "next_ms"))
        hf_ship_set_number(ret, "next_ms", NEXT_MS);
    return r;
}
