/* An address for a new instance: of the public network, and nobody's of the configuration. */
#include <string.h>
#include <sys/socket.h>

#include "config/address.h"
#include "config/config.h"

#define FIRST_HOST 101u

static bool is_taken(const struct hf_spec *spec, const char *address)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (strcmp(spec->nodes[n].public_address, address) == 0)
            return true;
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (spec->instances[i].name[0] && (hf_spec_has_address(&spec->instances[i], address) ||
                                           strcmp(spec->instances[i].copies.reader, address) == 0))
            return true;
    }
    return false;
}

bool hf_config_free_address(const struct hf_spec *spec, char *ret)
{
    struct hf_subnet subnet;
    if (!hf_subnet_parse(spec->cluster.public_subnet, &subnet) || subnet.family != AF_INET ||
        subnet.prefix > 24)
        return false;
    subnet.prefix = 32;
    for (unsigned host = FIRST_HOST; host < 255; host++) {
        subnet.bytes[3] = (uint8_t)host;
        hf_address_print(&subnet, ret);
        if (!is_taken(spec, ret))
            return true;
    }
    return false;
}
