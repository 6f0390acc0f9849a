/*
 * sessions.h - people who ask through holdfast-web: links for one use, sessions, and their end.
 */
#ifndef HF_DAEMON_SESSIONS_H
#define HF_DAEMON_SESSIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hf_sessions;
struct hf_daemon;
struct hf_control_request;

/* NULL when memory ran out. */
struct hf_sessions *hf_sessions_new(struct hf_daemon *daemon, const char *state_dir);
void hf_sessions_free(struct hf_sessions *sessions);

/* Answers web-link, web-token, login, session and logout. */
void hf_sessions_answer(struct hf_sessions *sessions, uint64_t connection,
                        const struct hf_control_request *request);

/* Once a second. Who is in the group; bit = node. A message of it: false when it is none of ours.
 */
void hf_sessions_follow(struct hf_sessions *sessions);
void hf_sessions_members(struct hf_sessions *sessions, uint64_t members);
bool hf_sessions_message(struct hf_sessions *sessions, const void *data, size_t length);

#endif
