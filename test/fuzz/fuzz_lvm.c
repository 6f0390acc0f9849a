/* fuzz_lvm.c - any text as LVM metadata, a volume name or a device-mapper table line. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "driver/disk/layers/lvm/metadata.h"
#include "driver/disk/layers/mapper.h"
#include "target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_lvm_metadata group;
    struct hf_volume_name name;
    dev_t number = 0;
    uint64_t sector = size;
    char *text = strndup(size ? (const char *)data : "", size);
    HF_ASSERT(text);
    (void)hf_lvm_parse(text, "data", &group);
    /* Both become quoted strings in the configuration of an lvm command. */
    HF_ASSERT(!strpbrk(group.system_id, "\"\\"));
    HF_ASSERT(!hf_volume_parse(text, &name) || !strpbrk(name.group, "\"\\/"));
    (void)hf_mapping_translate("striped", text, &number, &sector);
    (void)hf_mapping_translate("mirror", text, &number, &sector);
    free(text);
    return 0;
}
