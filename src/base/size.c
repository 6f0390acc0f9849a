#include "base/size.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct hf_size format(double amount, double rounding)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    struct hf_size size;
    size_t unit = 0;
    for (; amount >= 1024 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
        amount /= 1024;
    if (amount > 0 && amount < 1024)
        amount = (int)(amount * 10 + rounding) / 10.0;
    (void)snprintf(size.text, sizeof(size.text), "%g %s", amount, units[unit]);
    return size;
}

struct hf_size hf_size(double bytes)
{
    return format(bytes, 0.5);
}

struct hf_size hf_size_up(double bytes)
{
    return format(bytes, 1 - 1e-9);
}

double hf_size_parse(const char *text, double default_unit)
{
    static const char units[] = "BKMGT";
    char *end;
    double number = strtod(text + strspn(text, "'\""), &end);
    end += strspn(end, " \t");
    const char *unit = *end ? strchr(units, toupper((unsigned char)*end)) : NULL;
    return number * (unit ? (double)(UINT64_C(1) << 10 * (unit - units)) : default_unit);
}
