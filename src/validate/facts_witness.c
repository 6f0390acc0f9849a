/* What a witness host needs of this node: corosync-qdevice, a certificate, a way to the host. */
#include <string.h>
#include <sys/stat.h>

#include "validate/facts_impl.h"

static bool is_installed(const struct hf_facts_source *source)
{
    char path[1024];
    struct stat found;
    hf_facts_path(source, "/usr/sbin/corosync-qdevice", path, sizeof(path));
    return stat(path, &found) == 0 && found.st_mode & 0111;
}

#define REACH_MS 2000

/* By the name that corosync-qdevice looks for. JSON null means that certutil gave no answer. */
static json_t *has_certificate(const struct hf_facts_source *source)
{
    static const char *const argv[] = {
        "certutil", "-L", "-d", "/etc/corosync/qdevice/net/nssdb", "-n", "Cluster Cert", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_run(source, argv, &out);
    return hf_facts_no_answer(status) ? json_null() : json_boolean(status == 0);
}

json_t *hf_facts_witness(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    bool installed = is_installed(source);
    json_t *facts = json_pack("{s:b, s:o}", "installed", installed, "certificate",
                              installed ? has_certificate(source) : json_false());
    const char *host = spec ? spec->cluster.witness_host : "";
    unsigned port =
        spec && spec->cluster.witness_port ? spec->cluster.witness_port : HF_WITNESS_PORT;
    if (!facts || !host[0] || !source->reaches)
        return facts;
    (void)json_object_set_new(facts, "host", json_string(host));
    (void)json_object_set_new(facts, "port", json_integer(port));
    (void)json_object_set_new(facts, "answers",
                              json_boolean(source->reaches(source->user, host, port, REACH_MS)));
    return facts;
}
