/* Who else has the instances' addresses, as far as this node can ask the network: that needs root.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "cli/validate/source.h"
#include "driver/network/claimants.h"

static json_t *hardware_text(const uint8_t bytes[6])
{
    return json_sprintf("%02x:%02x:%02x:%02x:%02x:%02x", bytes[0], bytes[1], bytes[2], bytes[3],
                        bytes[4], bytes[5]);
}

static json_t *hardware_texts(const struct hf_claimants *claimants)
{
    json_t *list = json_array();
    for (unsigned k = 0; k < claimants->count; k++)
        (void)json_array_append_new(list, hardware_text(claimants->hardware[k]));
    return list;
}

void hf_others_here(void *user, json_t *addresses)
{
    size_t i = 0;
    json_t *one = NULL;
    size_t count = json_array_size(addresses);
    struct hf_claimants *list = calloc(count + 1, sizeof(*list));
    (void)user;
    json_array_foreach(list ? addresses : NULL, i, one)(void)
        hf_address_parse(hf_json_text(one, "address"), &list[i].address);
    if (list)
        hf_claimants_find(list, (unsigned)count);
    json_array_foreach(list ? addresses : NULL, i, one)
    {
        if (list[i].asked)
            (void)json_object_set_new(one, "others", hardware_texts(&list[i]));
    }
    free(list);
}
