/* Field tables of a patch run (format 2), of an operation (format 4), and of their requests. */
#include "core/asked.h"
#include "core/tables.h"

#define T struct hf_patch_terms
static const struct hf_field terms_rows[] = {
    HF_U8(T, 1, reboot),  HF_U8(T, 2, despite),   HF_U16(T, 3, from_min),
    HF_U16(T, 4, to_min), HF_U32(T, 5, reboot_s), HF_U32(T, 6, update_s),
};
HF_TABLE_STATIC(terms_table, T, terms_rows);
#undef T

#define A struct hf_asked
static const struct hf_field asked_rows[] = {
    HF_U8(A, 1, wish.op),
    HF_U8(A, 2, wish.outcome),
    HF_U64(A, 3, wish.order),
    HF_STRUCT(A, 4, wish.terms, &terms_table),
    HF_TEXT(A, 5, words),
    HF_U8(A, 6, operation.what),
    HF_U8(A, 7, operation.kind),
    HF_U32(A, 8, operation.id),
    HF_U32(A, 9, operation.options),
    HF_U64(A, 10, operation.order),
    HF_LIST(A, 11, HF_FIELD_U16, operation.instances, operation.count),
};
HF_TABLE(hf_table_asked, A, asked_rows);
#undef A

#define P struct hf_patch_run
static const struct hf_field run_rows[] = {
    HF_U8(P, 1, state),
    HF_BOOL(P, 2, paused),
    HF_U64(P, 3, begun_ms),
    HF_U64(P, 4, ended_ms),
    HF_TEXT(P, 5, who),
    HF_STRUCT(P, 6, terms, &terms_table),
    HF_TEXT(P, 7, commands),
    HF_U64(P, 8, absent),
    HF_NODE(P, 9, node),
    HF_U64(P, 10, order),
    HF_U64(P, 11, since_ms),
    HF_U8(P, 12, outcome),
    HF_BOOL(P, 13, drained),
    HF_BOOL(P, 14, touched),
    HF_INSTANCE(P, 15, canary),
    HF_BOOL(P, 16, arrived),
    HF_STRUCT(P, 17, reason, &hf_table_reason),
    HF_TEXT(P, 18, detail),
    HF_FIXED(P, 19, HF_FIELD_U8, steps),
    HF_FIXED(P, 20, HF_FIELD_U16, served),
    HF_U64(P, 21, rebooted),
};
HF_TABLE(hf_table_patch, P, run_rows);
#undef P

#define O struct hf_operation
static const struct hf_field operation_rows[] = {
    HF_U32(O, 1, id),        HF_U8(O, 2, kind),
    HF_U8(O, 3, state),      HF_U8(O, 4, step),
    HF_U8(O, 5, node),       HF_U16(O, 6, instance),
    HF_U32(O, 7, options),   HF_U32(O, 8, skipped),
    HF_BOOL(O, 9, done),     HF_BOOL(O, 10, seen),
    HF_U64(O, 11, order),    HF_U64(O, 12, begun_ms),
    HF_U64(O, 13, since_ms), HF_STRUCT(O, 14, reason, &hf_table_reason),
    HF_TEXT(O, 15, who),     HF_TEXT(O, 16, arguments),
    HF_TEXT(O, 17, detail),
};
HF_TABLE(hf_table_operation, O, operation_rows);
#undef O
