/* When is an owner dead? The rules; the block; and both streams over a real disk and the loopback.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "driver/driver.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/heartbeat.h"
#include "driver/heartbeat/rules.h"
#include "unit/driver/disk/test_driver_loop.h"

#define INTERVAL 100u

/* A world in steps of 10 ms: what the owner does until when, and when it was found dead. */
struct world {
    uint64_t writes_until_ms, answers_until_ms; /* and from back_ms on again */
    uint64_t back_ms;
    uint64_t away_from_ms, away_to_ms; /* the watcher is not scheduled */
};

static uint64_t found_dead_with(const struct world *world, uint64_t until_ms, uint16_t pause_ms)
{
    struct hf_heartbeat_judge judge;
    hf_heartbeat_begin(&judge, INTERVAL);
    hf_heartbeat_told(&judge, pause_ms);
    for (uint64_t now = 10000; now < 10000 + until_ms; now += 10) {
        uint64_t at = now - 10000;
        bool back = world->back_ms && at >= world->back_ms;
        uint64_t wrote = at < world->writes_until_ms || back ? at : world->writes_until_ms;
        if (at >= world->away_from_ms && at < world->away_to_ms)
            continue;
        hf_heartbeat_look(&judge, now, true, 1 + wrote / INTERVAL);
        if (hf_heartbeat_to_ask(&judge, now)) {
            hf_heartbeat_asked(&judge, now);
            if (at < world->answers_until_ms || back)
                hf_heartbeat_answered(&judge, now);
        }
        if (hf_heartbeat_dead(&judge, now))
            return at;
    }
    return 0;
}

static uint64_t found_dead(const struct world *world, uint64_t until_ms)
{
    return found_dead_with(world, until_ms, 0);
}

#define LONG 60000u

static void test_dead_is_who_is_silent_in_every_way(void **state)
{
    (void)state;
    struct world cut = {.writes_until_ms = 2050, .answers_until_ms = 2050};
    uint64_t at = found_dead(&cut, LONG);
    assert_in_range(at, 2000 + 3 * INTERVAL, 2050 + 4 * INTERVAL);
    assert_int_equal(found_dead(&(struct world){LONG, LONG, 0, 0, 0}, LONG), 0);
}

/* Looks twice an interval; the owner's writes slip by a look now and then, and back. */
static void test_a_punctual_heartbeat_is_read_less_and_seen_as_soon(void **state)
{
    struct hf_heartbeat_judge judge;
    const struct hf_heartbeat_lead none = {0};
    unsigned reads = 0, behind = 0, looks = 0;
    (void)state;
    hf_heartbeat_begin(&judge, INTERVAL);
    for (uint64_t now = 10000; now < 30000; now += INTERVAL / 2, looks++) {
        uint64_t counter = (now - (now / 5000 % 2 ? 0 : INTERVAL / 2)) / INTERVAL;
        bool read = hf_heartbeat_follow(&judge, now, &none);
        hf_heartbeat_look(&judge, now, true, read ? counter : judge.counter);
        reads += read;
        behind += judge.counter != counter;
    }
    assert_in_range(reads, looks / 2, looks * 5 / 8);
    assert_in_range(behind, 0, 2 * 8);
}

static void test_one_sign_is_not_enough(void **state)
{
    (void)state;
    struct world disk_stalls = {.writes_until_ms = 2000, .answers_until_ms = LONG};
    struct world cut_off = {.writes_until_ms = LONG, .answers_until_ms = 2000};
    assert_int_equal(found_dead(&disk_stalls, LONG), 0);
    assert_int_equal(found_dead(&cut_off, LONG), 0);
}

static void test_an_owner_that_is_back_in_time_lives(void **state)
{
    (void)state;
    struct world pause = {2000, 2000, 2000 + 2 * INTERVAL, 0, 0};
    assert_int_equal(found_dead(&pause, LONG), 0);
}

