/* `alerts:`: its keys, the kinds of their values, and what of them is secret. No error quotes the
 * address of a webhook or its header. */
#include "config/alerts.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/secret.h"
#include "config/check.h"
#include "config/kind.h"
#include "config/text.h"

#define ALERTS(field) HF_FIELD(hf_cluster_spec, alerts.field)

const char *const hf_alert_formats[] = {"holdfast",  "slack",        "teams", "discord",
                                        "pagerduty", "alertmanager", NULL};

const struct hf_key hf_alerts_keys[] = {
    {.name = "webhook",
     .kind = HF_KIND_URL,
     ALERTS(webhook),
     .unset = "none",
     .example = "https://alerts.example.org/v2/enqueue",
     .doc = "URL that receives each alert as JSON in a POST request"},
    {.name = "format",
     .kind = HF_KIND_CHOICE,
     ALERTS(format),
     .choices = hf_alert_formats,
     .example = "pagerduty",
     .doc = "JSON format of webhook requests"},
    {.name = "routing_key",
     .kind = HF_KIND_API_KEY,
     ALERTS(routing_key),
     .unset = "none",
     .example = "0123456789abcdef0123456789abcdef",
     .doc = "integration key for the format `pagerduty`"},
    {.name = "header",
     .kind = HF_KIND_HEADER,
     ALERTS(header),
     .unset = "none",
     .example = "\"Authorization: Bearer TOKEN\"",
     .doc = "HTTP header added to webhook requests, for example for authorization"},
    {.name = "ca_file",
     .kind = HF_KIND_PATH,
     ALERTS(ca_file),
     .unset = "system CA store",
     .example = "/etc/holdfast/ca.pem",
     .doc = "CA certificate file used to verify the webhook server"},
    {.name = "mail",
     .kind = HF_KIND_MAIL,
     ALERTS(mail),
     .max = 8,
     .unset = "none",
     .example = "[dba@example.org]",
     .doc = "recipients of alert mail, which is sent with sendmail"},
    {.name = "from",
     .kind = HF_KIND_MAIL,
     ALERTS(from),
     .max = 1,
     .unset = "set by sendmail",
     .example = "holdfast@example.org",
     .doc = "sender address of alert mail"},
    {.name = "command",
     .kind = HF_KIND_PATH,
     ALERTS(command),
     .unset = "none",
     .example = "/usr/local/sbin/page-dba",
     .doc = "program to run for each alert, with the alert as JSON on standard input"},
    {.name = "user",
     .kind = HF_KIND_WORD,
     ALERTS(user),
     .unset = "nobody",
     .example = "nobody",
     .doc = "system user that runs sendmail and alerts.command"},
    {0},
};

/* ---- Addresses of the web ---- */

/* Bytes of "http://" or "https://" at its beginning; 0 = neither. */
static size_t scheme_of(const char *url)
{
    return strncasecmp(url, "http://", 7) == 0 ? 7 : strncasecmp(url, "https://", 8) == 0 ? 8 : 0;
}

/* Host and port, without who logs in. */
static const char *host_of(const char *url, size_t *ret_length)
{
    const char *host = url + scheme_of(url);
    size_t length = strcspn(host, "/?#");
    const char *at = memrchr(host, '@', length);
    *ret_length = at ? length - (size_t)(at + 1 - host) : length;
    return at ? at + 1 : host;
}

/* A password with a slash in it looks like a port, and would be shown as one. */
static bool is_host_and_port(const char *host, size_t length)
{
    const char *end = host + length, *at = host;
    bool six = *at == '[';
    for (at += six; at < end && (hf_text_alnum(*at) || strchr(six ? ":.%" : "._-", *at));)
        at++;
    if (at == host + six || (six && (at == end || *at++ != ']')))
        return false;
    if (at == end)
        return true;
    unsigned port = 0;
    if (*at++ != ':')
        return false;
    while (at < end && *at >= '0' && *at <= '9' && port <= 65535)
        port = port * 10 + (unsigned)(*at++ - '0');
    return at == end && port >= 1 && port <= 65535;
}

