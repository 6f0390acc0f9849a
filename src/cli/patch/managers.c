/*
 * managers.c - how apt, dnf and zypper update a node and list its pending updates.
 *
 * Each update is non-interactive, keeps modified configuration files, and fails if a repository
 * cannot be reached. Listing uses the cached metadata and changes nothing.
 */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/patch/patch.h"
#include "daemon/words/reply.h"

#define APT "apt-get -q -y -o DPkg::Lock::Timeout=600 "
#define ZYPPER "ZYPP_LOCK_TIMEOUT=600 zypper --non-interactive "

/* "Inst NAME [OLD] (NEW ...)". A new package has no OLD. */
static bool parse_apt(const char *line, struct hf_patch_update *ret)
{
    return sscanf(line, "Inst %127s [%127[^]]] (%127s", ret->name, ret->from, ret->to) == 3 ||
           sscanf(line, "Inst %127s (%127s", ret->name, ret->to) == 2;
}

static bool parse_dnf(const char *line, struct hf_patch_update *ret)
{
    return sscanf(line, "upgrade:%127s %127s", ret->name, ret->to) == 2;
}

/* "v | REPOSITORY | NAME | OLD | NEW | ARCHITECTURE" */
static bool parse_zypper(const char *line, struct hf_patch_update *ret)
{
    return sscanf(line, "v |%*[^|]| %127s | %127s | %127s", ret->name, ret->from, ret->to) == 3;
}

static const struct hf_patch_manager managers[] = {
    {.name = "apt",
     .distributions = "@(debian|ubuntu)",
     /* dpkg first completes an interrupted update. If that fails, a newer package may fix it. */
     .update = "dpkg --force-confdef --force-confold --configure -a; " APT
               "-o APT::Update::Error-Mode=any update && " APT
               "-o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "
               "--with-new-pkgs upgrade",
     .list = {"apt-get", "--simulate", "--with-new-pkgs", "upgrade"},
     .parse = parse_apt},
    {.name = "dnf",
     .distributions = "@(rhel|fedora|centos)",
     .rpm = true,
     .update = "dnf -y --refresh --setopt=skip_if_unavailable=False "
               "'--setopt=*.skip_if_unavailable=False' upgrade",
     .list = {"dnf", "--quiet", "--cacheonly", "repoquery", "--upgrades", "--latest-limit=1",
              "--queryformat=upgrade:%{name} %{evr}\\n"},
     .parse = parse_dnf},
    {.name = "zypper",
     .distributions = "@(suse|sles|opensuse)",
     .rpm = true,
     /* Status 103: zypper updated itself and must run again. 102: success, reboot needed. */
     .update = ZYPPER
     "refresh && { " ZYPPER "update; s=$?; if [ $s = 103 ]; then " ZYPPER
     "update; s=$?; fi; if [ $s = 102 ]; then touch /run/reboot-needed; else exit $s; fi; }",
     .list = {"env", "LC_ALL=C", "zypper", "--non-interactive", "--no-refresh", "--no-abbrev",
              "--table-style", "0", "list-updates"},
     .parse = parse_zypper},
};
#define MANAGERS (sizeof(managers) / sizeof(managers[0]))

/* The distribution decides first, because a host may also have another one's package manager. */
const struct hf_patch_manager *hf_patch_manager(void)
{
    char text[4096], pattern[128];
    (void)hf_file_text("/etc/os-release", text, sizeof(text));
    for (char *rest = text; rest;) {
        const char *line = strsep(&rest, "\n");
        for (size_t m = 0; m < MANAGERS; m++) {
            (void)snprintf(pattern, sizeof(pattern), "ID?(_LIKE)=*%s*", managers[m].distributions);
            if (fnmatch(pattern, line, FNM_EXTMATCH) == 0)
                return &managers[m];
        }
    }
    for (size_t m = 0; m < MANAGERS; m++) {
        (void)snprintf(text, sizeof(text), "/usr/bin/%s", managers[m].name);
        if (access(text, X_OK) == 0)
            return &managers[m];
    }
    return &managers[0];
}

json_t *hf_patch_pending(void)
{
    const struct hf_patch_manager *manager = hf_patch_manager();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_patch_capture(manager->list, &out) != 0)
        return NULL;
    json_t *changes = json_array(), *installed = manager->rpm ? hf_patch_installed() : NULL;
    for (char *rest = out.length ? out.data : NULL; rest;) {
        struct hf_patch_update update = {0};
        if (!manager->parse(strsep(&rest, "\n"), &update))
            continue;
        const char *from = update.from[0] ? update.from : hf_json_text(installed, update.name);
        (void)json_array_append_new(changes, json_pack("[o, o, o]", hf_control_text(update.name),
                                                       hf_control_text(from[0] ? from : NULL),
                                                       hf_control_text(update.to)));
    }
    json_decref(installed);
    return changes;
}

bool hf_patch_reboot_requested(void)
{
    if (access("/run/reboot-required", F_OK) == 0 || access("/run/reboot-needed", F_OK) == 0)
        return true;
    /* dnf also exits with 1 if this plugin is missing, but then prints no list of packages. */
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    return strcmp(hf_patch_manager()->name, "dnf") == 0 &&
           hf_patch_capture(HF_ARGV("dnf", "--disablerepo=*", "needs-restarting", "--reboothint"),
                            &out) == 1 &&
           fnmatch("*\n  [*] *", out.data, 0) == 0;
}
