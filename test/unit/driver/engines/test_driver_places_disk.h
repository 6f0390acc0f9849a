/* test_driver_places_disk.h - an instance's disk that is a file system of its own, and a folder
 * beside it. */
#ifndef HF_TEST_DRIVER_PLACES_DISK_H
#define HF_TEST_DRIVER_PLACES_DISK_H

#include "unit/driver/engines/postgresql/test_driver_postgresql_server.h"

extern char disk[96], own[96]; /* a disk of the instance, and a folder of this node */

/* Of a group of tests, under servers_supervise. */
int set_up(void **state);

void add_disk(struct hf_driver_request *request, const char *mount);
void name_data(struct hf_driver_request *request, const char *folder, const char *name);
void assert_contains(const char *text, const char *part);
__attribute__((format(printf, 1, 2))) void shell(const char *format, ...);

#endif
