/*
 * check_rows.c - every acknowledged row is still on some disk or in the repository, unless an
 * administrator has confirmed a loss that included it, or a fault has destroyed it.
 *
 * A log that has a writer's row also has all earlier rows of that writer. One number for each
 * writer therefore says which rows were acknowledged, and another which still exist.
 */
#include <string.h>

#include "family.h"

static void note_rows(const struct sim_log *log, uint32_t held[SIM_WRITERS])
{
    for (unsigned p = 0; p < log->count; p++) {
        uint32_t *rows = &held[log->part[p].writer % SIM_WRITERS];
        *rows = log->part[p].end > *rows ? log->part[p].end : *rows;
    }
}

/* With a real other site, the first slot only mirrors one of that site's members. */
static void note_site(const struct sim_family *family, uint32_t held[SIM_WRITERS])
{
    for (unsigned i = family->site.peer != NULL; i < family->count; i++)
        note_rows(&family->member[i].log, held);
    for (unsigned n = 0; n < family->asides; n++)
        note_rows(&family->aside[n], held);
    note_rows(&family->archive, held);
}

static void find_rows(const struct sim_family *family, uint32_t ret[SIM_WRITERS])
{
    memset(ret, 0, SIM_WRITERS * sizeof(ret[0]));
    note_site(family, ret);
    if (family->site.peer)
        note_site(family->site.peer, ret);
}

/* Returns SIM_WRITERS if no row is missing. */
static unsigned first_loser(const struct sim_family *family, const uint32_t held[SIM_WRITERS],
                            unsigned writer)
{
    for (; writer <= family->writers && writer < SIM_WRITERS; writer++) {
        uint32_t acknowledged = family->acknowledged_of[writer];
        if (acknowledged > held[writer] && acknowledged > family->excused_of[writer])
            return writer;
    }
    return SIM_WRITERS;
}

static bool has_applied_change(const struct sim_family *family, const struct sim_log *log)
{
    return sim_drift_has_change(family, log) && !sim_drift_lacks_change(family, log);
}

/* A member that has skipped a change, or cannot apply it, does not have that row. */
static bool change_is_lost(const struct sim_family *family)
{
    const struct sim_drift *drift = &family->drift;
    bool exists = has_applied_change(family, &family->archive);
    for (unsigned i = 0; i < family->count; i++)
        exists |= has_applied_change(family, &family->member[i].log);
    for (unsigned n = 0; n < family->asides; n++)
        exists |= has_applied_change(family, &family->aside[n]);
    return drift->row && !exists && !drift->excused &&
           family->acknowledged_of[drift->writer % SIM_WRITERS] >= drift->row;
}

void sim_set_aside(struct sim_family *family, const struct sim_log *log)
{
    if (family->asides < SIM_ASIDES_MAX)
        family->aside[family->asides++] = *log;
}

void sim_excuse_lost_rows(struct sim_family *family)
{
    uint32_t held[SIM_WRITERS];
    find_rows(family, held);
    for (unsigned w = first_loser(family, held, 0); w < SIM_WRITERS;
         w = first_loser(family, held, w))
        family->excused_of[w] = family->acknowledged_of[w];
    family->drift.excused |= change_is_lost(family);
}

/* Formats 2 and 3 have no data history. */
void sim_check_rows(struct sim_world *world)
{
    const struct sim_family *family = world->family;
    uint32_t held[SIM_WRITERS];
    if (!family->has_history)
        return;
    find_rows(family, held);
    unsigned writer = first_loser(family, held, 0);
    if (writer < SIM_WRITERS)
        sim_violation(world, "I16: the acknowledged rows %u to %u of writer %u exist nowhere",
                      held[writer] + 1, family->acknowledged_of[writer], writer);
    else if (change_is_lost(family))
        sim_violation(world, "I16: every remaining copy has skipped the acknowledged row %u",
                      family->drift.row);
}
