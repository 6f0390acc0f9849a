/*
 * looks.c - signs of life of the nodes that are called lost, and the reservations against them.
 *
 * Where a heartbeat stands was told by owners that are gone, and nothing may be mounted to find it:
 * debugfs or xfs_db read that from the disk. Whatever touches a disk is a process of its own, for
 * an array that is gone may keep it for ever; one that is late is left behind, and its disk is
 * gone.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/mark.h"
#include "cli/exits.h"
#include "cli/force/force.h"
#include "cli/force/rival.h"
#include "core/node_set.h"
#include "daemon/words/disks.h"
#include "driver/disk/disk.h"
#include "driver/driver.h"
#include "driver/heartbeat/block.h"
#include "driver/heartbeat/heartbeat.h"
#include "driver/heartbeat/ping.h"

#define ECHOES 3u
#define ECHO_MS 500u
#define WATCH_MS 2000u    /* twice the longest rest of a heartbeat */
#define WITNESS_MS 20000u /* a witness that works gives a node that is alone its vote by then */
#define LATE_MS 30000u
#define AT_ONCE 64u
#define BLOCK HF_HEARTBEAT_BLOCK
#define WITNESS_BEATS_AT (64u * 1024u)
#define NO_TOOL UINT64_MAX

/* One disk: of an instance, or the witness. */
struct job {
    struct hf_force *force;
    const struct hf_disk_spec *disk; /* NULL = the witness */
    uint16_t instance;
    uint8_t *found;
    enum hf_force_disk (*work)(const struct job *job);
};

typedef enum hf_force_disk (*work_fn)(const struct job *job);

/* ---- The networks ---- */

/* Takes as many of them out of *nodes as can be asked at once. */
static int echo(struct hf_force *force, uint64_t *nodes)
{
    const struct hf_node_spec *asked[HF_PING_TARGETS_MAX / 2] = {0};
    struct hf_ping ping = {.fd4 = -1, .fd6 = -1};
    int from = -1, rc = 0;
    for (; rc == 0 && *nodes && ping.count + 2 <= HF_PING_TARGETS_MAX; *nodes &= *nodes - 1) {
        const struct hf_node_spec *spec =
            &hf_force_state(force)->spec.nodes[__builtin_ctzll(*nodes)];
        asked[ping.count / 2] = spec;
        rc = hf_address_parse(spec->private_address[0] ? spec->private_address
                                                       : spec->public_address,
                              &ping.targets[ping.count++]);
        if (rc == 0)
            rc = hf_address_parse(spec->public_address, &ping.targets[ping.count++]);
    }
    if (rc == 0)
        rc = hf_ping_open(&ping);
    for (unsigned k = 0; rc == 0 && from < 0 && k < ECHOES; k++) {
        hf_ping_ask(&ping, ping.count);
        from = hf_ping_hear(&ping, hf_monotonic_ms() + ECHO_MS);
    }
    hf_ping_close(&ping);
    if (rc < 0)
        return hf_force_refuse(force, "failed", "cannot ping the lost nodes: %s", strerror(-rc));
    if (from < 0)
        return HF_EXIT_OK;
    const struct hf_node_spec *spec = asked[from / 2];
    bool public = from % 2 || !spec->private_address[0];
    return hf_force_refuse(
        force, "node-answers",
        "%s is not lost: %s responds on the %s network\n"
        "  Start the cluster services on that node, or power off the host that uses this address.",
        spec->name, public ? spec->public_address : spec->private_address,
        public ? "public" : "private");
}

/* ---- In a process of its own ---- */

static bool read_block(int fd, uint64_t at, uint8_t ret[BLOCK])
{
    _Alignas(BLOCK) static uint8_t two[2 * BLOCK];
    size_t into = at % BLOCK;
    ssize_t length = into ? 2 * BLOCK : BLOCK;
    if (pread(fd, two, (size_t)length, (off_t)(at - into)) != length)
        return false;
    memcpy(ret, two + into, BLOCK);
    return true;
}

/* The number that a program prints last; 0 = none. */
static uint64_t last_number(char *const argv[])
{
    char text[1024];
    const struct hf_child_spec spec = {
        .argv = (const char *const *)argv, .out = HF_CHILD_PIPE, .err = HF_CHILD_NULL};
    int status = hf_child_read(&spec, HF_CHILD_FOREVER, text, sizeof(text));
    if (status < 0 || status == HF_CHILD_NOT_RUN)
        return NO_TOOL;
    const char *last = strstr(text, "daddr is ");
    return strtoull(last ? last + strlen("daddr is ") : text, NULL, 10);
}

