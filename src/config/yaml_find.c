#include "config/yaml.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

const struct hf_yaml *hf_yaml_get(const struct hf_yaml *map, const char *key)
{
    if (!map || map->type != HF_YAML_MAP)
        return NULL;
    for (const struct hf_yaml *child = map->first; child; child = child->next)
        if (strcmp(child->key->text, key) == 0 ||
            (child->synonym && strcmp(child->synonym, key) == 0))
            return child;
    return NULL;
}

const struct hf_yaml *hf_yaml_at(const struct hf_yaml *map, const char *path)
{
    char parts[HF_PATH_MAX];
    (void)snprintf(parts, sizeof(parts), "%s", path);
    for (char *rest = parts; rest;)
        map = hf_yaml_get(map, strsep(&rest, "."));
    return map;
}

const struct hf_yaml *hf_yaml_nth(const struct hf_yaml *list, unsigned index)
{
    if (!list || list->type != HF_YAML_LIST)
        return index == 0 ? list : NULL;
    const struct hf_yaml *child = list->first;
    while (child && index-- > 0)
        child = child->next;
    return child;
}

const struct hf_yaml *hf_yaml_item(const struct hf_yaml *list, const char *text)
{
    if (!list || list->type != HF_YAML_LIST)
        return list && strcasecmp(list->text, text) == 0 ? list : NULL;
    for (const struct hf_yaml *child = list->first; child; child = child->next)
        if (strcasecmp(child->text, text) == 0)
            return child;
    return NULL;
}

bool hf_yaml_is_null(const struct hf_yaml *yaml)
{
    if (yaml->type != HF_YAML_SCALAR || !yaml->plain)
        return false;
    return !yaml->text[0] || strcmp(yaml->text, "~") == 0 || strcmp(yaml->text, "null") == 0 ||
           strcmp(yaml->text, "Null") == 0 || strcmp(yaml->text, "NULL") == 0;
}
