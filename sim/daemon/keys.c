/* keys.c - models the key files (key_renewal/files.h), and checks the key_renewal module. */
#include <errno.h>

#include <sodium.h>

#include "daemon/modules/key_renewal/files.h"
#include "daemon/modules/key_renewal/seal.h"
#include "host.h"
#include "tls/authority.h"

#define FIRST_KEY 1U

static bool interrupted; /* the writing child is being killed */
static struct sim_rng secrets;

static void random_bytes(void *const buffer, const size_t size)
{
    for (size_t b = 0; b < size; b++)
        ((uint8_t *)buffer)[b] = (uint8_t)sim_random(&secrets);
}

void sim_keys_init(void)
{
    static randombytes_implementation seeded = {.buf = random_bytes};
    if (randombytes_set_implementation(&seeded) < 0 || sodium_init() < 0)
        sim_violation(sim.world, "cannot initialize libsodium");
    secrets.state = sim.world->seed; /* afterwards, because only the first sodium_init draws */
    for (unsigned n = 0; n < SIM_HOSTS; n++)
        sim.hosts[n].keys.in_file = sim.world->node[n].file_key = FIRST_KEY;
}

int hf_corosync_key_make(uint8_t key[static HF_COROSYNC_KEY_BYTES])
{
    random_bytes(key, HF_COROSYNC_KEY_BYTES);
    return 0;
}

int hf_key_read(const char *path, struct hf_key_set *ret)
{
    (void)path;
    *ret = sim.current->keys;
    return 0;
}

/* One atomic change of the files. */
static int store(const char *path, struct hf_key_set keys)
{
    if (sim_write_fails(sim.current) || (interrupted && sim_one_in(2)))
        return -EIO;
    sim_trace(sim.world, "%s: %s is %llx, old %llx, new %llx%s", sim.current->host.node.name, path,
              (unsigned long long)keys.in_file, (unsigned long long)keys.before,
              (unsigned long long)keys.next, keys.decided ? ", decided" : "");
    sim.current->keys = keys;
    sim.world->node[sim.current->n].file_key = keys.in_file;
    sim_keys_check(false);
    return 0;
}

/* Certificates are not modelled. */
int hf_authority_endorse(const char *key_path, const void *new_key, size_t length)
{
    (void)key_path;
    (void)new_key;
    (void)length;
    return 0;
}

int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES])
{
    struct hf_key_set keys = sim.current->keys;
    keys.before = keys.in_file;
    if (!keys.decided)
        keys.next = hf_key_fingerprint(key, HF_COROSYNC_KEY_BYTES);
    return store(path, keys);
}

int hf_key_decide(const char *path)
{
    struct hf_key_set keys = sim.current->keys;
    keys.decided = keys.next;
    return store(path, keys);
}

static bool holds(const struct hf_key_set *keys, uint64_t key)
{
    return key && (keys->in_file == key || keys->before == key || keys->next == key);
}

int hf_key_use(const char *path, uint64_t fingerprint)
{
    struct hf_key_set keys = sim.current->keys;
    keys.in_file = fingerprint;
    return holds(&sim.current->keys, fingerprint) ? store(path, keys) : -ENOKEY;
}

int hf_corosync_key_forget(const char *path)
{
    return store(path, (struct hf_key_set){.in_file = sim.current->keys.in_file});
}

/* A killed child has completed any number of its changes. */
void sim_keys_interrupt(struct hf_task *task)
{
    interrupted = true;
    (void)task->options.function(task->options.user);
    interrupted = false;
}

static bool all_hold(uint64_t key)
{
    for (unsigned n = 0; n < sim.world->nodes; n++)
        if (!holds(&sim.hosts[n].keys, key))
            return false;
    return true;
}

/* After the command reported success, its node has only a new key, which all nodes hold. */
void sim_keys_check_renewed(uint64_t old_key)
{
    uint64_t key = sim.current->keys.in_file;
    if (key == old_key || !all_hold(key))
        sim_violation(sim.world, "keys: the renewal reported a false success");
    sim.counts.renewals++;
}

/* Some key is always on every disk. At the end, all nodes use it and have no other. */
void sim_keys_check(bool final)
{
    const struct hf_key_set *first = &sim.hosts[0].keys;
    if (!all_hold(first->in_file) && !all_hold(first->before) && !all_hold(first->next))
        sim_violation(sim.world, "keys: the nodes have no key in common");
    for (unsigned n = 0; final && n < sim.world->nodes; n++)
        if (sim.hosts[n].keys.next || sim.world->node[n].live_key != first->in_file)
            sim_violation(sim.world, "keys: the renewal does not finish on db%u", n + 1);
}
