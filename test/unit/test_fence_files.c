/* What the options of fence agents get wrong, before a node is switched off for another. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "config/fence_file.h"
#include "daemon/checks/fence_files.h"
#include "driver/power/fence_options.h"

static struct hf_spec *spec;

static int set_up(void **state)
{
    static const char *const names[] = {"db1", "db2", "db9"};
    (void)state;
    spec = calloc(1, sizeof(*spec));
    for (unsigned n = 0; spec && n < 3; n++)
        (void)snprintf(spec->nodes[n].name, HF_NAME_MAX, "%s", names[n]);
    return spec ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    free(spec);
    return 0;
}

static void test_text(void **state)
{
    static const struct {
        const char *text;
        const char *said; /* NULL = nothing is wrong */
    } files[] = {
        {"user = a\npassword = p # x\n[db1]\nplug=1\n[db2]\nplug = 2\n[db9]\nplug=9\n", NULL},
        {"[db1]\nplug=9\n[db2]\nplug=2\n[db9]\nplug=9\n", "db1 and db9 have the same outlet"},
        {"[db1]\nport=9\nlogin=a\n[db9]\r\n plug = 9 \r\nlogin=b\r\n", "db1 and db9 have the same"},
        {"ip=10.0.0.1\n[db1]\n[db2]\nipaddr=10.0.0.1\n", "db1 and db2 have the same outlet"},
        {"plug=1\n[db1]\n[db2]\nplug=2\n", NULL},
        {"[db1]\nip=10.0.0.1\nplug=1\n[db2]\nip=10.0.0.2\nplug=1\n", NULL}, /* two switches */
        {"[db1]\nplug=9\n[db7]\nplug=9\n", NULL},                           /* no node of ours */
        {"[db1]\nplug=db2\n[db2]\nplug=db1\n", "section for db1 specifies the outlet of db2"},
        {"[db1]\nport=x\n[db2]\nport=y\n[db9]\nport=DB1\n", "db9 specifies the outlet of db1"},
        {"[db1]\nip=db2-ilo.lan\n[db2]\nip=db1-ilo.lan\n", "db1 specifies the outlet of db2"},
        {"[db1]\nip=ilo.db1\nplug=1\n[db2]\nip=ilo.db2\nplug=2\n", NULL},
        {"[db1]\nip=pdu-db2\nplug=1\n[db2]\nip=pdu-db2\nplug=2\n", NULL}, /* a switch's name */
        {"\xef\xbb\xbf[db1]\nplug=db1   # rack 3\n", "f:2: the fence agent would read the comment"},
        {"[db1]\nplug=db1 #rack\n", "f:2: the fence agent would read the comment"},
        {"[db1]\nplug=Outlet #3\n", NULL},
        {"cmd_prompt=admin #\n[db1]\nplug=1\n", NULL},
        {"[db1]\nplug=\"db1\"\n", "f:2: the fence agent would read the quotes"},
        {"[db1]\nplug=db1\xc2\xa0\n", "f:2: the value contains an invisible character"},
        {"", NULL},
        {"[db1\n]\n=\n[]\n", NULL}, /* whoever runs the agent refuses it */
    };
    (void)state;
    for (size_t k = 0; k < sizeof(files) / sizeof(files[0]); k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP faults;
        hf_strbuf_init(&faults);
        hf_config_fence_file("f", files[k].text, spec, &faults);
        if (!files[k].said)
            assert_string_equal(faults.data, "");
        else if (!strstr(faults.data, files[k].said))
            fail_msg("%s\nsays: %s", files[k].text, faults.data);
    }
}

static void test_apply_refuses(void **state)
{
    char path[] = "/tmp/hf-fence-file-XXXXXX";
    int fd = mkstemp(path);
    static const char text[] = "password=s3cret\n[db1]\nplug=9\n[db9]\nplug=9\n";
    (void)state;
    assert_true(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    (void)close(fd);
    assert_null(hf_fence_files_refuse(spec)); /* no agent, no file */
    spec->cluster.fencing_count = spec->cluster.agent_count = 1;
    spec->cluster.fencing[0] = HF_FENCING_AGENT;
    (void)snprintf(spec->cluster.agents[0].options_file, HF_PATH_MAX, "%s", path);
    json_t *refused = hf_fence_files_refuse(spec);
    char *said = json_dumps(refused, 0);
    assert_non_null(said);
    assert_non_null(strstr(said, "bad-file"));
    assert_non_null(strstr(said, "db1 and db9 have the same outlet"));
    assert_null(strstr(said, "s3cret"));
    free(said);
    json_decref(refused);
    assert_int_equal(truncate(path, HF_FENCE_FILE_MAX + 1), 0);
    refused = hf_fence_files_refuse(spec);
    said = json_dumps(refused, 0);
    assert_non_null(strstr(said, "is larger than 32767 bytes"));
    free(said);
    json_decref(refused);
    assert_int_equal(unlink(path), 0);
    assert_null(hf_fence_files_refuse(spec)); /* not here yet */
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_null(hf_fence_files_refuse(spec)); /* and nothing hangs */
    assert_int_equal(unlink(path), 0);
}

static void assumption_01_apply_refuses_reservation_agents(void **state)
{
    static const char *const programs[] = {"fence_scsi", "/opt/agents/fence_mpath"};
    (void)state;
    spec->cluster.fencing_count = spec->cluster.agent_count = 1;
    spec->cluster.fencing[0] = HF_FENCING_AGENT;
    for (size_t k = 0; k < 2; k++) {
        (void)snprintf(spec->cluster.agents[0].program, HF_PATH_MAX, "%s", programs[k]);
        json_t *refused = hf_fence_files_refuse(spec);
        char *said = json_dumps(refused, 0);
        assert_non_null(said);
        assert_non_null(strstr(said, "reservations are built in"));
        free(said);
        json_decref(refused);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text),
        cmocka_unit_test(test_apply_refuses),
        cmocka_unit_test(assumption_01_apply_refuses_reservation_agents),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
