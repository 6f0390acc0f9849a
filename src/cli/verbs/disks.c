/* holdfast disks: which disks the nodes share, and whose they are. Reads only. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/size.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/output/table.h"
#include "cli/setup/contents.h"
#include "cli/setup/disks.h"
#include "cli/verbs.h"

#define VERB "disks"

/* What is listed: disks that all of some nodes see, or that more than one does. */
struct wanted {
    uint64_t must_see; /* --instance: its possible owners; 0 = not asked for */
    uint16_t instance; /* its slot; HF_INSTANCE_NONE */
    bool all;          /* also what one node alone sees */
};

static bool is_listed(const struct wanted *wanted, const struct hf_found_disk *disk)
{
    bool used = disk->witness || disk->instance != HF_INSTANCE_NONE;
    if (wanted->must_see) {
        bool own = disk->instance == wanted->instance;
        return own || (!used && !hf_found_disk_layered(disk) && !(wanted->must_see & ~disk->seen));
    }
    return wanted->all || used || __builtin_popcountll(disk->seen) > 1;
}

static void add_names(const struct hf_spec *spec, uint64_t nodes, struct hf_strbuf *out)
{
    unsigned told = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (nodes >> n & 1)
            hf_strbuf_addf(out, "%s%s", told++ ? ", " : "", spec->nodes[n].name);
}

static void add_seen(const struct hf_validate_input *input, const struct hf_found_disk *disk,
                     struct hf_strbuf *out)
{
    uint64_t looked_at = hf_disks_looked_at(input);
    uint64_t blind = looked_at & ~disk->seen;
    int count = __builtin_popcountll(disk->seen);
    if (count == 0)
        hf_strbuf_add(out, "no node");
    else if (blind == 0 && count > 1)
        hf_strbuf_addf(out, "all %d", count);
    else if (__builtin_popcountll(blind) == 1 && count > 1) {
        hf_strbuf_add(out, "all but ");
        add_names(input->spec, blind, out);
    } else {
        add_names(input->spec, disk->seen, out);
    }
}

static uint64_t blind_owners(const struct hf_validate_input *input,
                             const struct hf_found_disk *disk)
{
    if (disk->instance == HF_INSTANCE_NONE)
        return 0;
    uint64_t possible = hf_spec_possible(input->spec, &input->spec->instances[disk->instance]);
    return possible & hf_disks_looked_at(input) & ~disk->seen;
}

static const char *content_of(const struct hf_found_disk *disk)
{
    const char *content = hf_found_disk_content(disk);
    return content ? content : "";
}

static bool is_free(const struct hf_found_disk *disk)
{
    const char *content = hf_found_disk_content(disk);
    return disk->instance == HF_INSTANCE_NONE && !disk->witness && content && !content[0] &&
           !hf_found_disk_layered(disk);
}

static const char *user_of(const struct hf_validate_input *input, const struct hf_found_disk *disk)
{
    if (disk->instance != HF_INSTANCE_NONE)
        return input->spec->instances[disk->instance].name;
    return disk->witness ? "(witness)" : "";
}

/* What speaks against the disk. */
static void add_note(const struct hf_validate_input *input, const struct hf_found_disk *disk,
                     struct hf_strbuf *out)
{
    uint64_t blind = blind_owners(input, disk);
    bool unassigned = disk->instance == HF_INSTANCE_NONE && !disk->witness;
    char text[HF_TABLE_CELL_MAX];
    (void)hf_contents_describe(disk->contents, text, sizeof(text));
    if (blind) {
        hf_strbuf_add(out, "not visible on ");
        add_names(input->spec, blind, out);
        hf_strbuf_add(out, " (possible owner)");
    } else if (disk->unlike) {
        hf_strbuf_add(out, "size differs between nodes");
    } else if (!disk->device) {
        hf_strbuf_add(out, "no persistent device name common to all nodes");
    } else if (disk->instance == HF_INSTANCE_NONE && hf_found_disk_partitioned(disk)) {
        hf_strbuf_add(out, "has partitions; may be in use");
    } else if (unassigned && content_of(disk)[0]) {
        hf_strbuf_addf(out, "contains %s; may hold data", text[0] ? text : content_of(disk));
    } else if (unassigned && !is_free(disk)) {
        hf_strbuf_add(out, disk->mapped ? "has active volumes; may be in use"
                                        : "contents not read; may hold data");
    } else if (hf_found_disk_layered(disk)) {
        hf_strbuf_add(out, text);
    }
}

