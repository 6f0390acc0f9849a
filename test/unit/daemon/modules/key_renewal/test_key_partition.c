/* Network partitions during a key renewal. The key files and Corosync's reload are modelled. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/modules/audit/audit.h"
#include "daemon/modules/key_renewal/files.h"
#include "daemon/modules/key_renewal/key_renewal.h"
#include "fake_host.h"

enum { OLD = 1, NEW = 2, NODES = 3, ALL = 7 };

static struct hf_state state;
static struct node {
    struct hf_host *host;
    struct hf_key_set files;
    uint64_t loaded; /* the key that Corosync uses */
    bool wants_reload;
    unsigned delay_raised_s;
} nodes[NODES], *current;

int hf_key_read(const char *path, struct hf_key_set *ret)
{
    (void)path;
    *ret = current->files;
    return 0;
}

int hf_key_offer(const char *path, const uint8_t key[HF_COROSYNC_KEY_BYTES])
{
    (void)key;
    fail_msg("a second new key was offered for %s", path);
    return -1;
}

int hf_key_decide(const char *path)
{
    (void)path;
    current->files.decided = true;
    return 0;
}

int hf_key_use(const char *path, uint64_t fingerprint)
{
    (void)path;
    current->files.in_file = fingerprint;
    return 0;
}

int forget_key(const char *path) __asm__("__wrap_hf_corosync_key_forget");
int forget_key(const char *path)
{
    (void)path;
    current->files = (struct hf_key_set){.in_file = current->files.in_file};
    return 0;
}

void hf_audit_deed(struct hf_host *host, const char *deed, const char *instance, const char *by)
{
    (void)host, (void)instance, (void)by;
    assert_non_null(deed);
}

int hf_host_reload(struct hf_host *host)
{
    (void)host;
    current->wants_reload = true;
    return 0;
}

static void run_child(const struct hf_task_options *options)
{
    options->done(options->user, options->function(options->user), "");
}

static struct hf_host *enter(unsigned n)
{
    current = &nodes[n];
    fake.view.condition = current->host->members == 1U << n ? HF_CORE_NO_QUORUM : HF_CORE_MEMBER;
    return current->host;
}

/* Separates a set of nodes from the rest. The empty set heals the partition. */
static void partition(unsigned set)
{
    for (unsigned n = 0; n < NODES; n++) {
        nodes[n].host->ring_nodes = set >> n & 1 ? set : ALL & ~set;
        fake_members(enter(n), nodes[n].host->ring_nodes);
    }
}

static void enqueue(json_t *queue, unsigned sender)
{
    for (size_t f = 0; f < json_array_size(fake.sent); f++)
        json_array_append_new(queue, json_pack("[i,O]", sender, json_array_get(fake.sent, f)));
    json_array_clear(fake.sent);
}

static void tick_and_deliver(unsigned n)
{
    json_t *queue = json_array();
    fake_tick(enter(n));
    enqueue(queue, n);
    for (size_t f = 0; f < json_array_size(queue); f++) {
        const json_t *entry = json_array_get(queue, f);
        unsigned from = (unsigned)json_integer_value(json_array_get(entry, 0));
        for (unsigned to = 0; to < NODES; to++) {
            if (nodes[from].host->members >> to & 1)
                assert_true(fake_receive(enter(to), from, json_array_get(entry, 1)));
            enqueue(queue, to);
        }
    }
    json_decref(queue);
}

static void reload(unsigned n)
{
    struct hf_host *host = enter(n);
    current->wants_reload = false;
    for (unsigned m = 0; m < NODES; m++) {
        if (!(host->members >> m & 1) || nodes[m].loaded == nodes[m].files.in_file)
            continue;
        if (fake.view.condition == HF_CORE_MEMBER)
            assert_true(nodes[m].delay_raised_s >= 2);
        nodes[m].loaded = nodes[m].files.in_file;
    }
    HF_NOTIFY(host, reloaded, host, 0);
}

/* A reload takes effect in the next second, so a partition can begin in between. */
static void pass(unsigned seconds)
{
    while (seconds--) {
        for (unsigned n = 0; n < NODES; n++) {
            bool raised = hf_key_renewal_switching(nodes[n].host);
            nodes[n].delay_raised_s = raised ? nodes[n].delay_raised_s + 1 : 0;
        }
        for (unsigned n = 0; n < NODES; n++)
            if (nodes[n].wants_reload)
                reload(n);
        for (unsigned n = 0; n < NODES; n++)
            tick_and_deliver(n);
    }
}

/* Every node has stored the new key. */
static void begin(void)
{
    hf_state_init(&state);
    fake_begin(&state);
    fake.run = run_child;
    for (unsigned n = 0; n < NODES; n++) {
        state.spec.nodes[n].name[0] = (char)('a' + n);
        current = &nodes[n];
        *current = (struct node){.files = {OLD, OLD, NEW, false}, .loaded = OLD};
        current->host = FAKE_HOST((uint8_t)n, &hf_key_renewal_module);
    }
    assert_int_equal(hf_spec_nodes(&state.spec), ALL);
    partition(0);
}

static void check_partition(unsigned node, unsigned start_s, unsigned length_s)
{
    begin();
    pass(start_s);
    partition(1U << node);
    pass(length_s);
    if (nodes[0].loaded != nodes[1].loaded || nodes[1].loaded != nodes[2].loaded)
        fail_msg("node %u cannot rejoin after a cut at %u s for %u s", node, start_s, length_s);
    partition(0);
    pass(20);
    for (unsigned n = 0; n < NODES; n++)
        assert_true(nodes[n].loaded == NEW && !nodes[n].files.next);
    fake_end();
}

static void short_partition_leaves_both_sides_with_one_key(void **unused)
{
    (void)unused;
    for (unsigned node = 0; node < NODES; node++)
        for (unsigned start_s = 0; start_s <= 12; start_s++)
            for (unsigned length_s = 2; length_s <= 8; length_s++)
                check_partition(node, start_s, length_s);
}

static void majority_switches_if_a_node_stays_away(void **unused)
{
    (void)unused;
    begin();
    pass(4);
    partition(1U << 2);
    pass(10);
    assert_true(nodes[0].files.in_file == NEW && nodes[0].loaded == OLD);
    pass(30);
    assert_true(nodes[0].loaded == NEW && nodes[1].loaded == NEW);
    assert_int_equal(nodes[0].files.before, OLD);
    assert_false(hf_key_renewal_switching(nodes[0].host));
    fake_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(short_partition_leaves_both_sides_with_one_key),
        cmocka_unit_test(majority_switches_if_a_node_stays_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
