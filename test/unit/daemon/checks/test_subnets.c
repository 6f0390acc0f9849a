/* test_subnets.c - a node joins with addresses of the cluster's networks, or not at all. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/checks/subnets.h"

#define PUBLIC "10.77.0.0/24"
#define PRIVATE "10.77.1.0/24"

/* says: NULL = it may join. */
static void expect(const struct hf_cluster_spec *networks, bool stated, const char *public_address,
                   const char *private_address, const char *says)
{
    struct hf_error error = {""};
    int rc = hf_subnets_check(networks, stated, public_address, private_address, &error);
    assert_int_equal(rc, says ? -EINVAL : 0);
    assert_string_equal(error.text, says ? says : "");
}

static void networks_that_are_stated(void **unused)
{
    (void)unused;
    const struct hf_cluster_spec both = {.public_subnet = PUBLIC, .private_subnet = PRIVATE};
    const struct hf_cluster_spec one = {.public_subnet = PUBLIC};
    expect(&both, true, "10.77.0.13", "10.77.1.13", NULL);
    expect(&one, true, "10.77.0.13", "10.77.9.13", NULL);
    expect(&both, true, "10.77.1.13", "10.77.0.13",
           "--public: 10.77.1.13 is not in the public network of the cluster, " PUBLIC
           ", but in the private network; check whether the two addresses are swapped");
    expect(&both, true, "10.77.0.13", "10.77.9.13",
           "--private: 10.77.9.13 is not in the private network of the cluster, " PRIVATE);
    expect(&both, true, "fd00::13", "10.77.1.13",
           "--public: fd00::13 is not in the public network of the cluster, " PUBLIC);
}

/* Interfaces may have a narrower prefix than the network: only what is swapped is wrong for sure.
 */
static void networks_that_are_guessed(void **unused)
{
    (void)unused;
    const struct hf_cluster_spec both = {.public_subnet = PUBLIC, .private_subnet = PRIVATE};
    const struct hf_cluster_spec none = {.public_subnet = ""};
    expect(&both, false, "10.77.8.13", "10.77.9.13", NULL);
    expect(&none, false, "10.77.1.13", "10.77.0.13", NULL);
    expect(&both, false, "10.77.0.13", "10.77.0.14",
           "--private: 10.77.0.14 is not in the private network of the cluster, " PRIVATE
           ", but in the public network; check whether the two addresses are swapped");
}

static void a_new_node_needs_the_same_links(void **unused)
{
    static struct hf_spec spec;
    (void)unused;
    spec.nodes[0] = (struct hf_node_spec){.name = "db1", .public_address = "10.77.0.11"};
    assert_int_equal(hf_subnets_check_join(&spec, 0, "10.88.0.12", "", NULL), 0);
    assert_int_equal(hf_subnets_check_join(&spec, 0, "fd00::12", "", NULL), -EINVAL);
    assert_int_equal(hf_subnets_check_join(&spec, 0, "10.77.0.12", "10.77.1.12", NULL), -EINVAL);
    strcpy(spec.nodes[0].private_address, "10.77.1.11");
    assert_int_equal(hf_subnets_check_join(&spec, 0, "10.77.0.12", "", NULL), -EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(networks_that_are_stated),
        cmocka_unit_test(networks_that_are_guessed),
        cmocka_unit_test(a_new_node_needs_the_same_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
