/* address_list.c - lists the addresses of a request. */
#include <stdio.h>
#include <string.h>

#include "driver/driver.h"

const char *hf_driver_address(const struct hf_driver_request *request, unsigned k)
{
    if (!request->address[0] || k > request->addresses.more_count)
        return NULL;
    return k ? request->addresses.more[k - 1] : request->address;
}

const char *hf_driver_listen_list(const struct hf_driver_request *request,
                                  char ret[HF_DRIVER_LISTEN_MAX])
{
    const struct hf_driver_copy *copy = &request->copy;
    const char *more = request->addresses.listen;
    bool member = copy->listens[0][0] || copy->listens[1][0];
    const char *const parts[] = {member ? copy->listens[1] : request->address, copy->listens[0],
                                 copy->reader, more + (more[0] == ','), request->addresses.node};
    ret[0] = '\0';
    for (size_t k = 0; k < sizeof(parts) / sizeof(parts[0]); k++) {
        size_t used = strlen(ret);
        if (parts[k][0])
            (void)snprintf(ret + used, HF_DRIVER_LISTEN_MAX - used, "%s%s", used ? "," : "",
                           parts[k]);
    }
    return ret;
}
