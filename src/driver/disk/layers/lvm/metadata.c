/*
 * metadata.c - the LVM2 on-disk format. Numbers are little-endian; sizes are in bytes.
 *
 * label, in one of the first four sectors: "LABELONE", sector (8), CRC (4), header offset (4), type
 * PV header: UUID (32), size (8), data areas, metadata areas. Each list of (offset, size) ends in
 * 0. metadata area: CRC (4), magic (16), version (4), offset (8), size (8), then the committed
 * text's offset (8), size (8), CRC (4) and flags (4). The text is in a ring buffer after this
 * sector.
 */
#include "driver/disk/layers/lvm/metadata.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"

#define SECTOR ((size_t)512)
#define BLOCK 4096U
#define TEXT_MAX (16U << 20)
#define AREA_IGNORED 1U
#define DEPTH_MAX 3U

const char *const hf_lvm_targets[] = {"snapshot",   "mirror",    "raid", "thin-pool", "cache",
                                      "writecache", "integrity", "vdo",  "zero",      NULL};

/* ---- Text: lines of `name {`, `}` and `key = value` ---- */

struct parser {
    const struct hf_lvm_source *source;
    unsigned depth;
    char sections[DEPTH_MAX][HF_VOLUME_NAME_MAX];
    struct hf_lvm_metadata *group;
};

static void copy_without(const char *value, const char *unwanted, char *ret, size_t size)
{
    size_t length = 0;
    for (; *value && length + 1 < size; value++)
        if (!strchr(unwanted, *value))
            ret[length++] = *value;
    ret[length] = '\0';
}

static void set_group(struct hf_lvm_metadata *group, const char *key, const char *value)
{
    if (strcmp(key, "id") == 0) {
        copy_without(value, "\"-", group->id, sizeof(group->id));
    } else if (strcmp(key, "seqno") == 0) {
        group->sequence = strtoull(value, NULL, 10);
    } else if (strcmp(key, "system_id") == 0) {
        copy_without(value, "\"\\", group->system_id, sizeof(group->system_id));
    } else if (strcmp(key, "lock_type") == 0) {
        group->shared |= strcmp(value, "\"none\"") != 0 && strcmp(value, "\"\"") != 0;
    } else if (strcmp(key, "status") == 0) {
        group->shared |= strstr(value, "CLUSTERED") != NULL;
        group->exported = strstr(value, "EXPORTED") != NULL;
    }
}

static void set_entry(const struct parser *parser, const char *key, const char *value)
{
    struct hf_lvm_metadata *group = parser->group;
    if (strcmp(parser->sections[1], "physical_volumes") == 0 && strcmp(key, "id") == 0) {
        if (group->pv_count < HF_LUNS_MAX)
            copy_without(value, "\"-", group->pvs[group->pv_count], HF_LVM_ID_SIZE);
        group->pv_count++;
    } else if (strcmp(parser->sections[1], "logical_volumes") == 0 &&
               strcmp(parser->sections[2], parser->source->volume) == 0) {
        group->has_volume = true;
        group->volume_skipped |= strcmp(key, "flags") == 0 && strstr(value, "ACTIVATION_SKIP");
    }
}

/* A segment type starts with the name of its target, as raid1 does. */
static void add_target(struct hf_lvm_metadata *group, const char *type)
{
    type += type[0] == '"';
    for (unsigned k = 0; hf_lvm_targets[k]; k++)
        if (strncmp(type, hf_lvm_targets[k], strlen(hf_lvm_targets[k])) == 0)
            group->targets |= 1U << k;
}

static void parse_line(struct parser *parser, char *line)
{
    const char *key = strsep(&line, " ");
    bool entry = parser->depth >= DEPTH_MAX;
    if (line && parser->source->visit)
        parser->source->visit(parser->source->user, entry ? parser->sections[1] : "",
                              entry ? parser->sections[2] : "", key, line);
    if (key[0] == '}' && parser->depth) {
        parser->depth--;
    } else if (line && line[0] == '{') {
        if (parser->depth < DEPTH_MAX)
            (void)snprintf(parser->sections[parser->depth], HF_VOLUME_NAME_MAX, "%s", key);
        parser->depth++;
    } else if (line && strncmp(line, "= ", 2) == 0) {
        if (parser->depth == 1)
            set_group(parser->group, key, line + 2);
        else if (parser->depth == DEPTH_MAX)
            set_entry(parser, key, line + 2);
        else if (strcmp(key, "type") == 0)
            add_target(parser->group, line + 2);
    }
}

