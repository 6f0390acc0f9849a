/* What an administrator reads of recovery time and patience: from an owner's notes to the page. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/show/show.h"
#include "daemon/status/past.h"
#include "test_control_world.h"

static struct {
    struct hf_state *state;
    struct hf_status_input input;
    struct hf_past past;
    json_t *notes[HF_NODES_MAX], *status, *why;
    struct hf_strbuf status_text, why_text;
} w;

/* With ' for ". */
static json_t *loaded(const char *text)
{
    char *copy = strdup(text);
    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json_t *json = json_loads(copy, 0, NULL);
    free(copy);
    assert_non_null(json);
    return json;
}

static void forget(void)
{
    json_decref(w.notes[DB3]);
    json_decref(w.status);
    json_decref(w.why);
    hf_strbuf_release(&w.status_text);
    hf_strbuf_release(&w.why_text);
}

static int begin(void **unused)
{
    (void)unused;
    memset(&w, 0, sizeof(w));
    hf_strbuf_init(&w.status_text);
    hf_strbuf_init(&w.why_text);
    w.state = world_new();
    w.input = world_input(w.state);
    w.input.view.expected = w.input.view.votes;
    w.input.notes = w.notes;
    w.input.past = &w.past;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    forget();
    free(w.state);
    return 0;
}

/* notes: of db3, which runs msgbox. */
static void look(uint32_t within_ms, const char *notes)
{
    const struct hf_terminal terminal = {0};
    forget();
    hf_strbuf_init(&w.status_text);
    hf_strbuf_init(&w.why_text);
    w.state->spec.instances[MSGBOX].recovery.within_ms = within_ms;
    w.notes[DB3] = loaded(notes);
    w.status = hf_status_json(&w.input);
    w.why = hf_why_json(&w.input, MSGBOX);
    hf_show_status(w.status, &terminal, &w.status_text);
    hf_show_why(w.why, &terminal, &w.why_text);
}

static void says(const struct hf_strbuf *page, const char *part, bool does)
{
    if ((strstr(page->data, part) != NULL) != does)
        fail_msg("\"%s\" is %s:\n%s", part, does ? "not in" : "in", page->data);
}

static void both_say(const char *part, bool does)
{
    says(&w.status_text, part, does);
    says(&w.why_text, part, does);
}

static const json_t *kept(void)
{
    return json_object_get(json_object_get(w.why, "recovery_target"), "kept");
}

static void kept_is_not_said_beside_more(void **unused)
{
    (void)unused;
    look(3000, "{'recovery':{'msgbox':3040}}");
    both_say("recovery time target of 3 s is met without extra checkpoints", true);
    look(3000, "{'recovery':{'msgbox':3400}}");
    both_say("recovery time target of 3 s is not met: a failover is estimated to take longer",
             true);
    both_say("about 3.4 s", true);
    both_say("assume", false);
    both_say("assuming", false);
    says(&w.status_text, "! msgbox", false);
    assert_true(json_is_false(kept()));
    look(3000, "{'recovery':{'msgbox':2400},'targets':{'msgbox':{'miss':'least','by':'settings',"
               "'how':'max_wal_size = 32MB','cost_permille':0}}}");
    both_say("is not met consistently: meeting the target needs more frequent checkpoints than the "
             "server supports",
             true);
    both_say("32MB, at negligible cost", true);
    both_say("too slow", false);
}

static void achievable_time_is_rounded_up(void **unused)
{
    (void)unused;
    look(1200, "{'recovery':{'msgbox':1238},'targets':{'msgbox':{'miss':'short'}}}");
    both_say("about 1.3 s is achievable", true);
    both_say("consistently", false);
    both_say("timings.heartbeat", true);
}

static void estimate_needs_quorum_after_the_failure(void **unused)
{
    (void)unused;
    w.input.view.expected++;
    look(0, "{'recovery':{'msgbox':2000}}");
    says(&w.why_text, "no failover is possible", true);
    w.input.view.votes++;
    look(0, "{'recovery':{'msgbox':2000}}");
    says(&w.why_text, "no failover is possible", false);
}