static bool is_url(const char *text)
{
    size_t length;
    const char *host = host_of(text, &length);
    for (const char *c = text; *c; c++)
        if ((unsigned char)*c <= ' ' || (unsigned char)*c > '~')
            return false;
    return scheme_of(text) && is_host_and_port(host, length);
}

static void read_url(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                     void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    if (text && !is_url(text))
        hf_fault(r, yaml,
                 "%s is not a valid URL.\n"
                 "  Use http://HOST/PATH or https://HOST:PORT/PATH. Percent-encode spaces (%%20) "
                 "and non-ASCII characters.",
                 r->path);
    else if (text)
        (void)hf_kind_copy(r, yaml, text, hf_kind_field(key, entity), key->size);
}

static bool is_header(const char *text)
{
    const char *c = text;
    while (hf_text_alnum(*c) || *c == '-' || *c == '_')
        c++;
    return c > text && *c == ':' && c[1 + strspn(c + 1, " ")] != '\0';
}

static void read_header(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    if (yaml->type != HF_YAML_SCALAR || !is_header(yaml->text))
        hf_fault(r, yaml,
                 "%s is not a valid HTTP header.\n"
                 "  Put the name and value in quotes, such as \"Authorization: Bearer TOKEN\".",
                 r->path);
    else
        (void)hf_kind_copy(r, yaml, yaml->text, hf_kind_field(key, entity), key->size);
}

static void read_api_key(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                         void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    if (text && strlen(text) != key->size - 1 && strcmp(text, HF_SECRET_HIDDEN) != 0)
        hf_fault(r, yaml,
                 "%s must have 32 characters.\n"
                 "  Use the integration key of an Events API v2 integration, not a REST API key.",
                 r->path);
    else if (text)
        (void)hf_kind_copy(r, yaml, text, hf_kind_field(key, entity), key->size);
}

/* ---- Addresses of mail ---- */

/* A mailbox, here or elsewhere: nothing that sendmail could take for an option, a file or a pipe.
 */
static bool is_mailbox(const char *text, size_t length)
{
    const char *at = memchr(text, '@', length);
    for (size_t k = 0; k < length; k++)
        if (!hf_text_alnum(text[k]) && !strchr("._+-='", text[k]) && text + k != at)
            return false;
    return length > 0 && (hf_text_alnum(text[0]) || text[0] == '_') && text[length - 1] != '@';
}

/* Those of one value, between which commas may stand. Returns how many; 0 after an error. */
static unsigned add_mailboxes(struct hf_reader *r, const struct hf_yaml *yaml,
                              struct hf_strbuf *all)
{
    const char *text = hf_read_scalar(r, yaml);
    unsigned count = 0;
    for (const char *one = text; one && (*one || !count); one += strspn(one, ", "), count++) {
        size_t length = strcspn(one, ", ");
        if (!is_mailbox(one, length)) {
            hf_fault(r, yaml,
                     "%s \"%.100s\" is not a valid email address.\n"
                     "  Use an address such as dba@example.org, without a display name.",
                     r->path, text);
            return 0;
        }
        hf_strbuf_addf(all, "%s%.*s", all->length ? ", " : "", (int)length, one);
        one += length;
    }
    return count;
}

static void read_mail(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                      void *entity)
{
    struct hf_strbuf HF_STRBUF_CLEANUP all;
    struct hf_yaml_one one;
    unsigned count = 0;
    hf_strbuf_init(&all);
    const struct hf_yaml *list = hf_read_list(r, yaml, key->max, &one);
    for (const struct hf_yaml *item = list ? list->first : NULL; item; item = item->next)
        count += add_mailboxes(r, item, &all);
    r->failed |= !hf_strbuf_ok(&all);
    if (count > key->max)
        hf_fault(r, yaml,
                 "%s has %u addresses.\n"
                 "  The maximum is %d.",
                 r->path, count, (int)key->max);
    else
        (void)hf_kind_copy(r, yaml, all.data, hf_kind_field(key, entity), key->size);
}

