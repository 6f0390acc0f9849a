/* test_driver_fit.c - what a start would end at is found by a look, on a node that runs nothing. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/engines/server/reserve.h"
#include "driver/engines/server/server.h"
#include "driver/fit.h"
#include "unit/driver/disk/test_driver_loop.h"

#define PLACE "/run/msgbox" /* /run is this program's own */

static struct loop_disk disk;
static struct hf_driver_request request;

static int hear(void *lines, const struct hf_driver_reply *reply)
{
    assert_int_equal(reply->status, HF_DRV_OK);
    if (reply->more && reply->look.about == HF_LOOK_LACKS)
        hf_strbuf_add(lines, reply->text);
    return 0;
}

/* NULL: nothing is in the way. */
static void expect_told(const char *part)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    hf_engine_look(&request, hear, &lines);
    const char *told = lines.length ? lines.data : "";
    if (part ? !strstr(told, part) : told[0])
        fail_msg("\"%s\" is told, not \"%s\"", told, part ? part : "");
}

static int begin(void **unused)
{
    (void)unused;
    loop_attach(&disk, 4);
    request = (struct hf_driver_request){.deadline_ms = 20000,
                                         .instance = "hf-test-fit",
                                         .disk_count = 1,
                                         .disks = {{.mount = PLACE}},
                                         .engine = {.type = "postgresql", .user = "nobody"}};
    strcpy(request.disks[0].device, disk.device);
    return mount("none", "/run", "tmpfs", 0, "size=64k");
}

static int end(void **unused)
{
    (void)unused;
    (void)run_program((char *[]){"blockdev", "--setrw", disk.device, NULL});
    loop_detach(&disk);
    return umount2("/run", MNT_DETACH);
}

static void its_user(void **unused)
{
    struct hf_strbuf HF_STRBUF_CLEANUP told;
    (void)unused;
    hf_strbuf_init(&told);
    hf_fit_tell(&request, &told);
    strcpy(request.needs, told.data);
    expect_told(NULL);
    strcpy(strrchr(request.needs, ' '), " 26\n");
    expect_told("the data belongs to UID 26");
    strcpy(request.engine.user, "root"); /* what was told is of another one */
    expect_told(NULL);
    strcpy(request.engine.user, "hf-removed");
    expect_told("user hf-removed: no such user");
}

static void its_mount_point(void **unused)
{
    (void)unused;
    strcpy(request.engine.type, "ocf"); /* of which nothing else can be asked */
    assert_int_equal(mount(NULL, "/run", NULL, MS_REMOUNT | MS_RDONLY, ""), 0);
    expect_told("cannot create the directory: Read-only file system");
    assert_int_equal(mount(NULL, "/run", NULL, MS_REMOUNT, ""), 0);
    expect_told(NULL);
    assert_int_equal(rmdir(PLACE), 0); /* it was made while there is room */
    assert_int_equal(symlink("/run/real", PLACE), 0);
    expect_told("broken symbolic link");
    assert_int_equal(mknod("/run/real", S_IFREG | 0600, 0), 0);
    expect_told("not a directory");
    assert_int_equal(unlink("/run/real"), 0);
    assert_int_equal(mkdir("/run/real", 0755), 0);
    expect_told(NULL);
    assert_int_equal(mount("other", "/run/real", "tmpfs", 0, ""), 0);
    expect_told("other is mounted there (umount " PLACE ")");
}

static void its_disk(void **unused)
{
    (void)unused;
    request.reserve = true;
    expect_told("reservations are not supported");
    request.reserve = false;
    assert_int_equal(run_program((char *[]){"blockdev", "--setro", disk.device, NULL}), 0);
    expect_told("read-only");
}

static void space_for_its_socket(void **unused)
{
    (void)unused;
    assert_int_equal(mkdir(HF_SERVER_RUN, 0755), 0);
    expect_told(NULL);
    assert_int_equal(run_program((char *[]){"fallocate", "-l", "64k", "/run/big", NULL}), 0);
    expect_told("No space left");
}

static void expect_writes(const char *limits, const char *fill)
{
    struct hf_process_user user;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    char found[16];
    hf_strbuf_init(&text);
    assert_int_equal(hf_process_find_user("nobody", &user), 0);
    assert_int_equal(mount("none", "/run", "tmpfs", 0, limits), 0);
    assert_int_equal(mkdir(HF_SERVER_RUN, 0755), 0);
    hf_reserve_fill();
    assert_int_not_equal(run_program((char *[]){"sh", "-c", (char *)fill, NULL}), 0);
    expect_told("No space left");
    hf_strbuf_add(&text, "rule");
    for (unsigned n = 0; n < 100; n++) /* more than the reserve has files */
        assert_int_equal(hf_server_write_own("db", &user, "file", &text), 0);
    assert_int_equal(hf_server_read_file("nobody", HF_SERVER_RUN, "db/file", found, sizeof(found)),
                     0);
    assert_string_equal(found, "rule");
    assert_int_equal(umount("/run"), 0);
}

