/* test_core_site.c - the state of a replicated instance with a second site. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "core/decision.h"
#include "core/hash.h"
#include "core/state.h"

static struct hf_state state;

static struct hf_copy_state *copy(uint16_t i)
{
    return &state.instances[i].copy;
}

/* The group is in slot 0, and the first of its three members leads. */
static int make_group(void **unused)
{
    (void)unused;
    memset(&state, 0, sizeof(state));
    state.format = HF_FORMAT_FOURTH;
    state.instance_end = 4;
    for (uint16_t i = 0; i < 4; i++) {
        struct hf_instance_spec *spec = &state.spec.instances[i];
        (void)snprintf(spec->name, sizeof(spec->name), "pg%u", i);
        spec->storage = HF_STORAGE_REPLICATED;
        spec->copies.follows = i > 0;
        spec->possible = (UINT64_C(1) << i) >> 1;
        copy(i)->role = HF_COPY_FOLLOWS;
    }
    *copy(0) = (struct hf_copy_state){
        .role = HF_COPY_GROUP, .count = 3, .copies = {1, 2, 3}, .lead = 1, .term = 1};
    return 0;
}

static bool apply(uint16_t i, enum hf_copy_change what)
{
    struct hf_change change = hf_change_make(HF_CHANGE_COPY, HF_REASON_NONE);
    change.instance = i;
    change.phase = (uint8_t)what;
    change.number = i;
    return hf_copy_apply(&state, &change, 1000);
}

static void hash_covers_site_fields(void **unused)
{
    const struct hf_copy_state changed[] = {
        {.standby = true}, {.lossy = true}, {.offered = true}, {.demoted_at = 7}};
    (void)unused;
    for (state.format = HF_FORMAT_THIRD; state.format <= HF_FORMAT_FOURTH; state.format++) {
        *copy(0) = (struct hf_copy_state){0};
        uint64_t plain = hf_hash_instance(&state, 0);
        for (unsigned k = 0; k < sizeof(changed) / sizeof(changed[0]); k++) {
            *copy(0) = changed[k];
            assert_int_equal(hf_hash_instance(&state, 0) != plain,
                             state.format == HF_FORMAT_FOURTH);
        }
    }
}

static void impossible_site_fields_are_invalid(void **unused)
{
    (void)unused;
    copy(0)->standby = copy(0)->lossy = copy(0)->offered = true;
    assert_false(hf_copy_state_valid(copy(0)));
    copy(0)->demoted_at = 7;
    assert_true(hf_copy_state_valid(copy(0)));
    copy(1)->standby = copy(2)->lossy = true;
    assert_false(hf_copy_state_valid(copy(1)));
    assert_false(hf_copy_state_valid(copy(2)));
}

static void older_format_rejects_site_changes(void **unused)
{
    (void)unused;
    state.format = HF_FORMAT_THIRD;
    copy(1)->role = HF_COPY_PRIMARY;
    assert_false(apply(1, HF_COPY_GIVE_WAY));
    copy(0)->standby = true;
    assert_false(apply(2, HF_COPY_LEAD));
    assert_false(apply(0, HF_COPY_REJOIN));
}

static void loss_lasts_until_every_voter_has_followed(void **unused)
{
    (void)unused;
    copy(0)->lossy = copy(2)->history.unproved = copy(3)->history.unproved = true;
    copy(1)->role = HF_COPY_PRIMARY;
    copy(2)->stand = HF_STAND_SAFE;
    assert_true(apply(3, HF_COPY_FOLLOWED));
    assert_true(copy(0)->lossy);
    assert_true(apply(2, HF_COPY_FOLLOWED));
    assert_false(copy(0)->lossy);
}

static void new_leader_ends_only_automatic_rewinds(void **unused)
{
    (void)unused;
    copy(0)->standby = true;
    copy(1)->data = HF_DATA_REWIND;
    copy(3)->data = HF_DATA_REJOIN;
    assert_true(apply(2, HF_COPY_LEAD));
    assert_int_equal(hf_copy_leader(&state, 0), 2);
    assert_int_equal(copy(1)->data, HF_DATA_COMPARE);
    assert_int_equal(copy(3)->data, HF_DATA_REJOIN);
}

static void undone_demotion_waits_until_it_is_durable(void **unused)
{
    (void)unused;
    *copy(1) = (struct hf_copy_state){
        .role = HF_COPY_PRIMARY, .turn = HF_TURN_GIVES_WAY, .planned = true, .successor = 1};
    assert_true(apply(1, HF_COPY_STAY));
    assert_int_equal(hf_copy_acts_as(&state, 1), HF_COPY_FOLLOWS);
    assert_true(apply(1, HF_COPY_GO));
    assert_int_equal(hf_copy_acts_as(&state, 1), HF_COPY_PRIMARY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(hash_covers_site_fields, make_group),
        cmocka_unit_test_setup(impossible_site_fields_are_invalid, make_group),
        cmocka_unit_test_setup(older_format_rejects_site_changes, make_group),
        cmocka_unit_test_setup(loss_lasts_until_every_voter_has_followed, make_group),
        cmocka_unit_test_setup(new_leader_ends_only_automatic_rewinds, make_group),
        cmocka_unit_test_setup(undone_demotion_waits_until_it_is_durable, make_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
