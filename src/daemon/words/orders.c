#include "daemon/words/orders.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/cut.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/strbuf.h"
#include "core/format.h"

#define DAY_MS UINT64_C(86400000)

bool hf_mark_name_is(const char *text)
{
    size_t n = 0;
    while (isalnum((unsigned char)text[n]) || (n > 0 && text[n] && strchr("_.-", text[n])))
        n++;
    return n > 0 && n < HF_NAME_MAX && !text[n];
}

/* Every form of a time has a colon, a space or an @, which a name cannot have. */
bool hf_mark_name_is_reserved(const char *text)
{
    return strcasecmp(text, "latest") == 0;
}

uint16_t hf_order_serving(const struct hf_state *state, uint16_t instance)
{
    return hf_copy_meant(state, instance);
}

bool hf_order_follows(const struct hf_state *state, uint16_t instance)
{
    enum hf_copy_role role = hf_copy_acts_as(state, hf_order_serving(state, instance));
    return role != HF_COPY_NONE && role != HF_COPY_PRIMARY;
}

static json_t *shared(const struct hf_cluster_spec *cluster)
{
    const struct hf_shipping_spec *s = &cluster->shipping;
    json_t *order = json_pack("{s:s, s:o, s:s, s:s, s:s, s:I, s:I, s:I, s:s}", "folder", s->folder,
                              "home", json_sprintf("%s/%s", s->folder, cluster->name), "archive",
                              s->archive, "fetch", s->fetch, "unpack", s->unpack, "keep_ms",
                              (json_int_t)(s->keep_ms ? s->keep_ms : 7 * DAY_MS), "base_ms",
                              (json_int_t)(s->base_ms ? s->base_ms : DAY_MS), "drill_ms",
                              (json_int_t)s->drill_ms, "scratch", s->scratch);
    (void)json_object_update_new(order, json_pack("{s:s, s:s, s:s, s:I}", "endpoint", s->endpoint,
                                                  "credentials", s->credentials, "key", s->key,
                                                  "rate_mbit", (json_int_t)s->rate_mbit));
    return order;
}

/* engine.settings by instance, without secrets, for restore points that do not record settings. */
static json_t *settings_of(const struct hf_spec *spec)
{
    json_t *all = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0] || !one->engine.settings[0] || hf_spec_is_member(one))
            continue;
        char text[HF_SETTINGS_MAX], *rest = memcpy(text, one->engine.settings, sizeof(text));
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
            hf_strbuf_addf(&out, "%s\n", hf_secrets_in(line) ? "" : line);
        (void)json_object_set_new(all, one->name, json_string(out.data));
    }
    return all;
}

static json_t *bindirs_of(const struct hf_spec *spec)
{
    json_t *all = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (one->name[0] && one->engine.bindir[0])
            (void)json_object_set_new(all, one->name, json_string(one->engine.bindir));
    }
    return all;
}

/* The part of a cut that comes from the configuration, for each archived instance. */
static json_t *archived_of(const struct hf_spec *spec)
{
    json_t *all = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0] || one->ship == HF_SHIP_NO)
            continue;
        const struct hf_engine *engine = hf_engine(one->engine.type);
        (void)json_object_set_new(all, one->name,
                                  json_pack("{s:s, s:s, s:s}", "type", engine->word, "user",
                                            one->engine.user[0] ? one->engine.user : engine->user,
                                            "way",
                                            one->ship == HF_SHIP_COMMANDS ? "commands" : "folder"));
    }
    return all;
}

json_t *hf_order_cluster(const struct hf_spec *spec)
{
    json_t *order = shared(&spec->cluster), *mounts = json_array();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        for (unsigned d = 0; spec->instances[i].name[0] && d < spec->instances[i].disk_count; d++)
            if (spec->instances[i].disks[d].mount[0])
                (void)json_array_append_new(mounts, json_string(spec->instances[i].disks[d].mount));
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0] && hf_spec_is_group(&spec->instances[i]))
            (void)json_array_append_new(mounts, json_string(spec->instances[i].engine.data));
    (void)json_object_set_new(order, "mounts", mounts);
    (void)json_object_set_new(order, "settings", settings_of(spec));
    (void)json_object_set_new(order, "bindirs", bindirs_of(spec));
    (void)json_object_set_new(order, "archived", archived_of(spec));
    return order;
}