static void runtime_files_are_written_when_it_is_full(void **unused)
{
    (void)unused;
    expect_writes("size=1M", "cp /dev/zero /run/big");
    expect_writes("nr_inodes=50", "seq -f /run/%g 20 | xargs touch");
}

static void a_place_for_its_log(void **unused)
{
    (void)unused;
    assert_int_equal(mount("none", "/var/log", "tmpfs", 0, "size=64k,nr_inodes=2"), 0);
    expect_told(NULL);
    assert_int_equal(mkdir(HF_SERVER_LOGS, 0755), 0);
    expect_told("no free inode");
    assert_int_equal(mount(NULL, "/var/log", NULL, MS_REMOUNT | MS_RDONLY, "nr_inodes=9"), 0);
    expect_told("Read-only file system");
    assert_int_equal(umount("/var/log"), 0);
}

static void the_folders_above(void **unused)
{
    (void)unused;
    assert_int_equal(mkdir("/run/db", 0750), 0);
    assert_int_equal(mkdir("/run/db/erp", 0700), 0); /* the disk covers it */
    assert_int_equal(symlink("/run/db/erp", PLACE), 0);
    expect_told("directory /run/db: permission denied for user nobody");
    assert_int_equal(chmod("/run/db", 0751), 0);
    expect_told(NULL);
}

static void its_port(void **unused)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof(at);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    (void)unused;
    assert_int_equal(bind(fd, (struct sockaddr *)&at, length), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &length), 0);
    request.engine.port = ntohs(at.sin_port);
    strcpy(request.address, "127.0.0.1");
    expect_told("is already in use on this node by test_driver_fit");
    strcpy(request.address, "127.0.0.2");
    expect_told(NULL);
    close(fd);
}

static void expect_writers(const char *part)
{
    struct hf_driver_reply reply = {0};
    hf_disk_writers(&request, &reply);
    if (part ? !strstr(reply.text, part) : reply.text[0])
        fail_msg("\"%s\" is told, not \"%s\"", reply.text, part ? part : "");
}

static void who_works_on_its_disk(void **unused)
{
    (void)unused;
    assert_int_equal(run_program((char *[]){"mkfs.ext4", "-q", disk.device, NULL}), 0);
    int fd = open(disk.device, O_RDWR);
    expect_writers("written by test_driver_fit");
    assert_true(hf_disk_is_written(&request));
    close(fd);
    assert_int_equal(mkdir("/run/mnt", 0755) | mkdir(PLACE, 0755), 0);
    assert_int_equal(mount(disk.device, "/run/mnt", "ext4", MS_RDONLY, ""), 0);
    expect_writers(NULL);
    assert_false(hf_disk_is_written(&request));
    assert_int_equal(mount(NULL, "/run/mnt", NULL, MS_REMOUNT, ""), 0);
    expect_writers("(umount /run/mnt)");
    assert_int_equal(mount("/run/mnt", PLACE, NULL, MS_MOVE, ""), 0);
    expect_writers("(umount " PLACE ")");
    assert_true(hf_disk_is_written(&request)); /* between two commands of a repair */
    fd = open(PLACE "/postmaster.pid", O_CREAT | O_WRONLY, 0600);
    expect_writers("held by test_driver_fit");
    close(fd);
    assert_int_equal(umount(PLACE), 0);
}

int main(void)
{
    if (access("/dev/loop-control", W_OK) < 0 || unshare(CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return 77;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(its_user, begin, end),
        cmocka_unit_test_setup_teardown(its_mount_point, begin, end),
        cmocka_unit_test_setup_teardown(its_disk, begin, end),
        cmocka_unit_test_setup_teardown(space_for_its_socket, begin, end),
        cmocka_unit_test_setup_teardown(runtime_files_are_written_when_it_is_full, begin, end),
        cmocka_unit_test_setup_teardown(a_place_for_its_log, begin, end),
        cmocka_unit_test_setup_teardown(the_folders_above, begin, end),
        cmocka_unit_test_setup_teardown(its_port, begin, end),
        cmocka_unit_test_setup_teardown(who_works_on_its_disk, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
