/*
 * Agents print interpreter warnings before their metadata and leave < and & unescaped in
 * descriptions. The XML parser of libxml2 loses elements after such errors even in recovery mode,
 * so this file uses its HTML parser, which also never reads a DTD or an external entity.
 *
 * The library is loaded for each call. Linking it would add libxml2 and ICU to the locked memory
 * of holdfastd.
 */
#include "driver/xml.h"

#include <dlfcn.h>

#include <libxml/HTMLparser.h>

#define LIBRARY (LIBXML_VERSION >= 21400 ? "libxml2.so.16" : "libxml2.so.2")
#define OPTIONS (HTML_PARSE_NONET | HTML_PARSE_NOERROR | HTML_PARSE_NOWARNING)
#define ENCODING "ISO-8859-1" /* accepts every byte; the names that callers need are ASCII */

/* libxml2 limits the depth of the tree. */
static void collect(const xmlNode *node, json_t *parent, json_t *elements)
{
    for (; node; node = node->next) {
        if (node->type != XML_ELEMENT_NODE)
            continue;
        const char *tag = (const char *)node->name;
        json_auto_t *element = json_object();
        for (const xmlAttr *attribute = node->properties; attribute; attribute = attribute->next)
            if (attribute->children)
                (void)json_object_set_new(element, (const char *)attribute->name,
                                          json_string((const char *)attribute->children->content));
        if (!json_object_get(elements, tag))
            (void)json_object_set_new(elements, tag, json_array());
        (void)json_array_append(json_object_get(elements, tag), element);
        if (parent && !json_object_get(parent, tag))
            (void)json_object_set(parent, tag, element);
        collect(node->children, element, elements);
    }
}

json_t *hf_xml_elements(const char *text)
{
    const char *last = strrchr(text, '>'); /* a truncated tag after it must not count */
    if (!last)
        return json_object();
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (!library)
        return NULL;
    __typeof__(htmlReadMemory) *parse = dlsym(library, "htmlReadMemory");
    __typeof__(xmlFreeDoc) *release = dlsym(library, "xmlFreeDoc");
    xmlDoc *document =
        parse && release ? parse(text, (int)(last + 1 - text), NULL, ENCODING, OPTIONS) : NULL;
    json_t *elements = document ? json_object() : NULL;
    if (document) {
        collect(document->children, NULL, elements);
        release(document);
    }
    (void)dlclose(library);
    return elements;
}
