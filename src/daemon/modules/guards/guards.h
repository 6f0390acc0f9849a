/* guards.h - the application servers whose holdfast-guard follows this cluster. */
#ifndef HF_DAEMON_MODULES_GUARDS_GUARDS_H
#define HF_DAEMON_MODULES_GUARDS_GUARDS_H

#include "daemon/module/module.h"

/* Appends a note for each guard that has followed the cluster lately, and now follows no node. */
void hf_guards_note_absent(struct hf_host *host, json_t *notes);

#endif
