/* A server starts on a full disk, with the room of the ballast. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "driver/disk/ballast.h"
#include "driver/driver.h"
#include "test_driver_loop.h"
#include "unit/driver/engines/postgresql/test_driver_postgresql_server.h"

static char disk[96];

static const char *on_disk(const char *name)
{
    static char path[160];
    (void)snprintf(path, sizeof(path), "%s/%s", disk, name);
    return path;
}

/* Takes all room, to the last page. */
static void fill(void)
{
    static const char page[4096];
    int fd = open(on_disk("full"), O_WRONLY | O_CREAT | O_EXCL, 0600);
    assert_true(fd >= 0);
    off_t size = 0;
    for (off_t step = 1 << 24; step >= (off_t)sizeof(page); step /= 16) {
        while (fallocate(fd, 0, size, step) == 0)
            size += step;
    }
    assert_int_equal(errno, ENOSPC);
    assert_true(pwrite(fd, page, sizeof(page), size) < 0);
    assert_int_equal(close(fd), 0);
}

/* The next segment of a database's log does not fit, or there is no inode. */
static void test_room_for_a_start(void **state)
{
    static const off_t mib = 1 << 20;
    const uid_t nobody = 65534;
    (void)state;
    (void)snprintf(disk, sizeof(disk), "%s/disk", servers_folder());
    assert_true(mkdir(disk, 0755) == 0 || errno == EEXIST);
    assert_int_equal(mount("tmpfs", disk, "tmpfs", 0, "size=300m,nr_inodes=16"), 0);
    hf_ballast_trim(disk, nobody);
    assert_int_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    int fd = open(on_disk("full"), O_WRONLY | O_CREAT | O_EXCL, 0600);
    assert_true(fd >= 0);
    assert_int_equal(fallocate(fd, 0, 0, 258 * mib), 0); /* 10 MiB are left */
    assert_true(hf_ballast_admits(disk));
    hf_ballast_trim(disk, nobody);
    assert_int_not_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    assert_int_equal(fallocate(fd, 0, 0, 282 * mib), 0);
    hf_ballast_trim(disk, nobody); /* none of the 18 MiB is taken from it */
    assert_int_not_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    assert_true(hf_ballast_admits(disk));
    assert_int_equal(fallocate(fd, 0, 0, 290 * mib), 0);
    assert_false(hf_ballast_admits(disk));

    assert_int_equal(ftruncate(fd, 0), 0);
    assert_int_equal(close(fd), 0);
    hf_ballast_trim(disk, nobody);
    assert_int_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    assert_true(hf_ballast_admits(disk));
    char name[2] = "a";
    while (mkdir(on_disk(name), 0700) == 0)
        name[0]++;
    assert_int_equal(errno, ENOSPC);
    assert_false(hf_ballast_admits(disk));
    struct hf_driver_request request = {.deadline_ms = 20000, .engine = {.type = "postgresql"}};
    struct hf_driver_reply reply = {0};
    strcpy(request.engine.data, servers_folder());
    request.disk_count = 2;
    strcpy(request.disks[0].mount, servers_folder());
    strcpy(request.disks[1].mount, disk);
    hf_engine_recheck(&request, &reply); /* by which a move is refused */
    assert_non_null(strstr(reply.text, "has no inodes left"));
    hf_ballast_trim(disk, nobody);
    assert_int_equal(mkdir(on_disk(name), 0700), 0);
}

static struct hf_driver_request request_on(const char *options)
{
    struct hf_driver_request request = server_request('a');
    (void)snprintf(disk, sizeof(disk), "%s/disk", servers_folder());
    assert_true(mkdir(disk, 0755) == 0 || errno == EEXIST);
    assert_int_equal(mount("tmpfs", disk, "tmpfs", 0, options), 0);
    const char *const copy[] = {"cp", "-a", request.engine.data, on_disk("data"), NULL};
    run(copy);
    (void)snprintf(request.engine.data, sizeof(request.engine.data), "%.100s/data", disk);
    (void)snprintf(request.disks[0].mount, sizeof(request.disks[0].mount), "%s", disk);
    request.disk_count = 1;
    return request;
}

