/*
 * Arrays that are not as the lab's: a disk is taken from a double that answers SCSI commands.
 * And the paths of a disk, as multipath tells them.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <scsi/sg.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "driver/disk/paths.h"
#include "driver/driver.h"

#define OLD 0x0007000200000001u

static struct {
    bool no_aptpl, no_abort;
    unsigned not_ready, attentions; /* so many commands are answered so */
    uint64_t ours, theirs, holder;
} array;

static struct hf_driver_request request;

static void refuse(struct sg_io_hdr *io, uint8_t key, uint8_t code)
{
    io->status = 2;
    io->sbp[0] = 0x70;
    io->sbp[2] = key;
    io->sbp[12] = code;
}

static void reserve_in(struct sg_io_hdr *io)
{
    uint8_t *data = io->dxferp;
    if (io->cmdp[1] == 1) {
        hf_big_put(data + 4, 4, array.holder ? 16 : 0);
        hf_big_put(data + 8, 8, array.holder);
        data[21] = 5;
        return;
    }
    hf_big_put(data + 4, 4, 8u * (!!array.ours + !!array.theirs));
    hf_big_put(data + 8, 8, array.theirs ? array.theirs : array.ours);
    hf_big_put(data + 16, 8, array.ours);
}

static void reserve_out(struct sg_io_hdr *io)
{
    const uint8_t *data = io->dxferp;
    uint8_t action = io->cmdp[1];
    bool registers = action == 0 || action == 6;
    if (registers && array.no_aptpl && data[20] & 1)
        refuse(io, 5, 0x26);
    else if (action == 5 && array.no_abort)
        refuse(io, 5, 0x24);
    else if (registers)
        array.ours = hf_big_get(data + 8, 8);
    else if (action == 4 || action == 5)
        array.holder = array.ours, array.theirs = 0;
}

/* In the place of the C library's. */
int ioctl(int fd, unsigned long what, ...)
{
    va_list args;
    va_start(args, what);
    struct sg_io_hdr *io = va_arg(args, void *);
    va_end(args);
    if (what != SG_IO)
        return (int)syscall(SYS_ioctl, fd, what, io);
    if (array.attentions && array.attentions--)
        refuse(io, 6, 0x2a);
    else if (array.not_ready && array.not_ready--)
        refuse(io, 2, 0x04);
    else if (io->cmdp[0] == 0x5e)
        reserve_in(io);
    else
        reserve_out(io);
    return 0;
}

static int as_new(void **unused)
{
    (void)unused;
    memset(&array, 0, sizeof(array));
    array.holder = array.theirs = OLD;
    return 0;
}

static struct hf_driver_reply acquire(bool no_abort)
{
    struct hf_driver_reply reply = {0};
    request.no_abort = no_abort;
    hf_reservation_acquire(&request, &reply);
    return reply;
}

static void assumption_06_an_array_that_is_not_ready_is_asked_again(void **unused)
{
    (void)unused;
    array.not_ready = 5;
    array.attentions = 20;
    assert_int_equal(acquire(false).status, HF_DRV_OK);
    assert_int_equal(array.holder, hf_key_make(7, 1, 2));
}

static void assumption_11_a_disk_without_aptpl_is_told_as_that(void **unused)
{
    (void)unused;
    array.no_aptpl = true;
    struct hf_driver_reply reply = acquire(false);
    assert_int_equal(reply.status, HF_DRV_UNSUPPORTED);
    assert_non_null(strstr(reply.text, "enable APTPL"));
    assert_null(strstr(reply.text, "may remain"));
    assert_int_equal(array.holder, OLD);
}

static void assumption_12_preempt_alone_only_where_that_is_stated(void **unused)
{
    (void)unused;
    array.no_abort = true;
    struct hf_driver_reply reply = acquire(false);
    assert_int_equal(reply.status, HF_DRV_UNSUPPORTED);
    assert_non_null(strstr(reply.text, "`fencing: [preempt, "));
    assert_true(array.holder == OLD && !array.ours);
    assert_int_equal(acquire(true).status, HF_DRV_OK);
    assert_int_equal(array.holder, hf_key_make(7, 1, 2));
}

static void paths_in_a_status_line(void **unused)
{
    struct hf_paths paths;
    char many[1024] = "2 0 0 0 1 1 A 0 33 0";
    (void)unused;
    assert_int_equal(
        hf_paths_parse("2 0 1 0 2 1 A 0 1 2 8:16 A 0 0 1 E 0 2 2 65:160 F 3 0 1 259:1 A 0 0 1 ",
                       &paths),
        0);
    assert_int_equal(paths.count, 3);
    assert_true(paths.list[1].number == makedev(65, 160) &&
                paths.list[2].number == makedev(259, 1));
    assert_true(!paths.list[0].failed && paths.list[1].failed && !paths.list[2].failed);
    assert_int_equal(hf_paths_parse("2 0 0 0 0 0 ", &paths), 0);
    assert_int_equal(paths.count, 0);
    for (unsigned p = 0; p <= HF_PATHS_MAX; p++)
        (void)snprintf(many + strlen(many), 16, " 8:%u A 0", p);
    assert_int_equal(hf_paths_parse(many, &paths), -E2BIG);
}

/* It goes with this process. */
static bool make_disk(char *ret, size_t size)
{
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC), file = memfd_create("disk", 0);
    struct loop_config config = {.fd = (uint32_t)file, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    for (int tries = 0; control >= 0 && ftruncate(file, 1 << 20) == 0 && tries < 10; tries++) {
        (void)snprintf(ret, size, "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE, NULL));
        if (ioctl(open(ret, O_RDWR | O_CLOEXEC), LOOP_CONFIGURE, &config) == 0)
            return true;
    }
    return false;
}

int main(void)
{
    request = (struct hf_driver_request){
        .cluster_tag = 7, .node = 1, .generation = 2, .reserve = true, .disk_count = 1};
    if (!make_disk(request.disks[0].device, sizeof(request.disks[0].device)))
        return 77;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(assumption_06_an_array_that_is_not_ready_is_asked_again, as_new),
        cmocka_unit_test_setup(assumption_11_a_disk_without_aptpl_is_told_as_that, as_new),
        cmocka_unit_test_setup(assumption_12_preempt_alone_only_where_that_is_stated, as_new),
        cmocka_unit_test(paths_in_a_status_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
