#include "web/openapi.h"

#include <stdio.h>

#include "web/operations.h"

static json_t *schema_of(const struct hf_control_field_row *field)
{
    switch (field->value) {
    case HF_VALUE_FLAG:
        return json_pack("{s:s}", "type", "boolean");
    case HF_VALUE_NUMBER:
        return json_pack("{s:s, s:i, s:I}", "type", "integer", "minimum", 1, "maximum",
                         (json_int_t)field->max);
    case HF_VALUE_NAMES:
        return json_pack("{s:s, s:{s:s}}", "type", "array", "items", "type", "string");
    case HF_VALUE_TEXT:
        break;
    }
    return json_pack("{s:s}", "type", "string");
}

static json_t *parameters(const struct hf_web_operation *operation)
{
    json_t *list = json_array();
    for (unsigned f = 0; f < operation->count; f++) {
        const struct hf_control_field_row *field = operation->fields[f];
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:b, s:b, s:o}", "name", field->word, "in", "query",
                            "description", field->text, "required", f < operation->required,
                            "explode", 0, "schema", schema_of(field)));
    }
    return list;
}

static json_t *body(const struct hf_web_operation *operation)
{
    json_t *properties = json_object(), *required = operation->required ? json_array() : NULL;
    for (unsigned f = 0; f < operation->count; f++) {
        json_t *schema = schema_of(operation->fields[f]);
        (void)json_object_set_new(schema, "description", json_string(operation->fields[f]->text));
        (void)json_object_set_new(properties, operation->fields[f]->word, schema);
        if (f < operation->required)
            (void)json_array_append_new(required, json_string(operation->fields[f]->word));
    }
    return json_pack("{s:b, s:{s:{s:{s:s, s:b, s:o, s:o*}}}}", "required", operation->required > 0,
                     "content", "application/json", "schema", "type", "object",
                     "additionalProperties", 0, "properties", properties, "required", required);
}

static json_t *response(const char *text, const char *type, json_t *schema)
{
    return json_pack("{s:s, s:{s:{s:o}}}", "description", text, "content", type, "schema", schema);
}

static json_t *named(const char *kind, const char *name)
{
    return json_pack("{s:o}", "$ref", json_sprintf("#/components/%s/%s", kind, name));
}

/* Takes over good. */
static json_t *describe(const char *id, const char *text, enum hf_user_role role, json_t *good)
{
    return json_pack("{s:s, s:s, s:o, s:o*, s:{s:o, s:o, s:o}}", "operationId", id, "summary", text,
                     "description",
                     role ? json_sprintf("Requires the role %s.", hf_role_word(role))
                          : json_string("Requires no authentication."),
                     "security", role ? NULL : json_array(), "responses", "200", good, "4XX",
                     named("responses", "refused"), "5XX", named("responses", "refused"));
}

static json_t *path_of(const struct hf_web_operation *operation)
{
    char id[80];
    const char *good = operation->streams ? "followed" : "done";
    json_t *post =
        describe(operation->word, operation->text, operation->role, named("responses", good));
    (void)json_object_set_new(post, "requestBody", body(operation));
    if (!operation->reads)
        return json_pack("{s:o}", "post", post);
    (void)snprintf(id, sizeof(id), "get-%s", operation->word);
    json_t *get = describe(id, operation->text, operation->role, named("responses", good));
    (void)json_object_set_new(get, "parameters", parameters(operation));
    return json_pack("{s:o, s:o}", "get", get, "post", post);
}

static json_t *paths(void)
{
    struct hf_web_operation operation;
    char path[80];
    json_t *events =
        response("Each `data:` line contains one control protocol event as a JSON object",
                 HF_WEB_EVENT_STREAM, json_pack("{s:s}", "type", "string"));
    json_t *all = json_pack(
        "{s:{s:o}, s:{s:o}}", "/events", "get",
        describe("events", hf_control_verbs[HF_CONTROL_SUBSCRIBE].text, HF_ROLE_VIEW, events),
        "/peers", "get",
        describe("peers", "List the URLs of all nodes", HF_ROLE_VIEW, named("responses", "done")));
    for (unsigned at = 0; hf_web_operation_next(&at, &operation);) {
        (void)snprintf(path, sizeof(path), "/%s", operation.word);
        (void)json_object_set_new(all, path, path_of(&operation));
    }
    return all;
}

static json_t *followed(json_t *done)
{
    return json_pack("{s:s, s:{s:{s:O}, s:{s:{s:s}}}}", "description",
                     "`data` is the result (see docs/reference/control-protocol.md). With `follow` "
                     "and `Accept: text/event-stream`, each change of the operation is a `data:` "
                     "line with the event `operation`, and the last `data:` line is the result",
                     "content", "application/json", "schema", done, HF_WEB_EVENT_STREAM, "schema",
                     "type", "string");
}

static json_t *responses(void)
{
    json_t *done =
        json_pack("{s:s, s:[s, s], s:{s:{s:s}, s:{s:s}, s:{s:s, s:{s:s}}}}", "type", "object",
                  "required", "ok", "data", "properties", "ok", "type", "boolean", "data", "type",
                  "object", "events", "type", "array", "items", "type", "object");
    json_t *error =
        json_pack("{s:s, s:[s, s], s:{s:{s:s}, s:{s:s}, s:{s:s, s:b}}}", "type", "object",
                  "required", "code", "text", "properties", "code", "type", "string", "text",
                  "type", "string", "hint", "type", "string", "nullable", 1);
    json_t *refused =
        json_pack("{s:s, s:[s, s], s:{s:{s:s}, s:o}}", "type", "object", "required", "ok", "error",
                  "properties", "ok", "type", "boolean", "error", error);
    return json_pack("{s:o, s:o, s:o}", "followed", followed(done), "done",
                     response("`data` is the result (see docs/reference/control-protocol.md); "
                              "`events` lists any progress events",
                              "application/json", done),
                     "refused",
                     response("400 invalid request, 401 not authenticated, 403 role or origin not "
                              "allowed, 404 not found, 409 refused by the cluster, 429 too many "
                              "failed logins, 503 unavailable, 504 timed out",
                              "application/json", refused));
}

json_t *hf_web_openapi(void)
{
    return json_pack(
        "{s:s, s:{s:s, s:s, s:s}, s:[{s:s}], s:[{s:[]}], s:o, s:{s:o, s:{s:{s:s, s:s, s:s}}}}",
        "openapi", "3.0.3", "info", "title", "Holdfast", "version", HF_VERSION, "description",
        "Any node accepts requests for the whole cluster.", "servers", "url", "/api/v1", "security",
        "session", "paths", paths(), "components", "responses", responses(), "securitySchemes",
        "session", "type", "http", "scheme", "bearer", "description",
        "An API token from `holdfast web token`.");
}
