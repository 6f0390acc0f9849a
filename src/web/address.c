#include "web/address.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/strbuf.h"

#define NODE "{node}"
#define HOST_MAX 255u

bool hf_web_is_host(const char *text)
{
    for (const char *at = text; *at; at++) {
        if (strncmp(at, NODE, strlen(NODE)) == 0)
            at += strlen(NODE) - 1;
        else if (!isalnum((unsigned char)*at) && !strchr(".-_:[]", *at))
            return false;
    }
    return text[0] && strlen(text) <= HOST_MAX;
}

static void add_host(const char *host, const char *node, struct hf_strbuf *out)
{
    bool bare_ipv6 = host[0] != '[' && strchr(host, ':') != strrchr(host, ':');
    const char *mark;
    hf_strbuf_add(out, bare_ipv6 ? "[" : "");
    for (; (mark = strstr(host, NODE)); host = mark + strlen(NODE))
        hf_strbuf_addf(out, "%.*s%s", (int)(mark - host), host, node);
    hf_strbuf_addf(out, "%s%s", host, bare_ipv6 ? "]" : "");
}

struct hf_web_url hf_web_url(const json_t *announced, const char *node, const char *address)
{
    struct hf_web_url url = {""};
    struct hf_strbuf HF_STRBUF_CLEANUP host;
    hf_strbuf_init(&host);
    const json_t *name = json_object_get(announced, "name");
    const char *stated =
        json_string_value(json_is_object(name) ? json_object_get(name, node) : name);
    add_host(stated ? stated : address, node, &host);
    if (!hf_web_is_host(host.data))
        return url;
    const char *colon = strrchr(host.data, ':');
    if (!colon || strchr(colon, ']'))
        hf_strbuf_addf(&host, ":%d", (int)hf_json_int(announced, "port"));
    bool usual = host.length > 4 && strcmp(host.data + host.length - 4, ":443") == 0;
    (void)snprintf(url.text, sizeof(url.text), "https://%.*s", (int)host.length - (usual ? 4 : 0),
                   host.data);
    for (char *at = url.text; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return url;
}
