/*
 * test_one_disk.c - two instances with one disk, simulated: neither takes it while the other one
 * holds it, or was told before it to take it.
 *
 * Real: the driver that takes disks, and what the daemon tells it. Drawn from a seed: decisions
 * (starts, takeovers, stops), how late each node hears of them, and whose command the array does
 * next. Faults are planted in what the daemon tells, and must be found.
 */
#include <fcntl.h>
#include <linux/pr.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <ucontext.h>

#include <cmocka.h>

#include "../../../../sim/rng.h"
#include "daemon/steps/owned.h"
#include "driver/disk/disk.h"
#include "driver/disk/owned.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/storage.h"
#include "driver/disk/uses.h"

#define NODES 3u
#define STEPS 200u
#define SEEDS 200u
#define TAG 0x4846u

static enum plant { SOUND, OWNERS_NOT_TOLD, ONLY_HOLDERS_TOLD } planted;

struct decided {
    uint8_t owner, phase;
    uint32_t generation;
    uint64_t since_ms;
};

static struct world {
    uint64_t number; /* of all that were run */
    struct sim_rng rng;
    struct decided log[STEPS + 1][2]; /* of both instances, after each decision */
    unsigned newest, heard[NODES];
    uint64_t keys[NODES], holder; /* the disk */
    bool wrong;
} world;

static struct worker {
    ucontext_t context;
    struct hf_driver_request request;
    struct hf_driver_reply reply;
    bool runs;
    char stack[256 * 1024];
} workers[2], *current;

static ucontext_t scheduler;
static unsigned taken, refused;

/* ---- The array: others may come first before each command ---- */

static uint64_t *own_key(void)
{
    assert_int_equal(swapcontext(&current->context, &scheduler), 0);
    return &world.keys[current->request.node - 1];
}

int hf_pr_read(int fd, struct hf_reservation_state *ret)
{
    (void)fd, (void)own_key();
    *ret = (struct hf_reservation_state){.holder = world.holder,
                                         .type = world.holder ? PR_WRITE_EXCLUSIVE_REG_ONLY : 0};
    for (unsigned n = 0; n < NODES; n++)
        if (world.keys[n])
            ret->keys[ret->key_count++] = world.keys[n];
    return 0;
}

int hf_pr_read_keys(int fd, struct hf_reservation_state *ret)
{
    return hf_pr_read(fd, ret);
}

bool hf_paths_is_claimed(dev_t number)
{
    (void)number;
    return false;
}

void hf_paths_keep(struct hf_paths_keeper *keeper, int fd, uint64_t key)
{
    (void)keeper, (void)fd, (void)key;
}

int hf_pr_register(int fd, uint64_t key, struct hf_paths_keeper *keeper)
{
    (void)keeper;
    uint64_t *own = own_key();
    (void)fd;
    world.holder = *own && world.holder == *own ? key : world.holder;
    *own = key;
    return 0;
}

int hf_pr_unregister(int fd, uint64_t key)
{
    uint64_t *own = own_key();
    (void)fd;
    if (*own != key)
        return HF_PR_CONFLICT;
    world.holder = world.holder == key ? 0 : world.holder;
    *own = 0;
    return 0;
}

int hf_pr_reserve(int fd, uint64_t key)
{
    (void)fd;
    if (*own_key() != key || (world.holder && world.holder != key))
        return HF_PR_CONFLICT;
    world.holder = key;
    return 0;
}

int hf_pr_release(int fd, uint64_t key)
{
    (void)fd;
    if (*own_key() != key)
        return HF_PR_CONFLICT;
    world.holder = world.holder == key ? 0 : world.holder;
    return 0;
}

int hf_pr_preempt_only(int fd, uint64_t ours, uint64_t theirs)
{
    return hf_pr_preempt(fd, ours, theirs);
}

int hf_pr_preempt(int fd, uint64_t ours, uint64_t theirs)
{
    uint64_t *other = &world.keys[hf_key_node(theirs) - 1];
    (void)fd;
    if (*own_key() != ours || *other != theirs)
        return HF_PR_CONFLICT;
    world.holder = world.holder == theirs ? ours : world.holder;
    *other = 0;
    return 0;
}

/* ---- A node: each name means that disk, and nothing of it is mounted ---- */

int hf_disk_open(const char *device, int *ret_fd)
{
    (void)device;
    *ret_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    return 0;
}

bool hf_disk_is_seen(const char *device)
{
    (void)device;
    return true;
}

int hf_disk_number(const char *device, dev_t *ret)
{
    (void)device;
    *ret = 0;
    return 0;
}

bool hf_storage_members(const struct hf_driver_disk *disks, uint32_t count, enum hf_lookup lookup,
                        struct hf_members *ret, struct hf_driver_reply *reply)
{
    (void)lookup, (void)reply;
    ret->count = count;
    for (uint32_t d = 0; d < count; d++) {
        ret->list[d] = (struct hf_member){.disk = d};
        strcpy(ret->list[d].device, disks[d].device);
        strcpy(ret->list[d].lun, disks[d].device);
    }
    return true;
}

bool hf_storage_drop_idle(const struct hf_driver_request *request)
{
    (void)request;
    return true;
}

int hf_disk_in_use(const char *device, bool *ret)
{
    (void)device;
    *ret = false;
    return 0;
}

int hf_disk_flush(int fd)
{
    (void)fd;
    return 0;
}

enum hf_driver_status hf_disk_status(int error)
{
    return error ? HF_DRV_IO : HF_DRV_OK;
}

enum hf_finding_code hf_uses_explain(const struct hf_driver_request *request, const char *device,
                                     char *ret, size_t size)
{
    (void)request, (void)device, (void)size;
    ret[0] = '\0';
    return HF_FINDING_OTHER;
}

