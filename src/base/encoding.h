/*
 * encoding.h - texts as editors save them, made UTF-8.
 *
 * A mark at the beginning (U+FEFF) tells the encoding; it is no content. Windows writes one.
 */
#ifndef HF_BASE_ENCODING_H
#define HF_BASE_ENCODING_H

#include <stdbool.h>
#include <stddef.h>

/* Bytes of the mark with which a UTF-8 text begins: 3, or 0 without one. */
size_t hf_encoding_mark(const char *text, size_t length);

/* Does the text begin with the mark of UTF-16? */
bool hf_encoding_is_utf16(const char *text, size_t length);

/* Removes the mark, and makes UTF-8 of UTF-16 that has one. *text is of malloc, with room for a NUL
 * behind length bytes, which it gets. 0, -ENOMEM, or -EILSEQ when the UTF-16 is damaged; then the
 * text is as it was. */
int hf_encoding_to_utf8(char **text, size_t *length);

/* Makes a text of a foreign program fit for JSON and for a terminal: whatever is not UTF-8, or a
 * control character, becomes '?', and a tab a blank. */
void hf_encoding_clean(char *text);

/* The same of a JSON text before it is read, whoever wrote it; lines and tabs stay. */
void hf_encoding_clean_json(char *text, size_t length);

#endif