static void add_volume_rows(const struct hf_found_disk *disk, struct hf_table *table)
{
    const json_t *volumes = json_object_get(disk->contents, "volumes");
    for (size_t v = 0; v < json_array_size(volumes); v++) {
        const json_t *volume = json_array_get(volumes, v);
        char text[HF_TABLE_CELL_MAX];
        (void)snprintf(text, sizeof(text), "  %s", hf_json_text(volume, "device"));
        hf_table_cell(table, HF_PLAIN, text);
        hf_table_cell(table, HF_PLAIN, " ");
        hf_table_cell(table, HF_PLAIN, hf_json_text(volume, "instance"));
        hf_table_cell(table, HF_PLAIN, " ");
        hf_table_cell(table, HF_PLAIN, hf_contents_describe(volume, text, sizeof(text)));
    }
}

static void size_text(const struct hf_found_disk *disk, char ret[32])
{
    const json_t *first = hf_found_disk_facts(disk);
    (void)snprintf(ret, 32, "%s", hf_size((double)hf_json_int(first, "bytes")).text);
}

static void add_row(const struct hf_validate_input *input, const struct hf_found_disk *disk,
                    struct hf_table *table)
{
    struct hf_strbuf HF_STRBUF_CLEANUP seen;
    struct hf_strbuf HF_STRBUF_CLEANUP note;
    char size[32];
    hf_strbuf_init(&seen);
    hf_strbuf_init(&note);
    add_seen(input, disk, &seen);
    add_note(input, disk, &note);
    size_text(disk, size);
    hf_table_cell(table, HF_PLAIN, disk->device ? disk->device : disk->identity);
    hf_table_cell(table, HF_PLAIN, size);
    hf_table_cell(table, HF_PLAIN, user_of(input, disk));
    hf_table_cell(table, HF_PLAIN, seen.data);
    hf_table_cell(table, HF_PLAIN, note.data);
    add_volume_rows(disk, table);
}

static int show(const struct hf_validate_input *input, const struct wanted *wanted,
                const struct hf_found_disk *list, size_t count)
{
    static const struct hf_table_column columns[] = {
        {"DEVICE", 0}, {"SIZE", 0}, {"INSTANCE", 0}, {"SEEN BY", 0}, {"NOTE", 0}};
    struct hf_terminal terminal = hf_terminal_get();
    struct hf_table *table = hf_table_new(columns, 5);
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (!table) {
        (void)fprintf(stderr, "holdfast " VERB ": out of memory\n");
        return HF_EXIT_REFUSED;
    }
    for (size_t k = 0; k < count; k++)
        if (is_listed(wanted, &list[k]))
            add_row(input, &list[k], table);
    hf_table_render(table, &terminal, &out);
    hf_table_free(table);
    if (out.length == 0)
        hf_strbuf_add(&out, wanted->must_see
                                ? "no free disk is visible on all possible owners of the instance\n"
                            : wanted->all ? "no disks found on any node\n"
                                          : "no shared disks found; use --all to include disks "
                                            "that are visible on only one node\n");
    return hf_answer_print(&out);
}

static json_t *names_json(const struct hf_spec *spec, uint64_t nodes)
{
    json_t *list = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (nodes >> n & 1)
            (void)json_array_append_new(list, json_string(spec->nodes[n].name));
    return list;
}

static json_t *disk_json(const struct hf_validate_input *input, const struct hf_found_disk *disk)
{
    const struct hf_spec *spec = input->spec;
    const json_t *first = hf_found_disk_facts(disk);
    json_t *kernel = json_object();
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (disk->on[n])
            (void)json_object_set(kernel, spec->nodes[n].name,
                                  json_object_get(disk->on[n], "name"));
    json_t *volumes = json_object_get(disk->contents, "volumes");
    bool owned = disk->instance != HF_INSTANCE_NONE;
    return json_pack(
        "{s:s?, s:s, s:I, s:s?, s:b, s:o, s:o, s:o, s:b, s:b, s:s, s:o, s:b, s:O?, s:o}", "device",
        disk->device, "identity", disk->identity, "bytes", (json_int_t)hf_json_int(first, "bytes"),
        "instance", owned ? spec->instances[disk->instance].name : NULL, "witness", disk->witness,
        "seen_by", names_json(spec, disk->seen), "not_seen_by",
        names_json(spec, hf_disks_looked_at(input) & ~disk->seen), "blind_owners",
        names_json(spec, blind_owners(input, disk)), "same_size", !disk->unlike, "partitions",
        hf_found_disk_partitioned(disk), "content", content_of(disk), "kernel_names", kernel,
        "free", is_free(disk), "volume_group", json_object_get(disk->contents, "volume_group"),
        "volumes", volumes ? json_incref(volumes) : json_array());
}

static json_t *nodes_json(const struct hf_validate_input *input)
{
    json_t *list = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!input->spec->nodes[n].name[0])
            continue;
        const char *why =
            input->missing[n] ? input->missing[n] : "no information was collected from this node";
        (void)json_array_append_new(
            list, json_pack("{s:s, s:b, s:s?}", "name", input->spec->nodes[n].name, "looked_at",
                            input->facts[n] != NULL, "why", input->facts[n] ? NULL : why));
    }
    return list;
}

