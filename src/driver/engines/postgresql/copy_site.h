/* copy_site.h - the other site, whose addresses are a list (hf_driver_copy.site). */
#ifndef HF_DRIVER_POSTGRESQL_COPY_SITE_H
#define HF_DRIVER_POSTGRESQL_COPY_SITE_H

#include "driver/engines/postgresql/copy.h"

/* The application_name of a connection that a standby's leader holds while it could take over.
 * It counts only with the login that the standby replicates with. */
#define HF_SITE_READY "holdfast-standby"
#define HF_SITE_READY_SQL                                                                          \
    "SELECT 1 FROM pg_stat_replication WHERE application_name = '" HF_SITE_READY "' AND "          \
    "usesysid = (SELECT usesysid FROM pg_get_replication_slots(), "                                \
    "pg_stat_get_activity(active_pid) "                                                            \
    "WHERE slot_name = '" HF_COPY_SITE "' AND pid = active_pid) LIMIT 1"

/* Whether `address` is that list. */
bool hf_site_is(const struct hf_driver_copy *copy, const char *address);
unsigned hf_site_count(const char *list);
struct hf_site_address hf_site_address_at(const char *list, unsigned index);
/* A site's statement is "TERM ID ROLE". Earlier releases write and read only the first number. */
struct hf_site_statement {
    char text[48];
};
struct hf_site_statement hf_site_format(const struct hf_site *site);
struct hf_site hf_site_parse(const char *text);
/* Whether the server that has just answered leads its site. */
bool hf_site_leads(const struct hf_source *source);
/* For the list, the address of the leader that answered last. Otherwise `address` itself. */
struct hf_site_address hf_site_resolve(const struct hf_driver_request *request,
                                       const char *address);
/* The address to ask next. It changes after each call of hf_site_missed. */
struct hf_site_address hf_site_candidate(const struct hf_driver_request *request);
void hf_site_missed(void);
/* The latest leadership that this node has seen at the other site. */
struct hf_leadership hf_site_known_leadership(const struct hf_driver_request *request);
void hf_site_note_leadership(const struct hf_driver_request *request,
                             struct hf_leadership leadership);
/* If the local WAL ends at `end` with a clean shutdown, the last leader stays the candidate until
 * it answers, for at most 3 s. */
void hf_site_await_restart(const struct hf_driver_request *request, uint64_t end);
/* Whether the server leads and is not deposed. If so, hf_site_resolve returns it from now on. */
bool hf_site_accept(const struct hf_source *source);
/* Whether that leader offers the primary role to a server that has applied this much. */
bool hf_site_hands_over(const struct hf_source *source, uint64_t applied);
/* Whether the source's site has another cluster as its standby. */
bool hf_site_excludes(const struct hf_source *source);

/* At a standby, raises copies->applied_ms to the time of the last replayed commit or checkpoint. */
void hf_site_date_data(const struct hf_driver_request *request, struct hf_connection *own,
                       struct hf_driver_copies *copies);

/* Whether the daemon reads this worker's replies. A hung one cannot accept the primary role. */
bool hf_site_daemon_listens(void);

/* Whether the server that has just answered runs without Holdfast. */
bool hf_site_is_unmanaged(const struct hf_source *source);
/* Whether the local WAL that ends at this position ends with a clean shutdown. */
bool hf_site_ends_with_shutdown(const struct hf_driver_request *request, uint64_t end);

#endif
