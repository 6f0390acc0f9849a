/* json_get.h - older names for the functions of base/json.h. */
#ifndef HF_CLI_JSON_GET_H
#define HF_CLI_JSON_GET_H

#include "base/json.h"

#define hf_json_str hf_json_text
#define hf_json_true hf_json_bool

#endif
