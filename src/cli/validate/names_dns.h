/* names_dns.h - the network name of an instance in DNS. */
#ifndef HF_CLI_VALIDATE_NAMES_DNS_H
#define HF_CLI_VALIDATE_NAMES_DNS_H

#include <jansson.h>

#include "base/strbuf.h"

/* task: {"dns": {"server", "zone", "key_file"}, "name", "address"}, and optionally the list
 * "addresses", which replaces "address". why stays empty when the server has the name with that
 * address alone. */
void hf_names_set_in_dns(const json_t *task, struct hf_strbuf *why);

#endif
