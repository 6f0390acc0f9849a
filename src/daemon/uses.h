/*
 * uses.h - who has the disks of instances in hand on this node, looked at before it matters: swap
 * on the disk of what runs here, and whatever uses the disk of what could be taken over.
 */
#ifndef HF_DAEMON_USES_H
#define HF_DAEMON_USES_H

#include <stdbool.h>

#include <jansson.h>

#include "driver/reply.h"

struct hf_daemon;
struct hf_uses_seen;

/* NULL when memory ran out. */
struct hf_uses_seen *hf_uses_new(struct hf_daemon *daemon);
void hf_uses_free(struct hf_uses_seen *seen);

/* Once a second. */
void hf_uses_follow(struct hf_uses_seen *seen);

/* Whether the answer was of such a look; *ret_news: it differs from the last one. */
bool hf_uses_looked(struct hf_uses_seen *seen, const struct hf_driver_reply *reply, bool *ret_news);

/* HF_LACKS_FREE: another one's hand on its disk keeps this node from taking it; with HF_LACKS_REST
 * where that may write. Else 0. */
uint8_t hf_uses_hinder(const struct hf_uses_seen *seen, uint16_t instance);

/* The major version whose server alone takes an instance's data: read where it is mounted, which is
 * told to the others ({"msgbox":15}) and taken from them; 0 = not known, or it matters not. */
uint16_t hf_uses_data_version(struct hf_uses_seen *seen, uint16_t instance);
json_t *hf_uses_versions_json(const struct hf_uses_seen *seen);
void hf_uses_take_versions(struct hf_uses_seen *seen, const json_t *versions);

/* {"msgbox":{"here":false,"text":"mounted on /mnt (umount /mnt)"}}, for the other nodes. */
json_t *hf_uses_json(const struct hf_uses_seen *seen);

#endif
