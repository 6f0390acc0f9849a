/*
 * metadata.c - the time that an agent's metadata advises for an action, and its parameters.
 *
 * Happy path: <action name="start" timeout="240s" /> -> 240,000. Any text gives an answer, 0 when
 * it advises no time. A time without a unit is in seconds.
 */
#include <stdlib.h>
#include <string.h>

#include "driver/engines/ocf/agent.h"
#include "driver/xml.h"

#define LONGEST_MS (24u * 60u * 60u * 1000u)

static uint32_t parse_time(const char *text)
{
    char *unit;
    double number = strtod(text, &unit);
    unit += strspn(unit, " ");
    if (strncmp(unit, "ms", 2) == 0)
        number /= 1000;
    else if (unit[0] == 'm')
        number *= 60;
    else if (unit[0] == 'h')
        number *= 3600;
    else if (unit[0] == 'd')
        number *= 86400;
    if (!(number > 0))
        return 0;
    return number * 1000 > LONGEST_MS ? LONGEST_MS : (uint32_t)(number * 1000);
}

uint32_t hf_ocf_metadata_timeout_ms(const char *metadata, const char *action, unsigned depth)
{
    json_auto_t *elements = hf_xml_elements(metadata);
    const json_t *actions = json_object_get(elements, "action");
    uint32_t longest_ms = 0;
    for (size_t i = 0; i < json_array_size(actions); i++) {
        const json_t *one = json_array_get(actions, i);
        if (!hf_json_is(one, "name", action) ||
            strtoul(hf_json_text(one, "depth"), NULL, 10) > depth)
            continue;
        uint32_t ms = parse_time(hf_json_text(one, "timeout"));
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
    return longest_ms;
}

/* ---- Parameters ---- */

static size_t key_length(const char *line)
{
    return strcspn(line, " \t=\n");
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + strspn(line, " \t\n");
}

static bool is_named(const char *name, const char *line)
{
    return key_length(line) == strlen(name) && strncmp(line, name, strlen(name)) == 0;
}

bool hf_ocf_parse_level(const char *text, unsigned *ret)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 3 || digits != strcspn(text, "\n"))
        return false;
    *ret = (unsigned)strtoul(text, NULL, 10);
    return true;
}

/* Whether the line is that of the check level, which any agent may be given. */
static bool judge_level(const char *line, struct hf_strbuf *out)
{
    unsigned number;
    if (!is_named(HF_OCF_CHECK_LEVEL, line))
        return false;
    line += key_length(line);
    if (!hf_ocf_parse_level(line + strspn(line, " \t="), &number))
        hf_strbuf_add(out, HF_OCF_CHECK_LEVEL " must be a number: 0, 10 or 20\n");
    return true;
}

void hf_ocf_metadata_settings(const char *metadata, const char *settings, struct hf_strbuf *out)
{
    json_auto_t *elements = hf_xml_elements(metadata);
    const json_t *parameters = json_object_get(elements, "parameter");
    settings += strspn(settings, " \t\n");
    bool listed = elements && strstr(metadata, "</parameters>"); /* the list is not truncated */
    for (const char *line = settings; *line; line = next_line(line)) {
        bool known = judge_level(line, out) || !listed ||
                     strncmp(line, "trace_", 6) == 0; /* of the library that agents share */
        for (size_t i = 0; !known && i < json_array_size(parameters); i++)
            known = is_named(hf_json_text(json_array_get(parameters, i), "name"), line);
        if (!known)
            hf_strbuf_addf(out, "%.*s is not a parameter of the resource agent\n",
                           (int)key_length(line), line);
    }
    for (size_t i = 0; listed && i < json_array_size(parameters); i++) {
        const json_t *one = json_array_get(parameters, i);
        const char *name = hf_json_text(one, "name"), *line = settings;
        bool has_default = hf_json_text(json_object_get(one, "content"), "default")[0];
        while (*line && !is_named(name, line))
            line = next_line(line);
        if (name[0] && hf_json_is(one, "required", "1") && !has_default && !*line)
            hf_strbuf_addf(out, "the resource agent requires the parameter %s\n", name);
    }
}