/* Offset on the disk; 0 = it has none. first: its first block, with ext4's size of blocks. */
static uint64_t find_heartbeat(const struct hf_disk_spec *disk, const uint8_t first[BLOCK])
{
    char *device = (char *)(uintptr_t)disk->device;
    char *const ext4[] = {"debugfs", "-c", "-R", "bmap /" HF_HEARTBEAT_FILE " 0", device, NULL};
    char *const xfs[] = {"xfs_db", "-r",   "-c", "path /" HF_HEARTBEAT_FILE, "-c", "dblock 0", "-c",
                         "daddr",  device, NULL};
    uint64_t unit = disk->type == HF_FS_XFS ? 512 : 1024u << (hf_little_get(first + 1048, 4) & 7);
    uint64_t number = last_number(disk->type == HF_FS_XFS ? xfs : ext4);
    return number == NO_TOOL ? NO_TOOL : number * unit;
}

/* Whether a lost node writes that block within so long. */
static bool is_written(const struct job *job, int fd, uint64_t at, uint32_t watch_ms)
{
    uint8_t before[BLOCK], now[BLOCK];
    struct hf_heartbeat beat;
    if (!read_block(fd, at, before))
        return false;
    (void)poll(NULL, 0, (int)watch_ms); /* nothing tells of another computer's write */
    if (!read_block(fd, at, now) || memcmp(before, now, BLOCK) == 0)
        return false;
    return !job->disk || !hf_heartbeat_get(now, &beat) ||
           !(job->force->note.survivors & hf_bit((beat.node - 1u) % HF_NODES_MAX));
}

static uint16_t new_tag(const struct hf_force *force)
{
    const struct hf_state *state = hf_force_state(force);
    return hf_mark_tag(hf_mark_tag(hf_state_tag(state), state->forced), force->note.mark);
}

static enum hf_force_disk look_at_witness(const struct job *job, int fd)
{
    const struct hf_force *force = job->force;
    bool may_vote = hf_state_on_witness(hf_force_state(force)) && !force->follows;
    for (uint64_t left = force->lost; left; left &= left - 1) {
        uint64_t at = WITNESS_BEATS_AT + BLOCK * (uint64_t)__builtin_ctzll(left);
        if (is_written(job, fd, at, may_vote ? WITNESS_MS : WATCH_MS / 2))
            return HF_FORCE_DISK_WRITTEN;
    }
    return HF_FORCE_DISK_QUIET;
}

/* readable: the file system can be read on this node, without activating a layer. */
static enum hf_force_disk look_at_lun(const struct job *job, const struct hf_member *member,
                                      bool readable)
{
    const struct hf_spec *spec = &hf_force_state(job->force)->spec;
    uint8_t first[BLOCK];
    const char *device = member->lun;
    errno = ENODATA; /* of a read that is only short */
    int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (fd < 0 || !read_block(fd, member->start_bytes, first)) {
        (void)fprintf(stderr, "cannot read %s: %s\n", device, strerror(errno));
        return HF_FORCE_DISK_GONE;
    }
    if (!job->disk)
        return look_at_witness(job, fd);
    if (hf_force_has_rival(fd, new_tag(job->force), job->force->note.mark))
        return HF_FORCE_DISK_RIVAL;
    if (!job->disk->mount[0] || !spec->cluster.heartbeat_ms)
        return HF_FORCE_DISK_QUIET;
    if (!readable)
        return HF_FORCE_DISK_UNREAD;
    (void)hf_disk_flush(fd); /* the programs read through the cache */
    uint64_t at = find_heartbeat(job->disk, first);
    if (at == NO_TOOL)
        return HF_FORCE_DISK_UNREAD;
    return at && is_written(job, fd, member->start_bytes + at,
                            WATCH_MS + 2 * spec->cluster.heartbeat_ms)
               ? HF_FORCE_DISK_WRITTEN
               : HF_FORCE_DISK_QUIET;
}

static enum hf_force_disk look(const struct job *job)
{
    const struct hf_spec *spec = &hf_force_state(job->force)->spec;
    struct hf_driver_disk disk;
    struct hf_members members = {.count = 1};
    enum hf_force_disk found = HF_FORCE_DISK_UNREAD;
    if (!job->disk) {
        memcpy(members.list[0].lun, spec->cluster.witness_disk, HF_PATH_MAX);
        return look_at_lun(job, &members.list[0], true);
    }
    hf_step_disk(spec, job->instance, job->disk, &disk);
    if (!hf_storage_members(&disk, 1, HF_LOOKUP_CURRENT, &members, NULL))
        return HF_FORCE_DISK_GONE;
    for (uint32_t m = 0;
         m < members.count && (found == HF_FORCE_DISK_UNREAD || found == HF_FORCE_DISK_QUIET); m++)
        found = look_at_lun(job, &members.list[m], !members.list[m].pooled && !disk.encrypted[0]);
    return found;
}