static void test_what_is_stated_goes_before_the_machine(void **state)
{
    (void)state;
    assert_int_equal(hf_heartbeat_pause_ms(false, 0, false), 0);
    assert_int_equal(hf_heartbeat_pause_ms(false, 0, true), 500);
    assert_int_equal(hf_heartbeat_pause_ms(true, 0, true), 0);
    assert_int_equal(hf_heartbeat_pause_ms(true, 2000, false), 2000);
}

/* At each moment between two heartbeats. */
static void test_a_pause_that_was_told_of_is_no_death(void **state)
{
    (void)state;
    for (uint64_t at = 2000; at < 2000 + INTERVAL; at += 10) {
        struct world pause = {at, at, at + 500, 0, 0}, death = {at, at, 0, 0, 0};
        assert_int_not_equal(found_dead(&pause, LONG), 0);
        assert_int_equal(found_dead_with(&pause, LONG, 500), 0);
        assert_int_equal(found_dead_with(&death, LONG, 500), found_dead(&death, LONG) + 500);
    }
}

static void test_only_a_gap_beyond_the_pause_makes_more_patient(void **state)
{
    (void)state;
    assert_int_equal(hf_heartbeat_patience_ms(INTERVAL, 500, 500 + INTERVAL), 800);
    assert_int_equal(hf_heartbeat_patience_ms(INTERVAL, 500, 700), 900);
    for (uint32_t gap = 0; gap < 2000; gap++) {
        assert_int_equal(hf_heartbeat_patience_ms(INTERVAL, 0, gap), gap > 150 ? 2 * gap : 300);
        assert_true(hf_heartbeat_patience_ms(INTERVAL, 500, gap + 1) >=
                    hf_heartbeat_patience_ms(INTERVAL, 500, gap));
    }
}

/* Who was irregular while it lived has more time. */
static void test_an_irregular_owner_has_more_time(void **state)
{
    (void)state;
    struct hf_heartbeat_judge judge;
    hf_heartbeat_begin(&judge, INTERVAL);
    uint64_t died = 10000, found = 0;
    for (uint64_t now = 1000; now < died + 5000 && !found; now += 10) {
        uint64_t wrote = now < died ? now - now % 250 : died; /* each 250 ms instead of 100 */
        hf_heartbeat_look(&judge, now, true, wrote);
        if (hf_heartbeat_to_ask(&judge, now))
            hf_heartbeat_asked(&judge, now);
        if (now < died)
            hf_heartbeat_answered(&judge, now);
        found = hf_heartbeat_dead(&judge, now) ? now : 0;
    }
    assert_in_range(found, died + 500, died + 800);
}

/* Its answers may be filtered: then their absence says nothing. */
static void test_silence_of_who_never_answered_says_nothing(void **state)
{
    (void)state;
    struct world filtered = {.writes_until_ms = 2000, .answers_until_ms = 0};
    struct world cut_off_before = {.writes_until_ms = 20000, .answers_until_ms = 10000};
    assert_int_equal(found_dead(&filtered, LONG), 0);
    assert_int_equal(found_dead(&cut_off_before, LONG), 0);
}

/* Who was away itself has missed beats and answers, and begins anew. */
static void test_a_watcher_that_was_away_begins_anew(void **state)
{
    (void)state;
    struct world away = {LONG, LONG, 0, 2000, 9000};
    assert_int_equal(found_dead(&away, LONG), 0);
    struct world both = {2050, 2050, 0, 2200, 5000};
    assert_in_range(found_dead(&both, LONG), 5000 + 3 * INTERVAL, 5000 + 4 * INTERVAL);
}

