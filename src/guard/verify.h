/* verify.h - makes a libcurl request verify the node's certificate before it sends anything. */
#ifndef HF_GUARD_VERIFY_H
#define HF_GUARD_VERIFY_H

#include <stdbool.h>

#include <curl/curl.h>

/* `certificates` is the file to trust, and must outlive the request. */
bool hf_guard_verify(CURL *curl, const char *certificates);

/* The result of such a request, with the same codes whichever library has verified the node. */
CURLcode hf_guard_verify_result(CURLcode code, const char *certificates);

#endif
