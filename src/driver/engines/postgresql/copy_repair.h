/* copy_repair.h - the checks before a replica's data is changed, and the repair of a full disk. */
#ifndef HF_DRIVER_POSTGRESQL_COPY_REPAIR_H
#define HF_DRIVER_POSTGRESQL_COPY_REPAIR_H

#include "driver/engines/postgresql/copy.h"

/* ---- copy_readable.c ---- */

/* Calls `each` as the engine's user, for the entries of the data directory that an administrator
 * may have created. name is relative. Returning true descends into a directory. */
typedef bool (*hf_entry_fn)(void *context, const char *path, const char *name, mode_t mode);
void hf_postgresql_walk(const struct hf_driver_engine *engine, hf_entry_fn each, void *context);
/* On a running server: publishes a file that would make a copy fail. ret is a warning, or "". */
void hf_postgresql_check_readable(const struct hf_driver_request *request,
                                  char ret[HF_DRIVER_TEXT_MAX]);
/* Whether the source has published none. Its connection must be open. False: see source->text. */
bool hf_source_is_readable(struct hf_source *source, bool for_rewind);
bool hf_postgresql_can_erase(const struct hf_driver_request *request, struct hf_error *error);

/* copy_settings.c. Returns the same as hf_postgresql_copies_write. name must need no quoting. */
int hf_postgresql_set_unreadable(const struct hf_driver_request *request, const char *name,
                                 struct hf_error *error);

/* ---- copy_space.c ---- */

/* Where a full copy fits. See hf_source_tablespaces, and hf_previous_space for the error. */
enum hf_data_space hf_postgresql_copy_space(const struct hf_driver_request *request,
                                            const json_t *locations, json_t *sizes,
                                            struct hf_error *error);
/* If a replica's disk is full, removes WAL that its recovery does not need. The server may run. */
void hf_postgresql_free_wal(const struct hf_driver_request *request);
/* Whether the disk has no space for another segment, and a rebuild would change that. */
bool hf_postgresql_is_full_of_wal(const struct hf_driver_request *request);
#define HF_FULL_OF_WAL_TEXT "the replica's disk is full of WAL"
/* Whether there is no space even for the small files of a start. */
bool hf_postgresql_has_no_space(const struct hf_driver_engine *engine);
/* Call just before erasing a replica, which begins by writing a note. Deletes WAL if necessary. */
void hf_postgresql_make_space_to_erase(const struct hf_driver_engine *engine,
                                       struct hf_data_verdict verdict);

#endif
