/* files.h - the console's files. They are the same for everybody, and hold nothing of a cluster. */
#ifndef HF_WEB_FILES_H
#define HF_WEB_FILES_H

#include "web/visit.h"

void hf_web_file(struct hf_visit *visit);

#endif
