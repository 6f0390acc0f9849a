/* packages.c - what is installed on this node, what an update changes, and what follows from it. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "cli/patch/patch.h"

/* Lines "STATUS NAME VERSION". rpm has several versions of one name: of kernels. */
static json_t *listed_by(const char *const argv[])
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_patch_capture(argv, &out) != 0 || !out.length)
        return NULL;
    json_t *all = json_object();
    char *rest = out.data, *line;
    while ((line = strsep(&rest, "\n")) != NULL) {
        const char *status = strsep(&line, " "), *name = strsep(&line, " ");
        if (!line || strcmp(status, "config-files") == 0 || strcmp(status, "not-installed") == 0)
            continue;
        const char *other = json_string_value(json_object_get(all, name));
        bool whole = strcmp(status, "installed") == 0;
        (void)json_object_set_new(all, name,
                                  json_sprintf("%s%s%s%s%s%s", other ? other : "",
                                               other ? ", " : "", line, whole ? "" : " (",
                                               whole ? "" : status, whole ? "" : ")"));
    }
    return all;
}

json_t *hf_patch_installed(void)
{
    static const char *const dpkg[] = {
        "dpkg-query", "--show", "--showformat=${db:Status-Status} ${binary:Package} ${Version}\\n",
        NULL};
    static const char *const rpm[] = {"rpm", "--query", "--all",
                                      "--queryformat=installed %{NAME} %{EVR}\\n", NULL};
    json_t *all = hf_patch_manager()->rpm ? NULL : listed_by(dpkg);
    return all ? all : listed_by(rpm);
}

json_t *hf_patch_changes(const json_t *before, const json_t *after)
{
    json_t *both = json_object(), *changes = json_array(), *version = NULL;
    (void)json_object_update(both, (json_t *)(uintptr_t)before);
    (void)json_object_update(both, (json_t *)(uintptr_t)after);
    const char **names = calloc(json_object_size(both) + 1, sizeof(*names)), *name = NULL;
    size_t count = 0;
    json_object_foreach(both, name, version)
    {
        if (names && !json_equal(json_object_get(before, name), json_object_get(after, name)))
            names[count++] = name;
    }
    if (count)
        qsort(names, count, sizeof(*names), hf_compare_strings);
    for (size_t k = 0; k < count; k++)
        (void)json_array_append_new(changes, json_pack("[s, O?, O?]", names[k],
                                                       json_object_get(before, names[k]),
                                                       json_object_get(after, names[k])));
    free(names);
    json_decref(both);
    return changes;
}

/* Debian makes /run/reboot-required only where unattended-upgrades is installed; and nothing else
 * restarts corosync for the sake of its libraries. */
bool hf_patch_wants_reboot(const json_t *changes)
{
    static const char *const lasting[] = {
        "linux-image-*", "kernel", "kernel-core", "*-microcode", "firmware-*", "libc6", "libc6:*",
        "glibc", "systemd", "dbus", "libssl[0-9]*", "openssl-libs", "libknet*", "libqb*", "libcpg*",
        "libnss3*",
        /* RHEL and SUSE */
        "kernel-@(default|azure|rt|uek|64k|64kb)?(-base|-core)", "kernel-firmware*",
        "linux-firmware*", "microcode_ctl", "ucode-*", "dbus-@(1|broker|daemon)",
        "libopenssl[0-9]*", "corosync@(lib|-libs)", "?(mozilla-)nss"};
    for (size_t k = 0; k < json_array_size(changes); k++) {
        const json_t *one = json_array_get(changes, k);
        for (size_t p = 0; p < sizeof(lasting) / sizeof(lasting[0]); p++)
            if (fnmatch(lasting[p], json_string_value(json_array_get(one, 0)), FNM_EXTMATCH) == 0 &&
                !json_is_null(json_array_get(one, 2)))
                return true;
    }
    return hf_patch_reboot_requested();
}
