#include "daemon/modules/key_renewal/rules.h"

#include <stddef.h>

struct hf_key_choice hf_key_choose(const struct hf_key_set *has, unsigned count, bool whole)
{
    struct hf_key_choice choice = {.in_all = true};
    const struct hf_key_set *one = NULL;
    bool all_offered = whole;
    for (unsigned n = 0; n < count; n++) {
        one = has[n].next ? &has[n] : one;
        choice.decided |= has[n].decided;
        all_offered &= has[n].next && has[n].next == has[0].next;
    }
    if (!one)
        return (struct hf_key_choice){0};
    choice.decided |= all_offered;
    choice.key = choice.decided ? one->next : one->before;
    for (unsigned n = 0; n < count; n++) {
        if (choice.key != has[n].in_file && choice.key != has[n].before &&
            choice.key != has[n].next)
            return (struct hf_key_choice){0};
        choice.in_all &=
            has[n].in_file == choice.key && (!has[n].next || has[n].decided == choice.decided);
    }
    return choice;
}

uint64_t hf_key_other(const struct hf_key_set *has)
{
    return has->in_file == has->next ? has->before : has->next;
}
