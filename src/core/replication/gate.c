/* gate.c - decides what happens to a member's data. README.md has the same rules as a table. */
#include "core/replication/gate.h"

#include "base/planted.h"

static bool has_consent(const struct hf_data_case *data)
{
    return data->order == HF_DATA_DISCARD || data->order == HF_DATA_REJOIN;
}

/* Whether the commits that the source lacks may be lost. */
static bool is_expendable(const struct hf_data_case *data)
{
    bool proved =
        data->order == HF_DATA_REWIND || (data->harmless && data->relation == HF_RELATION_DIVERGED);
    return has_consent(data) || (proved && !data->unmanaged && !data->source_skipped);
}

/* The present data may go. It stays until the new copy is complete, if both fit. */
static enum hf_data_action replace(const struct hf_data_case *data)
{
    if (data->space == HF_SPACE_BESIDE)
        return HF_PLANTED(ERASED_BEFORE_BUILT) ? HF_VERDICT_ERASE : HF_VERDICT_REBUILD;
    if (data->space == HF_SPACE_NONE || data->queued)
        return HF_VERDICT_WAIT;
    return data->space == HF_SPACE_INSTEAD ? HF_VERDICT_ERASE : HF_VERDICT_REBUILD;
}

/* The present data must stay. */
static enum hf_data_action preserve(const struct hf_data_case *data)
{
    bool fits = data->space == HF_SPACE_BESIDE || data->space == HF_SPACE_UNMEASURED;
    if (fits && HF_PLANTED(SET_ASIDE_DELETED))
        return HF_VERDICT_REBUILD;
    return fits ? HF_VERDICT_SET_ASIDE : HF_VERDICT_RETAIN;
}

/* An earlier edition without any other order has already failed to follow. */
static bool is_outdated(const struct hf_data_case *data)
{
    return data->order == HF_DATA_SPARE && data->contents == HF_CONTENTS_EARLIER;
}

static enum hf_data_action judge_contained(const struct hf_data_case *data)
{
    if (!data->unusable && !is_outdated(data))
        return HF_VERDICT_FOLLOW;
    return data->source_skipped && !has_consent(data) ? preserve(data) : replace(data);
}

/* An administrator may prefer contested data to the source, and can promote it only in place. */
static enum hf_data_action judge_unproved(const struct hf_data_case *data)
{
    return data->contested && !data->unmanaged ? HF_VERDICT_RETAIN : preserve(data);
}

/* No comparison of logs would show the rows that the source lacks. */
static enum hf_data_action judge_drifted(const struct hf_data_case *data)
{
    enum hf_data_action action = preserve(data);
    return data->queued && action != HF_VERDICT_RETAIN ? HF_VERDICT_WAIT : action;
}

static enum hf_data_action judge_database(const struct hf_data_case *data)
{
    enum hf_data_action undo = data->unusable ? replace(data) : HF_VERDICT_REWIND;
    switch (data->relation) {
    case HF_RELATION_UNKNOWN:
        if (data->order == HF_DATA_SET_ASIDE)
            return judge_drifted(data);
        return is_expendable(data) ? undo : HF_VERDICT_COMPARE;
    case HF_RELATION_CONTAINED:
        return judge_contained(data);
    case HF_RELATION_DIVERGED:
        return is_expendable(data) ? undo : judge_unproved(data);
    case HF_RELATION_INCOMPARABLE:
        return has_consent(data) ? replace(data) : judge_unproved(data);
    case HF_RELATION_AHEAD:
    case HF_RELATION_UNRELATED:
    case HF_RELATIONS:
        break;
    }
    bool lost = data->relation == HF_RELATION_AHEAD && HF_PLANTED(AHEAD_MADE_ANEW);
    return has_consent(data) || lost ? replace(data) : HF_VERDICT_RETAIN;
}

static enum hf_data_action judge(const struct hf_data_case *data)
{
    bool database = data->contents != HF_CONTENTS_NONE && data->contents != HF_CONTENTS_FILES;
    bool expected = data->contents == HF_CONTENTS_CURRENT || data->order == HF_DATA_ADOPT ||
                    (data->order == HF_DATA_SET_ASIDE && data->counted); /* it was given up */
    if (database && expected && data->relation == HF_RELATION_UNKNOWN && !data->unusable)
        return HF_VERDICT_FOLLOW;
    if (data->counted)
        return HF_VERDICT_RETAIN;
    /* The other site does not start until a server here says that this site was not promoted. */
    if (is_outdated(data) && data->source_silent)
        return HF_VERDICT_FOLLOW;
    /* The consent was for following a primary. Until there is one, this data is the newest. */
    if (database && data->source_follows && has_consent(data))
        return HF_VERDICT_WAIT;
    bool foreign = data->relation == HF_RELATION_UNRELATED && !has_consent(data);
    if (data->contents == HF_CONTENTS_NONE)
        return foreign ? HF_VERDICT_RETAIN : HF_VERDICT_ERASE;
    if (data->order == HF_DATA_DISCARD || (!database && has_consent(data)))
        return replace(data);
    if (!database || (data->order == HF_DATA_SPARE && data->contents == HF_CONTENTS_DATABASE))
        return HF_VERDICT_RETAIN;
    return judge_database(data);
}

struct hf_data_verdict hf_data_judge(const struct hf_data_case *data)
{
    return (struct hf_data_verdict){judge(data)};
}

/* Adopted data is first compared on the coordinator's order. */
static bool lacks_only_space(const struct hf_data_case *data)
{
    struct hf_data_case roomy = *data;
    roomy.space = HF_SPACE_BESIDE;
    return data->order != HF_DATA_ADOPT && judge(data) == HF_VERDICT_RETAIN &&
           judge(&roomy) == HF_VERDICT_SET_ASIDE;
}

/* A coordinator may answer HF_SAID_FORKED alone with a rewind, so that is reported only for data
 * which the cluster knows. */
uint64_t hf_data_said(const struct hf_data_case *data)
{
    bool known = data->counted || data->order != HF_DATA_SPARE;
    if (data->contents == HF_CONTENTS_NONE && data->relation != HF_RELATION_UNRELATED)
        return HF_SAID_LOG_GONE;
    if (data->contents == HF_CONTENTS_FILES || data->relation == HF_RELATION_UNRELATED ||
        (!known && data->contents == HF_CONTENTS_DATABASE))
        return HF_SAID_FOREIGN;
    known |= !data->contested; /* it has missed a promotion */
    bool comparable = data->relation != HF_RELATION_INCOMPARABLE || data->order == HF_DATA_COMPARE;
    bool rewindable = known && comparable && !data->unmanaged && !data->source_skipped &&
                      data->order != HF_DATA_SET_ASIDE;
    return (rewindable ? HF_SAID_FORKED : HF_SAID_UNMANAGED) |
           (lacks_only_space(data) ? HF_SAID_BLOCKED : 0);
}