/* A disk on which our own writes do not arrive either says nothing of the owner. */
static uint64_t found_beside(uint64_t ours_until_ms, uint64_t ours_again_ms)
{
    struct hf_heartbeat_judge judge;
    hf_heartbeat_begin(&judge, INTERVAL);
    for (uint64_t now = 1000; now < 9000; now += 10) {
        uint64_t wrote = now < 3000 ? now : 3000;
        uint64_t ours = now < ours_until_ms || now >= ours_again_ms ? now : ours_until_ms;
        hf_heartbeat_look(&judge, now, true, wrote / INTERVAL);
        if (hf_heartbeat_is_late(&judge, now))
            hf_heartbeat_look_beside(&judge, now, ours / INTERVAL);
        if (hf_heartbeat_to_ask(&judge, now))
            hf_heartbeat_asked(&judge, now);
        if (now < 3000)
            hf_heartbeat_answered(&judge, now);
        if (hf_heartbeat_dead(&judge, now))
            return now;
    }
    return 0;
}

static void test_a_disk_that_takes_no_writes_is_no_death(void **state)
{
    (void)state;
    assert_in_range(found_beside(LONG, LONG), 3000 + 3 * INTERVAL, 3000 + 4 * INTERVAL);
    assert_int_equal(found_beside(3000, LONG), 0);
    assert_in_range(found_beside(3000, 5000), 5000, 5000 + 2 * INTERVAL);
}

/* Who answers the watcher while the owner is silent; what was before does not count. */
static void test_others_are_counted_since_the_owner_fell_silent(void **state)
{
    (void)state;
    struct hf_heartbeat_judge judge;
    hf_heartbeat_begin(&judge, INTERVAL);
    hf_heartbeat_look(&judge, 1000, true, 1);
    hf_heartbeat_heard(&judge, 3);
    assert_int_equal(judge.others, 1u << 3);
    hf_heartbeat_look(&judge, 1050, true, 2);
    assert_int_equal(judge.others, 0);
    hf_heartbeat_heard(&judge, 0);
    hf_heartbeat_heard(&judge, 0);
    hf_heartbeat_look(&judge, 1100, true, 2);
    assert_int_equal(judge.others, 1);
}

static void test_a_disk_that_cannot_be_read_is_no_verdict(void **state)
{
    (void)state;
    struct hf_heartbeat_judge judge;
    hf_heartbeat_begin(&judge, INTERVAL);
    for (uint64_t now = 1000; now < 20000; now += 10) {
        hf_heartbeat_look(&judge, now, now < 3000, now / INTERVAL);
        hf_heartbeat_asked(&judge, now);
        if (now < 3000)
            hf_heartbeat_answered(&judge, now);
        assert_int_equal(hf_heartbeat_dead(&judge, now), 0);
    }
}

/* The array was away for both, and is back for the watcher first. */
static void assumption_06_the_owner_has_time_to_find_the_array_again(void **state)
{
    struct hf_heartbeat_judge judge;
    (void)state;
    hf_heartbeat_begin(&judge, INTERVAL);
    for (uint64_t now = 1000; now < 3000; now += 10)
        hf_heartbeat_look(&judge, now, true, now / INTERVAL);
    hf_heartbeat_waited(&judge, 13000, 10000);
    for (uint64_t now = 13000; now < 21000; now += 10) {
        hf_heartbeat_look(&judge, now, true, 2990 / INTERVAL);
        assert_int_equal(hf_heartbeat_still(&judge, now) > 0, now >= 19000);
    }
}

/* It may live: the disk was read all the time, and nothing was written. */
static void test_still_is_who_writes_nothing_to_a_disk_that_answers(void **state)
{
    (void)state;
    for (unsigned reads = 0; reads < 2; reads++) {
        struct hf_heartbeat_judge judge;
        uint32_t still = 0;
        hf_heartbeat_begin(&judge, INTERVAL);
        for (uint64_t now = 1000; now < 5000; now += 10) {
            uint64_t wrote = now < 3000 ? now : 3000;
            hf_heartbeat_look(&judge, now, now < 3000 || reads, wrote / INTERVAL);
            hf_heartbeat_answered(&judge, now);
            still = hf_heartbeat_still(&judge, now);
            assert_int_equal(hf_heartbeat_dead(&judge, now), 0);
            if (now < 3000 + 2 * INTERVAL)
                assert_int_equal(still, 0);
        }
        assert_in_range(still, reads ? 1900 : 0, reads ? 2100 : 0);
    }
}