static bool parse(const char *text, const struct hf_lvm_source *source, struct hf_lvm_metadata *ret)
{
    struct parser parser = {.source = source, .group = ret};
    memset(ret, 0, sizeof(*ret));
    while (*text) {
        char line[512];
        text += strspn(text, " \t\n");
        size_t length = strcspn(text, "\n");
        size_t kept = length < sizeof(line) ? length : sizeof(line) - 1;
        memcpy(line, text, kept);
        line[kept] = '\0';
        parse_line(&parser, line);
        text += length;
    }
    memcpy(ret->name, parser.sections[0], sizeof(ret->name));
    return parser.depth == 0 && ret->id[0] && ret->sequence && ret->pv_count;
}

bool hf_lvm_parse(const char *text, const char *volume, struct hf_lvm_metadata *ret)
{
    return parse(text, &(struct hf_lvm_source){.volume = volume}, ret);
}

/* ---- Binary headers ---- */

static uint32_t checksum(const uint8_t *bytes, size_t length)
{
    uint32_t crc = 0xf597a6cfU;
    for (size_t k = 0; k < length; k++) {
        crc ^= bytes[k];
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (crc & 1 ? 0xedb88320U : 0);
    }
    return crc;
}

bool hf_lvm_read_at(int fd, uint64_t offset, size_t length, uint8_t *ret)
{
    size_t skipped = offset % BLOCK;
    size_t size = (skipped + length + BLOCK - 1) / BLOCK * BLOCK;
    uint8_t *blocks = aligned_alloc(BLOCK, size);
    bool done =
        blocks && pread(fd, blocks, size, (off_t)(offset - skipped)) >= (ssize_t)(skipped + length);
    if (done)
        memcpy(ret, blocks + skipped, length);
    free(blocks);
    return done;
}

static bool read_area(const struct hf_lvm_source *source, uint64_t start,
                      struct hf_lvm_metadata *ret)
{
    uint8_t header[SECTOR];
    int fd = source->fd;
    start += source->start_bytes;
    if (!hf_lvm_read_at(fd, start, SECTOR, header) ||
        hf_little_get(header, 4) != checksum(header + 4, SECTOR - 4))
        return false;
    uint64_t size = hf_little_get(header + 32, 8);
    uint64_t offset = hf_little_get(header + 40, 8);
    uint64_t length = hf_little_get(header + 48, 8);
    if (!length || length > TEXT_MAX || offset >= size ||
        hf_little_get(header + 60, 4) & AREA_IGNORED)
        return false;
    size_t first = length < size - offset ? length : size - offset;
    uint8_t *text = calloc(1, length + 1);
    bool valid =
        text && hf_lvm_read_at(fd, start + offset, first, text) &&
        (first == length || hf_lvm_read_at(fd, start + SECTOR, length - first, text + first)) &&
        checksum(text, length) == hf_little_get(header + 56, 4) &&
        parse((const char *)text, source, ret);
    free(text);
    return valid;
}

static const uint8_t *find_label(const uint8_t *sectors)
{
    for (size_t k = 0; k < 4; k++) {
        const uint8_t *label = sectors + k * SECTOR;
        if (memcmp(label, "LABELONE", 8) == 0 && hf_little_get(label + 8, 8) == k &&
            hf_little_get(label + 16, 4) == checksum(label + 20, SECTOR - 20) &&
            hf_little_get(label + 20, 4) <= SECTOR - 40)
            return label;
    }
    return NULL;
}

bool hf_lvm_read(int fd, const char *volume, char ret_id[HF_LVM_ID_SIZE],
                 struct hf_lvm_metadata *ret)
{
    return hf_lvm_read_from(&(struct hf_lvm_source){.fd = fd, .volume = volume}, ret_id, ret);
}

bool hf_lvm_read_from(const struct hf_lvm_source *source, char ret_id[HF_LVM_ID_SIZE],
                      struct hf_lvm_metadata *ret)
{
    uint8_t sectors[4 * SECTOR];
    const uint8_t *label = hf_lvm_read_at(source->fd, source->start_bytes, sizeof(sectors), sectors)
                               ? find_label(sectors)
                               : NULL;
    memset(ret, 0, sizeof(*ret));
    if (!label)
        return false;
    size_t at = hf_little_get(label + 20, 4);
    memcpy(ret_id, label + at, HF_LVM_ID_SIZE - 1);
    ret_id[HF_LVM_ID_SIZE - 1] = '\0';
    unsigned list = 0;
    for (at += 40; at + 16 <= SECTOR && list < 2; at += 16) {
        struct hf_lvm_metadata copy;
        uint64_t start = hf_little_get(label + at, 8);
        if (!start)
            list++;
        else if (list == 1 && read_area(source, start, &copy) && copy.sequence > ret->sequence)
            *ret = copy;
    }
    return true;
}
