/*
 * Checks the classification of Debian's fence agents, except those for clouds. Nothing but
 * `metadata` is asked of them, where there is no network. That takes a minute on a busy computer,
 * so what they said is kept beside this program until the agent changes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "driver/power/fence_kind.h"

#define FILES "/var/lib/dpkg/info/fence-agents.list"
#define FOLDER "/usr/sbin/"

/* By their manuals. All others switch power, and know status, off and on. */
static const struct {
    const char *name, *is;
} others[] = {
    {"fence_brocade", "fabric status off on"},
    {"fence_cisco_mds", "fabric status off on"},
    {"fence_ifmib", "fabric status off on"},
    {"fence_sanbox2", "fabric status off on"},
    {"fence_mpath", "reservation status off on"},
    {"fence_scsi", "reservation status off on"},
    {"fence_heuristics_ping", "helper off on"},
    {"fence_kdump", "power off"},
    {"fence_rcd_serial", "power"},
};

/* These are never run, not even for their metadata. */
static bool is_cloud_agent(const char *name)
{
    static const char *const words[] = {"aliyun",    "aws", "azure", "cloud",  "compute",
                                        "evacuate",  "gce", "ibm_",  "ironic", "kubevirt",
                                        "openstack", "ovh", "skalar"};
    for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (strstr(name, words[w]))
            return true;
    return false;
}

static char kept[512];

static void ask(const char *program, const char *to)
{
    int input[2], status;
    assert_int_equal(pipe2(input, O_CLOEXEC), 0);
    assert_int_equal(write(input[1], "action=metadata\n", 16), 16);
    (void)close(input[1]);
    pid_t pid = fork();
    if (pid == 0) {
        int output = open(to, O_WRONLY | O_CREAT | O_TRUNC, 0644);
        if (output >= 0 && dup2(input[0], 0) == 0 && dup2(output, 1) == 1 && dup2(output, 2) == 2)
            (void)execl(program, program, NULL);
        _exit(127);
    }
    (void)close(input[0]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
}

static const char *metadata_of(const char *program)
{
    static char text[1 << 17];
    char path[1024];
    struct stat found;
    assert_int_equal(stat(program, &found), 0);
    (void)snprintf(path, sizeof(path), "%s%s.%lld", kept, strrchr(program, '/'),
                   (long long)found.st_ctime);
    for (int again = 0; again < 2; again++) {
        FILE *file = fopen(path, "r");
        text[file ? fread(text, 1, sizeof(text) - 1, file) : 0] = '\0';
        if (file)
            (void)fclose(file);
        if (again || strstr(text, "</resource-agent>"))
            break;
        ask(program, path);
    }
    return text;
}

static bool is_sorted_rightly(const char *name, const char *metadata, unsigned *ret_others)
{
    const char *wanted = "power status off on";
    char is[64];
    for (size_t k = 0; k < sizeof(others) / sizeof(others[0]); k++) {
        if (strcmp(others[k].name, name) == 0) {
            wanted = others[k].is;
            ++*ret_others;
        }
    }
    struct hf_agent_traits traits = hf_agent_traits_of("under_another_name", metadata);
    (void)snprintf(is, sizeof(is), "%s%s%s%s", hf_agent_kind_word(traits.kind),
                   traits.status ? " status" : "", traits.off ? " off" : "",
                   traits.on ? " on" : "");
    bool fences = strstr(wanted, "power") || strstr(wanted, "fabric");
    bool tells = strstr(metadata, "</resource-agent>") || strcmp(name, "fence_ack_manual") == 0;
    if (tells && strcmp(is, wanted) == 0 && fences == !hf_agent_refusal(&traits))
        return true;
    print_error("%s: \"%s\", not \"%s\"; it said: %.300s\n", name, is, wanted, metadata);
    return false;
}

static void assumption_01_02_22_all_agents_of_debian(void **state)
{
    char line[512];
    unsigned all = 0, special = 0, wrong = 0;
    FILE *files = fopen(FILES, "r");
    (void)state;
    assert_non_null(files);
    while (fgets(line, sizeof(line), files)) {
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(line, FOLDER, strlen(FOLDER)) != 0 || is_cloud_agent(line))
            continue;
        all++;
        wrong += !is_sorted_rightly(line + strlen(FOLDER), metadata_of(line), &special);
    }
    (void)fclose(files);
    print_message("%u agents, %u sorted wrongly\n", all, wrong);
    assert_int_equal(wrong, 0);
    assert_int_equal(special, sizeof(others) / sizeof(others[0]));
    assert_true(all > 65);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(assumption_01_02_22_all_agents_of_debian)};
    (void)argc;
    if (access(FILES, R_OK) < 0 || unshare(CLONE_NEWNET) < 0)
        return 77;
    (void)snprintf(kept, sizeof(kept), "%s.kept", argv[0]);
    (void)mkdir(kept, 0755);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
