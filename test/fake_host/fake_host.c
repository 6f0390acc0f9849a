/* fake_host.c - see fake_host.h. It does not use cmocka, so fuzzers can link it. */
#include "fake_host.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "daemon/module/system.h"

#define MODULES_MAX 8U

/* Defines the function that the linker's --wrap option substitutes for `name`. */
#define REPLACE(type, name, ...)                                                                   \
    type fake_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                        \
    type fake_##name(__VA_ARGS__)

struct fake_world fake;
static struct hf_host hosts[HF_NODES_MAX];
static json_t *report;

static void close_host(struct hf_host *host)
{
    if (!host->modules)
        return;
    HF_NOTIFY(host, close, host);
    if (fake.loop) /* finishes closing the handles */
        (void)uv_run(fake.loop, UV_RUN_NOWAIT);
    hf_modules_free(host);
    memset(host, 0, sizeof(*host));
}

void fake_begin(const struct hf_state *state)
{
    static struct hf_state empty;
    fake_end();
    fake = (struct fake_world){.state = state ? state : &empty,
                               .view.condition = HF_CORE_MEMBER,
                               .wall_ms = UINT64_C(1700000000000),
                               .sent = json_array()};
}

void fake_end(void)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        close_host(&hosts[n]);
    json_decref(fake.sent);
    json_decref(report);
    fake.sent = report = NULL;
}

struct hf_host *fake_host(uint8_t node, const struct hf_module *const *modules)
{
    static const struct hf_module *tables[HF_NODES_MAX][MODULES_MAX + 1];
    struct hf_host *host = &hosts[node];
    close_host(host);
    for (unsigned m = 0; (tables[node][m] = modules[m]) != NULL; m++)
        HF_ASSERT(m < MODULES_MAX);
    host->core = (const struct hf_core *)host; /* only identifies the node */
    host->node.id = node + 1U;
    host->state_dir = "/nonexistent";
    int rc = hf_modules_open(host, tables[node]);
    HF_ASSERT(rc == 0);
    return host;
}

void fake_tick(struct hf_host *host)
{
    HF_NOTIFY(host, tick, host);
}

void fake_members(struct hf_host *host, uint64_t members)
{
    host->members = members;
    HF_NOTIFY(host, members, host);
}

bool fake_receive(struct hf_host *host, unsigned from, const json_t *frame)
{
    return hf_message_dispatch(host, from, json_string_value(frame), json_string_length(frame));
}

unsigned fake_deliver(unsigned from)
{
    unsigned count = 0;
    for (; count < json_array_size(fake.sent); count++) {
        for (struct hf_host *host = hosts; host < hosts + HF_NODES_MAX; host++) {
            bool ok = !host->modules || fake_receive(host, from, json_array_get(fake.sent, count));
            HF_ASSERT(ok);
        }
    }
    (void)json_array_clear(fake.sent);
    return count;
}

json_t *fake_report(struct hf_host *host)
{
    json_decref(report);
    report = json_object();
    HF_NOTIFY(host, report, host, report);
    return report;
}

/* ---- The host interface ---- */

void hf_log_at(enum hf_log_level level, const char *format, ...)
{
    (void)level;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(fake.log, sizeof(fake.log), format, args);
    va_end(args);
    fake.log_count++;
}

uint64_t hf_host_now_ms(const struct hf_host *host)
{
    (void)host;
    return fake.now_ms;
}

uint64_t hf_host_wall_ms(struct hf_host *host)
{
    (void)host;
    return fake.wall_ms;
}

int hf_host_send(struct hf_host *host, const void *data, size_t length)
{
    (void)host;
    HF_ASSERT(length <= FAKE_FRAME_MAX);
    if (!fake.send_error)
        (void)json_array_append_new(fake.sent, json_stringn_nocheck(data, length));
    return fake.send_error;
}

void hf_host_submit(struct hf_host *host, struct hf_event *event)
{
    fake.submit(host, event);
}

void hf_host_request(struct hf_host *host, const struct hf_action *action,
                     struct hf_driver_request *ret)
{
    *ret = (struct hf_driver_request){.id = action->id, .slot = action->instance};
    ret->engine.version = fake.state->spec.instances[action->instance].engine.version;
    ret->disk_count = fake.state->spec.instances[action->instance].disk_count;
    HF_NOTIFY(host, prepare, host, action, ret);
}

void hf_host_driver_start(struct hf_host *host, const struct hf_driver_request *request)
{
    (void)host;
    fake.driver_start(request);
}

void hf_host_driver_cancel(struct hf_host *host, uint64_t id)
{
    (void)host;
    if (fake.driver_cancel)
        fake.driver_cancel(id);
}

bool hf_host_driver_hangs(struct hf_host *host, uint64_t id)
{
    (void)host, (void)id;
    return fake.driver_hangs;
}

void hf_host_run(struct hf_host *host, struct hf_task **slot, const struct hf_task_options *options)
{
    (void)host, (void)slot;
    fake.run(options);
    json_decref(options->input);
}

const char *hf_host_program(const char *name)
{
    return name;
}

uv_loop_t *hf_host_loop(struct hf_host *host)
{
    (void)host;
    return fake.loop;
}

struct hf_journal *hf_host_journal(struct hf_host *host)
{
    (void)host;
    return NULL;
}

/* ---- The clocks, the control socket and the core ---- */

REPLACE(uint64_t, hf_boottime_ms, void)
{
    return fake.now_ms;
}

REPLACE(uint64_t, hf_wall_ms, void)
{
    return fake.wall_ms;
}

REPLACE(bool, hf_control_reply, struct hf_control *control, uint64_t connection, json_t *message,
        bool last)
{
    (void)control;
    fake.answer(connection, message, last);
    return true;
}

REPLACE(const struct hf_state *, hf_core_state, const struct hf_core *core)
{
    (void)core;
    return fake.state;
}

REPLACE(uint8_t, hf_core_self, const struct hf_core *core)
{
    return (uint8_t)((const struct hf_host *)core - hosts);
}

REPLACE(enum hf_core_condition, hf_core_condition, const struct hf_core *core)
{
    (void)core;
    return fake.view.condition;
}

REPLACE(void, hf_core_view, const struct hf_core *core, struct hf_core_view *ret)
{
    (void)core;
    *ret = fake.view;
}

REPLACE(void, hf_core_local_view, const struct hf_core *core, uint16_t instance,
        struct hf_local_view *ret)
{
    *ret = (struct hf_local_view){.inspected = true};
    if (fake.local_view)
        fake.local_view(hf_core_self(core), instance, ret);
}

REPLACE(uint32_t, hf_core_awaits_ms, const struct hf_core *core, uint8_t node)
{
    (void)core, (void)node;
    return 0;
}

REPLACE(uint8_t, hf_core_next, const struct hf_core *core, uint16_t instance)
{
    (void)core, (void)instance;
    return HF_NODE_NONE;
}

REPLACE(enum hf_reason_code, hf_core_lacks, const struct hf_core *core, uint16_t instance,
        uint8_t node)
{
    (void)core, (void)instance, (void)node;
    return HF_REASON_NONE;
}

REPLACE(bool, hf_core_beside, const struct hf_core *core, uint16_t *ret_instance,
        uint64_t *ret_place)
{
    (void)core;
    *ret_place = *ret_instance = 0;
    return false;
}
