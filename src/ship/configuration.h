/*
 * configuration.h - what the repository keeps for rebuilding a lost cluster.
 *
 * Functions return 0, or a negative errno with a sentence in ship->error. They run as root.
 */
#ifndef HF_SHIP_CONFIGURATION_H
#define HF_SHIP_CONFIGURATION_H

#include "ship/jobs.h"

/* ---- configuration.c ---- */

/* A small text file of the cluster, which is encrypted if the repository is. An interrupted write
 * leaves the old or the new text, with a valid tag. Reading fails with -ENOENT for a missing file,
 * and -EBADMSG for damage or a forgery. With -ENODATA, it has appended a text that has no tag, as
 * from version 0.3.0. */
int hf_saved_write(struct hf_ship *ship, const char *path, const char *text);
int hf_saved_read(struct hf_ship *ship, const char *path, struct hf_strbuf *out);

/* Appends the only saved cluster.yaml in or below ship->folder, or the encrypted version that
 * ship->folder names. Fails as hf_saved_read. */
int hf_configuration_fetch(struct hf_ship *ship, struct hf_strbuf *out);

/* ---- authority.c; the order has the path "cluster_key" ---- */

/* Saves the certificate authority and the order's "revoked" sessions in an encrypted repository.
 * If the backup key is "exposed", a new authority is withheld. */
int hf_saved_authority_write(struct hf_ship *ship);

/* Lets the saved authority sign this cluster's. Sets "rebuilt", and "revoked" to the saved list. If
 * clients need a new CA certificate, it succeeds and sets "untrusted" to the reason. */
int hf_saved_authority_inherit(struct hf_ship *ship, json_t *ret);

/* The same before a restore, if the instance's backups are another cluster's.
 * It never fails, because the restore must go on. */
int hf_job_trust(struct hf_ship *ship, json_t *ret);

/* ---- take_over.c ---- */

/* Sets "awaits_take_over" for a while after a restore of another cluster's backups. */
void hf_take_over_note(struct hf_ship *ship, json_t *ret);

#endif
