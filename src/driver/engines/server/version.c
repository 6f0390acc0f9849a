#include "driver/engines/server/version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/engine.h"
#include "base/finding.h"
#include "driver/engines/server/needs.h"

struct hf_server_version hf_server_version_parse(const char *text)
{
    struct hf_server_version version;
    size_t length = strspn(text, "0123456789");
    if (length && text[length] == '.')
        length += 1 + strspn(text + length + 1, "0123456789");
    (void)snprintf(version.text, sizeof(version.text), "%.*s", (int)length, text);
    return version;
}

struct hf_server_version hf_server_version_major(unsigned major)
{
    struct hf_server_version version = {""};
    if (major)
        (void)snprintf(version.text, sizeof(version.text), "%u", major);
    return version;
}

/* A released node reports no series, and then only the first numbers are compared. */
static int compare(const char *one, const char *two)
{
    bool same_major = strtoul(one, NULL, 10) == strtoul(two, NULL, 10);
    return same_major && (!strchr(one, '.') || !strchr(two, '.')) ? 0 : strverscmp(one, two);
}

void hf_server_version_judge(const struct hf_driver_request *request, struct hf_server_version has,
                             struct hf_server_version ran, struct hf_strbuf *out)
{
    const char *name = hf_engine(hf_engine_find(request->engine.type))->name;
    unsigned stated = request->engine.version, major = (unsigned)strtoul(has.text, NULL, 10);
    int order = ran.text[0] ? compare(has.text, ran.text) : 0;
    if (!major)
        return;
    if (stated && major != stated)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %u is installed on this node, and engine.version requires %u\n", name,
                       major, stated);
    else if (order < 0)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %s is installed on this node, and the data was last used by version %s; "
                       "upgrade the server on this node\n",
                       name, has.text, ran.text);
    else if (order > 0 && major == strtoul(ran.text, NULL, 10))
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %s is installed on this node, and would irreversibly upgrade the data "
                       "from version %s. Install the same release series on all possible owners\n",
                       name, has.text, ran.text);
    else if (order > 0 && !stated)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %s is installed on this node, and would irreversibly upgrade the data "
                       "from version %s. Use a node with "
                       "version %s, or take a backup and set engine.version: %u\n",
                       name, has.text, ran.text, ran.text, major);
}

/* Of a stated version validate has a check of its own. */
void hf_server_version_lacks(const struct hf_driver_request *request,
                             hf_server_version_fn *installed, uint64_t until_ms,
                             struct hf_strbuf *out)
{
    const char *told = hf_server_told(request, HF_SERVER_VERSION_NEED);
    struct hf_server_version ran = hf_server_version_parse(told ? told : "");
    unsigned stated = request->engine.version;
    bool look = request->op == HF_OP_ENGINE_LOOK;
    if (stated && (stated != strtoul(ran.text, NULL, 10) || !strchr(ran.text, '.')))
        ran.text[0] = '\0';
    if (!ran.text[0] && !(stated && look))
        return;
    struct hf_server_version has = installed(&request->engine, until_ms);
    if (!stated || look || stated == strtoul(has.text, NULL, 10))
        hf_server_version_judge(request, has, ran, out);
}
