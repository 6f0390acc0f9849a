/* openapi.h - the API as an OpenAPI 3.0 document, made from its table (operations.h). */
#ifndef HF_WEB_OPENAPI_H
#define HF_WEB_OPENAPI_H

#include <jansson.h>

json_t *hf_web_openapi(void);

#endif
