/* Commands that a member queues until they are decided; the rest is in the stories and in every
 * seed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/inside.h"
#include "core/request.h"

#define OTHER 1u
#define COMMAND 7u

/* Every later `apply` would be told that another one is under way. */
static void test_full_queue_drops_the_configuration(void **unused)
{
    (void)unused;
    const struct hf_core_config config = {.node = 0};
    const struct hf_head head = {.id = COMMAND, .verb = HF_VERB_APPLY};
    struct hf_core *core = calloc(1, hf_core_size());
    assert_non_null(core);
    hf_core_init(core, &config, 1, 1);
    core->stage.active = true;
    core->stage.origin = OTHER;
    core->stage.id = COMMAND;
    core->queue_count = HF_QUEUE_MAX - 1;
    hf_request_message(core, OTHER, &head);
    assert_int_equal(core->queue_count, HF_QUEUE_MAX);
    assert_true(core->stage.active); /* it waits with its command */
    hf_request_message(core, OTHER, &head);
    assert_int_equal(core->queue_count, HF_QUEUE_MAX);
    assert_false(core->stage.active);
    free(core);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_full_queue_drops_the_configuration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
