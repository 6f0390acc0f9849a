/* match.h - compare paths and words. */
#ifndef HF_BASE_MATCH_H
#define HF_BASE_MATCH_H

#include <stdbool.h>
#include <string.h>

/* Returns whether path is the directory or lies below it. Neither name is resolved. */
static inline bool hf_path_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return length && strncmp(path, directory, length) == 0 &&
           (!path[length] || path[length] == '/');
}

/* Searches a NULL-terminated list. compare is strcmp or strcasecmp. */
static inline bool hf_word_in(int (*compare)(const char *, const char *), const char *word,
                              const char *const *list)
{
    while (*list && compare(word, *list) != 0)
        list++;
    return *list != NULL;
}

/* Whether the text is a release series, such as 8.4 or 10.11. */
static inline bool hf_is_series(const char *text)
{
    size_t major = strspn(text, "0123456789");
    size_t minor = major && text[major] == '.' ? strspn(text + major + 1, "0123456789") : 0;
    return major <= 3 && minor && minor <= 3 && !text[major + 1 + minor];
}

/* A qsort() comparator for an array of string pointers. */
static inline int hf_compare_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
