/* settle.h - the flush of dirty pages before a planned stop, in both dialects. */
#ifndef HF_DRIVER_MARIADB_SETTLE_H
#define HF_DRIVER_MARIADB_SETTLE_H

#include "driver/engines/mariadb/mariadb.h"

/* HF_OP_ENGINE_SETTLE. */
void hf_mariadb_settle(const struct hf_driver_request *request, struct hf_driver_reply *reply);

/* Raises the flush settings and waits until few pages are dirty. Progress extends *until_ms.
 * Returns HF_ANSWER_NOT_YET at that time. */
enum hf_answer hf_mariadb_flush(struct hf_mariadb *own, const struct hf_driver_request *request,
                                uint64_t *until_ms);

/* Whether hf_mariadb_settle may have raised the settings. */
bool hf_mariadb_is_flushing(const struct hf_driver_request *request);

/* Restores them, unless another session is still flushing. */
void hf_mariadb_end_flush(struct hf_mariadb *own, const struct hf_driver_request *request,
                          uint64_t until_ms);

#endif
