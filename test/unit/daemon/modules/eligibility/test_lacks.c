/*
 * test_lacks.c - a node lacks the server when its PostgreSQL is not of the data's version. Where
 * the file states none, who has the data mounted reads it and tells the others. It lacks a disk
 * when the name means another one there. Of what runs the core hears whether it would start again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/audit/audit.h"
#include "daemon/modules/disk_use/disk_use.h"
#include "daemon/modules/eligibility/eligibility.h"
#include "daemon/modules/failover_check/failover_check.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/modules/storage/storage.h"
#include "driver/disk/disk.h"
#include "driver/disk/mark.h"
#include "driver/engines/kind.h"
#include "fake_host.h"

#define ROUND 60u /* seconds in which all is looked at, as often as it takes to be sure */

enum { OWNER, OTHER, NODES };

static struct hf_state *cluster;
static struct hf_host *daemons[NODES];
static struct hf_driver_request asked; /* the last one */
static unsigned installed;             /* the only version on the other node */
static int lacks;                      /* as its core was told */
static const char *owner_has = "";     /* names of disks that may mean others, as it told */
static bool news;                      /* the node report has changed */
static bool gone;                      /* its disk, on the other node */
static bool unfit;                     /* by the last look */

/* ---- In the place of the daemon ---- */

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    const struct hf_instance_state *state = &cluster->instances[instance];
    bool here = state->wanted && state->owner == node;
    *ret = (struct hf_local_view){
        .acquired = here, .mounted = here, .engine_up = here, .phase = state->phase};
}

static void submit(struct hf_host *daemon, const struct hf_event *event)
{
    assert_ptr_equal(daemon, daemons[OTHER]);
    assert_int_equal(event->type, HF_EVENT_LACKS);
    lacks = event->lacks.what;
}

static void driver_start(const struct hf_driver_request *request)
{
    asked = *request;
}

void hf_report_changed(struct hf_host *host)
{
    (void)host;
    news = true;
}

bool hf_failover_check_failed(struct hf_host *host, uint16_t instance)
{
    (void)host, (void)instance;
    return unfit;
}

void hf_failover_check_needs(struct hf_host *host, uint16_t instance, char *ret, size_t size)
{
    (void)host;
    (void)instance;
    (void)snprintf(ret, size, "%s", owner_has);
}

/* On this node sdb is another one. */
void hf_mark_compare(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    if (strstr(request->needs, "/dev/sdb naa.1\n"))
        hf_strbuf_add(out, "/dev/sdb: it is another disk here\n");
}

json_t *const *hf_report_all(struct hf_host *of)
{
    static json_t *told[HF_NODES_MAX];
    (void)of;
    return told;
}

void hf_failover_check_soon(struct hf_host *host, uint16_t instance)
{
    (void)host, (void)instance;
}

bool hf_audit_note_stop(struct hf_host *host, uint16_t instance, uint64_t after)
{
    (void)host, (void)instance, (void)after;
    return false;
}

bool hf_storage_pathless(struct hf_host *host, const char *device)
{
    (void)host, (void)device;
    return false;
}

bool __wrap_hf_storage_is_seen(const struct hf_driver_disk *disk)
{
    (void)disk;
    return !gone;
}

static bool is_installed(const struct hf_driver_request *request)
{
    return !request->engine.version || request->engine.version == installed;
}

const struct hf_engine_driver *hf_engine_driver_find(const char *type)
{
    static const struct hf_engine_driver engine = {.is_installed = is_installed};
    (void)type;
    return &engine;
}

/* ---- The story ---- */

/* The owner looks at its disks, finds data of that version, and tells the others. */
static json_t *owner_finds(uint16_t version)
{
    struct hf_driver_reply reply = {.op = HF_OP_USES, .uses = {.data_version = version}};
    news = false;
    asked.id = 0;
    for (unsigned second = 0; second < ROUND && !asked.id; second++)
        hf_disk_use_module.tick(daemons[OWNER]);
    assert_true(asked.id && asked.here);
    reply.id = asked.id;
    assert_true(hf_modules_reply(daemons[OWNER], &reply));
    assert_true(news);
    return json_incref(fake_report(daemons[OWNER]));
}

static int lacks_with(unsigned version)
{
    installed = version;
    for (unsigned second = 0; second < ROUND; second++)
        hf_eligibility_module.tick(daemons[OTHER]);
    return lacks;
}

static int begin(void **unused)
{
    (void)unused;
    cluster = calloc(1, sizeof(*cluster));
    hf_state_init(cluster);
    fake_begin(cluster);
    fake.submit = submit;
    fake.local_view = local_view;
    fake.driver_start = driver_start;
    for (unsigned n = 0; n < NODES; n++) {
        daemons[n] =
            FAKE_HOST(n, &hf_disk_use_module, &hf_restart_check_module, &hf_eligibility_module);
        cluster->spec.nodes[n].name[0] = (char)('a' + n);
    }
    strcpy(cluster->spec.instances[0].name, "msgbox");
    cluster->spec.instances[0].disk_count = 1;
    cluster->instance_end = 1;
    cluster->instances[0].owner = OWNER;
    cluster->instances[0].wanted = true;
    lacks = 0;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fake_end();
    free(cluster);
    return 0;
}

