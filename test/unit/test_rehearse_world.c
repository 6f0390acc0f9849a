/* test_rehearse_world.c - in the place of core, group, workers and the other looks of a daemon. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/audit/audit.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/failover_check/failover_check.h"
#include "test_rehearse_world.h"

struct rehearse_world world;

static void driver_start(const struct hf_driver_request *request)
{
    if (request->op == HF_OP_ENGINE_RECHECK)
        world.looks[world.look_count++] = *request;
}

static void driver_cancel(uint64_t id)
{
    for (unsigned l = 0; l < world.look_count; l++)
        if (world.looks[l].id == id)
            world.looks[l] = world.looks[--world.look_count];
}

static void answer(uint64_t connection, json_t *message, bool last)
{
    assert_true(connection == 7 && last && !world.refusal);
    world.refusal = message;
}

static void execute(struct hf_host *host, uint64_t connection,
                    const struct hf_control_request *request)
{
    assert_true(host == world.host && connection == 7 && request);
    world.gone_on++;
}

bool hf_audit_note_stop(struct hf_host *host, uint16_t instance, uint64_t after)
{
    (void)host;
    (void)after;
    world.noted += world.stopped && instance == MSGBOX;
    return world.stopped;
}

void hf_failover_check_soon(struct hf_host *host, uint16_t instance)
{
    (void)host, (void)instance;
}

void hf_eligibility_restart(struct hf_host *host, uint16_t i, bool possible)
{
    (void)host, (void)i, (void)possible;
}

void rehearse_begin(void)
{
    static const struct hf_module commands = {.commands = UINT64_MAX, .command = execute};
    memset(&world, 0, sizeof(world));
    world.state = world_new();
    world.state->instance_end = SSO + 1;
    fake_begin(world.state);
    fake.driver_start = driver_start;
    fake.driver_cancel = driver_cancel;
    fake.answer = answer;
    world.host = FAKE_HOST(DB3, &hf_restart_check_module, &hf_failures_module,
                           &hf_node_report_module, &hf_premove_check_module, &commands);
}