static json_t *with_name(const char *command, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    for (const char *c = command; *c; c += c[0] == '%' && c[1] ? 2 : 1)
        if (c[0] == '%' && c[1] == 'i')
            hf_strbuf_add(&out, name);
        else
            hf_strbuf_add_bytes(&out, c, c[0] == '%' && c[1] ? 2 : 1);
    return json_string(out.data);
}

/* No instance's name has a dot, so none meets the cluster's own files. */
json_t *hf_order_marked(const json_t *cluster, const char *name, const json_t *part)
{
    static const char *const commands[] = {"archive", "fetch", "unpack"};
    json_t *order = json_copy((json_t *)(uintptr_t)cluster);
    bool by_commands = hf_json_is(part, "way", "commands");
    for (size_t c = 0; c < sizeof(commands) / sizeof(commands[0]); c++)
        (void)json_object_set_new(
            order, commands[c],
            with_name(by_commands ? hf_json_text(cluster, commands[c]) : "", name));
    (void)json_object_update_new(
        order, json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "name", name, "type",
                         hf_json_text(part, "type"), "user", hf_json_text(part, "user"), "way",
                         hf_json_text(part, "way"), "cluster_home", hf_json_text(cluster, "home"),
                         "home", json_sprintf("%s/%s", hf_json_text(cluster, "home"), name)));
    (void)json_object_update_new(
        order, json_pack("{s:s, s:s}", "bindir", hf_json_text(part, "bindir"), "current_bindir",
                         hf_json_text(json_object_get(cluster, "bindirs"), name)));
    return order;
}

/* One word of the shell, in a command in which % has a meaning. */
static void add_word(const char *text, struct hf_strbuf *out)
{
    hf_strbuf_add(out, "'");
    for (; *text; text++)
        hf_strbuf_addf(out, "%s%c", *text == '\'' ? "'\\'" : *text == '%' ? "%" : "", *text);
    hf_strbuf_add(out, "' ");
}

/* What the other site's replicas.site can name. */
static json_t *addresses_of(const struct hf_state *state)
{
    json_t *all = json_array();
    for (uint8_t n = 0; n < state->node_end; n++)
        if (state->spec.nodes[n].name[0])
            (void)json_array_append_new(all, json_string(state->spec.nodes[n].public_address));
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *one = &state->spec.instances[i];
        for (unsigned k = 0; one->name[0] && one->copies.site[0] && hf_spec_address(one, k); k++)
            (void)json_array_append_new(all, json_string(hf_spec_address(one, k)));
    }
    return all;
}

void hf_order_add_writer(const struct hf_state *state, uint16_t instance, json_t *order)
{
    if (state->format < HF_FORMAT_FOURTH)
        return;
    (void)json_object_update_new(
        order, json_pack("{s:b, s:o, s:o}", "encoded",
                         state->spec.cluster.shipping.compression == HF_COMPRESSION_ZSTD,
                         "cluster_id", json_sprintf("%llu", (unsigned long long)state->identity),
                         "addresses", addresses_of(state)));
    if (instance == HF_INSTANCE_NONE)
        return;
    const struct hf_copies_spec *copies = &state->spec.instances[instance].copies;
    /* The other site may share the directory. It has an identity once it uses format 5. */
    uint64_t partner = state->instances[instance].copy.site_partner;
    if (state->format >= HF_FORMAT_FIFTH &&
        (!copies->site[0] || (partner && partner != HF_SITE_ANONYMOUS)))
        (void)json_object_set(order, "authenticated", json_true());
    (void)json_object_set_new(
        order, "site",
        json_sprintf("%s%s%s", copies->site, copies->site_more[0] ? "," : "", copies->site_more));
}

/* The replica that takes base backups. A synchronized one is not far behind. */
static json_t *backup_replica(const struct hf_state *state, uint16_t instance, uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint16_t best = HF_INSTANCE_NONE;
    for (unsigned n = hf_copy_members(state, instance, members); n-- > 0;) {
        const struct hf_instance_state *member = &state->instances[members[n]];
        if (members[n] != primary && member->phase == HF_ONLINE && member->copy.made &&
            !state->spec.instances[members[n]].copies.delay_ms &&
            !state->nodes[member->owner].drained &&
            (best == HF_INSTANCE_NONE || state->instances[best].copy.stand != HF_STAND_SAFE))
            best = members[n];
    }
    return best == HF_INSTANCE_NONE
               ? NULL
               : json_pack("{s:s, s:s}", "member", state->spec.instances[best].name, "node",
                           state->spec.nodes[state->instances[best].owner].name);
}