static void the_same_is_said_once(void **unused)
{
    const struct hf_terminal terminal = {0};
    (void)unused;
    look(3000, "{'recovery':{'msgbox':2000}}");
    json_t *instances = json_object_get(w.status, "instances");
    json_t *twin = json_deep_copy(json_array_get(instances, MSGBOX));
    json_object_set_new(twin, "name", json_string("twin"));
    json_array_append_new(instances, twin);
    hf_strbuf_clear(&w.status_text);
    hf_show_status(w.status, &terminal, &w.status_text);
    says(&w.status_text, "\nmsgbox, twin: recovery time target of 3 s is met", true);
    says(&w.status_text, "\ntwin: ", false);
}

static void a_guess_is_called_one(void **unused)
{
    static const char notes[] =
        "{'recovery':{'msgbox':3400},'targets':{'msgbox':{'miss':'disk','assumed':true}}}";
    (void)unused;
    look(0, notes);
    both_say("about 3.4 s (assumed)", true);
    both_say("might not be met; the log replay rate is an assumption", true);
    both_say("too slow", false);
    assert_true(json_is_null(kept()));
    look(3000, notes);
    says(&w.status_text, "! msgbox: recovery time target of 3 s is not met", true);
    both_say("is an assumption", true);
}

static void no_verdict_yet(void **unused)
{
    (void)unused;
    look(5000, "{'targets':{'msgbox':{'by':'settings','how':'max_wal_size = 96MB'}}}");
    both_say("recovery time target of 5 s has not been evaluated yet", true);
    assert_true(json_is_null(kept()));
}

static void what_stands_in_the_way(void **unused)
{
    static const char stays[] = "{'targets':{'msgbox':{'stays':'edited','how':'an earlier one'}}}";
    (void)unused;
    look(0, "{'targets':{'msgbox':{'miss':'fixed','how':'fixed by ALTER SYSTEM'}}}");
    both_say("fixed by ALTER SYSTEM", true);
    both_say("ALTER SYSTEM RESET max_wal_size", true);
    look(HF_WITHIN_UNLIMITED, stays);
    says(&w.status_text, "unlimited, but the transaction log is still limited by an earlier one",
         true);
    says(&w.status_text, "pg_reload_conf()", true);
    for (uint32_t within_ms = 0; within_ms <= 5000; within_ms += 5000) {
        look(within_ms, "{'targets':{'msgbox':{'miss':'failed','file':'full'}}}");
        both_say("/run is full", true);
        both_say("socket", false);
    }
    look(HF_WITHIN_UNLIMITED, "{'targets':{'msgbox':{'stays':'failed','file':'full'}}}");
    says(&w.status_text, "/run is full", true);
}

static void state_patience(uint16_t ms)
{
    w.state->spec.cluster.patience_stated = true;
    w.state->spec.cluster.patience_ms = ms;
}

static void a_patience_that_takes_the_time(void **unused)
{
    (void)unused;
    state_patience(8000);
    look(5000, "{'recovery':{'msgbox':8800},'targets':{'msgbox':{'miss':'short'}}}");
    both_say("timings.failover_delay alone is 8 s", true);
    both_say("Reduce or remove timings.failover_delay", true);
}

static void an_owner_that_is_waited_for(void **unused)
{
    (void)unused;
    state_patience(8000);
    look(0, "{}");
    both_say("unresponsive", false);
    both_say("not responding", false);
    w.input.awaits_ms[DB3] = 8300;
    w.input.now_ms = 12500;
    w.past.left_ms[DB3] = 10000;
    look(0, "{}");
    says(&w.status_text, "online, owner unresponsive", true);
    both_say("db3 is not responding and might be paused. The cluster has waited 2.5 s and will "
             "fail over its instances after at "
             "most 8.3 s (timings.failover_delay is 8 s)",
             true);
}

static void hear(uint8_t owner, uint32_t generation, const char *text)
{
    json_t *notes = loaded(text);
    w.state->instances[MSGBOX].owner = owner;
    w.state->instances[MSGBOX].generation = generation;
    hf_past_hear(&w.past, w.state, owner, notes);
    json_decref(notes);
}

