/* When the daemon has network names set: its program is a stand-in that ends when it is told to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fake_host.h"

static struct hf_state state;
static char task[1024];
static struct hf_task_options running;

static void local_view(uint8_t node, uint16_t instance, struct hf_local_view *ret)
{
    (void)node, (void)instance;
    ret->address_up = true;
}

static const char *told(void)
{
    const char *frame =
        json_string_value(json_array_get(fake.sent, json_array_size(fake.sent) - 1));
    assert_non_null(frame);
    return strstr(frame, "why") ? "a failure" : "none";
}

static void run(const struct hf_task_options *options)
{
    memset(task, 0, sizeof(task));
    (void)json_dumpb(options->input, task, sizeof(task) - 1, 0);
    running = *options;
}

/* Some seconds; returns the last task that was given in them. */
static const char *follow(struct hf_host *host, const char *answer)
{
    task[0] = '\0';
    for (unsigned s = 0; s < 3; s++) {
        running.done = NULL;
        fake_tick(host);
        if (running.done)
            running.done(running.user, 0, answer);
    }
    return task;
}

static void out_and_back(char *key, const char *value)
{
    fake_begin(&state);
    fake.local_view = local_view;
    fake.run = run;
    struct hf_host *host = FAKE_HOST(0, &hf_names_module);
    state.instance_end = 1;
    strcpy(state.spec.instances[0].name, "a");
    strcpy(state.spec.instances[0].network_name, "a.test");
    strcpy(state.spec.instances[0].address, "10.0.0.9");
    for (unsigned round = 0; round < 2; round++) {
        strcpy(key, value);
        assert_non_null(strstr(follow(host, "{}"), "a.test"));
        assert_string_equal(follow(host, "{}"), "");
        key[0] = '\0';
        assert_null(strstr(follow(host, "{}"), "a.test"));
    }
    strcpy(key, value);
    (void)follow(host, "{\"why\":\"no\"}");
    assert_string_equal(told(), "a failure");
    key[0] = '\0';
    (void)follow(host, "{\"why\":\"no\"}");
    assert_string_equal(told(), "none");
    fake_end();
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
