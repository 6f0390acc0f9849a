/* When the daemon has network names set: its program is a stand-in that ends when it is told to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/daemon.h"
#include "daemon/modules/facts/program.h"

static struct hf_state state;
static struct hf_daemon node;
static char task[1024], told[1024];
static hf_gather_ended_fn end;

const struct hf_state *hf_core_state(const struct hf_core *core)
{
    (void)core;
    return &state;
}

uint8_t hf_core_self(const struct hf_core *core)
{
    (void)core;
    return 0;
}

void hf_core_view(const struct hf_core *core, struct hf_core_view *ret)
{
    (void)core;
    ret->condition = HF_CORE_MEMBER;
}

void hf_core_local_view(const struct hf_core *core, uint16_t instance, struct hf_local_view *ret)
{
    (void)core, (void)instance;
    ret->address_up = true;
}

void hf_log(const char *format, ...)
{
    (void)format;
}

const char *hf_daemon_program(void)
{
    return "holdfast";
}

int hf_group_send(struct hf_group *group, const void *data, size_t length)
{
    (void)group;
    (void)snprintf(told, sizeof(told), "%s", memmem(data, length, "why", 3) ? "a failure" : "none");
    return 0;
}

int hf_gather_program_start(uv_loop_t *loop, const char *const argv[], const char *input,
                            uint64_t timeout_ms, hf_gather_ended_fn ended, hf_gather_gone_fn gone,
                            void *user, struct hf_gather_program **ret)
{
    (void)loop, (void)argv, (void)timeout_ms, (void)gone, (void)user, (void)ret;
    (void)snprintf(task, sizeof(task), "%s", input);
    end = ended;
    return 0;
}

void hf_gather_program_cancel(struct hf_gather_program *program)
{
    (void)program;
}

/* Some seconds; returns the last task that was given in them. */
static const char *follow(struct hf_names *names, const char *answer)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_add(&out, answer);
    task[0] = '\0';
    for (unsigned s = 0; s < 3; s++) {
        end = NULL;
        hf_names_follow(names);
        if (end)
            end(names, &out, NULL);
    }
    return task;
}

static void out_and_back(char *key, const char *value)
{
    struct hf_names *names = hf_names_new(&node);
    state.instance_end = 1;
    strcpy(state.spec.instances[0].name, "a");
    strcpy(state.spec.instances[0].network_name, "a.test");
    strcpy(state.spec.instances[0].address, "10.0.0.9");
    for (unsigned round = 0; round < 2; round++) {
        strcpy(key, value);
        assert_non_null(strstr(follow(names, "{}"), "a.test"));
        assert_string_equal(follow(names, "{}"), "");
        key[0] = '\0';
        assert_null(strstr(follow(names, "{}"), "a.test"));
    }
    strcpy(key, value);
    (void)follow(names, "{\"why\":\"no\"}");
    assert_string_equal(told, "a failure");
    key[0] = '\0';
    (void)follow(names, "{\"why\":\"no\"}");
    assert_string_equal(told, "none");
    hf_names_free(names);
}

static void a_hosts_file_that_is_put_back_is_written_again(void **unused)
{
    (void)unused;
    out_and_back(state.spec.cluster.names_hosts, "/etc/hosts");
}

static void a_name_server_that_is_put_back_is_told_again(void **unused)
{
    (void)unused;
    state.spec.cluster.names_hosts[0] = '\0';
    out_and_back(state.spec.cluster.dns_server, "10.0.0.2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hosts_file_that_is_put_back_is_written_again),
        cmocka_unit_test(a_name_server_that_is_put_back_is_told_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