const struct hf_kind_row hf_kind_alerts[] = {
    {HF_KIND_URL, read_url, hf_format_text, "URL"},
    {HF_KIND_HEADER, read_header, hf_format_text, "Name: value"},
    {HF_KIND_API_KEY, read_api_key, hf_format_text, "32 characters"},
    {HF_KIND_MAIL, read_mail, hf_format_text, "email address"},
    {0},
};

/* ---- Between the keys ---- */

static void check_is_for(struct hf_reader *r, const struct hf_yaml *alerts, const char *key,
                         const char *way, const char *other)
{
    const struct hf_yaml *at = hf_yaml_get(alerts, key);
    if (at && !hf_yaml_get(alerts, way) && !(other && hf_yaml_get(alerts, other)))
        hf_fault(r, at,
                 "alerts.%s requires alerts.%s%s%s.\n"
                 "  Add the required key, or remove this one.",
                 key, way, other ? " or alerts." : "", other ? other : "");
}

void hf_check_alerts(struct hf_reader *r)
{
    const struct hf_yaml *alerts = hf_yaml_get(r->root, "alerts");
    const struct hf_alerts_spec *spec = &r->spec->cluster.alerts;
    hf_reader_enter(r, "", "");
    check_is_for(r, alerts, "header", "webhook", NULL);
    check_is_for(r, alerts, "ca_file", "webhook", NULL);
    check_is_for(r, alerts, "from", "mail", NULL);
    check_is_for(r, alerts, "user", "mail", "command");
    if (spec->format != HF_ALERT_HOLDFAST)
        check_is_for(r, alerts, "format", "webhook", NULL);
    if (spec->format == HF_ALERT_PAGERDUTY)
        check_is_for(r, alerts, "format", "routing_key", NULL);
    else if (spec->routing_key[0])
        hf_fault(r, hf_check_at(alerts, "routing_key"),
                 "alerts.routing_key applies only to PagerDuty.\n"
                 "  Set alerts.format to pagerduty, or remove routing_key.");
    if (spec->ca_file[0] && strncasecmp(spec->webhook, "http://", 7) == 0)
        hf_fault(r, hf_check_at(alerts, "ca_file"),
                 "alerts.ca_file applies only to an HTTPS webhook.\n"
                 "  Use an https:// URL, or remove ca_file.");
}

/* ---- Secrets ---- */

/* Many services know who sends by the path alone: only the host is no secret. */
static bool hide_url(char *url, size_t size)
{
    char shown[sizeof(((struct hf_alerts_spec *)0)->webhook)];
    size_t length, scheme = scheme_of(url);
    const char *host = host_of(url, &length);
    if (host == url + scheme && (!host[length] || strcmp(host + length, "/") == 0))
        return false;
    (void)snprintf(shown, sizeof(shown), "%.*s%.*s/" HF_SECRET_HIDDEN, (int)scheme, url,
                   (int)(length < 300 ? length : 300), host);
    memset(url, 0, size);
    (void)snprintf(url, size, "%s", shown);
    return true;
}

bool hf_config_hide_alerts(struct hf_alerts_spec *alerts)
{
    bool any = hide_url(alerts->webhook, sizeof(alerts->webhook));
    size_t name = strcspn(alerts->header, ":");
    if (alerts->routing_key[0]) {
        (void)strncpy(alerts->routing_key, HF_SECRET_HIDDEN, sizeof(alerts->routing_key));
        any = true;
    }
    if (!alerts->header[0])
        return any;
    name = name < HF_NAME_MAX ? name : HF_NAME_MAX;
    memset(alerts->header + name, 0, sizeof(alerts->header) - name);
    (void)snprintf(alerts->header + name, sizeof(alerts->header) - name, ": " HF_SECRET_HIDDEN);
    return true;
}
