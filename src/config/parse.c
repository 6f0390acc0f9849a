#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "config/alerts.h"
#include "config/check.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "config/hints.h"
#include "config/poolers.h"
#include "config/resolve.h"

static void read_and_check(struct hf_reader *r)
{
    hf_read_spec(r);
    hf_check_addresses(r);
    hf_check_disks(r);
    hf_check_owners(r);
    hf_check_names(r);
    hf_check_copies(r);
    hf_check_ports(r);
    hf_check_relations(r);
    hf_check_units(r);
    hf_check_shipping(r);
    hf_check_settings(r);
    hf_check_degraded(r);
    hf_check_witness(r);
    hf_check_timings(r);
    hf_check_alerts(r);
    hf_check_poolers(r);
    hf_check_tls(r);
    hf_expand_replicated(r);
}

static int parse(struct hf_reader *r, const char *text, size_t length, struct hf_spec *ret_spec)
{
    struct hf_yaml_document *document = NULL;
    struct hf_config_errors *errors = r->errors;
    errors->count = 0;
    errors->left_out = 0;
    int result = hf_read_load(r->file_name, text, length, errors, &document);
    if (result != 0)
        return result;
    struct hf_spec *spec = hf_pages_calloc(sizeof(*spec));
    r->spec = spec;
    r->root = hf_yaml_root(document);
    r->text = text;
    r->length = length;
    if (spec && !hf_refuse_patroni(r))
        read_and_check(r);
    if (!spec || r->failed)
        result = -ENOMEM;
    else if (errors->count > 0)
        result = HF_CONFIG_INVALID;
    else if (ret_spec)
        hf_spec_assign(ret_spec, spec);
    free(spec);
    hf_yaml_free(document);
    return result;
}

int hf_config_parse(const char *file_name, const char *text, size_t length,
                    const struct hf_spec *current, struct hf_spec *ret_spec,
                    struct hf_config_errors *errors)
{
    return hf_config_parse_for(0, file_name, text, length, current, ret_spec, errors);
}

int hf_config_parse_for(uint16_t format, const char *file_name, const char *text, size_t length,
                        const struct hf_spec *current, struct hf_spec *ret_spec,
                        struct hf_config_errors *errors)
{
    struct hf_reader reader = {
        .file_name = file_name, .errors = errors, .current = current, .format = format};
    return parse(&reader, text, length, ret_spec);
}

int hf_config_parse_in_force(const char *file_name, const char *text, size_t length,
                             struct hf_spec *ret_spec, struct hf_config_errors *errors)
{
    struct hf_reader reader = {.file_name = file_name, .errors = errors, .in_force = true};
    return parse(&reader, text, length, ret_spec);
}

int hf_config_resolve(const char *file_name, const char *text, size_t length,
                      const struct hf_resolver *resolver, struct hf_strbuf *comments,
                      struct hf_config_errors *errors)
{
    struct hf_reader reader = {.file_name = file_name,
                               .errors = errors,
                               .in_force = true,
                               .resolver = resolver,
                               .comments = comments};
    int result = parse(&reader, text, length, NULL);
    return result == HF_CONFIG_INVALID && !reader.unresolved ? 0 : result;
}

static void check_members(struct hf_reader *r, const struct hf_spec *members)
{
    const struct hf_yaml *nodes = hf_yaml_get(r->root, "nodes");
    for (const struct hf_yaml *node = nodes && nodes->type == HF_YAML_MAP ? nodes->first : NULL;
         node; node = node->next) {
        hf_reader_enter(r, "node", node->key->text);
        if (hf_spec_find_node(members, node->key->text) == HF_NODE_NONE)
            hf_fault(r, node->key,
                     "this node is not a member of the cluster.\n"
                     "  Run `holdfast join` on the node first, or remove it from the file.");
    }
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        const char *name = members->nodes[i].name;
        hf_reader_enter(r, "node", name);
        if (name[0] && !hf_yaml_get(nodes, name))
            hf_fault(r, nodes ? nodes : r->root,
                     "this node is a member of the cluster but is missing from the file.\n"
                     "  Add it to the file, or run `holdfast node remove %s` first.",
                     name);
    }
}

int hf_config_check_members(const char *file_name, const char *text, size_t length,
                            const struct hf_spec *members, struct hf_config_errors *errors)
{
    struct hf_yaml_document *document = NULL;
    errors->count = 0;
    errors->left_out = 0;
    int result = hf_yaml_load(file_name, text, length, errors, &document);
    if (result != 0)
        return result;
    struct hf_reader reader = {
        .file_name = file_name, .errors = errors, .root = hf_yaml_root(document)};
    check_members(&reader, members);
    hf_yaml_free(document);
    return errors->count > 0 ? HF_CONFIG_INVALID : 0;
}

struct hf_spec *hf_config_try_parse(const char *text, size_t length)
{
    struct hf_spec *spec = hf_pages_calloc(sizeof(*spec));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    if (!spec || !errors || hf_config_parse_in_force("", text, length, spec, errors) != 0) {
        free(spec);
        spec = NULL;
    }
    free(errors);
    return spec;
}
