/*
 * retry.c - server_login_retry is made short, and given back.
 *
 * The short value says what the pooler's own was: 0.02 s, that in tenths of a second as tens of
 * microseconds, and 7 more. So nobody has to remember it: not when a node dies, nor when two
 * shorten it at once. 15 s become 0.021507 s. One that cannot be said so is left alone.
 */
#include <stdio.h>
#include <stdlib.h>

#include "driver/pooler/inside.h"

#define SHORT_US 20007u
#define TENTH_US 100000u
#define TENTHS_MAX 7000u

uint64_t hf_retry_lent(uint64_t own_us)
{
    uint64_t tenths = own_us / TENTH_US;
    return own_us % TENTH_US || tenths < 2 || tenths > TENTHS_MAX ? 0 : SHORT_US + 10 * tenths;
}

uint64_t hf_retry_own(uint64_t lent_us)
{
    uint64_t own_us = lent_us > SHORT_US ? (lent_us - SHORT_US) / 10 * TENTH_US : 0;
    return hf_retry_lent(own_us) == lent_us ? own_us : 0;
}

static uint64_t now_us(const struct hf_job *job)
{
    double seconds = strtod(hf_view_setting(job, "server_login_retry"), NULL);
    return seconds > 0 && seconds < 1e6 ? (uint64_t)(seconds * 1e6 + 0.5) : 0;
}

/* With a half more: PgBouncer cuts off what a fraction lacks to the next microsecond. */
static bool set(struct hf_job *job, uint64_t us)
{
    char command[80];
    (void)snprintf(command, sizeof(command), "SET server_login_retry = '%llu.%06u%s'",
                   (unsigned long long)(us / 1000000), (unsigned)(us % 1000000),
                   us % 1000000 ? "5" : "");
    return hf_job_order(job, command, NULL);
}

bool hf_retry_shorten(struct hf_job *job)
{
    uint64_t own_us = hf_retry_own(now_us(job)) ? hf_retry_own(now_us(job)) : now_us(job);
    if (!hf_retry_lent(own_us) || hf_json_count(job->answer, "lent_ms"))
        return true;
    hf_job_set(job, "lent_ms", own_us / 1000);
    return set(job, hf_retry_lent(own_us));
}

void hf_retry_give_back(struct hf_job *job)
{
    if (hf_retry_own(now_us(job)))
        (void)set(job, hf_retry_own(now_us(job)));
}
