#include "driver/engines/server/version.h"

#include <stdlib.h>

#include "base/engine.h"
#include "base/finding.h"
#include "driver/engines/server/needs.h"

void hf_server_version_judge(const struct hf_driver_request *request, unsigned has, unsigned ran,
                             struct hf_strbuf *out)
{
    const char *name = hf_engine(hf_engine_find(request->engine.type))->name;
    unsigned stated = request->engine.version;
    if (!has)
        return;
    if (stated && has != stated)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %u is installed on this node, and engine.version requires %u\n", name,
                       has, stated);
    else if (has < ran)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %u is installed on this node, and the data was last used by version %u; "
                       "upgrade the server on this node\n",
                       name, has, ran);
    else if (!stated && ran && has > ran)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_OTHER_VERSION),
                       "%s %u is installed on this node, and would irreversibly upgrade the data "
                       "from version %u. Use a node with "
                       "version %u, or take a backup and set engine.version: %u\n",
                       name, has, ran, ran, has);
}

/* Of a stated version validate has a check of its own. */
void hf_server_version_lacks(const struct hf_driver_request *request,
                             hf_server_version_fn *installed, uint64_t until_ms,
                             struct hf_strbuf *out)
{
    const char *told = hf_server_told(request, HF_SERVER_VERSION_NEED);
    unsigned ran = told && !request->engine.version ? (unsigned)strtoul(told, NULL, 10) : 0;
    if (ran || (request->engine.version && request->op == HF_OP_ENGINE_LOOK))
        hf_server_version_judge(request, installed(until_ms), ran, out);
}
