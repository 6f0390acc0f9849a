/* xml.h - read the XML metadata of resource agents and fence agents. */
#ifndef HF_DRIVER_XML_H
#define HF_DRIVER_XML_H

#include "base/json.h"

/*
 * Returns a new object that maps each tag to its elements in document order, or NULL if libxml2
 * cannot be loaded or memory runs out. An element holds its attributes and its first child of each
 * tag: <a x="1"><b/></a> gives {"a": [{"x": "1", "b": {}}], "b": [{}]}.
 * Loading the library can block. Text without tags does not load it.
 */
json_t *hf_xml_elements(const char *text);

#endif
