/* roles.h - holdfast inspect roles: who may do what on this node, by its file. */
#ifndef HF_CLI_VERBS_ROLES_H
#define HF_CLI_VERBS_ROLES_H

/* Returns an exit code. */
int hf_inspect_roles(void);

#endif
