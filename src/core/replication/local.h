/* local.h - manages a member of a replication group on this node. */
#ifndef HF_CORE_REPLICATION_LOCAL_H
#define HF_CORE_REPLICATION_LOCAL_H

#include "core/event.h"
#include "core/message.h"

struct hf_core;
struct hf_state;

/* Returns the role and commit rule for a driver step, and remembers the role. */
struct hf_copy_step hf_local_copy_step(struct hf_core *core, uint16_t i, enum hf_step step);
/* For a member that is online here. Returns false until it has the role that the state gives it. */
bool hf_local_copy_run(struct hf_core *core, uint16_t i);
void hf_local_copy_unwatch(struct hf_core *core, uint16_t i);
/* The server was found running; was promoted in place; has finished starting. */
void hf_local_copy_adopted(struct hf_core *core, uint16_t i);
void hf_local_promoted(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
void hf_local_copy_started(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* Records the final log position after a planned stop. */
void hf_local_copy_stopped(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* Handles a driver reply if it belongs to one of the member's streams. */
void hf_local_copy_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step);

/* Whether the server runs as a primary although the member has lost that role. */
bool hf_local_copy_usurps(const struct hf_core *core, uint16_t i);
/* Whether the server must be killed instead of shut down. */
bool hf_local_copy_silenced(const struct hf_core *core, uint16_t i);

void hf_local_copy_report(const struct hf_core *core, uint16_t i, struct hf_report *report);
void hf_local_copy_told(struct hf_core *core, uint8_t node, const struct hf_report *report);
/* Called after a change to the group was applied. */
void hf_local_copy_decided(struct hf_core *core, const struct hf_change *change);

/* local_site.c: keeps the stream that watches the other site, and takes its replies. */
void hf_site_run(struct hf_core *core, uint16_t i);
/* What the member's HF_STEP_SITE states while its own server accepts no writes. */
struct hf_site hf_site_stated(const struct hf_state *state, uint16_t i);
void hf_site_said(struct hf_core *core, uint16_t i, const struct hf_event_step *step);
/* Whether the member must not start as the primary now, or be promoted in place. */
bool hf_site_holds(struct hf_core *core, uint16_t i, bool in_place);
/* Whether the other site has superseded this primary. */
bool hf_site_yields(const struct hf_core *core, uint16_t i);
void hf_site_report(const struct hf_core *core, uint16_t i, struct hf_report *report);
/* Changes whenever hf_copy_site does. */
uint64_t hf_site_statement(const struct hf_state *state, uint16_t i);
/* Whether a replica's view shows that its running primary must yield. */
bool hf_site_shows_successor(const struct hf_state *state, uint16_t i,
                             const struct hf_site_view *view);

/* other_site.c: every node measures outages, because any of them can become the coordinator. */
void hf_site_watch(struct hf_core *core);
void hf_site_decided(struct hf_core *core, const struct hf_change *change);

#endif
