/*
 * files.h - for targets whose parsers read files: the parts of an input, and a scratch directory.
 *
 * A line "--8<--" separates the parts. The directory is in memory, and is removed at exit. The
 * product can open no file outside it, and can start no program.
 */
#ifndef HF_FUZZ_FILES_H
#define HF_FUZZ_FILES_H

#include "driver/driver.h"
#include "driver/ship/ship.h"
#include "target.h"

#define FUZZ_PARTS 8U

/* Declares fake_FUNCTION, which the product calls instead of a function that would ask a server or
 * start a program. The target's row in meson.build lists the function too. */
#define FUZZ_REPLACES(function) __typeof__(function) fake_##function __asm__("__wrap_" #function)

/* `text` is a copy with a NUL after `size` bytes. A missing part is empty. */
struct fuzz_part {
    char *text;
    size_t size;
};

/* An instance whose data is in data/, and whose backup directory is home/. */
struct fuzz_instance {
    struct fuzz_part parts[FUZZ_PARTS];
    struct hf_driver_request *request;
    json_t *order;
    struct hf_ship ship;
};

void fuzz_begin(struct fuzz_instance *ret, const char *type, const uint8_t *data, size_t size);
/* Removes all files, and asserts that no file descriptor has leaked. */
void fuzz_end(struct fuzz_instance *instance);

/* Names are relative to the scratch directory. fuzz_write creates missing directories. */
struct hf_ship_path fuzz_path(const char *name);
void fuzz_write(const char *name, const void *bytes, size_t size);
bool fuzz_try_write(const char *name, const void *bytes, size_t size); /* a name from the input */
void fuzz_put(const char *name, struct fuzz_part part);

/* Continues a bit-reversed CRC, for a target that corrects the checksums of its input. */
#define FUZZ_CRC32 0xedb88320U
uint32_t fuzz_crc(uint32_t polynomial, uint32_t sum, const void *bytes, size_t count);

#endif
