/*
 * proxies.h - the proxies that HAProxy should have, from guard.yaml and the cluster's routes. Pure.
 *
 * A proxy is a JSON object:
 *   name       INSTANCE.write or INSTANCE.read
 *   listen     IP:port
 *   servers    {node: "IP:port"}
 *   open       the nodes that get new connections
 *   exclusive  the sessions on all other nodes must end
 *   down       the nodes whose sessions must end in any case, unless they are open
 */
#ifndef HF_GUARD_PROXIES_H
#define HF_GUARD_PROXIES_H

#include "base/strbuf.h"
#include "guard/settings.h"

/* The server that holds new connections while no other is open. No node can have this name. */
#define HF_GUARD_WAITING "no:server"

/* Whether the cluster offers what the route asks for. routes: NULL if the nodes send none. */
bool hf_guard_route_check(const struct hf_guard_route *route, const json_t *routes,
                          struct hf_error *error);

/* Returns a new array. A port that the cluster cannot serve gets a proxy without servers. */
json_t *hf_guard_proxies(const struct hf_guard_settings *settings, const json_t *routes);

bool hf_guard_proxy_ends(const json_t *proxy, const char *server);

/* Appends, for example, "127.0.0.1:5433 -> db2, db3". */
void hf_guard_proxy_describe(const json_t *proxy, struct hf_strbuf *out);

/* Changes only when HAProxy needs a reload. The file has it as its description. */
uint64_t hf_guard_proxies_stamp(const json_t *proxies);

/* Appends haproxy.cfg. The workers run with these IDs. */
void hf_guard_proxies_file(const json_t *proxies, unsigned uid, unsigned gid,
                           struct hf_strbuf *out);

#endif
