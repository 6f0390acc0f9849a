/*
 * hosts_file.h - which files root may write network names into.
 */
#ifndef HF_BASE_HOSTS_FILE_H
#define HF_BASE_HOSTS_FILE_H

#include <limits.h>
#include <stdbool.h>

#include "base/strbuf.h"

/* It has comments alone, or some line begins with an address: a slip in one line is passed over. */
bool hf_hosts_file_is(const char *text);

/* Where it is in truth, so that a link to it stays one. Nobody else may lead root elsewhere. False:
 * why has been added to. */
bool hf_hosts_file_find(const char *stated, char ret[PATH_MAX], struct hf_strbuf *why);

/* Both, without writing: whether it would be written here. If not, why has been added to. */
bool hf_hosts_file_check(const char *stated, struct hf_strbuf *why);

#endif
