/* warning.h - how a warning of `status` is made. */
#ifndef HF_DAEMON_STATUS_WARNING_H
#define HF_DAEMON_STATUS_WARNING_H

#include "base/warning_code.h"
#include "core/assess/advice.h"
#include "daemon/status/status.h"

/* Appends {"code","text"} and returns it, borrowed, for more fields. */
#define hf_warning(list, code, ...) hf_warning_named(list, hf_warning_name(code), __VA_ARGS__)

/* The same for an event that only alerts report, which has no enum hf_warning_code. */
__attribute__((format(printf, 3, 4))) json_t *hf_warning_named(json_t *list, const char *code,
                                                               const char *format, ...);

/* What a person can do: for the reason, if there is something; or as it stands. */
void hf_warning_advise(const struct hf_status_input *input, json_t *warning,
                       const struct hf_reason *reason, uint16_t instance);
void hf_warning_hint(json_t *warning, const char *hint);

/* Tries the command of the warning's hint in a dry run, and adds the reason of a refusal. */
void hf_warning_check(const struct hf_status_input *input, json_t *warning,
                      struct hf_advice advice);

/* notes.c: of an instance, of a node; by what the nodes told of themselves. */
void hf_warn_instance_notes(const struct hf_status_input *input, json_t *list, uint16_t instance);
void hf_warn_fences(const struct hf_status_input *input, json_t *list, uint8_t node);
void hf_warn_node_notes(const struct hf_status_input *input, json_t *list, uint8_t node);

/* What node told of itself, NULL = nothing. Borrowed. */
const json_t *hf_status_notes_of(const struct hf_status_input *input, uint8_t node);

/* Adds what failed last of instance on node, if anything did: "detail" and "log". */
void hf_warning_failure(const struct hf_status_input *input, uint16_t instance, uint8_t node,
                        json_t *warning);

/* failsafe.c */
bool hf_status_failsafe_here(const struct hf_status_input *input, uint16_t i);
void hf_warn_failsafe(const struct hf_status_input *input, json_t *list, uint16_t i);

/* lacks.c */
void hf_warn_lacks(const struct hf_status_input *input, json_t *list, uint8_t node);

/* paths.c */
void hf_warn_paths(const struct hf_status_input *input, json_t *list, uint8_t node);

/* patience.c */
void hf_warn_awaited(const struct hf_status_input *input, json_t *list, uint8_t node);

/* condition.c */
bool hf_condition_is_recovery(const struct hf_status_input *input, uint16_t instance);
void hf_warn_condition(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* target.c */
void hf_warn_target(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* engines.c */
void hf_warn_engine(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* unseen.c */
void hf_warn_unseen(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* roles.c: by node, its name and its note of the roles ("sum", "fault", "missing") or NULL. */
void hf_warn_roles(json_t *list, const char *const names[HF_NODES_MAX],
                   const json_t *const notes[HF_NODES_MAX]);

/* shipping.c; a status gets "shipping" only where some log is shipped. */
void hf_warn_shipping(const struct hf_status_input *input, json_t *list);
void hf_status_add_shipping(const struct hf_status_input *input, json_t *status);

/* set_aside.c; a status gets "set_aside" only if there is such data. */
void hf_warn_set_aside(const struct hf_status_input *input, json_t *list, uint16_t instance);
void hf_status_add_set_aside(const struct hf_status_input *input, json_t *status);

/* votes.c */
void hf_warn_votes(const struct hf_status_input *input, json_t *list);

/* addresses.c */
bool hf_address_is_lost(const struct hf_status_input *input, uint16_t instance);
void hf_warn_address(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* in_use.c */
void hf_warn_in_use(const struct hf_status_input *input, json_t *list, uint16_t instance);

/* examined.c: of an engine that serves. */
void hf_warn_examined(const struct hf_status_input *input, json_t *list, uint16_t instance);

#endif
