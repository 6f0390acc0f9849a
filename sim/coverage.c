/* coverage.c - what a swarm never reached: each with its explanation, or named as one without. */
#include <string.h>

#include "world.h"

static const struct {
    const char *what, *why;
} explained[] = {
    {"reason state-differs", "the end of a daemon whose state differs: a violation of I3"},
    {"reason primary-stalled", "no instance is replicated: copies --replicated"},
    {"reason copy-same-site", "no instance is replicated: copies --zones"},
    {"step site", "no instance has a standby cluster: copies --standby"},
    {"reason node-no-server", "every node has every server: next_in_line in the lab"},
    {"reason node-unfit", "every node has all users and files: test_next"},
    {"reason node-disk-used", "nobody works by hand: free_disk in the lab"},
    {"reason repair", "nobody works by hand: retries.c"},
    {"reason path-begins", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-is-shut", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-no-fence", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-opens", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-is-open", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-open-failed", "no agent of a swarm shuts a path: fences.c"},
    {"reason path-left-shut", "no agent of a swarm shuts a path: fences.c"},
    {"reason node-path-shut", "no agent of a swarm shuts a path: fences.c"},
    {"answer fabric", "no agent of a swarm shuts a path: fences.c"},
    {"reason disk-taken", "no disk is given twice: one_disk in the lab"},
    {"answer taken", "no disk is given twice: one_disk in the lab"},
    {"reason restarted-unlimited", "every world has a limit: story restarts_unlimited"},
    {"reason stop-hangs", "a stop without a disk that takes too long: story stop_hangs"},
    {"reason config-unreadable", "no member meets a newer field: test_core_format"},
    {"reason mate-cannot", "a group that is asked to go where one of it may not: story together"},
    {"reason format-waits", "away between two upgrades, and a newer file: story upgrade_waits"},
    {"reason witness-needs-all", "the witness is not changed in a swarm: story witness_needs_all"},
    {"reason remove-witness",
     "only where two nodes are left beside a witness: story remove_witness"},
    {"reason quorum-forced", "no swarm loses a majority for good: forced.c"},
    {"change force-quorum", "no swarm loses a majority for good: forced.c"},
    {"reason owners-lost", "no swarm loses a majority for good: test_force"},
    {"reason data-older", "random runs have no older copy of the data: stale.c"},
    {"reason data-older-accepted", "random runs have no older copy of the data: stale.c"},
    {"answer data-older", "random runs have no older copy of the data: stale.c"},
    {"change stamp", "random runs have no older copy of the data: stale.c"},
    {"reason cluster-full", "64 nodes: test_core_join"},
    {"move offline-stranded", "a phase of the state, never of a node"},
    {"move failed-stranded", "a phase of the state, never of a node"},
    {"move stranded-acquiring", "a phase of the state, never of a node"},
    {"move stranded-offline", "a phase of the state, never of a node"},
    {"move offline-failed", "the first step of a start is asked for at once"},
    {"reason copy-cannot-replay", "no instance has copies: family_stories.c"},
    {"reason certificate-rejected", "no instance has copies: replicated_stories.c"},
    {"reason copy-drifted", "no instance has copies: replicated_repair.c"},
    {"change copy", "no instance has copies: copies.c"},
    {"step prepare", "no server has slow work: replicated_slow.c"},
    {"reason replica-backlog", "no server has slow work: replicated_slow.c"},
    {"step copies", "no instance has copies: copies.c"},
    {"step source-disk", "no instance has copies: copies.c"},
    {"step promote", "no instance has copies: copies.c"},
    {"change cluster", "writes no history; every seed begins with it"},
    {"change exclude", "writes no history; it stands beside a phase"},
    {"change refused", "writes no history; the reply has its reason"},
    {"reason measured", "stands in no history: story measured"},
    {"change heir", "stands in no history: story early_power"},
    {"change measured", "writes no history; a checker of room looks at what it leads to"},
    {"change noted", "writes no history; the reply has its reason"},
    {"step release", "nothing asks for it: the reservation stays until the next owner takes it"},
};

struct found {
    unsigned explained, unexplained;
};

static const char *why_not(const char *what)
{
    if (strstr(what, " patch"))
        return "no swarm has a patch run: patches.c, story patch_run";
    if (strstr(what, " operation"))
        return "no swarm has an operation: operations.c";
    if (strstr(what, "maintenance") || !strcmp(what, "reason upgrade-unfinished") ||
        !strcmp(what, "reason requested-restart") || !strcmp(what, "move online-recovering"))
        return "no swarm has maintenance mode or a requested restart: maintenance.c";
    for (unsigned e = 0; e < sizeof(explained) / sizeof(explained[0]); e++) {
        if (!strcmp(explained[e].what, what))
            return explained[e].why;
    }
    return NULL;
}

static bool is_of_copies(uint16_t reason)
{
    return (reason >= HF_REASON_PROMOTED_UNPROVED && reason <= HF_REASON_NEVER_PROMOTED) ||
           (reason >= HF_REASON_COPY_SAFE && reason <= HF_REASON_SWITCHOVER_UNDONE) ||
           (reason >= HF_REASON_ELECTION_ABSENT && reason <= HF_REASON_ELECTION_FORMER) ||
           (reason >= HF_REASON_SITE_LEADER && reason <= HF_REASON_PRIMARY_SHUT_DOWN) ||
           (reason >= HF_REASON_ADOPTED && reason <= HF_REASON_IS_GROUP);
}

static void look(struct found *found, uint64_t times, const char *kind, const char *word)
{
    char what[128];
    (void)snprintf(what, sizeof(what), "%s %s", kind, word);
    const char *why = why_not(what);
    if (times)
        return;
    printf("never reached: %s: %s\n", what, why ? why : "NOT EXPLAINED");
    if (why)
        found->explained++;
    else
        found->unexplained++;
}

unsigned sim_coverage_print(const struct sim_coverage *coverage)
{
    struct found found = {0, 0};
    char word[64];
    size_t count;
    const struct hf_lifecycle_row *rows = hf_lifecycle_rows(&count);
    for (uint16_t r = 1; r < HF_REASON_COUNT; r++) {
        if (!is_of_copies(r))
            look(&found, coverage->reasons[r], "reason", hf_reason_word(r));
    }
    for (size_t k = 0; k < count; k++) {
        (void)snprintf(word, sizeof(word), "%s-%s", hf_phase_word(rows[k].from),
                       hf_phase_word(rows[k].to));
        look(&found, coverage->moves[rows[k].from][rows[k].to], "move", word);
    }
    for (unsigned c = 1; c < HF_CHANGE_TYPES; c++)
        look(&found, coverage->changes[c], "change", hf_change_word((enum hf_change_type)c));
    for (uint8_t s = 0; s < HF_STEPS; s++)
        look(&found, coverage->steps[s], "step", sim_step_word(s));
    for (uint8_t s = 0; s < HF_STEP_STATUSES; s++)
        look(&found, coverage->statuses[s], "answer", sim_status_word(s));
    printf("left out: %llu times; whether rightly was looked at by every placement: %llu times\n",
           (unsigned long long)(coverage->left_out[0] + coverage->left_out[1]),
           (unsigned long long)coverage->left_out[1]);
    printf("takeovers begun before they were decided: %llu\n", (unsigned long long)coverage->early);
    printf("nodes switched off before that was decided: %llu\n",
           (unsigned long long)coverage->shots);
    printf("pauses that moved nothing: %llu\n", (unsigned long long)coverage->pauses);
    printf("replayed: %llu events, identical; %llu logs began with a checkpoint\n",
           (unsigned long long)coverage->replayed, (unsigned long long)coverage->checkpoints);
    printf("never reached: %u with an explanation, %u without\n", found.explained,
           found.unexplained);
    return found.unexplained;
}