/* All nodes are in this process: the drivers are told anew whenever a worker goes on. */
static void tell(unsigned node)
{
    static struct hf_state state;
    for (unsigned i = 0; i < 2; i++) {
        const struct decided *known = &world.log[world.heard[node]][i];
        bool hidden = planted == OWNERS_NOT_TOLD ||
                      (planted == ONLY_HOLDERS_TOLD && known->phase == HF_ACQUIRING);
        strcpy(state.spec.instances[i].name, i ? "b" : "a");
        strcpy(state.spec.instances[i].disks[0].device, i ? "/dev/b" : "/dev/a");
        state.spec.instances[i].disk_count = 1;
        state.instances[i].owner = hidden ? HF_NODE_NONE : known->owner;
        state.instances[i].phase = known->phase;
        state.instances[i].generation = known->generation;
        state.instances[i].since_ms = known->since_ms;
    }
    state.hash = world.number << 32 | world.heard[node];
    hf_daemon_tell_owned(&state);
}

/* ---- The cluster ---- */

static const struct decided *now(unsigned i)
{
    return &world.log[world.newest][i];
}

static void decide(unsigned i, uint8_t owner, uint8_t phase, uint32_t generation)
{
    memcpy(world.log[world.newest + 1], world.log[world.newest], sizeof(world.log[0]));
    world.newest++;
    world.log[world.newest][i] = (struct decided){owner, phase, generation, world.newest};
}

static void work(void)
{
    hf_reservation_acquire(&current->request, &current->reply);
    current->runs = false;
}

/* A start, or a takeover: the key of who had it stays on the disk. */
static void assign(unsigned i, uint8_t node, uint32_t generation)
{
    struct worker *worker = &workers[i];
    decide(i, node, HF_ACQUIRING, generation);
    world.heard[node] = world.newest;
    worker->request = (struct hf_driver_request){.cluster_tag = TAG,
                                                 .node = node + 1,
                                                 .generation = generation,
                                                 .reserve = true,
                                                 .disk_count = 1};
    strcpy(worker->request.instance, i ? "b" : "a");
    strcpy(worker->request.disks[0].device, i ? "/dev/b" : "/dev/a");
    worker->reply = (struct hf_driver_reply){0};
    worker->runs = true;
    assert_int_equal(getcontext(&worker->context), 0);
    worker->context.uc_stack = (stack_t){.ss_sp = worker->stack, .ss_size = sizeof(worker->stack)};
    worker->context.uc_link = &scheduler;
    makecontext(&worker->context, work, 0);
}

static void go_on(unsigned i)
{
    current = &workers[i];
    tell(now(i)->owner);
    assert_int_equal(swapcontext(&scheduler, &current->context), 0);
    if (current->runs || current->reply.status != HF_DRV_OK)
        return;
    world.wrong |= now(!i)->owner != HF_NODE_NONE && now(!i)->since_ms < now(i)->since_ms;
}

static void take_report(unsigned i)
{
    const struct hf_driver_reply *reply = &workers[i].reply;
    taken += reply->status == HF_DRV_OK;
    refused += reply->status == HF_DRV_TAKEN;
    if (reply->status == HF_DRV_OK)
        decide(i, now(i)->owner, HF_ONLINE, now(i)->generation);
    else if (reply->status == HF_DRV_NEWER)
        assign(i, now(i)->owner, reply->acquire.generation + 1);
    else
        decide(i, HF_NODE_NONE, HF_OFFLINE, now(i)->generation);
}

static void step(unsigned i, uint8_t node)
{
    if (sim_chance(&world.rng, 200))
        world.heard[node] += world.heard[node] < world.newest;
    else if (workers[i].runs)
        go_on(i);
    else if (now(i)->phase == HF_ACQUIRING)
        take_report(i);
    else if (sim_chance(&world.rng, 300))
        assign(i, node, now(i)->generation + 1);
    else if (sim_chance(&world.rng, 100))
        decide(i, HF_NODE_NONE, HF_OFFLINE, now(i)->generation);
}

static bool is_robbed(unsigned i)
{
    return now(i)->phase == HF_ONLINE &&
           world.holder != hf_key_make(TAG, now(i)->owner + 1, now(i)->generation);
}

/* The first seed that goes wrong; 0 = none does. */
static unsigned hunt(enum plant plant)
{
    planted = plant;
    assert_int_equal(hf_owned_open(), 0);
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        const struct decided off = {.owner = HF_NODE_NONE, .phase = HF_OFFLINE};
        world = (struct world){.number = world.number + 1, .rng = {seed}, .log = {{off, off}}};
        for (unsigned s = 0; s < STEPS; s++) {
            unsigned i = sim_chance(&world.rng, 100 + seed % 9 * 100); /* one may be much slower */
            step(i, sim_between(&world.rng, 0, NODES - 1));
            world.wrong |= is_robbed(0) || is_robbed(1);
        }
        for (unsigned i = 0; i < 2; i++)
            while (workers[i].runs)
                go_on(i);
        if (world.wrong)
            return seed;
    }
    return 0;
}

static void nobody_takes_the_others_disk(void **unused)
{
    (void)unused;
    assert_int_equal(hunt(SOUND), 0);
    assert_true(taken > SEEDS && refused > SEEDS);
}

static void planted_faults_are_found(void **unused)
{
    (void)unused;
    assert_int_not_equal(hunt(OWNERS_NOT_TOLD), 0);
    assert_int_not_equal(hunt(ONLY_HOLDERS_TOLD), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_takes_the_others_disk),
        cmocka_unit_test(planted_faults_are_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
