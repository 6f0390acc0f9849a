#include <stdio.h>
#include <string.h>

#include "base/child.h"
#include "cli/setup/setup.h"

static int execute(const char *const argv[])
{
    const struct hf_child_spec spec = {.argv = argv, .flags = HF_CHILD_INHERIT | HF_CHILD_CONFIRM};
    return hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
}

static int run(const char *const argv[], struct hf_error *error)
{
    int status = execute(argv);
    if (status == 0)
        return 0;
    if (status == -ENOENT)
        hf_error_set(error, "systemctl was not found; Holdfast requires systemd");
    else
        hf_error_set(error,
                     "`systemctl %s %s` failed with status %d\n"
                     "  To find the cause, run `journalctl -u %s`.",
                     argv[1], argv[2], status, argv[2]);
    return -EIO;
}

int hf_setup_systemctl(const char *verb, const char *service, struct hf_error *error)
{
    return run(HF_ARGV("systemctl", verb, service), error);
}

/* The package may have started corosync with its own configuration: hence restart. */
int hf_setup_services_start(struct hf_error *error)
{
    const char *const steps[][5] = {
        {"systemctl", "enable", "corosync", "holdfastd", NULL},
        {"systemctl", "restart", "corosync", NULL, NULL},
        {"systemctl", "restart", "holdfastd", NULL, NULL},
    };
    const char *const stop[] = {"systemctl", "stop", "holdfastd", NULL};
    (void)execute(stop); /* it may not run, or not be known yet */
    int rc = hf_setup_journal_aside(error);
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        if ((rc = run(steps[i], error)) < 0)
            return rc;
    }
    return 0;
}

void hf_setup_services_stop(void)
{
    const char *const stop[] = {"systemctl", "disable", "--now", "holdfastd", "corosync", NULL};
    (void)execute(stop);
    hf_setup_journal_back();
}

/* The number after "version '" in what `corosync -v` prints. */
int hf_setup_corosync_version(char *ret, size_t room, struct hf_error *error)
{
    const struct hf_child_spec spec = {.argv = HF_ARGV("corosync", "-v"), .out = HF_CHILD_PIPE};
    char text[512];
    int status = hf_child_read(&spec, HF_CHILD_FOREVER, text, sizeof(text));
    const char *at = strstr(text, "version '");
    if (status != 0 || !at) {
        hf_error_set(error,
                     "`corosync -v` did not print a version (status %d); check that the corosync "
                     "package is installed correctly",
                     status);
        return -EIO;
    }
    at += strlen("version '");
    (void)snprintf(ret, room, "%.*s", (int)strcspn(at, "'\n"), at);
    return 0;
}
