/*
 * roots.h - is a file root's alone? Only such a program is run as root, and only such a file says
 * who may do what.
 */
#ifndef HF_BASE_ROOTS_H
#define HF_BASE_ROOTS_H

#include "base/error.h"

/*
 * 0: it belongs to root and nobody else can write it or put another in its place, by any folder or
 * link on the way to it. -EPERM: error names each part where others can, and how that is ended.
 * Else the negative errno of the first part that cannot be looked at. A path must begin with /.
 */
int hf_roots_alone(const char *path, struct hf_error *error);

#endif