static void server_of_another_version(void **unused)
{
    (void)unused;
    assert_int_equal(lacks_with(16), 0); /* nobody knows yet */
    json_t *told = owner_finds(15);
    hf_disk_use_module.reported(daemons[OTHER], OWNER, told);
    assert_int_equal(lacks_with(16), HF_LACKS_SERVER);
    assert_int_equal(lacks_with(15), 0);
    cluster->spec.instances[0].engine.version = 16; /* what the file states counts */
    assert_int_equal(lacks_with(15), HF_LACKS_SERVER);
    assert_int_equal(lacks_with(16), 0);
    json_decref(told);
}

/* Its data is given to the next version while it is offline: no node is held to the old one. */
static void upgraded_while_offline(void **unused)
{
    (void)unused;
    json_t *told = owner_finds(15);
    hf_disk_use_module.reported(daemons[OTHER], OWNER, told);
    assert_int_equal(lacks_with(16), HF_LACKS_SERVER);
    cluster->instances[0].wanted = false;
    cluster->instances[0].owner = HF_NODE_NONE;
    hf_disk_use_module.tick(daemons[OTHER]);
    hf_disk_use_module.reported(daemons[OTHER], OWNER, told); /* it was under way */
    cluster->instances[0].wanted = true;
    assert_int_equal(lacks_with(16), 0);
    json_decref(told);
}

/* The owner's next look: whether it reads the version. */
static bool owner_reads_version(void)
{
    asked.id = 0;
    for (unsigned second = 0; second < ROUND && !asked.id; second++)
        hf_disk_use_module.tick(daemons[OWNER]);
    const struct hf_driver_reply reply = {
        .id = asked.id, .op = HF_OP_USES, .uses = {.data_version = asked.glance ? 0 : 15}};
    assert_true(hf_modules_reply(daemons[OWNER], &reply));
    assert_int_equal(hf_disk_use_data_version(daemons[OWNER], 0), 15);
    return !asked.glance;
}

static void version_is_read_once_for_each_start(void **unused)
{
    (void)unused;
    for (unsigned starts = 0; starts < 2; starts++) {
        cluster->instances[0].phase = HF_RECOVERING;
        assert_true(owner_reads_version());
        cluster->instances[0].phase = HF_ONLINE;
        assert_true(owner_reads_version());
        assert_false(owner_reads_version());
    }
}

/* It could start there, with another instance's data. */
static void disk_of_the_same_name(void **unused)
{
    (void)unused;
    owner_has = "/dev/sdb naa.1\n";
    assert_int_equal(lacks_with(15), HF_LACKS_DISK);
    owner_has = "/dev/sdb naa.2\n";
    assert_int_equal(lacks_with(15), 0);
    owner_has = "";
}

static void a_disk_that_has_gone_is_not_waited_for(void **unused)
{
    const struct hf_driver_reply unread = {.op = HF_OP_HEARTBEAT_WATCH, .status = HF_DRV_IO};
    (void)unused;
    gone = true;
    hf_eligibility_module.tick(daemons[OTHER]);
    assert_int_equal(lacks, 0); /* it may be yet to come */
    assert_int_equal(lacks_with(15), HF_LACKS_DISK);
    gone = false;
    assert_int_equal(lacks_with(15), 0);
    gone = true;
    hf_eligibility_module.observe(daemons[OTHER], 0, &unread);
    hf_eligibility_module.tick(daemons[OTHER]);
    gone = false;
    assert_int_equal(lacks, HF_LACKS_DISK);
}

static int lacks_after_check(const char *problem)
{
    assert_true(hf_restart_check_now(daemons[OTHER], 0, NULL));
    struct hf_driver_reply reply = {.id = asked.id, .op = asked.op, .recheck.print = 5};
    strcpy(reply.text, problem);
    assert_true(hf_modules_reply(daemons[OTHER], &reply));
    return lacks;
}

/* An engine that is found running was not looked at yet; then a slip shows, and is corrected. */
static void would_not_start_again(void **unused)
{
    const struct hf_driver_reply found = {.op = HF_OP_INSPECT, .inspect.engine_running = true};
    (void)unused;
    installed = 15;
    cluster->instances[0].phase = HF_ONLINE;
    hf_eligibility_restart(daemons[OTHER], 0, false); /* it runs on the other node */
    assert_int_equal(lacks, 0);
    assert_false(hf_modules_reply(daemons[OTHER], &found));
    assert_int_equal(lacks, HF_LACKS_RESTART);
    cluster->instances[0].owner = OTHER;
    assert_int_equal(lacks_with(15), HF_LACKS_RESTART);
    assert_int_equal(lacks_after_check(""), 0);
    assert_int_equal(lacks_after_check("unrecognized configuration parameter"), HF_LACKS_RESTART);
    cluster->instances[0].owner = OWNER;
    assert_int_equal(lacks_with(15), 0);
}

