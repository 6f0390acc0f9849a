#include "daemon/key/rules.h"

#include <stddef.h>

struct hf_key_verdict hf_key_judge(const struct hf_key_has *has, unsigned count, bool whole)
{
    struct hf_key_verdict verdict = {.in_all = true};
    const struct hf_key_has *one = NULL;
    bool all_offered = whole;
    for (unsigned n = 0; n < count; n++) {
        one = has[n].next ? &has[n] : one;
        verdict.decided |= has[n].decided;
        all_offered &= has[n].next && has[n].next == has[0].next;
    }
    if (!one)
        return (struct hf_key_verdict){0};
    verdict.decided |= all_offered;
    verdict.key = verdict.decided ? one->next : one->before;
    for (unsigned n = 0; n < count; n++) {
        if (verdict.key != has[n].in_file && verdict.key != has[n].before &&
            verdict.key != has[n].next)
            return (struct hf_key_verdict){0};
        verdict.in_all &=
            has[n].in_file == verdict.key && (!has[n].next || has[n].decided == verdict.decided);
    }
    return verdict;
}

uint64_t hf_key_other(const struct hf_key_has *has)
{
    return has->in_file == has->next ? has->before : has->next;
}
