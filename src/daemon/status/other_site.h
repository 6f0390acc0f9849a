/* other_site.h - what this cluster knows about replication to and from the other site. */
#ifndef HF_DAEMON_STATUS_OTHER_SITE_H
#define HF_DAEMON_STATUS_OTHER_SITE_H

#include "base/strbuf.h"
#include "daemon/status/status.h"

/* ---- other_site.c ---- */

struct hf_site_text {
    char text[HF_SITE_ADDRESSES_MAX + HF_COPIES_MAX];
};

/* "10.88.0.11, 10.88.0.12"; "" = the instance has no other site. */
struct hf_site_text hf_other_site_addresses(const struct hf_state *state, uint16_t instance);

/* The primary's current figures of the other site: "streams", "behind", "kept". Borrowed; NULL =
 * none. */
const json_t *hf_other_site_follower(const struct hf_status_input *input, uint16_t instance);

/* The current figures of a leader that replicates from the other site. Borrowed; NULL = none. */
const json_t *hf_other_site_view(const struct hf_status_input *input, uint16_t instance);

/* The key of a member's contact with the other site among the figures. */
struct hf_contact_key {
    char text[HF_NAME_MAX + sizeof("/site")];
};

struct hf_contact_key hf_other_site_contact_key(const struct hf_state *state, uint16_t member);

/* What the leader's node currently sees of the other site. Without a report, all is zero. */
struct hf_site_contact {
    struct hf_site_view view;
    const char *failure;           /* an address that does not answer, and why; "" = none */
    uint64_t failed_ms, untold_ms; /* since when that fails, and the other site has not connected */
    bool started;                  /* the server is starting or running */
    bool outdated;                 /* the configuration has changed since */
};

struct hf_site_contact hf_other_site_contact(const struct hf_status_input *input,
                                             uint16_t instance);
/* The same for any member's node. Replicas watch only while their leader has no contact. */
struct hf_site_contact hf_other_site_contact_of(const struct hf_status_input *input,
                                                uint16_t member);

/* What a superseded site sees of the other one (daemon/modules/superseded), or NULL. */
const json_t *hf_other_site_successor(const struct hf_status_input *input, uint16_t instance);
/* The member of a site with retained data whose last node reports that, or HF_INSTANCE_NONE. */
uint16_t hf_other_site_watcher(const struct hf_state *state, uint16_t instance);

/* Whether the other site answers, but does not connect here although its version would. */
bool hf_other_site_is_mute(const struct hf_state *state, uint16_t instance,
                           const struct hf_site_view *view);

/* Whether the other site's answer permits this primary's start, or the start has already begun. */
bool hf_other_site_permits_start(const struct hf_status_input *input, uint16_t primary);

/* Whether this leader is a primary that does not start without an answer from the other site. */
bool hf_other_site_is_awaited(const struct hf_status_input *input, uint16_t leader);

/* How far a member of a standby is behind the other site. 0 = not known. */
struct hf_site_gap {
    uint64_t seen_ms;  /* wall clock: the other site last answered any member */
    uint64_t after_ms; /* wall clock: the member has every commit until then */
    uint64_t bytes;    /* log that is known to exist and that the member lacks */
    bool measured;     /* `bytes` is valid, even if it is 0 */
};

struct hf_site_gap hf_other_site_gap(const struct hf_status_input *input, uint16_t member);

/* The member of a standby that `promote INSTANCE` chooses, or HF_INSTANCE_NONE. */
uint16_t hf_other_site_candidate(const struct hf_status_input *input, uint16_t instance);

/* A member that is stopped with its data retained, the leader if it is; or HF_INSTANCE_NONE. */
uint16_t hf_other_site_retained(const struct hf_state *state, uint16_t instance);

/* "copy.other_site" in status. Returns a new object, or JSON null if there is no other site. */
json_t *hf_other_site_json(const struct hf_status_input *input, uint16_t instance);

/* Explains why a standby has no leader. Returns whether that needs an administrator. */
bool hf_other_site_explain_vacancy(const struct hf_status_input *input, uint16_t group,
                                   struct hf_strbuf *text, struct hf_strbuf *hint);

/* ---- other_site_warn.c ---- */

/* hf_warning_check for a command about a site. A promotion needs a member, and a rebuild the group.
 */
void hf_other_site_check(const struct hf_status_input *input, json_t *warning, enum hf_verb verb,
                         uint16_t i);

/* Adds the warnings of a leader about replication between the sites. */
void hf_warn_other_site(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* For a primary that may not start yet. */
void hf_warn_site_unheard(const struct hf_status_input *input, json_t *list, uint16_t primary);

/* Whether a standby has no leader and needs an administrator. One warning then covers all members.
 */
bool hf_other_site_is_stopped(const struct hf_status_input *input, uint16_t instance);
void hf_warn_standby_stopped(const struct hf_status_input *input, json_t *list, uint16_t group);

#endif
