/* test_copies_file.h - a cluster.yaml with a source, its copy and a third instance; after cmocka.h.
 */
#ifndef TEST_COPIES_FILE_H
#define TEST_COPIES_FILE_H

#include "config/config.h"

static const char family_file[] =
    "cluster: c\n"
    "networks: {public: {subnet: 10.0.0.0/24}}\n"
    "nodes: {n1: {public: 10.0.0.1}, n2: {public: 10.0.0.2}, n3: {public: 10.0.0.3}}\n"
    "instances:\n"
    "  a:\n"
    "    engine: {type: postgresql, data: /srv/a/data}\n"
    "    disks: [{device: /dev/sda, mount: /srv/a}]\n"
    "    address: 10.0.0.101\n"
    "    databases: [{name: shop}]\n"
    "    copies: {required: 1, credentials: /etc/a.copies, patience: 30s}\n"
    "  b:\n"
    "    engine: {type: postgresql, data: /srv/b/data, follows: a}\n"
    "    disks: [{device: /dev/sdb, mount: /srv/b}]\n"
    "    address: 10.0.0.102\n"
    "  c:\n"
    "    engine: {type: postgresql, data: /srv/c/data}\n"
    "    disks: [{device: /dev/sdc, mount: /srv/c}]\n"
    "    address: 10.0.0.103\n";

static struct hf_config_errors family_errors;

/* With the first piece as other; "" = as it is. Returns how many faults it has. */
static inline size_t family_parse(const char *piece, const char *other, struct hf_spec *ret)
{
    char text[2048];
    const char *at = strstr(family_file, piece);
    assert_non_null(at);
    snprintf(text, sizeof(text), "%.*s%s%s", (int)(at - family_file), family_file, other,
             at + strlen(piece));
    memset(&family_errors, 0, sizeof(family_errors));
    return hf_config_parse("f", text, strlen(text), NULL, ret, &family_errors) ? family_errors.count
                                                                               : 0;
}

#endif
