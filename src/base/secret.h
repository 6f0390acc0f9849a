/*
 * secret.h - which settings of an engine are taken for secrets, and how they are shown to others.
 */
#ifndef HF_BASE_SECRET_H
#define HF_BASE_SECRET_H

#include <stdbool.h>
#include <stddef.h>

#define HF_SECRET_HIDDEN "(hidden)"

/* By the words of its name (report_password, s3_secret_key), or because its value has one
 * ("host=a password=b", "push --password b", "https://name:word@host"). */
bool hf_is_secret(const char *name, const char *value);

/* Of "name = value" lines. Hide: in a text that has size bytes; a value that has no room for the
 * word loses its line. Without: removes those lines. */
bool hf_secrets_in(const char *lines);
void hf_secrets_hide(char *lines, size_t size);
void hf_secrets_without(char *lines);

/* Whether a setting is a secret in both, with another value. */
bool hf_secrets_changed(const char *before, const char *after);

#endif
