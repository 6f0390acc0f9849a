/* json_print.h - an answer that may be tens of megabytes, as JSON with an indent of two. */
#ifndef HF_CLI_OUTPUT_JSON_PRINT_H
#define HF_CLI_OUTPUT_JSON_PRINT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* A list whose items are made one at a time, as they are written. */
struct hf_json_list {
    const char *key; /* it stands in the place of this member's value */
    unsigned count;
    json_t *(*item)(const void *user, unsigned k); /* a new reference */
    const void *user;
};

/* With a newline, and flushed. False: not all of it was made or written. */
bool hf_json_print(json_t *object, const struct hf_json_list *list, FILE *out);

#endif
