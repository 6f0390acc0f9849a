/* mutate_json.c - changes one key or value of the JSON object at the end of an input. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "target.h"

#define MEMBERS_MAX 1024U
#define TEXT_MAX 256U

struct members {
    size_t count;
    struct member {
        json_t *parent, *value;
        const char *key; /* NULL in an array */
        size_t index;
    } of[MEMBERS_MAX];
};

/* NOLINTNEXTLINE(misc-no-recursion): MEMBERS_MAX limits it */
static void collect(json_t *parent, struct members *all)
{
    void *at = json_object_iter(parent);
    for (size_t n = 0; (at || n < json_array_size(parent)) && all->count < MEMBERS_MAX; n++) {
        json_t *value = at ? json_object_iter_value(at) : json_array_get(parent, n);
        all->of[all->count++] = (struct member){parent, value, json_object_iter_key(at), n};
        collect(value, all);
        at = json_object_iter_next(parent, at);
    }
}

static json_t *changed_text(const char *old)
{
    char text[TEXT_MAX];
    size_t length = strnlen(old, sizeof(text));
    memcpy(text, old, length);
    return json_stringn(text,
                        strnlen(text, LLVMFuzzerMutate((uint8_t *)text, length, sizeof(text))));
}

static json_t *changed_value(const json_t *old, unsigned *seed)
{
    static const char *const samples[] = {"null",
                                          "true",
                                          "0",
                                          "-1",
                                          "1",
                                          "4294967295",
                                          "9223372036854775807",
                                          "-9223372036854775808",
                                          "0.5",
                                          "\"\"",
                                          "[]",
                                          "{}",
                                          "[null]"};
    json_int_t number = json_integer_value(old);
    if (rand_r(seed) % 3 && json_is_string(old))
        return changed_text(json_string_value(old));
    if (rand_r(seed) % 3 && json_is_integer(old) &&
        LLVMFuzzerMutate((uint8_t *)&number, sizeof(number), sizeof(number)))
        return json_integer(number);
    return json_loads(samples[rand_r(seed) % (sizeof(samples) / sizeof(samples[0]))],
                      JSON_DECODE_ANY, NULL);
}

static void change(const struct members *all, unsigned *seed)
{
    enum { REMOVE, RENAME, BORROW, EXTEND, WAYS = 8 };
    const struct member *one = &all->of[rand_r(seed) % all->count];
    const struct member *other = &all->of[rand_r(seed) % all->count];
    unsigned way = rand_r(seed) % WAYS;
    json_auto_t *key = one->key && way == RENAME ? changed_text(one->key)
                       : way == EXTEND           ? json_string(other->key)
                                                 : json_string(one->key);
    json_auto_t *value = way == RENAME   ? json_deep_copy(one->value)
                         : way <= EXTEND ? json_deep_copy(other->value)
                                         : changed_value(one->value, seed);
    if (way == REMOVE)
        (void)(one->key ? json_object_del(one->parent, json_string_value(key))
                        : json_array_remove(one->parent, one->index));
    else
        (void)(one->key ? json_object_set(one->parent, json_string_value(key), value)
                        : json_array_set(one->parent, one->index, value));
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    static struct members all;
    const uint8_t *brace = memchr(data, '{', size);
    size_t start = brace ? (size_t)(brace - data) : size;
    json_auto_t *root = json_loadb((const char *)data + start, size - start, 0, NULL);
    all.count = 0;
    collect(root, &all);
    if (!all.count || rand_r(&seed) % 16 == 0)
        return LLVMFuzzerMutate(data, size, max_size);
    change(&all, &seed);
    size_t length = json_dumpb(root, NULL, 0, JSON_COMPACT);
    if (!length || start + length > max_size)
        return LLVMFuzzerMutate(data, size, max_size);
    return start + json_dumpb(root, (char *)data + start, length, JSON_COMPACT);
}
