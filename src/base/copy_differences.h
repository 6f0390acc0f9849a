/* copy_differences.h - how a replica's driver reports the settings that differ from its primary's.
 * The daemon removes the names of those that cluster.yaml sets differently on purpose. */
#ifndef HF_BASE_COPY_DIFFERENCES_H
#define HF_BASE_COPY_DIFFERENCES_H

/* Begins the text of the reply. The names follow, separated by ", ". */
#define HF_COPY_DIFFERENCES "these settings differ from the primary's: "

#endif
