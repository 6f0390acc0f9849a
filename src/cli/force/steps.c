/* steps.c - the steps of core/force.h, on this node's files and services. */
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/file.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/force/force.h"
#include "cli/setup/setup.h"
#include "core/node_set.h"
#include "daemon/journal/store.h"
#include "group/corosync_conf.h"

#define UP_S 120u

static int written(struct hf_force *force, const char *path, int rc)
{
    return rc == 0 ? HF_EXIT_OK
                   : hf_force_refuse(force, "failed", "cannot write %s: %s", path, strerror(-rc));
}

static int write_note(struct hf_force *force, enum hf_force_stage stage)
{
    force->note.stage = stage;
    return written(force, HF_DAEMON_STATE "/" HF_FORCED_FILE,
                   hf_forced_write(HF_DAEMON_STATE, &force->note));
}

static int services(struct hf_force *force, const char *verb, const char *first, const char *second)
{
    force->code = "failed";
    if (hf_setup_systemctl(verb, first, &force->error) < 0 ||
        hf_setup_systemctl(verb, second, &force->error) < 0)
        return HF_EXIT_REFUSED;
    return HF_EXIT_OK;
}

/* What the daemon had not yet written is in the journal when it has ended. */
static int stop(struct hf_force *force)
{
    struct hf_error ignored; /* it may be stopped, or gone with its host */
    int code = HF_EXIT_OK;
    force->code = "failed";
    if (hf_setup_systemctl("stop", "holdfastd", &force->error) < 0)
        return HF_EXIT_REFUSED;
    if (hf_force_state(force)->spec.cluster.witness_host[0])
        (void)hf_setup_systemctl("stop", "corosync-qdevice", &ignored);
    if (hf_setup_systemctl("stop", "corosync", &force->error) < 0)
        code = HF_EXIT_REFUSED;
    return code == HF_EXIT_OK ? hf_force_read_journal(force) : code;
}

/* With the timings that corosync has run with. */
static int write_list(struct hf_force *force)
{
    static char before[HF_COROSYNC_CONF_MAX];
    const struct hf_spec *spec = &hf_force_state(force)->spec;
    struct hf_corosync_node nodes[HF_NODES_MAX];
    struct hf_corosync_conf conf = {
        .cluster = spec->cluster.name, .nodes = nodes, .public_first = hf_spec_public_first(spec)};
    for (uint64_t left = force->note.survivors & hf_spec_nodes(spec); left; left &= left - 1) {
        uint32_t n = (uint32_t)__builtin_ctzll(left);
        nodes[conf.node_count++] =
            (struct hf_corosync_node){n + 1, spec->nodes[n].name, spec->nodes[n].private_address,
                                      spec->nodes[n].public_address, false};
    }
    if (hf_file_text(HF_COROSYNC_CONF_PATH, before, sizeof(before)) < 0 ||
        !hf_corosync_conf_timings(before, &conf.token_ms, &conf.consensus_ms)) {
        conf.token_ms = HF_COROSYNC_TOKEN_MS;
        conf.consensus_ms = 0;
    }
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    force->code = "failed";
    if (hf_corosync_conf_render(&conf, &text, &force->error) < 0)
        return HF_EXIT_REFUSED;
    return written(force, HF_COROSYNC_CONF_PATH,
                   hf_durable_file_write(HF_COROSYNC_CONF_PATH, text.data, text.length, 0644));
}

/* Who has logged in, by the kernel; else by sudo. */
static void find_person(char ret[HF_NAME_MAX])
{
    char text[32] = "";
    unsigned long uid =
        hf_file_text("/proc/self/loginuid", text, sizeof(text)) < 0 ? 0 : strtoul(text, NULL, 10);
    const struct passwd *login = uid && uid != UINT32_MAX ? getpwuid((uid_t)uid) : NULL;
    const char *sudo = getenv("SUDO_USER");
    if (!login && sudo)
        login = getpwnam(sudo);
    (void)snprintf(ret, HF_NAME_MAX, "%.63s", login ? login->pw_name : "root");
}

static int store_all(struct hf_store *store, const struct hf_core *core,
                     const struct hf_journal_asked *asked)
{
    static uint8_t bytes[HF_MESSAGE_MAX];
    uint32_t cursor = 0;
    int rc = hf_store_begin(store);
    if (rc == 0)
        rc = hf_store_clear(store);
    for (size_t length;
         rc == 0 && (length = hf_core_snapshot(core, &cursor, bytes, sizeof(bytes)));)
        rc = hf_store_part(store, bytes, length);
    if (rc == 0)
        rc = hf_store_asked(store, asked);
    return rc == 0 ? hf_store_commit(store) : rc;
}

static int write_journal(struct hf_force *force)
{
    const struct hf_state *state = hf_force_state(force);
    struct hf_journal_asked asked = {.wall_ms = hf_wall_ms()};
    struct hf_store store;
    if (state->forced == force->note.mark)
        return HF_EXIT_OK;
    find_person(asked.by);
    hf_core_force(force->core, force->note.survivors, force->note.mark, asked.by, asked.wall_ms);
    if (state->forced != force->note.mark)
        return hf_force_refuse(
            force, "journal",
            "this node's cluster state records a more recent forced quorum than " HF_DAEMON_STATE
            "/" HF_FORCED_FILE "; remove that file and try again");
    asked.index = state->index;
    (void)snprintf(asked.code, sizeof(asked.code), "%s", hf_reason_word(HF_REASON_QUORUM_FORCED));
    force->code = "journal";
    if (hf_store_open(&store, HF_DAEMON_STATE, &force->error) < 0)
        return HF_EXIT_REFUSED;
    int code = HF_EXIT_OK;
    if (store_all(&store, force->core, &asked) < 0)
        code =
            hf_force_refuse(force, "journal", HF_DAEMON_STATE "/journal.db cannot be written: %s",
                            sqlite3_errmsg(store.db));
    hf_store_close(&store);
    return code;
}

static int do_step(struct hf_force *force, enum hf_force_step step)
{
    switch (step) {
    case HF_FORCE_NOTE:
        return write_note(force, HF_FORCE_BEGUN);
    case HF_FORCE_STOP:
        return stop(force);
    case HF_FORCE_LIST:
        return write_list(force);
    case HF_FORCE_KEY:
        return written(force, HF_COROSYNC_KEY_PATH,
                       hf_forced_change_key(&force->note, HF_COROSYNC_KEY_PATH));
    case HF_FORCE_DISKS:
        return hf_force_take_disks(force);
    case HF_FORCE_JOURNAL:
        return write_journal(force);
    case HF_FORCE_FINISH:
        return write_note(force, HF_FORCE_DONE);
    case HF_FORCE_START:
        return services(force, "start", "corosync", "holdfastd");
    case HF_FORCE_STEPS:
        break;
    }
    return HF_EXIT_OK;
}

int hf_force_carry_out(struct hf_force *force, bool *ret_up)
{
    for (int step = force->done ? HF_FORCE_START : 0; step < HF_FORCE_STEPS; step++) {
        int code = do_step(force, (enum hf_force_step)step);
        if (code != HF_EXIT_OK)
            return code;
    }
    /* Of up to three survivors the second makes a majority; which one this is of more, nobody
     * knows. */
    unsigned survivors = hf_count_bits(force->note.survivors);
    *ret_up = !force->done && (survivors == 1 || (force->told && survivors <= 3));
    if (!*ret_up || hf_setup_wait_up(hf_control_call, force->node.name, UP_S, &force->error) == 0)
        return HF_EXIT_OK;
    force->code = "timed-out";
    return HF_EXIT_TIMED_OUT;
}
