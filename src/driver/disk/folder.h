/* folder.h - a folder for a user, on a disk whose top is root's. */
#ifndef HF_DRIVER_DISK_FOLDER_H
#define HF_DRIVER_DISK_FOLDER_H

#include <sys/types.h>

/* Makes it, with those above it. Root does that only in folders that nobody else may write, and
 * follows no link. 0, also when it is there; -EACCES: one on the way is another's. */
int hf_folder_make(const char *path, uid_t uid, gid_t gid);

#endif
