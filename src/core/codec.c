#include "core/codec.h"

#include <string.h>

#include "base/assert.h"
#include "core/limits.h"
#include "core/rows.h"

/* The next bytes of a writer; NULL = it has no room for them. */
static inline uint8_t *claim(struct hf_writer_buf *out, size_t length)
{
    if (out->overflow || length > out->room - out->length) {
        out->overflow = true;
        return NULL;
    }
    uint8_t *at = out->bytes + out->length;
    out->length += length;
    return at;
}

void hf_write_bytes(struct hf_writer_buf *out, const void *bytes, size_t length)
{
    uint8_t *to = claim(out, length);
    if (to)
        memcpy(to, bytes, length);
}

static inline void write_le(struct hf_writer_buf *out, uint64_t value, unsigned size)
{
    uint8_t *to = claim(out, size);
    for (unsigned i = 0; to && i < size; i++)
        to[i] = (uint8_t)(value >> (8 * i));
}

void hf_write_u8(struct hf_writer_buf *out, uint8_t value)
{
    write_le(out, value, 1);
}

void hf_write_u16(struct hf_writer_buf *out, uint16_t value)
{
    write_le(out, value, 2);
}

void hf_write_u32(struct hf_writer_buf *out, uint32_t value)
{
    write_le(out, value, 4);
}

void hf_write_u64(struct hf_writer_buf *out, uint64_t value)
{
    write_le(out, value, 8);
}

static inline const uint8_t *take(struct hf_reader_buf *in, size_t length)
{
    if (in->bad || length > in->length - in->at) {
        in->bad = true;
        return NULL;
    }
    const uint8_t *bytes = in->bytes + in->at;
    in->at += length;
    return bytes;
}

const uint8_t *hf_read_bytes(struct hf_reader_buf *in, size_t length)
{
    return take(in, length);
}

static inline uint64_t number_at(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;
    while (size)
        value = value << 8 | bytes[--size];
    return value;
}

static inline uint64_t read_le(struct hf_reader_buf *in, size_t size)
{
    const uint8_t *bytes = take(in, size);
    return bytes ? number_at(bytes, size) : 0;
}

uint8_t hf_read_u8(struct hf_reader_buf *in)
{
    return (uint8_t)read_le(in, 1);
}

uint16_t hf_read_u16(struct hf_reader_buf *in)
{
    return (uint16_t)read_le(in, 2);
}

uint32_t hf_read_u32(struct hf_reader_buf *in)
{
    return (uint32_t)read_le(in, 4);
}

uint64_t hf_read_u64(struct hf_reader_buf *in)
{
    return read_le(in, 8);
}

static unsigned number_size(uint64_t value)
{
    return value ? (71u - (unsigned)__builtin_clzll(value)) / 8u : 1u;
}

/* Room for a field whose payload has at most this many bytes; its head is written. NULL = none. */
static inline uint8_t *field_begin(struct hf_writer_buf *out, uint8_t tag, size_t length)
{
    uint8_t *at = claim(out, HF_FIELD_HEAD + length);
    if (!at)
        return NULL;
    at[0] = tag;
    at[1] = (uint8_t)length;
    at[2] = (uint8_t)(length >> 8);
    return at + HF_FIELD_HEAD;
}

/* The bytes of a number as they are written, and the other way. */
static uint64_t little_endian(uint64_t value)
{
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? value : __builtin_bswap64(value);
}

/* All eight bytes at once where there is room; what is behind its own is written over next. */
void hf_field_write_number(struct hf_writer_buf *out, uint8_t tag, uint64_t value)
{
    unsigned size = number_size(value);
    uint64_t bytes = little_endian(value);
    bool roomy = out->room - out->length >= HF_FIELD_HEAD + sizeof(bytes);
    uint8_t *to = field_begin(out, tag, size);
    if (to && roomy)
        memcpy(to, &bytes, sizeof(bytes));
    else if (to)
        memcpy(to, &bytes, size);
}

void hf_field_write_text(struct hf_writer_buf *out, uint8_t tag, const uint8_t *text)
{
    size_t length = strlen((const char *)text);
    uint8_t *to = field_begin(out, tag, length);
    if (to)
        memcpy(to, text, length);
}

void hf_field_write_struct(struct hf_writer_buf *out, const struct hf_field *field,
                           const uint8_t *at)
{
    uint8_t *payload = field_begin(out, field->tag, 0);
    size_t from = out->length;
    hf_encode(out, field->table, at);
    if (out->overflow)
        return;
    size_t length = out->length - from;
    HF_ASSERT(length <= UINT16_MAX);
    payload[-2] = (uint8_t)length;
    payload[-1] = (uint8_t)(length >> 8);
}

void hf_encode(struct hf_writer_buf *out, const struct hf_table *table, const void *structure)
{
    const uint8_t *base = structure;
    table->write(out, base);
    if (table->ext_offset != HF_NO_COUNT)
        hf_write_bytes(out, base + table->ext_offset,
                       hf_number_load(base + table->ext_len_offset, sizeof(uint16_t)));
}

void hf_table_clear(const struct hf_table *table, void *structure)
{
    memset(structure, 0, table->size);
    table->set_empty(structure);
}

