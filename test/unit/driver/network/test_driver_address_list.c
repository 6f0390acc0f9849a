/* Several virtual IP addresses on two interfaces, and one that a recording OCF agent moves. */
#include <stdlib.h>
#include <sys/stat.h>

#include "base/durable_file.h"
#include "base/file.h"
#include "driver/driver.h"
#include "driver/engines/ocf/agent.h"
#include "driver/network/guard.h"
#include "test_driver_network.h"

#define FIRST "192.0.2.10"
#define SECOND "198.51.100.10"
#define ROUTED "203.0.113.10"

static const char script[] = "#!/bin/sh\n"
                             "printf '%s ' \"$1\" >>\"$OCF_ROOT/calls\"\n"
                             "[ \"$1\" != \"$OCF_RESKEY_hang\" ] || sleep 600\n"
                             "[ \"$1\" != \"$OCF_RESKEY_fail\" ]\n";
static struct hf_driver_request request;
static struct hf_driver_reply reply;

static int take_reply(void *user, const struct hf_driver_reply *sent)
{
    (void)user;
    reply = *sent;
    return 0;
}

static void run(enum hf_driver_op op, const char *settings, enum hf_driver_status status,
                const char *calls)
{
    char recorded[128] = "";
    request.op = op;
    (void)snprintf(request.addresses.agents[0].settings, 64, "%s", settings);
    hf_driver_run(&request, take_reply, NULL);
    (void)hf_file_text("calls", recorded, sizeof(recorded));
    (void)unlink("calls");
    if (reply.status != status)
        fail_msg("status %u: %s", reply.status, reply.text);
    assert_string_equal(recorded, calls);
}

static void expect_all_up(void)
{
    for (unsigned k = 0; hf_driver_address(&request, k); k++) {
        bool up = false;
        assert_int_equal(hf_address_is_up(hf_driver_address(&request, k), &up), 0);
        assert_true(up);
    }
}

static int start(void **state)
{
    if (setup(state) < 0 || hf_guard_open() < 0)
        return -1;
    hf_guard_allow(0, false);
    hf_guard_allow(0, true);
    ip("link set lo up");
    ip("addr add 198.51.100.1/25 dev lo");
    request = (struct hf_driver_request){
        .instance = "list",
        .deadline_ms = 60000,
        .address = FIRST,
        .prefix = 24,
        .addresses = {.more_count = 3,
                      .more = {ROUTED, "2001:db8::10", SECOND},
                      .agent_count = 1,
                      .agents = {{.ip = ROUTED, .agent = "test/route"}}}};
    return 0;
}

static void every_address_is_added_restored_and_removed(void **state)
{
    (void)state;
    run(HF_OP_ADDRESS_UP, "", HF_DRV_OK, "start ");
    expect_all_up();
    run(HF_OP_ANNOUNCE, "", HF_DRV_OK, "");
    run(HF_OP_ADDRESS_KEEP, "", HF_DRV_OK, "monitor ");
    assert_string_equal(reply.text, "");
    ip("addr del " SECOND "/25 dev lo");
    run(HF_OP_ADDRESS_KEEP, "", HF_DRV_OK, "monitor ");
    assert_true(reply.address_keep.put_back);
    assert_string_equal(reply.address_keep.address, SECOND);
    ip("addr del " ROUTED "/32 dev lo");
    run(HF_OP_ADDRESS_KEEP, "fail = monitor", HF_DRV_OK, "monitor start ");
    expect_all_up();
    hf_guard_allow(0, false);
    run(HF_OP_ADDRESS_DOWN, "", HF_DRV_OK, "stop ");
    run(HF_OP_ADDRESS_KEEP, "fail = monitor", HF_DRV_FAILED, "");
    assert_false(hf_any_address_is_up(&request));
}

static void a_partial_start_is_cleaned_up(void **state)
{
    (void)state;
    run(HF_OP_ADDRESS_UP, "fail = start", HF_DRV_FAILED, "start ");
    run(HF_OP_ADDRESS_DOWN, "", HF_DRV_OK, "stop ");
    ip("addr del 198.51.100.1/25 dev lo");
    run(HF_OP_ADDRESS_UP, "", HF_DRV_FAILED, "");
    assert_true(hf_any_address_is_up(&request));
    run(HF_OP_ADDRESS_DOWN, "", HF_DRV_OK, "");
    assert_false(hf_any_address_is_up(&request));
}

static void a_hung_agent_does_not_block_a_stop(void **state)
{
    (void)state;
    run(HF_OP_ADDRESS_UP, "", HF_DRV_OK, "start ");
    request.deadline_ms = 5000;
    run(HF_OP_ADDRESS_DOWN, "hang = stop", HF_DRV_OK, "stop ");
    assert_non_null(strstr(reply.text, "timed out"));
    assert_false(hf_any_address_is_up(&request));
}

int main(void)
{
    static char root[] = "/var/lib/holdfast-test-ocf-XXXXXX";
    const char *const made[] = {"resource.d/test/route", "resource.d/test", "resource.d", root,
                                "/var/log/holdfast/address-203.0.113.10-ocf.log"};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_address_is_added_restored_and_removed, start,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_partial_start_is_cleaned_up, start, teardown),
        cmocka_unit_test_setup_teardown(a_hung_agent_does_not_block_a_stop, start, teardown),
    };
    if (geteuid() != 0) {
        (void)fprintf(stderr, "network namespaces need root: skipped\n");
        return 77;
    }
    hf_ocf_root = mkdtemp(root);
    if (!hf_ocf_root || chdir(root) < 0 || mkdir(made[2], 0755) < 0 || mkdir(made[1], 0755) < 0 ||
        hf_durable_file_write(made[0], script, strlen(script), 0755) < 0)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    for (size_t k = 0; k < sizeof(made) / sizeof(made[0]); k++)
        (void)remove(made[k]);
    return failed;
}