static void test_a_block_tells_whose_it_is(void **state)
{
    (void)state;
    static uint8_t block[HF_HEARTBEAT_BLOCK];
    const struct hf_heartbeat mine = {0x9bcb, 3, 70000, 1ull << 40, 500, 0};
    struct hf_heartbeat read;
    hf_heartbeat_put(&mine, block);
    assert_true(hf_heartbeat_get(block, &read));
    assert_true(read.cluster_tag == mine.cluster_tag && read.node == mine.node &&
                read.generation == mine.generation && read.counter == mine.counter &&
                read.pause_ms == mine.pause_ms);
    /* Still version 1: its first readers skip the last two of these. */
    assert_memory_equal(block, "HFHB\x01\x00\xcb\x9b\x03\x00\xf4\x01", 12);
    for (unsigned bit = 0; bit < 32 * 8; bit++) {
        block[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(hf_heartbeat_get(block, &read));
        block[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    memset(block, 0, sizeof(block));
    assert_false(hf_heartbeat_get(block, &read));
}

/* Who knows no rest reads the same 32 bytes. */
static void test_a_rest_is_told_behind_the_first_format(void **state)
{
    (void)state;
    static uint8_t block[HF_HEARTBEAT_BLOCK], first[HF_HEARTBEAT_BLOCK];
    struct hf_heartbeat mine = {.node = 3, .counter = 9}, read;
    hf_heartbeat_put(&mine, first);
    assert_true(hf_heartbeat_get(first, &read) && read.rest_ms == 0);
    mine.rest_ms = 500;
    hf_heartbeat_put(&mine, block);
    assert_memory_equal(block, first, 32);
    assert_true(hf_heartbeat_get(block, &read) && read.rest_ms == 500);
    for (unsigned bit = 32 * 8; bit < 42 * 8; bit++) {
        block[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(hf_heartbeat_get(block, &read));
        block[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

/* The rest is real: a file system on a loop device, and this computer as the owner. */
static struct loop_disk disk;
static struct hf_driver_request request;
static struct hf_driver_reply *heard; /* by the other process; shared memory */

static int set_up(void **state)
{
    (void)state;
    memset(&request, 0, sizeof(request));
    heard = mmap(NULL, sizeof(*heard), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_ptr_not_equal(heard, MAP_FAILED);
    char *mount_point = request.disks[0].mount;
    (void)snprintf(mount_point, HF_DRIVER_PATH_MAX, "/tmp/hf-test-heartbeat-XXXXXX");
    assert_non_null(mkdtemp(mount_point));
    loop_attach(&disk, 32);
    char *const make[] = {(char[]){"mkfs.ext4"}, (char[]){"-q"}, (char[]){"-F"}, disk.device, NULL};
    assert_int_equal(run_program(make), 0);
    assert_int_equal(mount(disk.device, mount_point, "ext4", 0, NULL), 0);
    request.disk_count = 1;
    request.cluster_tag = 7;
    request.node = 1;
    request.generation = 5;
    request.interval_ms = INTERVAL;
    (void)snprintf(request.disks[0].device, HF_DRIVER_PATH_MAX, "%s", disk.device);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    (void)umount2(request.disks[0].mount, MNT_DETACH);
    loop_detach(&disk);
    (void)rmdir(request.disks[0].mount);
    return munmap(heard, sizeof(*heard));
}

static int note_first(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    if (!heard->id)
        *heard = *reply;
    heard->id = 1;
    return 0;
}

static pid_t start_writer(void)
{
    memset(heard, 0, sizeof(*heard));
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* nothing stays when a check fails */
        request.op = HF_OP_HEARTBEAT;
        request.id = 1;
        hf_driver_run(&request, note_first, NULL);
        _exit(0);
    }
    for (unsigned tries = 0; tries < 2000 && !*(volatile uint64_t *)&heard->id; tries++)
        (void)usleep(10000);
    assert_string_equal(heard->text, "");
    assert_int_equal(heard->status, HF_DRV_OK);
    return pid;
}

static void end_writer(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* Takes the first reply and hangs up. */
static int take_one(void *user, const struct hf_driver_reply *reply)
{
    *(struct hf_driver_reply *)user = *reply;
    return -EPIPE;
}

static void test_a_heartbeat_is_seen_on_the_raw_disk(void **state)
{
    (void)state;
    pid_t pid = start_writer();
    struct hf_driver_reply reply = {.status = HF_DRV_FAILED};
    struct hf_driver_request watch = request;
    watch.op = HF_OP_HEARTBEAT_WATCH;
    watch.node = 2;
    watch.owner = 1;
    watch.place = heard->heartbeat.place;
    watch.peer_count = 1;
    (void)snprintf(watch.peers[0], HF_DRIVER_ADDRESS_MAX, "127.0.0.1");
    hf_driver_run(&watch, take_one, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    end_writer(pid);
}

/* The engine's user may own the folder: what it puts there is not followed. */
static void test_a_planted_link_is_replaced(void **state)
{
    (void)state;
    char path[256], victim[256];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s/" HF_HEARTBEAT_FILE, request.disks[0].mount);
    (void)snprintf(victim, sizeof(victim), "%s/victim", request.disks[0].mount);
    int fd = open(victim, O_CREAT | O_WRONLY, 0600);
    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
    (void)unlink(path);
    assert_int_equal(symlink(victim, path), 0);
    end_writer(start_writer());
    assert_int_equal(lstat(path, &st), 0);
    assert_true(S_ISREG(st.st_mode));
    assert_int_equal(stat(victim, &st), 0);
    assert_int_equal(st.st_size, 0);
}

int main(void)
{
    const struct CMUnitTest rules[] = {
        cmocka_unit_test(test_dead_is_who_is_silent_in_every_way),
        cmocka_unit_test(assumption_06_the_owner_has_time_to_find_the_array_again),
        cmocka_unit_test(test_a_punctual_heartbeat_is_read_less_and_seen_as_soon),
        cmocka_unit_test(test_one_sign_is_not_enough),
        cmocka_unit_test(test_an_owner_that_is_back_in_time_lives),
        cmocka_unit_test(test_what_is_stated_goes_before_the_machine),
        cmocka_unit_test(test_a_pause_that_was_told_of_is_no_death),
        cmocka_unit_test(test_only_a_gap_beyond_the_pause_makes_more_patient),
        cmocka_unit_test(test_an_irregular_owner_has_more_time),
        cmocka_unit_test(test_silence_of_who_never_answered_says_nothing),
        cmocka_unit_test(test_a_watcher_that_was_away_begins_anew),
        cmocka_unit_test(test_a_disk_that_takes_no_writes_is_no_death),
        cmocka_unit_test(test_others_are_counted_since_the_owner_fell_silent),
        cmocka_unit_test(test_a_disk_that_cannot_be_read_is_no_verdict),
        cmocka_unit_test(test_still_is_who_writes_nothing_to_a_disk_that_answers),
        cmocka_unit_test(test_a_block_tells_whose_it_is),
        cmocka_unit_test(test_a_rest_is_told_behind_the_first_format),
    };
    const struct CMUnitTest streams[] = {
        cmocka_unit_test_setup_teardown(test_a_heartbeat_is_seen_on_the_raw_disk, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_planted_link_is_replaced, set_up, tear_down),
    };
    int failed = cmocka_run_group_tests(rules, NULL, NULL);
    if (failed || geteuid() != 0 || access("/dev/loop-control", F_OK) < 0)
        return failed;
    return cmocka_run_group_tests(streams, NULL, NULL);
}
