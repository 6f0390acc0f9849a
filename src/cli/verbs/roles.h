/* roles.h - holdfast inspect roles: who may do what on this node, by its file. */
#ifndef HF_CLI_VERBS_ROLES_H
#define HF_CLI_VERBS_ROLES_H

#include <stdbool.h>

/* missing: only the groups that do not exist, as JSON. Returns an exit code. */
int hf_inspect_roles(bool missing);

#endif
