/* pacemaker_copies.c - converts a promotable PostgreSQL clone to `storage: replicated`. */
#include "import/pacemaker_impl.h"

bool hf_import_is_replicated(const struct hf_part *part)
{
    return part->role == HF_PART_POSTGRESQL && hf_json_is(part->resource, "clone", "promotable");
}

void hf_import_write_replicated(struct hf_writing *writing)
{
    const struct hf_part *part = &writing->importing->parts[writing->found->engine];
    hf_strbuf_add(writing->out, "    storage: replicated\n");
    hf_import_left(writing->importing, HF_PART_AT(part),
                   "Note which node is the primary before you stop Pacemaker. If the instance "
                   "waits after apply, run `holdfast promote INSTANCE NODE` with that node.",
                   "this promotable resource uses the existing data directory on each node");
    hf_import_left(
        writing->importing, HF_PART_AT(part),
        "Remove synchronous_standby_names, primary_conninfo and the agent's include lines from the "
        "server's configuration, and its replication reject rules from pg_hba.conf.",
        "Holdfast configures synchronous replication, also if Pacemaker's was asynchronous");
}
