/* check.c - whether this node could archive, before a failover depends on it. */
#include <fcntl.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/ship/archive.h"

#define REMOTE_CHECK_MS 900000U

struct test_file {
    const char *directory;
    struct hf_ship_path name;
    int result;
    bool whole;
    const char *step; /* that has failed after the write, or NULL */
    struct hf_ship_path cause;
};

static void note_failure(struct test_file *file, const char *step, int error)
{
    if (!error || !file->whole || file->step)
        return;
    file->step = step;
    file->cause = hf_ship_path("%s", hf_repo_strerror(error));
}

static int write_test_file(void *argument)
{
    struct test_file *file = argument;
    struct hf_ship_path path = hf_ship_path("%s/%s", file->directory, file->name.text);
    json_auto_t *written = json_pack("{s:I}", "time_ms", (json_int_t)hf_wall_ms());
    file->result = hf_repo_write(written, file->directory, file->name.text, true, NULL);
    if (file->result < 0)
        return 0;
    json_auto_t *found = file->whole ? hf_repo_fetch(NULL, path.text) : NULL;
    note_failure(file, "read back", !found ? errno : json_equal(found, written) ? 0 : EBADMSG);
    note_failure(file, "delete", -hf_repo_unlink(path.text));
    return 0;
}

/* A missing user is not an error, because the node may not be meant to run the instance. */
int hf_repo_check_write(const char *user, const char *directory, bool whole, struct hf_error *error)
{
    struct utsname host = {0};
    struct stat found;
    bool local = !hf_ship_is_remote(directory);
    (void)uname(&host);
    /* The names differ, because the daemon's check can run at the same time as a whole one. */
    struct test_file file = {
        .directory = directory,
        .name = hf_ship_path(".%s.%s", whole ? "validate" : "check", host.nodename),
        .whole = whole};
    /* The tidy job creates an instance's directory as root, and then changes its owner. */
    int r = user && local ? stat(directory, &found) : 1;
    bool roots = r == 0 && found.st_uid == 0;
    if ((r < 0 && errno == ENOENT) || (roots && !whole))
        return 0;
    (void)(user ? hf_repo_as(user, directory, write_test_file, &file) : write_test_file(&file));
    struct hf_ship_path who = hf_ship_path("user %s ", user ? user : "root");
    if (file.result < 0)
        hf_error_set(error, "%scannot write to %s: %s", local ? who.text : "", directory,
                     hf_repo_strerror(-file.result));
    if (file.step)
        hf_error_set(error, "%scannot %s the test file %s/%s: %s", local ? who.text : "", file.step,
                     directory, file.name.text, file.cause.text);
    return file.step || (roots && file.result < 0) ? 1 : file.result;
}

int hf_archive_check(struct hf_ship *ship)
{
    bool remote = hf_ship_is_remote(ship->home);
    const char *config = remote ? hf_access_rclone_config(&ship->error) : "";
    if (!config || (hf_access_encrypts() && !hf_access_recipient(&ship->error)) ||
        hf_ship_mounted(ship->folder, &ship->error) < 0)
        return -EIO;
    struct hf_ship_path stamp = hf_scratch_path(
        hf_ship_path("%s %s %s %s", ship->home, hf_ship_digest_of(config, strlen(config)).hex,
                     hf_access_proxy("http_proxy"), hf_access_proxy("https_proxy"))
            .text,
        "checked");
    struct stat checked;
    if (remote && stat(stamp.text, &checked) == 0 &&
        hf_wall_ms() - (uint64_t)checked.st_mtime * 1000 < REMOTE_CHECK_MS)
        return 0;
    int r = hf_owner_check(ship);
    if (r == 0)
        r = hf_repo_check_write(ship->user, ship->home, false, &ship->error) < 0 ? -EIO : 0;
    if (r < 0 && r != -EPERM) /* the primary reports that another cluster is the owner */
        return r;
    int fd = remote ? open(stamp.text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;
    hf_ship_close(&fd);
    return 0;
}
