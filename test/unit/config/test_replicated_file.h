/* A cluster of three nodes with one replicated instance. Include after cmocka.h. */
#ifndef TEST_REPLICATED_FILE_H
#define TEST_REPLICATED_FILE_H

#include "config/config.h"

static inline void replicated_parse(struct hf_spec *ret)
{
    static const char text[] =
        "cluster: c\n"
        "networks: {public: {subnet: 10.0.0.0/24}}\n"
        "nodes: {db1: {public: 10.0.0.1}, db2: {public: 10.0.0.2}, db3: {public: 10.0.0.3}}\n"
        "instances:\n"
        "  orders:\n"
        "    storage: replicated\n"
        "    engine: {type: postgresql, data: /srv/orders/data}\n"
        "    address: 10.0.0.101\n";
    static struct hf_config_errors errors;
    assert_int_equal(hf_config_parse("f", text, sizeof(text) - 1, NULL, ret, &errors), 0);
}

#endif