static void what_a_look_found(void **unused)
{
    (void)unused;
    assert_int_equal(lacks_with(15), 0);
    unfit = true;
    hf_eligibility_module.tick(daemons[OTHER]);
    assert_int_equal(lacks, HF_LACKS_OTHER); /* as soon as status warns of it */
    assert_int_equal(lacks_with(15), HF_LACKS_OTHER);
    unfit = false;
    assert_int_equal(lacks_with(15), 0);
}

/* The other node's next look, which is within seconds, finds this. */
static int lacks_after_use(const char *text, bool written)
{
    struct hf_driver_reply reply = {.op = HF_OP_USES, .uses = {.written = written}};
    asked.id = 0;
    for (unsigned second = 0; second < 3; second++)
        hf_disk_use_module.tick(daemons[OTHER]);
    assert_true(asked.id);
    reply.id = asked.id;
    strcpy(reply.text, text);
    assert_true(hf_modules_reply(daemons[OTHER], &reply));
    hf_eligibility_module.tick(daemons[OTHER]);
    return lacks;
}

static void a_repair_is_told_at_once(void **unused)
{
    (void)unused;
    cluster->instances[0].owner = HF_NODE_NONE;
    cluster->instances[0].retry_ms = 1;
    assert_int_equal(lacks_after_use("mounted on /mnt", false), 0);
    assert_int_equal(lacks_after_use("mounted on /mnt", true), HF_LACKS_REST);
    assert_int_equal(lacks_with(15), HF_LACKS_REST | HF_LACKS_FREE);
    assert_int_equal(lacks_after_use("", false), 0);
}

/* then: what becomes of it elsewhere. */
static void start_fails(enum hf_phase then)
{
    const struct hf_driver_reply reply = {.op = HF_OP_ENGINE_START, .status = HF_DRV_ENGINE_EXIT};
    hf_eligibility_module.observe(daemons[OTHER], 0, &reply);
    cluster->instances[0].phase = then;
    assert_int_equal(lacks_with(15), then == HF_ONLINE ? HF_LACKS_OTHER : 0);
    cluster->instances[0].phase = HF_ONLINE;
}

static void a_failed_start_counts_for_minutes(void **unused)
{
    (void)unused;
    start_fails(HF_ONLINE);
    for (unsigned minute = 2; minute <= 10; minute++)
        assert_int_equal(lacks_with(15), minute < 10 ? HF_LACKS_OTHER : 0);
    start_fails(HF_STRANDED);
    assert_int_equal(lacks_with(15), 0);
}

static void a_late_disk_is_no_failed_start(void **unused)
{
    const struct hf_driver_reply missing = {.op = HF_OP_ACQUIRE, .status = HF_DRV_NO_DEVICE};
    (void)unused;
    hf_eligibility_module.observe(daemons[OTHER], 0, &missing);
    cluster->instances[0].phase = HF_ONLINE;
    assert_int_equal(lacks_with(15), 0);
}

static void a_failed_start_is_forgotten(void **unused)
{
    (void)unused;
    start_fails(HF_ONLINE);
    hf_eligibility_reset(daemons[OTHER], 0);
    assert_int_equal(lacks, 0);
    start_fails(HF_ONLINE);
    cluster->spec.instances[0].engine.port++;
    assert_int_equal(lacks_with(15), 0);
    unfit = true; /* its cause, which is then mended */
    start_fails(HF_ONLINE);
    unfit = false;
    assert_int_equal(lacks_with(15), 0);
    start_fails(HF_ONLINE);
    cluster->instances[0].owner = OTHER;
    assert_int_equal(lacks_with(15), 0);
    cluster->instances[0].owner = OWNER;
    assert_int_equal(lacks_with(15), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(server_of_another_version, begin, end),
        cmocka_unit_test_setup_teardown(version_is_read_once_for_each_start, begin, end),
        cmocka_unit_test_setup_teardown(upgraded_while_offline, begin, end),
        cmocka_unit_test_setup_teardown(disk_of_the_same_name, begin, end),
        cmocka_unit_test_setup_teardown(a_disk_that_has_gone_is_not_waited_for, begin, end),
        cmocka_unit_test_setup_teardown(would_not_start_again, begin, end),
        cmocka_unit_test_setup_teardown(what_a_look_found, begin, end),
        cmocka_unit_test_setup_teardown(a_repair_is_told_at_once, begin, end),
        cmocka_unit_test_setup_teardown(a_failed_start_counts_for_minutes, begin, end),
        cmocka_unit_test_setup_teardown(a_late_disk_is_no_failed_start, begin, end),
        cmocka_unit_test_setup_teardown(a_failed_start_is_forgotten, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
