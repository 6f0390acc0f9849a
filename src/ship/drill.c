/*
 * drill.c - the job drill: when it is due, the newest mark of the schedule is restored, and thrown
 * away. The result stands in the folder, so that whichever node leads knows when the next is due.
 * What a failed one left stays until the next, to be looked at.
 */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "ship/jobs.h"

#define RESULT "holdfast.drill"
#define AGAIN_MS UINT64_C(3600000)
#define WAIT_MS 10000u

static int remove_as_owner(void *path, int fd)
{
    struct stat found;
    (void)fd;
    return lstat(path, &found) < 0 || setgid(found.st_gid) < 0 || setuid(found.st_uid) < 0 ||
           hf_ship_remove(path) < 0;
}

/* Each instance's folder is emptied by its owner, who may have put links into it. */
static void clear(const char *into)
{
    json_auto_t *names = hf_ship_names(NULL, into);
    for (size_t n = 0; n < json_array_size(names); n++) {
        struct hf_ship_path path =
            hf_ship_path("%s/%s", into, json_string_value(json_array_get(names, n)));
        const struct hf_child_spec spec = {.run = remove_as_owner, .user = path.text};
        (void)hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
        (void)rmdir(path.text);
    }
    (void)rmdir(into);
}

/* The newest whose log has been archived; one made by hand may have few instances. */
static const char *choose(const struct hf_ship *ship, const json_t *marks)
{
    json_auto_t *known = json_object();
    for (size_t m = json_array_size(marks); m-- > 0;) {
        json_t *mark = json_array_get(marks, m), *cut;
        const char *name;
        bool fit =
            hf_json_is(mark, "by", "the schedule") && hf_json_int(mark, "trust") >= HF_TRUST_OLDER;
        json_object_foreach(json_object_get(mark, "instances"), name, cut)
        {
            fit &=
                hf_json_bool(cut, "shipped") || hf_store_restorable(ship->order, name, cut, known);
        }
        if (fit)
            return hf_json_text(mark, "name");
    }
    return NULL;
}

static void drill(struct hf_ship *ship, const char *mark, json_t *ret)
{
    struct hf_ship_path into =
        hf_ship_path("%s/holdfast-drill", hf_json_text(ship->order, "scratch"));
    json_auto_t *order = json_copy((json_t *)(uintptr_t)ship->order), *report = json_object();
    uint64_t began_ms = hf_monotonic_ms();
    struct hf_ship restore;
    hf_ship_set_text(order, "mark", mark);
    hf_ship_set_text(order, "into", into.text);
    (void)json_object_set(order, "is_test", json_true());
    hf_ship_init(&restore, order);
    clear(into.text);
    json_object_clear(ret);
    if (hf_job_restore(&restore, report) < 0)
        hf_ship_set_text(ret, "fault", restore.error.text);
    else
        clear(into.text);
    hf_ship_set_text(ret, "mark", mark);
    hf_ship_set_text(ret, "node", hf_json_text(order, "node"));
    hf_ship_set_number(ret, "time_ms", hf_wall_ms());
    hf_ship_set_number(ret, "took_ms", hf_monotonic_ms() - began_ms);
}

static uint64_t due_in(const struct hf_ship *ship, const json_t *last)
{
    uint64_t every_ms = hf_json_uint(ship->order, "drill_ms");
    uint64_t age_ms = hf_wall_ms() - hf_json_uint(last, "time_ms");
    if (json_object_get(last, "fault") && every_ms > AGAIN_MS)
        every_ms = AGAIN_MS;
    return age_ms < every_ms ? every_ms - age_ms : 0;
}

int hf_job_drill(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *unread = json_array(), *marks = NULL, *last = NULL;
    int r = hf_ship_mounted(ship->folder, &ship->error);
    if (r == 0 && (last = hf_repo_read(NULL, hf_ship_path("%s/" RESULT, ship->home).text)))
        (void)json_object_update(ret, last);
    else if (r == 0 && errno == EREMOTEIO)
        r = hf_store_fail(ship, ship->home);
    if (r == 0 && due_in(ship, ret) == 0 && !(marks = hf_store_marks(ship, ship->home, unread)))
        r = -EIO;
    const char *mark = choose(ship, marks);
    if (mark && (r = hf_owner_check_cluster(ship, ship->home)) == 0) {
        hf_job_say(ret);
        drill(ship, mark, ret);
        r = hf_repo_write(ret, ship->home, RESULT, true, &ship->error);
    }
    if (r < 0)
        hf_ship_set_text(ret, "node", hf_json_text(ship->order, "node"));
    uint64_t next_ms = due_in(ship, ret);
    hf_ship_set_number(ret, "next_ms",
                       !next_ms             ? WAIT_MS
                       : next_ms < AGAIN_MS ? next_ms
                                            : AGAIN_MS);
    return r;
}
