/* What lets somebody do or see more than they were given. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/secret.h"
#include "config/address.h"
#include "validate/rules.h"

/* A database whose data is the whole disk must own it. */
static bool is_roots(const struct hf_instance_spec *instance, const struct hf_disk_spec *disk)
{
    return disk->mount[0] && instance->engine.data[0] &&
           strcmp(instance->engine.data, disk->mount) != 0;
}

static void one_top(struct hf_run *run, const struct hf_instance_spec *instance,
                    const struct hf_disk_spec *disk, uint64_t nodes)
{
    bool seen = false;
    if (!instance || !is_roots(instance, disk))
        return;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *top = json_object_get(hf_fact(run->in->facts[n], "tops"), disk->mount);
        if (!(nodes >> n & 1) || !top)
            continue;
        json_int_t uid = hf_fact_number(top, "uid", 0), mode = hf_fact_number(top, "mode", 0);
        seen = true;
        hf_saw(run, uid != 0 || mode & 022 ? HF_RESULT_WARNING : HF_RESULT_PASS,
               hf_node_name(run, n), "mount point %s of %s is owned by %s%lld, mode %04o",
               disk->mount, instance->name, uid ? "UID " : "root, UID ", (long long)uid,
               (unsigned)mode);
    }
    if (!seen)
        hf_saw(run, HF_RESULT_NOT_RUN, "", "%s is not mounted on any of the checked nodes",
               disk->mount);
}

void hf_rule_mount_owner(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        for (unsigned d = 0; d < instance->disk_count; d++)
            any |= is_roots(instance, &instance->disks[d]);
    }
    if (any)
        hf_each_disk(run, one_top);
    else
        hf_no_need(run, "no database has its data directory below a mount point");
}

/* Only the host is shown, because the rest of a URL can be a secret. */
static bool warn_plain(struct hf_run *run, const char *key, const char *url)
{
    char host[256];
    if (strncasecmp(url, "http://", strlen("http://")) != 0)
        return false;
    url += strlen("http://");
    const char *at = memrchr(url, '@', strcspn(url, "/?#"));
    url = at ? at + 1 : url;
    bool ipv6 = url[0] == '[';
    (void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(url + ipv6, ipv6 ? "]" : ":/?#"),
                   url + ipv6);
    if (strcasecmp(host, "localhost") == 0 || hf_config_address_is_loopback(host))
        return false;
    hf_saw(run, HF_RESULT_WARNING, "", "%s uses plain HTTP to %s", key, host);
    return true;
}

void hf_rule_plain_http(struct hf_run *run)
{
    bool plain = warn_plain(run, "backup.endpoint", run->spec->cluster.shipping.endpoint);
    plain |= warn_plain(run, "alerts.webhook", run->spec->cluster.alerts.webhook);
    if (!plain)
        hf_saw(run, HF_RESULT_PASS, "", "no URL uses plain HTTP to another host");
}

void hf_rule_secrets(struct hf_run *run)
{
    bool any = false;
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (!(hf_engine(instance->engine.type)->is & HF_IS_DATABASE) ||
            !hf_secrets_in(instance->engine.settings))
            continue;
        any = true;
        hf_saw(run, HF_RESULT_WARNING, "", "instance %s has a secret in engine.settings",
               instance->name);
    }
    if (!any)
        hf_saw(run, HF_RESULT_PASS, "", "no database instance has a secret in engine.settings");
}