static void test_full_disk(void **state)
{
    (void)state;
    const struct hf_driver_request request = request_on("size=420m,mode=755");
    server_must_start(&request);
    struct stat ballast;
    assert_int_equal(stat(on_disk(HF_BALLAST_FILE), &ballast), 0);
    assert_int_equal(ballast.st_size, HF_BALLAST_BYTES);
    server_must_stop(&request);

    fill();
    server_must_start(&request);
    assert_int_not_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    server_must_stop(&request);

    assert_int_equal(unlink(on_disk("full")), 0);
    fill(); /* what the ballast left as well */
    struct server_start start = server_start(&request);
    assert_false(hf_ballast_admits(disk));
    assert_int_equal(start.last.status, HF_DRV_ENGINE_EXIT);
    assert_non_null(strstr(start.last.text, "No space left on device"));

    assert_int_equal(unlink(on_disk("full")), 0);
    server_must_start(&request);
    assert_int_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    server_must_stop(&request);
}

/* Where there is little room the ballast is small, and a server starts with it all the same. */
static void test_small_disk(void **state)
{
    (void)state;
    const struct hf_driver_request request = request_on("size=200m,mode=755");
    struct stat small, large;
    server_must_start(&request);
    assert_int_equal(stat(on_disk(HF_BALLAST_FILE), &small), 0);
    assert_in_range(small.st_size, 1 << 20, HF_BALLAST_BYTES - 1);
    server_must_stop(&request);

    fill();
    assert_true(hf_ballast_admits(disk));
    server_must_start(&request);
    assert_int_not_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);
    server_must_stop(&request);
    assert_int_equal(unlink(on_disk("full")), 0);

    server_must_start(&request);
    server_must_stop(&request);
    assert_int_equal(mount(NULL, disk, NULL, MS_REMOUNT, "size=600m"), 0);
    server_must_start(&request);
    assert_int_equal(stat(on_disk(HF_BALLAST_FILE), &large), 0);
    assert_int_equal(large.st_size, HF_BALLAST_BYTES);
    server_must_stop(&request);
}

static bool can_write(uid_t user)
{
    pid_t pid = fork();
    if (pid == 0) {
        static const char page[4096];
        int fd = setuid(user) == 0 ? open(on_disk("open/own"), O_WRONLY | O_CREAT, 0600) : -1;
        _exit(fd >= 0 && write(fd, page, sizeof(page)) == sizeof(page) ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status == 0;
}

/* A dump that root wrote to the wrong place. What ext4 keeps for root swallows the ballast. */
static void test_filled_by_root(void **state)
{
    const uid_t nobody = 65534;
    struct loop_disk *device = *state;
    (void)snprintf(disk, sizeof(disk), "%s/disk", servers_folder());
    assert_true(mkdir(disk, 0755) == 0 || errno == EEXIST);
    loop_attach(device, 1024);
    char *const make[] = {"mkfs.ext4", "-q", "-m", "5", device->device, NULL};
    assert_int_equal(run_program(make), 0);
    assert_int_equal(mount(device->device, disk, "ext4", MS_NOATIME, NULL), 0);
    assert_int_equal(mkdir(on_disk("open"), 0777), 0);
    assert_int_equal(chmod(on_disk("open"), 0777), 0);
    hf_ballast_trim(disk, nobody);
    assert_int_equal(access(on_disk(HF_BALLAST_FILE), F_OK), 0);

    fill();
    assert_false(can_write(nobody));
    hf_ballast_trim(disk, nobody);
    assert_true(can_write(nobody));
    struct statvfs now;
    assert_int_equal(statvfs(disk, &now), 0);
    assert_true(now.f_flag & ST_NOATIME); /* how it is mounted stays */
}

static int end_device(void **state)
{
    (void)umount2(disk, MNT_DETACH);
    loop_detach(*state);
    return 0;
}

static int end_disk(void **state)
{
    (void)state;
    return umount2(disk, MNT_DETACH);
}

static int end_server(void **state)
{
    (void)state;
    const struct hf_driver_request request = server_request('a');
    (void)server_stop(&request, HF_STOP_KILL);
    return umount2(disk, MNT_DETACH);
}

static int tests(void)
{
    static struct loop_disk device;
    const struct CMUnitTest all[] = {
        cmocka_unit_test_prestate_setup_teardown(test_filled_by_root, NULL, end_device, &device),
        cmocka_unit_test_teardown(test_room_for_a_start, end_disk),
        cmocka_unit_test_teardown(test_full_disk, end_server),
        cmocka_unit_test_teardown(test_small_disk, end_server),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0) {
        (void)fprintf(stderr, "servers with users and cgroups need root: skipped\n");
        return 77;
    }
    return servers_supervise(tests);
}
