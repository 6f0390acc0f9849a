/* case_report.c - prints a violation as a saved case, reduced to the events that it needs. */
#include <stdlib.h>
#include <string.h>

#include "case.h"

const char *sim_case_wanted_for;

void sim_case_print(const struct sim_generator *generator, void *plan)
{
    char *text =
        sim_case_write(&(struct sim_saved_case){.generator = generator, .plan = plan, .runs = 1});
    (void)fputs(text, stdout);
    free(text);
}

/* Replays the text itself, so that the printed case is known to work. */
static bool reproduces(struct sim_world *world, const struct sim_saved_case *found,
                       const char *text)
{
    struct sim_saved_case copy;
    char error[SIM_TEXT];
    if (!sim_case_read(text, (const struct sim_generator *[]){found->generator, NULL}, &copy,
                       error))
        return false;
    copy.generator->run(world, copy.plan);
    free(copy.plan);
    return strncmp(world->violation, found->violation, strlen(found->violation)) == 0;
}

/* Replaces `length` bytes at `at` with a shorter text, if the violation stays. */
static bool try_edit(struct sim_world *world, const struct sim_saved_case *found, const char *text,
                     char *at, size_t length, const char *replacement)
{
    char *edited = NULL;
    if (asprintf(&edited, "%.*s%s%s", (int)(at - text), text, replacement, at + length) < 0)
        abort();
    bool stays = reproduces(world, found, edited);
    if (stays)
        memcpy(at, edited + (at - text), strlen(edited + (at - text)) + 1);
    free(edited);
    return stays;
}

/* Returns whether it has removed an event. */
static bool remove_events(struct sim_world *world, const struct sim_saved_case *found, char *text)
{
    bool removed = false;
    for (char *at = strstr(text, "\nevent "); at; at = strstr(at, "\nevent ")) {
        if (try_edit(world, found, text, at, 1 + strcspn(at + 1, "\n"), ""))
            removed = true;
        else
            at++;
    }
    return removed;
}

/* Generators draw large numbers, of which a fault uses only a remainder or a few bits. */
static void shorten_numbers(struct sim_world *world, const struct sim_saved_case *found, char *text,
                            const char *key)
{
    for (char *at = strstr(text, key); at; at = strstr(at + 1, key)) {
        size_t length = 1 + strcspn(at + 1, " \n");
        for (unsigned value = 0; value < SIM_NODES && length > strlen(key) + 1; value++) {
            char field[32] = "";
            if (value)
                (void)snprintf(field, sizeof(field), "%s%u", key, value);
            if (try_edit(world, found, text, at, length, field))
                break;
        }
    }
}

void sim_case_report(struct sim_world *world, const struct sim_generator *generator, void *plan)
{
    if (world->trace || (world->hunting && !sim_case_wanted_for))
        return;
    struct sim_saved_case found = {.generator = generator, .plan = plan, .runs = 1};
    struct sim_coverage coverage = *world->coverage;
    char violation[SIM_TEXT];
    memcpy(violation, world->violation, sizeof(violation));
    /* Two violations are alike if they agree up to the first number after the checker's name. */
    size_t alike = strcspn(violation, ":");
    alike += strcspn(violation + alike, "0123456789\"");
    (void)snprintf(found.violation, sizeof(found.violation), "%.*s", (int)alike, violation);
    if (sim_case_wanted_for)
        (void)snprintf(found.planted, sizeof(found.planted), "%s", sim_case_wanted_for);
    char *text = sim_case_write(&found);
    sim_saved_forget(world);
    bool replays = reproduces(world, &found, text);
    for (bool again = replays; again;)
        again = remove_events(world, &found, text);
    if (replays) {
        shorten_numbers(world, &found, text, " target=");
        shorten_numbers(world, &found, text, " detail=");
    }
    if (replays && reproduces(world, &found, text))
        printf("\n# %s\n%s\nTo make this a test, save the paragraph above as sim/cases/NAME.case. "
               "`cases --trace FILE` replays it.\n",
               world->violation, text);
    else
        printf("\n%s\nThis case does not reproduce the violation, which is a bug in the "
               "simulator.\n",
               text);
    (void)fflush(stdout);
    free(text);
    sim_saved_forget(world);
    *world->coverage = coverage;
    memcpy(world->violation, violation, sizeof(violation));
}