/* With the lowest generation of the new time, which displaces no survivor. */
static enum hf_force_disk take(const struct job *job)
{
    static struct hf_driver_request request;
    static struct hf_driver_reply reply;
    const struct hf_force *force = job->force;
    const struct hf_spec *spec = &hf_force_state(force)->spec;
    request.op = HF_OP_ACQUIRE;
    request.deadline_ms = LATE_MS;
    request.cluster_tag = new_tag(force);
    request.node = (uint16_t)force->node.id;
    request.generation = hf_mark_generation(force->note.mark);
    request.reserve = true;
    request.no_abort = !hf_spec_reserves(spec, job->instance);
    request.disk_count = 1;
    (void)snprintf(request.instance, sizeof(request.instance), "%s",
                   spec->instances[job->instance].name);
    hf_step_disk(spec, job->instance, job->disk, &request.disks[0]);
    hf_reservation_acquire(&request, &reply);
    if (reply.status == HF_DRV_OK || reply.status == HF_DRV_NEWER)
        return HF_FORCE_DISK_QUIET;
    (void)fprintf(stderr, "%s: cannot reserve the disk: %s\n", request.instance, reply.text);
    return reply.status == HF_DRV_FOREIGN || reply.status == HF_DRV_UNSUPPORTED
               ? HF_FORCE_DISK_FOREIGN
               : HF_FORCE_DISK_FAILED;
}

/* ---- All disks ---- */

static int run_job(void *user, int fd)
{
    const struct job *job = user;
    (void)fd;
    return (int)job->work(job);
}

static void run_all(struct job *jobs, unsigned count, work_fn work)
{
    uint64_t until_ms = hf_monotonic_ms() + LATE_MS;
    struct hf_child children[AT_ONCE];
    (void)fflush(NULL);
    for (unsigned k = 0; k < count; k++) {
        /* A child that hangs must not keep our standard output open. */
        const struct hf_child_spec spec = {
            .run = run_job, .user = &jobs[k], .out = HF_CHILD_NULL, .flags = HF_CHILD_INHERIT};
        jobs[k].work = work;
        (void)hf_child_spawn(&spec, &children[k]);
    }
    for (unsigned k = 0; k < count; k++) {
        int status = hf_child_wait(&children[k], until_ms);
        hf_child_kill(&children[k]);
        if (status == -ETIMEDOUT && work == look)
            status = HF_FORCE_DISK_GONE;
        else if (status < 0 || status == HF_CHILD_NOT_RUN)
            status = HF_FORCE_DISK_FAILED;
        *jobs[k].found = (uint8_t)status;
    }
}

static void each_disk(struct hf_force *force, work_fn work)
{
    const struct hf_state *state = hf_force_state(force);
    struct job jobs[AT_ONCE];
    unsigned count = 0;
    if (work == look && state->spec.cluster.witness_disk[0])
        jobs[count++] = (struct job){.force = force, .found = &force->witness};
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        for (unsigned d = 0; spec->name[0] && d < spec->disk_count; d++) {
            if (work == take &&
                (!hf_force_takes(state, i) || force->disks[i][d] == HF_FORCE_DISK_GONE))
                continue;
            jobs[count++] = (struct job){force, &spec->disks[d], i, &force->disks[i][d], NULL};
            if (count < AT_ONCE)
                continue;
            run_all(jobs, count, work);
            count = 0;
        }
    }
    run_all(jobs, count, work);
}

static int judge_disk(struct hf_force *force, uint8_t found, const char *whose, const char *device)
{
    if (found == HF_FORCE_DISK_WRITTEN)
        return hf_force_refuse(
            force, "node-writes",
            "a node listed as lost is still writing its heartbeat to the disk of %s (%s)\n"
            "  The node is running but unreachable. Repair the network, or power the node off.",
            whose, device);
    if (found == HF_FORCE_DISK_RIVAL)
        return hf_force_refuse(
            force, "fenced-for-good",
            "other nodes have already forced quorum and reserved the disk of %s (%s)\n"
            "  Join this node to their cluster as a new node.",
            whose, device);
    if (found == HF_FORCE_DISK_FAILED)
        return hf_force_refuse(
            force, "disk-failed",
            "cannot check or reserve the disk of %s (%s), although the device exists", whose,
            device);
    return HF_EXIT_OK;
}

static int judge_disks(struct hf_force *force)
{
    const struct hf_spec *spec = &hf_force_state(force)->spec;
    int code = judge_disk(force, force->witness, "the witness", spec->cluster.witness_disk);
    for (uint16_t i = 0; i < hf_force_state(force)->instance_end; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        for (unsigned d = 0; code == HF_EXIT_OK && one->name[0] && d < one->disk_count; d++)
            code = judge_disk(force, force->disks[i][d], one->name, one->disks[d].device);
    }
    return code;
}

int hf_force_look(struct hf_force *force)
{
    for (uint64_t left = force->lost; left;) {
        int code = echo(force, &left);
        if (code != HF_EXIT_OK)
            return code;
    }
    each_disk(force, look);
    return judge_disks(force);
}

int hf_force_take_disks(struct hf_force *force)
{
    each_disk(force, take);
    return judge_disks(force);
}
