#include "web/metrics_text.h"

#include <stdarg.h>
#include <stdio.h>

void hf_metrics_family(struct hf_metrics *m, const char *name, const char *help)
{
    (void)snprintf(m->family, sizeof(m->family), "holdfast_%s", name);
    m->help = help;
}

static void add_head(struct hf_metrics *m)
{
    bool counts = strcmp(strrchr(m->family, '_'), "_total") == 0;
    hf_strbuf_addf(m->out, "# HELP %s %s\n# TYPE %s %s\n", m->family, m->help, m->family,
                   counts ? "counter" : "gauge");
    m->help = NULL;
}

static void add_label(struct hf_strbuf *out, bool first, const char *name, const char *value)
{
    hf_strbuf_add(out, first ? "{" : ",");
    hf_strbuf_add(out, name);
    hf_strbuf_add(out, "=\"");
    while (*value) {
        size_t plain = strcspn(value, "\\\"\n");
        hf_strbuf_add_bytes(out, value, plain);
        value += plain;
        if (*value)
            hf_strbuf_addf(out, "\\%c", *value == '\n' ? 'n' : *value);
        value += *value != '\0';
    }
    hf_strbuf_add(out, "\"");
}

static void put(struct hf_metrics *m, double value, va_list labels)
{
    unsigned count = 0;
    if (m->help)
        add_head(m);
    hf_strbuf_add(m->out, m->family);
    if (m->cluster)
        add_label(m->out, count++ == 0, "cluster", m->cluster);
    for (const char *name; (name = va_arg(labels, const char *)) != NULL;)
        add_label(m->out, count++ == 0, name, va_arg(labels, const char *));
    hf_strbuf_addf(m->out, "%s %.15g\n", count ? "}" : "", value);
}

void hf_metrics_put(struct hf_metrics *m, double value, ...)
{
    va_list labels;
    va_start(labels, value);
    put(m, value, labels);
    va_end(labels);
}

void hf_metrics_known(struct hf_metrics *m, const json_t *value, double per, ...)
{
    va_list labels;
    if (!json_is_number(value) && !json_is_boolean(value))
        return;
    va_start(labels, per);
    put(m, json_is_true(value) ? 1 : json_number_value(value) / per, labels);
    va_end(labels);
}
