/* What drivers take to connect: the strings of base/engines.def, filled in. */
#include <string.h>

#include "base/ca.h"
#include "cli/endpoint/endpoint.h"

static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           strchr("-._", c);
}

/* RFC 3986: whatever is not unreserved. pgJDBC decodes as forms do, so a "+" is encoded as well. */
static void add_encoded(struct hf_strbuf *out, const char *text)
{
    for (; *text; text++) {
        if (is_plain(*text) || *text == '~')
            hf_strbuf_add_bytes(out, text, 1);
        else
            hf_strbuf_addf(out, "%%%02X", (unsigned)(unsigned char)*text);
    }
}

/* Between the two marks everything stands for itself, but the closing one, which is doubled. */
static void add_quoted(struct hf_strbuf *out, const char *text, const char marks[static 2])
{
    bool plain = true;
    for (const char *at = text; *at; at++)
        plain &= is_plain(*at);
    hf_strbuf_add_bytes(out, &marks[0], !plain);
    for (; *text; text++) {
        hf_strbuf_add_bytes(out, text, 1);
        hf_strbuf_add_bytes(out, text, *text == marks[1]);
    }
    hf_strbuf_add_bytes(out, &marks[1], !plain);
}

static void add_json(struct hf_strbuf *out, const char *text)
{
    hf_strbuf_add(out, "\"");
    for (; *text; text++) {
        if (*text == '"' || *text == '\\' || (unsigned char)*text < ' ')
            hf_strbuf_addf(out, "\\u%04x", (unsigned)*text);
        else
            hf_strbuf_add_bytes(out, text, 1);
    }
    hf_strbuf_add(out, "\"");
}

static bool has_several(const struct hf_endpoint *e)
{
    return (e->nodes & (e->nodes - 1)) != 0;
}

static void add_host(const struct hf_endpoint *e, const char *host, bool with_port,
                     struct hf_strbuf *out)
{
    if (with_port)
        hf_strbuf_addf(out, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, e->port);
    else
        hf_strbuf_add(out, host);
}

const char *hf_endpoint_ca(const struct hf_endpoint *e)
{
    const struct hf_tls_spec *tls = hf_spec_tls(e->spec, e->instance);
    if (tls->mode == HF_TLS_OFF)
        return NULL;
    /* A path that would need quoting is not printed. */
    bool plain = tls->ca[0];
    for (const char *at = tls->ca; *at; at++)
        plain &= is_plain(*at) || *at == '/';
    return plain && (tls->certificate[0] || !(e->source ? e->source : e->instance)->copies.site[0])
               ? tls->ca
               : HF_CA_FILE;
}

void hf_endpoint_hosts(const struct hf_endpoint *e, bool with_port, struct hf_strbuf *out)
{
    add_host(e, e->host, with_port, out);
    for (uint64_t left = e->nodes & (e->nodes - 1); left; left &= left - 1) {
        hf_strbuf_add(out, ",");
        add_host(e, e->spec->nodes[__builtin_ctzll(left)].public_address, with_port, out);
    }
}

static const char *database(const struct hf_endpoint *e)
{
    return e->database ? e->database->name : "";
}

/* The value for the letter after a %. */
static void add_value(const struct hf_endpoint *e, char letter, struct hf_strbuf *out)
{
    if (letter == 'a' || letter == 'h')
        hf_endpoint_hosts(e, letter == 'a', out);
    else if (letter == 'l')
        hf_endpoint_hosts(e, has_several(e), out);
    else if (letter == 'c')
        hf_strbuf_add(out, hf_endpoint_ca(e));
    else if (letter == 'p')
        hf_strbuf_addf(out, "%u", e->port);
    else if (letter == 'e')
        add_encoded(out, database(e));
    else if (letter == 'd')
        hf_strbuf_add(out, database(e));
    else if (letter == 'j')
        add_json(out, database(e));
    else if (letter == 'b')
        add_quoted(out, database(e), "{}");
    else if (letter == 'q')
        add_quoted(out, database(e), "\"\"");
}

/* Appends A or B of "{A|B}". Returns the position of the closing brace. */
static const char *add_choice(const struct hf_endpoint *e, const char *at, struct hf_strbuf *out)
{
    const char *chosen = (has_several(e) ? strchr(at, '|') : at) + 1;
    hf_strbuf_add_bytes(out, chosen, strcspn(chosen, "|}"));
    return strchr(at, '}');
}

static void fill_in(const struct hf_endpoint *e, const char *text, size_t length,
                    struct hf_strbuf *out)
{
    for (const char *at = text; at < text + length; at++) {
        if (*at == '[' && !e->database)
            at += strcspn(at, "]");
        else if (*at == '<' && e->source)
            at += strcspn(at, ">");
        else if (*at == '(' && !has_several(e))
            at += strcspn(at, ")");
        else if (*at == '%' && at[1] == '{')
            at = add_choice(e, at + 1, out);
        else if (*at == '%' && at[1])
            add_value(e, *++at, out);
        else if (!strchr("[]<>()", *at))
            hf_strbuf_add_bytes(out, at, 1);
    }
}

static const struct hf_engine_string *string_of(const struct hf_instance_spec *instance,
                                                enum hf_driver driver)
{
    const struct hf_engine *engine = hf_engine(instance->engine.type);
    const struct hf_engine_string *const strings[HF_DRIVERS] = {
        &engine->libpq,  &engine->jdbc,       &engine->odbc,
        &engine->dotnet, &engine->javascript, &engine->libmariadb};
    return strings[driver];
}

const char *hf_driver_word(enum hf_driver driver)
{
    static const char *const words[HF_DRIVERS] = {"libpq", "JDBC",    "ODBC",
                                                  ".NET",  "Node.js", "libmariadb"};
    return words[driver];
}

enum hf_driver hf_driver_first(const struct hf_instance_spec *instance)
{
    for (unsigned driver = 0; driver < HF_DRIVERS; driver++)
        if (string_of(instance, (enum hf_driver)driver)->text)
            return (enum hf_driver)driver;
    return HF_DRIVER_LIBPQ;
}

const char *hf_endpoint_string(const struct hf_endpoint *endpoint, enum hf_driver driver,
                               struct hf_strbuf *out)
{
    const struct hf_engine_string *string = string_of(endpoint->instance, driver);
    if (!endpoint->host[0])
        return "the instance has no network_name and no address for clients; set one in "
               "cluster.yaml";
    if (!string->text && !string->why)
        return "the client protocol is not known for this engine type";
    if (!string->text || (string->never && strpbrk(database(endpoint), string->never)))
        return string->why;
    if (has_several(endpoint) && !string->several)
        return "this driver accepts only one host; connect through a load balancer (holdfast "
               "databases --haproxy)";
    bool ipv6 = string->ipv6 && strchr(endpoint->host, ':');
    const char *text = ipv6 ? string->ipv6 : string->text;
    const char *tls = strstr(text, "%t"); /* with TLS, string->tls replaces the rest */
    fill_in(endpoint, text, tls ? (size_t)(tls - text) : strlen(text), out);
    if (tls && hf_endpoint_ca(endpoint))
        fill_in(endpoint, string->tls, strlen(string->tls), out);
    else if (tls)
        hf_strbuf_add(out, tls + strlen("%t"));
    return NULL;
}
