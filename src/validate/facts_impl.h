/* facts_impl.h - inside the collector: reading, running, and one function a section. */
#ifndef HF_VALIDATE_FACTS_IMPL_H
#define HF_VALIDATE_FACTS_IMPL_H

#include "base/child.h"
#include "validate/facts.h"

#define HF_FACTS_LINE 512

/* The text of a file, at most 256 KiB, owned by the caller; NULL when it cannot be read. */
char *hf_facts_text(const struct hf_facts_source *source, const char *path);

/* The first line without blanks at its ends. False: no file, or an empty one. */
bool hf_facts_line(const struct hf_facts_source *source, const char *path, char *line, size_t size);

/* The number that a file holds, or otherwise. */
json_int_t hf_facts_number(const struct hf_facts_source *source, const char *path,
                           json_int_t otherwise);

/* The path below the root. */
void hf_facts_path(const struct hf_facts_source *source, const char *path, char *full, size_t size);

bool hf_facts_exists(const struct hf_facts_source *source, const char *path);

/* The last part of what a link points to. False: no such link. */
bool hf_facts_link(const struct hf_facts_source *source, const char *path, char *name, size_t size);

/* Calls each for the entries of a folder, in the order of their names. */
void hf_facts_folder(const struct hf_facts_source *source, const char *path,
                     void (*each)(void *user, const char *name), void *user);

/* Copies the next line and advances; false at the end. */
bool hf_facts_next(const char **at, char *line, size_t size);

/* Splits a line at blanks, in place. Returns the number of words. */
unsigned hf_facts_words(char *line, char *words[], unsigned max);

/* Runs a program; 0 when it ended with 0. */
int hf_facts_run(const struct hf_facts_source *source, const char *const argv[],
                 struct hf_strbuf *out);

/* Whether this result of hf_facts_run() is from a program that exists but did not finish. */
bool hf_facts_no_answer(int status);

/* Runs programs side by side, each with an answer; status[k] as hf_facts_run returns it. */
void hf_facts_run_all(const struct hf_facts_source *source, const char *const (*argv)[16],
                      unsigned count, struct hf_strbuf *out, int *status);

/* The first "12.3" or "12.3.4" of a text; "" when there is none. */
void hf_facts_version(const char *text, char *version, size_t size);

/* The version that a program prints for an option, or NULL. */
json_t *hf_facts_program_version(const struct hf_facts_source *source, const char *program,
                                 const char *option);

/* Name of this node in the specification, or what it calls itself; never NULL. */
void hf_facts_self(const struct hf_facts_source *source, const struct hf_spec *spec, char *name,
                   size_t size);

/* The sections. New references, NULL when they are not there. */
json_t *hf_facts_node(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_system(const struct hf_facts_source *source);
json_t *hf_facts_sysctl(const struct hf_facts_source *source);
json_t *hf_facts_clock(const struct hf_facts_source *source);
json_t *hf_facts_users(const struct hf_facts_source *source, const struct hf_spec *spec);
/* For whom the directory was asked, beside this node's own file. */
json_t *hf_facts_asked_users(const struct hf_spec *spec);
json_t *hf_facts_groups(const struct hf_facts_source *source);
json_t *hf_facts_nsswitch(const struct hf_facts_source *source);
json_t *hf_facts_interfaces(const struct hf_facts_source *source);
json_t *hf_facts_names(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_peers(const struct hf_facts_source *source, const struct hf_spec *spec,
                       const json_t *interfaces);
json_t *hf_facts_virtual(const struct hf_facts_source *source, const struct hf_spec *spec,
                         const json_t *interfaces);
json_t *hf_facts_firewall(const struct hf_facts_source *source);
json_t *hf_facts_fencing(const struct hf_facts_source *source, const struct hf_spec *spec);
/* All that are installed: so a file that names another one can be judged before it is applied. */
/* Adds to the former after which node each outlet is called, as long as there is time. */
void hf_facts_outlets(const struct hf_facts_source *source, const struct hf_spec *spec,
                      json_t *fencing);
json_t *hf_facts_fence_agents(const struct hf_facts_source *source);
json_t *hf_facts_volumes(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_disks(const struct hf_facts_source *source, const struct hf_spec *spec,
                       const json_t *volumes);
/* Identifies the contents of a secret file without revealing them; NULL if it cannot be read. */
json_t *hf_facts_fingerprint(const struct hf_facts_source *source, const char *path);
/* NULL also when there are too many names to be sent. */
json_t *hf_facts_devices(const struct hf_facts_source *source);
json_t *hf_facts_mounts(const struct hf_facts_source *source);
json_t *hf_facts_shipping(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_local_data(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_fstab(const struct hf_facts_source *source);
/* By instance that this node may own, what its file systems say against their mount options. */
json_t *hf_facts_mount_options(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_mount_units(const struct hf_facts_source *source);
json_t *hf_facts_units(const struct hf_facts_source *source);
json_t *hf_facts_pg_clusters(const struct hf_facts_source *source);
/* The kinds that instances have; all, while there is no instance. */
json_t *hf_facts_engines(const struct hf_facts_source *source, const struct hf_spec *spec);
/* *ret_aliases: those that are another name of one, and of which. */
json_t *hf_facts_services(const struct hf_facts_source *source, json_t **ret_aliases);
json_t *hf_facts_agents(const struct hf_facts_source *source);
json_t *hf_facts_tops(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_data(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_copies(const struct hf_facts_source *source, const struct hf_spec *spec,
                        const json_t *volumes);
/* Of the databases that this node may own. */
/* Of the instances that this node may own, every one in so many, from the first-th on. */
json_t *hf_facts_examined(const struct hf_facts_source *source, const struct hf_spec *spec,
                          unsigned first, unsigned every);
json_t *hf_facts_locale(const struct hf_facts_source *source);
json_t *hf_facts_tools(const struct hf_facts_source *source);
json_t *hf_facts_corosync(const struct hf_facts_source *source);
/* What it says to the timings of the specification. */
json_t *hf_facts_timings(const struct hf_facts_source *source, const struct hf_spec *spec);
/* No section: the cluster's own services, and those that it starts. spec may be NULL. */
json_t *hf_facts_own_units(const struct hf_spec *spec);
json_t *hf_facts_updates(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_poolers(const struct hf_facts_source *source, const struct hf_spec *spec);
/* Services that need an instance and that systemd restarts; not those that Holdfast starts, which
 * takes the start limit back each time. */
json_t *hf_facts_dependents(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_witness(const struct hf_facts_source *source, const struct hf_spec *spec);
json_t *hf_facts_watchdogs(const struct hf_facts_source *source);
json_t *hf_facts_state_dir(const struct hf_facts_source *source);

/* facts_aside.c: put adds sections to the facts; it is begun now, and they are there after the end.
 */
struct hf_facts_aside {
    void (*put)(json_t *facts, const struct hf_facts_source *source, const struct hf_spec *spec);
    const struct hf_facts_source *source;
    const struct hf_spec *spec;
    struct hf_child child;
};
void hf_facts_aside_begin(struct hf_facts_aside *aside);
void hf_facts_aside_end(struct hf_facts_aside *aside, json_t *facts);

#endif
