#include "daemon/control/roles.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/roots.h"

#define BLANKS " \t\r"

const char *hf_role_word(enum hf_user_role role)
{
    static const char *const words[HF_ROLES] = {"none", "view", "operate", "administer"};
    return words[role];
}

static char *trim(char *text)
{
    text += strspn(text, BLANKS);
    for (size_t length = strlen(text); length > 0 && strchr(BLANKS, text[length - 1]);)
        text[--length] = '\0';
    return text;
}

/* Without the quotes, or the mark that sudoers and others put before a group. NULL: not one name.
 */
static const char *group_of(char *text)
{
    size_t length = strlen(text);
    bool quoted = length >= 2 && strchr("\"'", text[0]) && text[length - 1] == text[0];
    if (quoted)
        text[length - 1] = '\0';
    text += quoted;
    text += text[0] == '%' || text[0] == '@';
    return text[0] && !strpbrk(text, quoted ? ":" : BLANKS ":\"'[];") ? text : NULL;
}

/* Returns what is wrong, NULL = nothing. */
static const char *give(char *list, enum hf_user_role role, struct hf_roles *roles)
{
    size_t length = strlen(list);
    if (length >= 2 && list[0] == '[' && list[length - 1] == ']') {
        list[length - 1] = '\0';
        list++;
    }
    for (char *one; (one = strsep(&list, ",")) != NULL;) {
        if (!*(one = trim(one)))
            continue;
        const char *group = group_of(one);
        if (!group)
            return "two groups need a comma between them, one whose name has a blank needs quotes";
        if (roles->count == HF_ROLES_GROUPS_MAX || strlen(group) >= sizeof(roles->given[0].group))
            return "at most 64 groups can be named, with 127 bytes each";
        roles->given[roles->count].role = role;
        memcpy(roles->given[roles->count++].group, group, strlen(group) + 1);
    }
    return NULL;
}

/* role: of the line before, which a line "- group" goes on. */
static const char *take_line(char *line, enum hf_user_role *role, struct hf_roles *roles)
{
    if (line[0] == '-' && *role != HF_ROLE_NONE)
        return give(trim(line + 1), *role, roles);
    char *list = line;
    const char *word = trim(strsep(&list, ":="));
    for (*role = HF_ROLE_ADMINISTER; *role != HF_ROLE_NONE; (*role)--)
        if (list && strcasecmp(word, hf_role_word(*role)) == 0)
            return give(trim(list), *role, roles);
    return "a line is a role (view, operate, administer), a colon, and groups";
}

static void give_default(const char *group, struct hf_roles *roles)
{
    for (unsigned g = 0; g < roles->count; g++)
        if (strcmp(roles->given[g].group, group) == 0)
            return;
    struct hf_role_given *given = &roles->given[roles->count++];
    given->role = HF_ROLE_ADMINISTER;
    (void)snprintf(given->group, sizeof(given->group), "%s", group);
}

void hf_roles_parse(const char *text, const char *path, const char *group, struct hf_roles *ret)
{
    char lines[HF_ROLES_FILE_MAX + 1];
    char *rest = lines, *line;
    enum hf_user_role role = HF_ROLE_NONE;
    memset(ret, 0, sizeof(*ret));
    (void)snprintf(lines, sizeof(lines), "%s", text);
    for (unsigned number = 1; (line = strsep(&rest, "\n")) != NULL; number++) {
        unsigned before = ret->count;
        line[strcspn(line, "#")] = '\0';
        line = trim(line);
        const char *fault = line[0] && strcmp(line, "---") ? take_line(line, &role, ret) : NULL;
        if (fault)
            ret->count = before;
        if (fault && !ret->fault.text[0])
            hf_error_set(&ret->fault, "%.200s:%u: %s; that line gives nothing", path, number,
                         fault);
    }
    give_default(group, ret);
}

/* *ret is the caller's, whatever is returned. */
static int read_text(const char *path, char **ret, struct hf_error *error)
{
    *ret = calloc(1, HF_ROLES_FILE_MAX + 2);
    int r = *ret ? hf_roots_alone(path, error) : -ENOMEM;
    int fd = r < 0 ? -1 : open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, *ret, HF_ROLES_FILE_MAX + 1);
    size_t length = got > 0 ? (size_t)got : 0;
    if (r < 0)
        return r;
    r = got < 0 ? -errno : length > HF_ROLES_FILE_MAX ? -EFBIG : hf_encoding_to_utf8(ret, &length);
    if (r == 0 && strlen(*ret) != length)
        r = -EILSEQ;
    if (fd >= 0)
        (void)close(fd);
    if (r < 0)
        hf_error_set(error, "%.200s: %s", path, strerror(-r));
    return r;
}

void hf_roles_read(const char *path, const char *group, struct hf_roles *ret)
{
    struct hf_error error = {""};
    char *text = NULL;
    int r = access(path, F_OK) < 0 && errno == ENOENT ? -ENOENT : read_text(path, &text, &error);
    hf_roles_parse(r == 0 ? text : "", path, group, ret);
    if (r < 0 && r != -ENOENT)
        hf_error_set(&ret->fault, "%.200s gives no roles: %.260s", path, error.text);
    free(text);
}

uint64_t hf_roles_stamp(const char *path)
{
    struct stat found;
    if (stat(path, &found) < 0)
        return 0;
    return ((uint64_t)found.st_ctim.tv_sec * 1000000000u + (uint64_t)found.st_ctim.tv_nsec) ^
           found.st_ino << 32 ^ (uint64_t)found.st_size << 16;
}
