/*
 * rows.h - how the rows of a table are written and read (the format: codec.h).
 *
 * Each table has this compiled for its own rows (HF_TABLE in tables.h): the loops are written out,
 * and of kind, size and place of a field nothing is left to look up. Every decision is written and
 * read several times by each member, for the message and for the hashes.
 */
#ifndef HF_CORE_ROWS_H
#define HF_CORE_ROWS_H

#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "core/codec.h"

#define HF_ROWS_MAX 80u
#define HF_FIELD_HEAD 3u /* tag and length */
#define HF_PER_TABLE static inline __attribute__((always_inline))
#define HF_EACH_ROW _Pragma("GCC unroll 80")

/* codec.c: what is the same for every table. */
void hf_field_write_number(struct hf_writer_buf *out, uint8_t tag, uint64_t value);
void hf_field_write_text(struct hf_writer_buf *out, uint8_t tag, const uint8_t *text);
void hf_field_write_struct(struct hf_writer_buf *out, const struct hf_field *field,
                           const uint8_t *at);
/* Each of these takes the next field of in. False: it is broken, or does not fit. */
bool hf_field_read_number(struct hf_reader_buf *in, uint64_t *ret_value);
bool hf_field_read_text(struct hf_reader_buf *in, const struct hf_field *field, uint8_t *at);
bool hf_field_read_struct(struct hf_reader_buf *in, const struct hf_field *field, uint8_t *at);

HF_PER_TABLE uint64_t hf_number_load(const uint8_t *at, unsigned size)
{
    uint16_t value16;
    uint32_t value32;
    uint64_t value;
    if (size == 1)
        return *at;
    if (size == 2) {
        memcpy(&value16, at, 2);
        return value16;
    }
    if (size == 4) {
        memcpy(&value32, at, 4);
        return value32;
    }
    HF_ASSERT(size == 8);
    memcpy(&value, at, 8);
    return value;
}

HF_PER_TABLE void hf_number_store(uint8_t *at, unsigned size, uint64_t value)
{
    uint16_t value16 = (uint16_t)value;
    uint32_t value32 = (uint32_t)value;
    if (size == 1)
        *at = (uint8_t)value;
    else if (size == 2)
        memcpy(at, &value16, 2);
    else if (size == 4)
        memcpy(at, &value32, 4);
    else
        memcpy(at, &value, 8);
}

HF_PER_TABLE bool hf_field_is_single(const struct hf_field *field)
{
    return field->count == 1 && field->count_offset == HF_NO_COUNT;
}

HF_PER_TABLE bool hf_field_is_newer(const struct hf_field *field, uint16_t format)
{
    return field->since > HF_FORMAT_FIRST && format != HF_FORMAT_ALL && field->since > format;
}

HF_PER_TABLE bool hf_field_is_empty(const struct hf_field *field, const uint8_t *at)
{
    if (field->kind == HF_FIELD_STRUCT)
        return false;
    return field->kind == HF_FIELD_TEXT ? !at[0] : hf_number_load(at, field->size) == field->empty;
}

/* How many of its elements are in use. */
HF_PER_TABLE unsigned hf_field_used(const struct hf_field *field, const uint8_t *base)
{
    if (field->count_offset == HF_NO_COUNT)
        return field->count;
    unsigned count = (unsigned)hf_number_load(base + field->count_offset, field->count_size);
    HF_ASSERT(count <= field->count);
    return count;
}

/* In zeroed bytes. Elements of a list are nothing yet; each is cleared when it comes. */
HF_PER_TABLE void hf_field_set_empty(const struct hf_field *field, uint8_t *base)
{
    if (hf_field_is_single(field) && field->kind == HF_FIELD_STRUCT)
        field->table->set_empty(base + field->offset);
    else if (hf_field_is_single(field) && field->empty)
        hf_number_store(base + field->offset, field->size, field->empty);
}

/* A single field at its empty value is not written; elements of an array always are. */
HF_PER_TABLE void hf_field_write(struct hf_writer_buf *out, const struct hf_field *field,
                                 const uint8_t *base)
{
    const uint8_t *at = base + field->offset;
    if (hf_field_is_newer(field, out->format) && !HF_PLANTED(NEWER_FIELDS_WRITTEN))
        return;
    if (hf_field_is_single(field) && hf_field_is_empty(field, at))
        return;
    for (unsigned left = hf_field_used(field, base); left; left--, at += field->size) {
        if (field->kind == HF_FIELD_TEXT)
            hf_field_write_text(out, field->tag, at);
        else if (field->kind == HF_FIELD_STRUCT)
            hf_field_write_struct(out, field, at);
        else
            hf_field_write_number(out, field->tag, hf_number_load(at, field->size));
    }
}

HF_PER_TABLE bool hf_element_read(struct hf_reader_buf *in, const struct hf_field *field,
                                  uint8_t *at)
{
    uint64_t value;
    if (field->kind == HF_FIELD_TEXT)
        return hf_field_read_text(in, field, at);
    if (field->kind == HF_FIELD_STRUCT)
        return hf_field_read_struct(in, field, at);
    if (!hf_field_read_number(in, &value) || (field->size < 8 && value >> (8 * field->size)) ||
        (field->kind == HF_FIELD_BOOL && value > 1))
        return false;
    hf_number_store(at, field->size, value);
    return true;
}

/* As many of its elements as come next; seen: so many came before. */
HF_PER_TABLE bool hf_field_read(struct hf_reader_buf *in, const struct hf_field *field,
                                uint8_t *base, uint16_t *seen)
{
    while (in->at < in->length && in->bytes[in->at] == field->tag &&
           !hf_field_is_newer(field, in->format)) {
        if (*seen >= field->count)
            return false;
        uint8_t *at = base + field->offset + (size_t)(*seen)++ * field->size;
        if (field->count_offset != HF_NO_COUNT)
            hf_number_store(base + field->count_offset, field->count_size, *seen);
        if (!hf_element_read(in, field, at))
            return false;
    }
    return true;
}

#define HF_ROWS_COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

/* The functions of struct hf_table for these rows. */
#define HF_ROWS_COMPILED(rows)                                                                     \
    static void rows##_set_empty(uint8_t *base)                                                    \
    {                                                                                              \
        HF_EACH_ROW                                                                                \
        for (unsigned f = 0; f < HF_ROWS_COUNT(rows); f++)                                         \
            hf_field_set_empty(&(rows)[f], base);                                                  \
    }                                                                                              \
    static void rows##_write(struct hf_writer_buf *out, const uint8_t *base)                       \
    {                                                                                              \
        HF_EACH_ROW                                                                                \
        for (unsigned f = 0; f < HF_ROWS_COUNT(rows); f++)                                         \
            hf_field_write(out, &(rows)[f], base);                                                 \
    }                                                                                              \
    static bool rows##_read(struct hf_reader_buf *in, uint8_t *base, uint16_t *seen)               \
    {                                                                                              \
        HF_EACH_ROW                                                                                \
        for (unsigned f = 0; f < HF_ROWS_COUNT(rows); f++) {                                       \
            if (!hf_field_read(in, &(rows)[f], base, &seen[f]))                                    \
                return false;                                                                      \
        }                                                                                          \
        return true;                                                                               \
    }                                                                                              \
    _Static_assert(HF_ROWS_COUNT(rows) <= HF_ROWS_MAX, "a reader counts the elements of each")

#endif
