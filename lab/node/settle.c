/* The files that make a node itself: host name, hosts, machine id, service definitions.
 *
 * Written at every boot where they follow from the node's identity; service definitions only when
 * missing, so that a test may change them and find them again after a power cut. */
#include "node.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void define_service(const char *name, const char *definition, bool enabled)
{
    char path[256];
    struct stat st;

    snprintf(path, sizeof path, LAB_SERVICES "/%s", name);
    if (stat(path, &st) == 0)
        return;
    file_write(path, definition);
    snprintf(path, sizeof path, LAB_ENABLED "/%s", name);
    if (enabled)
        file_write(path, "");
}

/* As an array's maker would have it: data waits while no path is there. Of udev's rules only those
 * for disks: the others would rename interfaces, and take their time. */
static void define_multipath(void)
{
    static const char *const unwanted[] = {"75-net-description",   "80-net-setup-link",
                                           "73-special-net-names", "80-drivers",
                                           "99-systemd",           "70-iscsi-network-interface"};
    char path[256];

    folder_make("/etc/udev/rules.d", 0755);
    for (size_t i = 0; i < sizeof unwanted / sizeof *unwanted; i++) {
        snprintf(path, sizeof path, "/etc/udev/rules.d/%s.rules", unwanted[i]);
        (void)!symlink("/dev/null", path);
    }
    if (access(LAB_SERVICES "/multipathd", F_OK) < 0)
        file_write("/etc/multipath.conf",
                   "defaults {\n find_multipaths greedy\n polling_interval 1\n}\n"
                   "overrides {\n no_path_retry queue\n path_grouping_policy multibus\n"
                   " detect_prio no\n prio const\n}\n");
    define_service("udevd", "exec /lib/systemd/systemd-udevd\n", true);
    define_service("multipathd", "exec /sbin/multipathd -d\nafter udevd\n", true);
}

static void define_services(const struct identity *self)
{
    folder_make(LAB_SERVICES, 0755);
    folder_make(LAB_ENABLED, 0755);
    define_service("lab-agent", "exec " LAB_PROGRAM " agent\n", true);
    if (self->array)
        return;
    if (!self->native) {
        define_service("iscsid", "exec /usr/sbin/iscsid -f\n", true);
        define_service("lab-storage", "exec " LAB_PROGRAM " storage\nafter iscsid\n", true);
    }
    if (self->paths > 1)
        define_multipath();
    /* Corosync busy-waits while it forms a membership. With real-time priority, two native nodes
     * would occupy both cores of a small host, and stop every lab for seconds. */
    define_service("corosync",
                   self->native
                       ? "exec /usr/bin/nice -n -15 /usr/bin/setpriv --bounding-set -sys_nice "
                         "/usr/sbin/corosync -f\n"
                       : "exec /usr/sbin/corosync -f\n",
                   false);
    define_service("corosync-qdevice", "exec /usr/sbin/corosync-qdevice -f\nafter corosync\n",
                   false);
    define_service("holdfastd", "exec /usr/local/sbin/holdfastd\nafter corosync\n", false);
    define_service("holdfast-web", "exec /usr/local/sbin/holdfast-web\n", false);
    define_service("holdfast-patch", "exec /usr/local/bin/holdfast patch work\nrestart no\n",
                   false);
}

static void write_hosts(const struct identity *self)
{
    char text[LAB_TEXT_MAX];
    int n = snprintf(text, sizeof text, "127.0.0.1 localhost\n10.77.2.2 array\n");

    for (int i = 1; i <= self->nodes && n < (int)sizeof text - 128; i++)
        n += snprintf(text + n, sizeof text - (size_t)n,
                      "10.77.0.%d db%d\n10.77.1.%d db%d-private\n", 10 + i, i, 10 + i, i);
    file_write("/etc/hosts", text);
}

/* Stable across boots, different for every node and lab: a hash of both names. */
static void write_machine_id(const struct identity *self)
{
    uint64_t h = 14695981039346656037ULL;
    char text[64];

    for (const char *p = self->lab; *p; p++)
        h = (h ^ (unsigned char)*p) * 1099511628211ULL;
    for (const char *p = self->name; *p; p++)
        h = (h ^ (unsigned char)*p) * 1099511628211ULL;
    snprintf(text, sizeof text, "%016llx%016llx\n", (unsigned long long)h,
             (unsigned long long)(h * 0x9e3779b97f4a7c15ULL));
    file_write("/etc/machine-id", text);
}

/* /run and /var/log belong to each node alone, so the servers' folders in them are made here. */
static void make_server_folder(const char *path, const char *owner_like, mode_t mode)
{
    struct stat st;

    folder_make(path, mode);
    if (stat(owner_like, &st) == 0 &&
        (chown(path, st.st_uid, st.st_gid) < 0 || chmod(path, mode) < 0))
        note("folder %s: %s", path, strerror(errno));
}

void settle_files(const struct identity *self)
{
    char text[128];

    snprintf(text, sizeof text, "%s\n", self->name);
    file_write("/etc/hostname", text);
    if (sethostname(self->name, strlen(self->name)) < 0)
        note("host name: %s", strerror(errno));
    write_hosts(self);
    write_machine_id(self);
    if (self->root[0])
        return;
    define_services(self);
    folder_make("/var/log/corosync", 0755);
    folder_make("/run/corosync", 0755);
    folder_make("/run/corosync-qdevice", 0755);
    make_server_folder("/run/postgresql", "/var/lib/postgresql", 02775);
    make_server_folder("/var/log/postgresql", "/var/lib/postgresql", 0775);
    make_server_folder("/run/mysqld", "/var/lib/mysql", 0755);
    if (!self->native)
        sync(); /* a power cut right after the boot must not leave empty files */
}
