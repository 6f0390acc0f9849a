/*
 * pooler.h - a task for all poolers, and what came of it at each.
 *
 * The task:
 *   do         "look": can they be paused for the instance now? "pause"; "release": let clients
 *              through, at once; "watch": is anything wrong, for any instance?
 *   poolers    [{label, login: {host, port, user, passfile, ssl...}, routes, by_hand, held}]
 *              routes: {instance: {host, port}} of the proxies through which it connects
 *              by_hand: databases that somebody else has paused; held: the others are ours
 *   instances  [{name, address, more_addresses, network_name, port, held}]; one, but for "watch"
 *   no_address watch: instances with no virtual IP or route; more_addresses has their nodes
 *   within_ms  for all of it; wait_ms: for transactions to end
 *   long       look: {server's process: seconds} of transactions that are open for long
 *   anew       release: the server is a new one
 *   give_back  watch: server_login_retry is no longer needed short
 *   file, note pause: the note is written there first, for good
 *
 * The answer, for each pooler in its order:
 *   label
 *   reached    it obeyed the login, and all that was to be done was said to it
 *   leads      how many of its databases lead to the instances
 *   by_hand    look: those of them that are paused, and not by us
 *   findings   [{code, weight, text, hint}]; weight: "obstacle" to a pause, "warning", "note"
 *   waited_ms  release: the longest that a client was seen to wait
 *   lent_ms    release: for so long server_login_retry is to stay short
 */
#ifndef HF_DRIVER_POOLER_H
#define HF_DRIVER_POOLER_H

#include <jansson.h>

/* Blocks for within_ms at most, and a moment. Takes libpq's variables out of the environment. A
 * thread that hangs in a name server is left behind. NULL when memory ran out. */
json_t *hf_poolers_do(const json_t *task);

#endif
