/*
 * roles_watch.h - what this node's file of roles gives: for the log, and for `status` on all nodes.
 */
#ifndef HF_DAEMON_ROLES_WATCH_H
#define HF_DAEMON_ROLES_WATCH_H

#include <jansson.h>

struct hf_daemon;
struct hf_roles_watch;

/* NULL when memory ran out. */
struct hf_roles_watch *hf_roles_watch_new(struct hf_daemon *daemon);
void hf_roles_watch_free(struct hf_roles_watch *watch);

/* Reads the file anew. */
void hf_roles_watch_follow_file(struct hf_roles_watch *watch);

/* Once a second: that, and its groups. */
void hf_roles_watch_follow(struct hf_roles_watch *watch);

/* This node's note, as hf_warn_roles reads it; the caller's. */
json_t *hf_roles_watch_json(const struct hf_roles_watch *watch);

#endif