json_t *hf_order_instance(const struct hf_state *state, uint16_t instance, uint16_t member,
                          const char *program)
{
    const struct hf_instance_spec *spec = &state->spec.instances[instance];
    const struct hf_instance_spec *serving = &state->spec.instances[member];
    const struct hf_engine *engine = hf_engine(serving->engine.type);
    json_auto_t *cluster = shared(&state->spec.cluster);
    json_auto_t *part = json_pack("{s:s, s:s, s:s}", "type", engine->word, "user",
                                  serving->engine.user[0] ? serving->engine.user : engine->user,
                                  "way", spec->ship == HF_SHIP_COMMANDS ? "commands" : "folder");
    const char *bindir = serving->engine.bindir[0] ? serving->engine.bindir : spec->engine.bindir;
    (void)json_object_set_new(part, "bindir", json_string(bindir));
    (void)json_object_set_new(cluster, "bindirs", json_pack("{s:s}", spec->name, bindir));
    json_t *order = hf_order_marked(cluster, spec->name, part);
    struct hf_strbuf HF_STRBUF_CLEANUP put;
    hf_strbuf_init(&put);
    add_word(program, &put);
    hf_strbuf_add(&put, "put ");
    add_word(hf_json_text(order, "folder"), &put);
    add_word(hf_json_text(order, "home"), &put);
    hf_strbuf_add(&put, "%p");
    (void)json_object_update_new(
        order,
        json_pack("{s:s, s:s, s:i, s:s}", "serves", serving->name, "data", serving->engine.data,
                  "port", serving->engine.port ? serving->engine.port : engine->port, "command",
                  spec->ship == HF_SHIP_COMMANDS ? hf_json_text(order, "archive") : put.data));
    hf_order_add_writer(state, instance, order);
    uint8_t node = state->instances[member].owner;
    if (node != HF_NODE_NONE)
        (void)json_object_set_new(order, "address",
                                  json_string(state->spec.nodes[node].public_address));
    if (hf_json_bool(order, "encoded"))
        (void)json_object_set_new(order, "replica", backup_replica(state, instance, member));
    return order;
}

json_t *hf_order_member(const struct hf_state *state, uint16_t member, const char *program,
                        const char *node, json_t *request)
{
    const struct hf_instance_spec *spec = &state->spec.instances[member];
    json_t *order = hf_order_instance(state, hf_copy_root(state, member), member, program);
    json_t *own = json_is_object(request) ? json_copy(request) : json_object();
    json_t *mounts = json_array();
    for (unsigned d = 0; d < spec->disk_count; d++)
        (void)json_array_append_new(mounts, json_string(spec->disks[d].mount));
    (void)json_object_set_new(own, "mounts", mounts);
    (void)json_object_update_new(order, json_pack("{s:s, s:o, s:o}", "node", node, "cluster",
                                                  hf_order_cluster(&state->spec), "request", own));
    return order;
}

bool hf_order_set_version(struct hf_spec *spec, uint16_t root, const json_t *data)
{
    uint16_t version = (uint16_t)hf_json_int(data, "version");
    const char *bindir = hf_json_text(data, "bindir");
    bool moves =
        json_object_get(data, "bindir") && strcmp(spec->instances[root].engine.bindir, bindir) != 0;
    bool changed = false;
    for (unsigned i = 0; version && i < HF_INSTANCES_MAX; i++) {
        struct hf_engine_spec *engine = &spec->instances[i].engine;
        if (i != root &&
            (!spec->instances[i].name[0] || spec->instances[i].copies.follows != root + 1))
            continue;
        changed |= moves || (engine->version && engine->version != version);
        engine->version = engine->version ? version : 0;
        if (moves)
            hf_cut(engine->bindir, sizeof(engine->bindir), "%s", bindir);
    }
    return changed;
}
