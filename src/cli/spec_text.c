#include "cli/spec_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/pages.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "config/doubt.h"
#include "core/format.h"

#define WAIT_MS 3000

struct hf_spec *hf_spec_of_cluster(void)
{
    struct hf_error error = {0};
    json_auto_t *request = json_pack("{s:s}", "verb", "export"), *reply = NULL;
    if (hf_control_stream(request, WAIT_MS, NULL, NULL, &reply, &error) != 0)
        return NULL;
    const char *text = hf_json_text(json_object_get(reply, "data"), "text");
    return hf_config_try_parse(text, strlen(text));
}

/* A forced quorum can leave fewer members than a new cluster may have. `apply` accepts a file that
 * describes this state, so the other commands do too. */
static bool parse_as_change(const char *text, size_t length, uint16_t format, struct hf_spec *spec)
{
    struct hf_config_errors errors;
    struct hf_spec *lenient = hf_config_try_parse(text, length);
    struct hf_spec *current = lenient ? hf_spec_of_cluster() : NULL;
    bool valid =
        current && hf_config_parse_for(format, "", text, length, current, spec, &errors) == 0;
    free(lenient);
    free(current);
    return valid;
}

void hf_spec_print_errors(const struct hf_config_errors *errors)
{
    for (unsigned e = 0; e < errors->count; e++)
        (void)fprintf(stderr, "%s\n", errors->items[e].text);
    if (errors->left_out)
        (void)fprintf(stderr, "additional errors not shown: %u\n", errors->left_out);
}

void hf_spec_print_doubts(const char *verb, const struct hf_spec *before, const char *text,
                          size_t length)
{
    struct hf_strbuf HF_STRBUF_CLEANUP warnings;
    hf_strbuf_init(&warnings);
    struct hf_spec *spec = hf_config_try_parse(text, length);
    if (spec)
        hf_config_doubts(verb, before, spec, &warnings);
    (void)fputs(warnings.data, stderr);
    free(spec);
}

static int parse(const char *verb, const char *file_name, const char *text, size_t length,
                 bool in_force, uint16_t format, const struct hf_spec *current,
                 struct hf_spec *spec, struct hf_config_errors *errors)
{
    int r = in_force ? hf_config_parse_in_force(file_name, text, length, spec, errors)
                     : hf_config_parse_for(format, file_name, text, length, current, spec, errors);
    if (r == 0 || (r > 0 && !current && parse_as_change(text, length, format, spec)))
        return HF_EXIT_OK;
    if (r < 0) {
        (void)fprintf(stderr, "holdfast %s: %s\n", verb, strerror(-r));
        return HF_EXIT_REFUSED;
    }
    hf_spec_print_errors(errors);
    return HF_EXIT_FILE;
}

static int spec_of(const char *verb, const char *file_name, const char *text, size_t length,
                   bool in_force, uint16_t format, const struct hf_spec *current,
                   struct hf_spec **ret)
{
    struct hf_spec *spec = hf_pages_calloc(sizeof(*spec));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    int code = HF_EXIT_REFUSED;
    if (spec && errors)
        code = parse(verb, file_name, text, length, in_force, format, current, spec, errors);
    else
        (void)fprintf(stderr, "holdfast %s: out of memory\n", verb);
    free(errors);
    if (code == HF_EXIT_OK)
        *ret = spec;
    else
        free(spec);
    return code;
}

int hf_spec_of_text(const char *verb, const char *file_name, const char *text, size_t length,
                    struct hf_spec **ret)
{
    return spec_of(verb, file_name, text, length, false, 0, NULL, ret);
}

int hf_spec_of_change(const char *verb, const char *file_name, const char *text, size_t length,
                      const struct hf_spec *current, struct hf_spec **ret)
{
    return spec_of(verb, file_name, text, length, false, HF_FORMAT_NEWEST, current, ret);
}

int hf_spec_as_it_is(const char *verb, const char *file_name, const char *text, size_t length,
                     struct hf_spec **ret)
{
    return spec_of(verb, file_name, text, length, true, 0, NULL, ret);
}

int hf_spec_in_force(const char *verb, const char *text, struct hf_spec **ret)
{
    return hf_spec_as_it_is(verb, HF_SPEC_IN_FORCE, text, strlen(text), ret);
}
