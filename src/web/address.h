/*
 * address.h - under which address a browser finds a node's holdfast-web.
 *
 * While it runs, holdfast-web holds a lock on the file HF_WEB_ANNOUNCED in its folder of /run:
 *
 *     {"listen":"","port":5412,"name":null | "{node}.example.com" |
 * {"db1":"one.example.com"},"fingerprint":"AB:...","provisional":false}
 */
#ifndef HF_WEB_ADDRESS_H
#define HF_WEB_ADDRESS_H

#include <stdbool.h>

#include <jansson.h>

#define HF_WEB_RUN "/run/holdfast-web"
#define HF_WEB_ANNOUNCED "address"
#define HF_WEB_URL_MAX 384u

struct hf_web_url {
    char text[HF_WEB_URL_MAX]; /* "https://host:port", as a browser writes an origin; "" = none */
};

/* announced: as above. address: the node's public one, for when no name is stated for it. */
struct hf_web_url hf_web_url(const json_t *announced, const char *node, const char *address);

/* A name or an address, with a port or without; {node} may stand in it. */
bool hf_web_is_host(const char *text);

#endif
