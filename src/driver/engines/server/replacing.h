/* replacing.h - what a restore or an upgrade (ship/replace.h) keeps in and beside a data directory.
 */
#ifndef HF_DRIVER_SERVER_REPLACING_H
#define HF_DRIVER_SERVER_REPLACING_H

/* Exists while only some files have been replaced, so that no server starts. */
#define HF_REPLACE_JOURNAL "holdfast-replacing.json"
/* Has the new and the previous data if the data directory is a mount point. */
#define HF_REPLACE_INSIDE ".holdfast.kept"
/* The suffix of the directory in which the new data is built. */
#define HF_REPLACE_NEW "holdfast-new"

#endif
