/*
 * json.h - read the fields of a JSON object.
 *
 * A NULL object, a missing field and a field of another type all give the empty value ("", 0 or
 * false), so callers can read messages from older and newer versions without checking each field.
 */
#ifndef HF_BASE_JSON_H
#define HF_BASE_JSON_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <jansson.h>

static inline const char *hf_json_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static inline int64_t hf_json_int(const json_t *object, const char *key)
{
    return (int64_t)json_integer_value(json_object_get(object, key));
}

/* Reads back any uint64_t that was stored with a cast to json_int_t, such as a random ID. */
static inline uint64_t hf_json_uint(const json_t *object, const char *key)
{
    return (uint64_t)hf_json_int(object, key);
}

/* A count, size or duration. Negative values give 0. */
static inline uint64_t hf_json_count(const json_t *object, const char *key)
{
    int64_t number = hf_json_int(object, key);
    return number > 0 ? (uint64_t)number : 0;
}

static inline bool hf_json_bool(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static inline bool hf_json_is(const json_t *object, const char *key, const char *text)
{
    return strcmp(hf_json_text(object, key), text) == 0;
}

/* Returns whether an array contains the string. */
static inline bool hf_json_contains(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *element = json_string_value(json_array_get(array, i));
        if (element && strcmp(element, text) == 0)
            return true;
    }
    return false;
}

/* Returns the first object in an array whose "name" field matches, or NULL. */
static inline json_t *hf_json_named(const json_t *array, const char *name)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (hf_json_is(json_array_get(array, i), "name", name))
            return json_array_get(array, i);
    }
    return NULL;
}

#endif