static void no_time_is_shown_if_quorum_would_be_lost(void **unused)
{
    (void)unused;
    w.input.view.expected++;
    look(0, "{'recovery':{'msgbox':700}}");
    says(&w.status_text, "-     no failover (quorum)", true);
}

static void a_failover_beside_what_was_expected(void **unused)
{
    struct hf_takeover *takeover = &w.state->instances[MSGBOX].takeover;
    (void)unused;
    look(0, "{}");
    says(&w.why_text, "took 1.9 s from the last sign of life; the target was 3 s (the default).\n",
         true);
    state_patience(8000);
    hear(DB1, 17, "{'recovery':{'msgbox':9000},'patience':{'of':{'msgbox':[8000,0,700]}}}");
    w.state->spec.cluster.patience_stated = false; /* somebody has mended it since */
    hear(DB3, 18, "{'recovery':{'msgbox':700}}");
    takeover->cause.code = HF_REASON_HEARTBEAT_STOPPED;
    takeover->cause.number = 8300;
    look(0, "{}");
    says(&w.why_text,
         "The failover took 9.1 s from the last heartbeat, more than the target of 3 s (the "
         "default). The estimate was 9.0 s. Most of the outage, 8.3 s, was spent waiting for db1 "
         "in case "
         "it was only paused: the failover delay (timings.failover_delay) is configured as 8 s, in "
         "addition to three heartbeats.",
         true);
    says(&w.why_text, "longer than this instance's failover delay", false);
    takeover->cause.number = 10300;
    look(0, "{}");
    says(&w.why_text, "waited for db1 2.0 s longer than this instance's failover delay", true);
    takeover->cause.code = HF_REASON_NODE_LOST; /* nobody was next in line */
    takeover->noticed_ms -= 8300;
    look(0, "{}");
    says(&w.why_text, "8.3 s, was spent waiting for db1", true);
    says(&w.why_text, "longer than this instance's failover delay", false);
    takeover->noticed_ms -= 2000;
    look(0, "{}");
    says(&w.why_text, "has a longer delay or because the other nodes", true);
    w.state->spec.instances[0].disks[0].type = HF_FS_NFS;
    look(0, "{}");
    says(&w.why_text, "2.0 s until db1 was fenced", true);
    says(&w.why_text, "has a longer delay", false);
    takeover->cause.code = HF_REASON_REQUESTED_MOVE;
    look(0, "{}");
    says(&w.why_text, "The failover", false);
}

static void failover_delay_and_longest_pause(void **unused)
{
    (void)unused;
    look(0, "{'patience':{'pause_ms':700,'of':{'msgbox':[10000,0]}}}");
    says(&w.status_text, "\nfailover delay: 10", true);
    says(&w.why_text, "db3 stops responding, failover is delayed by 10", true);
    says(&w.why_text, "longest recent pause lasted up to 700 ms", true);
}

static void engine_conditions(void **unused)
{
    (void)unused;
    look(0, "{'conditions':{'msgbox':{'recovers':true,'text':'redo'}}}");
    both_say("msgbox is not accepting connections on db3: redo", true);
    w.state->spec.instances[MSGBOX].engine.type = HF_ENGINE_OCF;
    look(0, "{'conditions':{'msgbox':{'text':'one fan is left'}}}");
    both_say("might fail soon: one fan is left", true);
}

#define SEEN(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SEEN(kept_is_not_said_beside_more),
        SEEN(achievable_time_is_rounded_up),
        SEEN(estimate_needs_quorum_after_the_failure),
        SEEN(the_same_is_said_once),
        SEEN(a_guess_is_called_one),
        SEEN(no_verdict_yet),
        SEEN(what_stands_in_the_way),
        SEEN(a_patience_that_takes_the_time),
        SEEN(an_owner_that_is_waited_for),
        SEEN(a_failover_beside_what_was_expected),
        SEEN(no_time_is_shown_if_quorum_would_be_lost),
        SEEN(failover_delay_and_longest_pause),
        SEEN(engine_conditions),
    };
    return cmocka_run_group_tests_name("recovery_words", tests, NULL, NULL);
}
