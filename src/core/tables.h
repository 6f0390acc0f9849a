/*
 * tables.h - the field tables of everything that travels or is written to disk.
 *
 * A tag is never reused: a field that goes away leaves its number unused. src/core/PROTOCOL.md
 * lists them.
 */
#ifndef HF_CORE_TABLES_H
#define HF_CORE_TABLES_H

#include "core/codec.h"
#include "core/rows.h"

extern const struct hf_table hf_table_reason;
extern const struct hf_table hf_table_cluster_spec;
extern const struct hf_table hf_table_node_spec;
extern const struct hf_table hf_table_instance_spec;
extern const struct hf_table hf_table_node_state;
extern const struct hf_table hf_table_instance_state;
extern const struct hf_table hf_table_change;
extern const struct hf_table hf_table_history;
extern const struct hf_table hf_table_version;
extern const struct hf_table hf_table_patch;
extern const struct hf_table hf_table_asked;
extern const struct hf_table hf_table_operation;

/* Shorthand for the rows; T is the structure, m the member. */
#define HF_ROW_SINCE(format_, T, tag_, kind_, m, size_, empty_)                                    \
    {                                                                                              \
        .tag = (tag_), .kind = (kind_), .offset = (uint16_t)offsetof(T, m),                        \
        .size = (uint16_t)(size_), .count = 1, .count_offset = HF_NO_COUNT, .empty = (empty_),     \
        .since = (format_)                                                                         \
    }
#define HF_ROW(T, tag, kind, m, size, empty)                                                       \
    HF_ROW_SINCE(HF_FORMAT_FIRST, T, tag, kind, m, size, empty)
#define HF_U8(T, tag, m) HF_ROW(T, tag, HF_FIELD_U8, m, 1, 0)
#define HF_NODE(T, tag, m) HF_ROW(T, tag, HF_FIELD_U8, m, 1, HF_NODE_NONE)
#define HF_U16(T, tag, m) HF_ROW(T, tag, HF_FIELD_U16, m, 2, 0)
#define HF_INSTANCE(T, tag, m) HF_ROW(T, tag, HF_FIELD_U16, m, 2, HF_INSTANCE_NONE)
#define HF_U32(T, tag, m) HF_ROW(T, tag, HF_FIELD_U32, m, 4, 0)
#define HF_U64(T, tag, m) HF_ROW(T, tag, HF_FIELD_U64, m, 8, 0)
#define HF_BOOL(T, tag, m) HF_ROW(T, tag, HF_FIELD_BOOL, m, 1, 0)
#define HF_TEXT(T, tag, m) HF_ROW(T, tag, HF_FIELD_TEXT, m, sizeof(((T *)0)->m), 0)
/* The same of fields that came with a later format. */
#define HF_BOOL_SINCE(format, T, tag, m) HF_ROW_SINCE(format, T, tag, HF_FIELD_BOOL, m, 1, 0)
#define HF_U8_SINCE(format, T, tag, m) HF_ROW_SINCE(format, T, tag, HF_FIELD_U8, m, 1, 0)
#define HF_U16_SINCE(format, T, tag, m) HF_ROW_SINCE(format, T, tag, HF_FIELD_U16, m, 2, 0)
#define HF_U64_SINCE(format, T, tag, m) HF_ROW_SINCE(format, T, tag, HF_FIELD_U64, m, 8, 0)
#define HF_U32_SINCE(format, T, tag, m) HF_ROW_SINCE(format, T, tag, HF_FIELD_U32, m, 4, 0)
#define HF_TEXT_SINCE(format, T, tag, m)                                                           \
    HF_ROW_SINCE(format, T, tag, HF_FIELD_TEXT, m, sizeof(((T *)0)->m), 0)
#define HF_ARRAY_(format_, T, tag_, kind_, m, count_offset_, count_size_, table_)                  \
    {                                                                                              \
        .tag = (tag_), .kind = (kind_), .offset = (uint16_t)offsetof(T, m),                        \
        .size = (uint16_t)sizeof(((T *)0)->m[0]),                                                  \
        .count = (uint16_t)(sizeof(((T *)0)->m) / sizeof(((T *)0)->m[0])),                         \
        .count_offset = (count_offset_), .count_size = (count_size_), .table = (table_),           \
        .since = (format_)                                                                         \
    }
/* Fixed arrays, and arrays whose used length stands in the member n. */
#define HF_FIXED(T, tag, kind, m) HF_ARRAY_(HF_FORMAT_FIRST, T, tag, kind, m, HF_NO_COUNT, 0, NULL)
#define HF_LIST(T, tag, kind, m, n)                                                                \
    HF_ARRAY_(HF_FORMAT_FIRST, T, tag, kind, m, (uint16_t)offsetof(T, n), sizeof(((T *)0)->n), NULL)
#define HF_STRUCTS(T, tag, m, n, table)                                                            \
    HF_ARRAY_(HF_FORMAT_FIRST, T, tag, HF_FIELD_STRUCT, m, (uint16_t)offsetof(T, n),               \
              sizeof(((T *)0)->n), table)
#define HF_LIST_SINCE(format, T, tag, kind, m, n)                                                  \
    HF_ARRAY_(format, T, tag, kind, m, (uint16_t)offsetof(T, n), sizeof(((T *)0)->n), NULL)
#define HF_STRUCTS_SINCE(format, T, tag, m, n, table)                                              \
    HF_ARRAY_(format, T, tag, HF_FIELD_STRUCT, m, (uint16_t)offsetof(T, n), sizeof(((T *)0)->n),   \
              table)
/* Always written: what a later format brings has a row for each member, or is a list. */
#define HF_STRUCT(T, tag_, m, table_)                                                              \
    {                                                                                              \
        .tag = (tag_), .kind = HF_FIELD_STRUCT, .offset = (uint16_t)offsetof(T, m),                \
        .size = (uint16_t)sizeof(((T *)0)->m), .count = 1, .count_offset = HF_NO_COUNT,            \
        .table = (table_)                                                                          \
    }
#define HF_TABLE_(linkage, name, T, rows, ext_offset_, ext_len_offset_)                            \
    _Static_assert(sizeof(T) < HF_NO_COUNT, "offsets have 16 bits");                               \
    HF_ROWS_COMPILED(rows);                                                                        \
    linkage struct hf_table name = {.fields = (rows),                                              \
                                    .field_count = HF_ROWS_COUNT(rows),                            \
                                    .size = (uint16_t)sizeof(T),                                   \
                                    .ext_offset = (uint16_t)(ext_offset_),                         \
                                    .ext_len_offset = (uint16_t)(ext_len_offset_),                 \
                                    .set_empty = rows##_set_empty,                                 \
                                    .write = rows##_write,                                         \
                                    .read = rows##_read}
#define HF_TABLE(name, T, rows) HF_TABLE_(const, name, T, rows, HF_NO_COUNT, HF_NO_COUNT)
#define HF_TABLE_STATIC(name, T, rows)                                                             \
    HF_TABLE_(static const, name, T, rows, HF_NO_COUNT, HF_NO_COUNT)
#define HF_TABLE_EXT(name, T, rows)                                                                \
    HF_TABLE_(const, name, T, rows, offsetof(T, ext), offsetof(T, ext_len))

#endif
