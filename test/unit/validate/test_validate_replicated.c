/* The checks of a cluster with replicated storage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "unit/config/test_replicated_file.h"
#include "validate/validate.h"

static struct hf_spec spec;

static enum hf_result local_data(const char *mount, const char *type, const char *fstab)
{
    json_auto_t *facts = json_pack("{s:{s:{s:s, s:s, s:s}}}", "local_data", "orders", "mount",
                                   mount, "type", type, "fstab", fstab);
    struct hf_validate_input input = {
        .spec = &spec, .configured = true, .facts = {facts, facts, facts}};
    struct hf_outcome outcome;
    size_t count = 0;
    const struct hf_check *check = hf_checks(&count);
    while (strcmp(check->id, "storage.local-data") != 0)
        check++;
    assert_int_equal(hf_check_run(check, &input, &outcome), 0);
    enum hf_result result = outcome.result;
    hf_outcome_release(&outcome);
    return result;
}

static void data_must_be_on_a_mounted_local_file_system(void **unused)
{
    (void)unused;
    replicated_parse(&spec);
    assert_int_equal(local_data("/", "ext4", "/"), HF_RESULT_PASS);
    assert_int_equal(local_data("/srv", "xfs", "/"), HF_RESULT_PASS);
    assert_int_equal(local_data("/", "ext4", "/srv"), HF_RESULT_FAIL);
    assert_int_equal(local_data("/srv", "nfs4", "/srv"), HF_RESULT_WARNING);
    assert_int_equal(local_data("/srv", "tmpfs", "/"), HF_RESULT_WARNING);
    assert_int_equal(local_data("", "", ""), HF_RESULT_NOT_RUN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_must_be_on_a_mounted_local_file_system)};
    return cmocka_run_group_tests_name("validate_replicated", tests, NULL, NULL);
}