static int print_json(const struct hf_validate_input *input, const struct wanted *wanted,
                      const struct hf_found_disk *list, size_t count)
{
    json_t *disks = json_array();
    for (size_t k = 0; k < count; k++)
        if (is_listed(wanted, &list[k]))
            (void)json_array_append_new(disks, disk_json(input, &list[k]));
    json_t *reply = json_pack("{s:{s:o, s:o}}", "data", "nodes", nodes_json(input), "disks", disks);
    int code = hf_answer_print_json(reply);
    json_decref(reply);
    return code;
}

/* A node that was not looked at may see any disk, or none. */
static void tell_missing(const struct hf_validate_input *input)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (input->spec->nodes[n].name[0] && !input->facts[n])
            (void)fprintf(stderr, "cannot list the disks of %s: %s\n", input->spec->nodes[n].name,
                          input->missing[n] ? input->missing[n]
                                            : "no --facts file was given for this node");
}

static int want(const struct hf_options *options, const struct hf_spec *spec, struct wanted *ret)
{
    *ret = (struct wanted){.instance = HF_INSTANCE_NONE, .all = options->all};
    if (!options->instance)
        return HF_EXIT_OK;
    ret->instance = hf_spec_find_instance(spec, options->instance);
    if (ret->instance == HF_INSTANCE_NONE) {
        (void)fprintf(stderr,
                      "holdfast " VERB
                      ": unknown instance '%s'; omit --instance to list all shared disks\n",
                      options->instance);
        return HF_EXIT_REFUSED;
    }
    ret->must_see = hf_spec_possible(spec, &spec->instances[ret->instance]);
    return HF_EXIT_OK;
}

/* The instance that names the volume, or else the one that owns its LUN. */
static json_t *volume_user(const struct hf_spec *spec, const struct hf_found_disk *disk,
                           const char *device)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        for (unsigned d = 0; spec->instances[i].name[0] && d < spec->instances[i].disk_count; d++)
            if (hf_disks_same_name(spec->instances[i].disks[d].device, device))
                return json_string(spec->instances[i].name);
    return disk->instance == HF_INSTANCE_NONE ? json_null()
                                              : json_string(spec->instances[disk->instance].name);
}

/* Reads only disks that work on this node, because a read could otherwise block. */
static void read_contents(const struct hf_validate_source *source, struct hf_found_disk *list,
                          size_t count)
{
    unsigned here = hf_validate_node_here(source);
    for (size_t k = 0; k < count && here < HF_NODES_MAX; k++)
        if (list[k].device && list[k].seen >> here & 1 && !list[k].witness &&
            !hf_content_is_mountable(content_of(&list[k])))
            list[k].contents = hf_contents_read(list[k].device);
    for (size_t k = 0; k < count; k++) {
        const json_t *volumes = json_object_get(list[k].contents, "volumes");
        for (size_t v = 0; v < json_array_size(volumes); v++) {
            json_t *volume = json_array_get(volumes, v);
            const char *device = hf_json_text(volume, "device");
            if (json_is_null(json_object_get(volume, "content")))
                (void)json_object_set(
                    volume, "content",
                    json_object_get(hf_disks_volume(list, count, device), "content"));
            (void)json_object_set_new(volume, "instance",
                                      volume_user(source->input.spec, &list[k], device));
        }
    }
}

static int answer(const struct hf_options *options, const struct hf_validate_source *source)
{
    const struct hf_validate_input *input = &source->input;
    struct wanted wanted;
    size_t count = 0;
    int code = want(options, input->spec, &wanted);
    if (code != HF_EXIT_OK)
        return code;
    struct hf_found_disk *list = hf_disks_find(input, &count);
    if (count > 0 && !list) {
        (void)fprintf(stderr, "holdfast " VERB ": out of memory\n");
        return HF_EXIT_REFUSED;
    }
    read_contents(source, list, count);
    tell_missing(input);
    code =
        options->json ? print_json(input, &wanted, list, count) : show(input, &wanted, list, count);
    hf_disks_free(list, count);
    return code;
}

int verb_disks(int argc, char **argv)
{
    struct hf_options options;
    int code = hf_options_parse(
        argc, argv, HF_OPTION_JSON | HF_OPTION_FACTS | HF_OPTION_ALL | HF_OPTION_INSTANCE, 0, 1, "",
        &options);
    if (code == HF_EXIT_OK && options.all && options.instance)
        code = hf_answer_usage(VERB, "--all and --instance cannot be used together");
    if (code != HF_EXIT_OK)
        return code;
    struct hf_progress progress = hf_progress_begin();
    struct hf_validate_source source;
    code = hf_validate_gather_storage(VERB, &options, &progress, &source);
    hf_progress_end(&progress);
    if (code == HF_EXIT_OK)
        code = answer(&options, &source);
    hf_validate_release(&source);
    return code;
}
