/* layout.h - the directories of a database, for an in-place restore or an upgrade. */
#ifndef HF_DRIVER_SHIP_LAYOUT_H
#define HF_DRIVER_SHIP_LAYOUT_H

#include "base/match.h"
#include "driver/ship/ship.h"

struct hf_data_layout {
    /* Describes the directories other than ship->data, by role. May run as root.
     *   path       the directory
     *   trusted    that path or its parent, if the database cannot influence it; root may create it
     *   files      a pattern for the entries that belong to the current data
     *   link       the symbolic link to it, relative to the data directory, if any
     *   bytes      the size of the new files; an upgrade defaults to that of the current files
     *   converted  a pattern for the entries that an upgrade creates there, if any
     *   logged     whether replaying the log could write there */
    int (*locations)(struct hf_ship *ship, const json_t *request, json_t *ret);
    /* Moves the files of each location from into/data to into/ROLE, as the engine's user. */
    int (*distribute)(struct hf_ship *ship);
    const char *not_backed_up; /* a name prefix that base backups skip in a subdirectory */
};

/* Whether the path is on one of the "mounts" of a request, which are the member's shared disks. */
static inline bool hf_ship_on_disks(const json_t *request, const char *path)
{
    const json_t *mounts = json_object_get(request, "mounts");
    for (size_t n = 0; !strstr(path, "/..") && n < json_array_size(mounts); n++) {
        const char *mount = json_string_value(json_array_get(mounts, n));
        if (mount && hf_path_within(path, mount))
            return true;
    }
    return false;
}

/* The engine.settings of the member that a replacement works on. */
static inline const char *hf_ship_settings(const struct hf_ship *ship)
{
    const json_t *all = json_object_get(json_object_get(ship->order, "cluster"), "settings");
    const char *member = hf_json_text(ship->order, "serves");
    return hf_json_text(all, strchr(member, '@') ? ship->name : member);
}

#endif