/* Of the next field; NULL = it is cut off. */
static inline const uint8_t *take_payload(struct hf_reader_buf *in, size_t *ret_length)
{
    const uint8_t *head = take(in, HF_FIELD_HEAD);
    *ret_length = head ? head[1] | (size_t)head[2] << 8 : 0;
    return head ? take(in, *ret_length) : NULL;
}

bool hf_field_read_number(struct hf_reader_buf *in, uint64_t *ret_value)
{
    size_t length;
    uint64_t bytes;
    const uint8_t *payload = take_payload(in, &length);
    if (!payload || length < 1 || length > sizeof(bytes))
        return false;
    if (in->at < sizeof(bytes)) {
        *ret_value = number_at(payload, length);
        return true;
    }
    memcpy(&bytes, payload + length - sizeof(bytes),
           sizeof(bytes)); /* the eight that end with it */
    *ret_value = little_endian(bytes) >> 8 * (sizeof(bytes) - length);
    return true;
}

/* Into bytes that are zero. */
bool hf_field_read_text(struct hf_reader_buf *in, const struct hf_field *field, uint8_t *at)
{
    size_t length;
    const uint8_t *payload = take_payload(in, &length);
    if (!payload || length >= field->size)
        return false;
    for (size_t i = 0; i < length; i++) {
        if (!payload[i])
            return false;
    }
    memcpy(at, payload, length);
    return true;
}

bool hf_field_read_struct(struct hf_reader_buf *in, const struct hf_field *field, uint8_t *at)
{
    struct hf_reader_buf inner = {.format = in->format};
    inner.bytes = take_payload(in, &inner.length);
    return inner.bytes && hf_decode(&inner, field->table, at);
}

/* A field of a newer version: kept as it came, if the structure has room for such. */
static bool keep_unknown(struct hf_reader_buf *in, const struct hf_table *table, uint8_t *base)
{
    size_t length;
    const uint8_t *from = in->bytes + in->at;
    if (!take_payload(in, &length))
        return false;
    if (table->ext_offset == HF_NO_COUNT)
        return true;
    size_t used = (size_t)hf_number_load(base + table->ext_len_offset, sizeof(uint16_t));
    length += HF_FIELD_HEAD;
    if (length > HF_EXT_MAX - used)
        return false;
    memcpy(base + table->ext_offset + used, from, length);
    hf_number_store(base + table->ext_len_offset, sizeof(uint16_t), used + length);
    return true;
}

/* Fields usually come in the table's order, and one pass over its rows takes them all. */
bool hf_decode(struct hf_reader_buf *in, const struct hf_table *table, void *structure)
{
    uint16_t seen[HF_ROWS_MAX] = {0};
    hf_table_clear(table, structure);
    while (in->at < in->length) {
        size_t before = in->at;
        if (!table->read(in, structure, seen))
            return false;
        if (in->at == before && !keep_unknown(in, table, structure))
            return false;
    }
    return !in->bad;
}

/* Whether a field says anything. */
static bool says(const struct hf_field *field, const uint8_t *base)
{
    const uint8_t *at = base + field->offset;
    if (field->count_offset != HF_NO_COUNT)
        return hf_field_used(field, base) > 0;
    for (unsigned i = 0; i < field->count; i++) {
        if (field->kind == HF_FIELD_STRUCT ||
            !hf_field_is_empty(field, at + (size_t)i * field->size))
            return true;
    }
    return false;
}

uint16_t hf_table_needs(const struct hf_table *table, const void *structure)
{
    const uint8_t *base = structure;
    uint16_t needs = HF_FORMAT_FIRST;
    for (unsigned f = 0; f < table->field_count; f++) {
        const struct hf_field *field = &table->fields[f];
        if (field->since > needs && says(field, base))
            needs = field->since;
        unsigned count = field->kind == HF_FIELD_STRUCT ? hf_field_used(field, base) : 0;
        for (unsigned i = 0; i < count; i++) {
            const uint8_t *at = base + field->offset + (size_t)i * field->size;
            uint16_t inner = hf_table_needs(field->table, at);
            needs = inner > needs ? inner : needs;
        }
    }
    return needs;
}

static void empty_field(const struct hf_field *field, uint8_t *base)
{
    memset(base + field->offset, 0, (size_t)field->count * field->size);
    if (field->count_offset != HF_NO_COUNT)
        hf_number_store(base + field->count_offset, field->count_size, 0);
    hf_field_set_empty(field, base);
}

void hf_table_limit(const struct hf_table *table, void *structure, uint16_t format)
{
    uint8_t *base = structure;
    for (unsigned f = 0; f < table->field_count; f++) {
        const struct hf_field *field = &table->fields[f];
        if (hf_field_is_newer(field, format)) {
            empty_field(field, base);
            continue;
        }
        unsigned count = field->kind == HF_FIELD_STRUCT ? hf_field_used(field, base) : 0;
        for (unsigned i = 0; i < count; i++)
            hf_table_limit(field->table, base + field->offset + (size_t)i * field->size, format);
    }
}

uint64_t hf_hash(uint64_t seed, const void *bytes, size_t length)
{
    const uint8_t *at = bytes;
    uint64_t hash = 0xcbf29ce484222325ull ^ (seed * 0x9e3779b97f4a7c15ull);
    for (size_t i = 0; i < length; i++)
        hash = (hash ^ at[i]) * 0x100000001b3ull;
    return hash;
}
