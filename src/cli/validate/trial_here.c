/*
 * `holdfast inspect trial FILE`: tries disks together with the other nodes (driver/disk/trial.h),
 * which run the same at the same time. The daemon starts it when `holdfast validate --storage`
 * asks, and says on its standard input who takes part; nobody else has a use for it.
 *
 * A process a disk, because a disk may hang; one that does not end is killed and said to hang.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/json.h"
#include "cli/exits.h"
#include "cli/read_file.h"
#include "cli/validate/source.h"
#include "core/limits.h"
#include "driver/disk/storage.h"
#include "driver/disk/trial.h"
#include "validate/volumes.h"

struct one {
    const char *device;
    const struct hf_trial *trial;
    struct hf_child child;
    bool heard;
    struct hf_trial_said said[HF_TRIAL_STEPS];
};

static char names[HF_NODES_MAX + 1][HF_NAME_MAX];

static const char *name(unsigned node)
{
    return node <= HF_NODES_MAX && names[node][0] ? names[node] : "an unknown node";
}

/* ---- What is to be tried ---- */

static bool take_nodes(const json_t *list, struct hf_trial *ret)
{
    size_t i = 0;
    json_t *node = NULL;
    json_array_foreach((json_t *)(uintptr_t)list, i, node)
    {
        json_int_t id = hf_json_int(node, "id");
        if (id < 1 || id > (json_int_t)HF_NODES_MAX)
            return false;
        ret->nodes |= 1ull << (id - 1);
        (void)snprintf(names[id], sizeof(names[id]), "%s", hf_json_text(node, "name"));
    }
    return true;
}

static bool take_task(const json_t *task, struct hf_trial *ret)
{
    json_int_t tag = hf_json_int(task, "cluster_tag"), self = hf_json_int(task, "self"),
               round = hf_json_int(task, "round"), generation = hf_json_int(task, "generation");
    *ret = (struct hf_trial){.name = name};
    if (tag < 1 || tag > UINT16_MAX || self < 1 || self > (json_int_t)HF_NODES_MAX || round < 1 ||
        round > (json_int_t)HF_TRIAL_ROUNDS || generation < 0 || generation > UINT32_MAX ||
        !take_nodes(json_object_get(task, "nodes"), ret))
        return false;
    ret->cluster_tag = (uint16_t)tag;
    ret->self = (uint8_t)self;
    ret->round = (uint8_t)round;
    ret->no_abort = hf_json_bool(task, "no_abort");
    ret->generation = (uint32_t)generation;
    bool takes_part = ret->nodes >> (self - 1) & 1;
    return takes_part || json_array_size(json_object_get(task, "disks")) == 0;
}

/* ---- Trying ---- */

static int run(void *user, int fd)
{
    const struct one *one = user;
    struct hf_trial own = *one->trial;
    hf_trial_run(&own, one->device);
    return write(fd, own.said, sizeof(own.said)) == (ssize_t)sizeof(own.said) ? 0 : 1;
}

/* What it says is smaller than a pipe holds, and comes at once. */
static void finish(struct one *one, uint64_t until_ms)
{
    struct pollfd wait = {.fd = one->child.fd, .events = POLLIN};
    uint64_t now_ms = hf_boottime_ms();
    if (one->child.fd >= 0 && poll(&wait, 1, now_ms < until_ms ? (int)(until_ms - now_ms) : 0) == 1)
        one->heard =
            read(one->child.fd, one->said, sizeof(one->said)) == (ssize_t)sizeof(one->said);
    if (one->heard)
        (void)hf_child_wait(&one->child, HF_CHILD_FOREVER);
    hf_child_kill(&one->child);
}

static json_t *result_of(const char *instance, const char *device, const struct one *one)
{
    if (!one->heard)
        return json_pack("{s:s, s:s, s:s}", "instance", instance, "device", device, "refused",
                         "the reservation test timed out: the disk is not responding on this node");
    json_t *steps = json_object();
    for (enum hf_trial_step step = 0; step < HF_TRIAL_STEPS; step++)
        (void)json_object_set_new(steps, hf_trial_step_word(step),
                                  json_pack("{s:s, s:s}", "result",
                                            hf_trial_result_word(one->said[step].result), "text",
                                            one->said[step].text));
    return json_pack("{s:s, s:s, s:o}", "instance", instance, "device", device, "steps", steps);
}

/* Volumes can share a LUN, which is tested once and reported for each. */
static void add_results(const char *instance, const struct hf_driver_disk *disk,
                        const struct one *tested, json_t *results)
{
    struct hf_members members;
    char lun[HF_PATH_MAX];
    if (!hf_storage_members(disk, 1, HF_LOOKUP_CACHED, &members, NULL))
        return;
    for (uint32_t m = 0; m < members.count; m++) {
        if (strcmp(members.list[m].lun, tested->device) != 0)
            continue;
        hf_volume_lun_name(disk->device, m, lun);
        bool whole = strcmp(disk->device, tested->device) == 0;
        (void)json_array_append_new(results,
                                    result_of(instance, whole ? disk->device : lun, tested));
    }
}

static json_t *try_all(const struct hf_trial *trial, const json_t *task)
{
    struct hf_driver_disk disks[HF_DISKS_MAX];
    struct hf_members members;
    struct one luns[HF_LUNS_MAX] = {0};
    const json_t *devices = json_object_get(task, "disks");
    uint32_t count = 0;
    uint64_t until_ms = hf_boottime_ms() + HF_TRIAL_LONGEST_MS;
    json_t *results = json_array();
    for (; count < json_array_size(devices) && count < HF_DISKS_MAX; count++) {
        const char *device = json_string_value(json_array_get(devices, count));
        hf_storage_init(&disks[count], device ? device : "", "");
    }
    (void)hf_storage_members(disks, count, HF_LOOKUP_CURRENT, &members, NULL);
    for (uint32_t m = 0; m < members.count; m++) {
        luns[m].device = members.list[m].lun;
        luns[m].trial = trial;
        const struct hf_child_spec spec = {.run = run, .user = &luns[m], .fd = HF_CHILD_PIPE};
        if (!members.list[m].repeated)
            (void)hf_child_spawn(&spec, &luns[m].child);
    }
    for (uint32_t m = 0; m < members.count; m++) {
        if (members.list[m].repeated)
            continue;
        finish(&luns[m], until_ms);
        for (uint32_t d = 0; d < count; d++)
            add_results(hf_json_text(task, "instance"), &disks[d], &luns[m], results);
    }
    return json_pack("{s:o}", "trial", results);
}

int hf_inspect_trial(const char *file)
{
    struct hf_trial trial;
    size_t length = 0;
    char *text = hf_read_file("inspect", file ? file : "-", &length, "");
    json_t *task = text ? json_loadb(text, length, 0, NULL) : NULL;
    free(text);
    if (!task || !take_task(task, &trial)) {
        json_decref(task);
        (void)fprintf(stderr,
                      "holdfast inspect: the input is not a valid reservation test request\n"
                      "  This command is used internally by holdfastd. To test disks, run "
                      "`holdfast validate --storage`.\n");
        return HF_EXIT_FILE;
    }
    json_t *answer = try_all(&trial, task);
    bool good = answer && json_dumpf(answer, stdout, 0) == 0 && fflush(stdout) == 0;
    json_decref(answer);
    json_decref(task);
    return good ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
