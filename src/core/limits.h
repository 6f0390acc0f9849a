/*
 * limits.h - the bounds of everything the core holds.
 *
 * The core allocates nothing after start: each collection is an array of the size named here, and
 * a request that would pass a bound is refused with a reason before anything changes.
 */
#ifndef HF_CORE_LIMITS_H
#define HF_CORE_LIMITS_H

/* The simulator makes its worlds smaller. */
#ifndef HF_NODES_MAX
#define HF_NODES_MAX 64u /* nodes of a cluster; a set of nodes is one uint64_t */
#endif
#ifndef HF_INSTANCES_MAX
#define HF_INSTANCES_MAX 1024u /* instances of a cluster */
#endif
#ifndef HF_SMALL_INSTANCES
#define HF_DISKS_MAX 16u       /* volumes of an instance */
#define HF_DATABASES_MAX 256u  /* databases listed for an instance */
#define HF_CHECKS_MAX 8u       /* query checks of an instance */
#define HF_RELATIONS_MAX 32u   /* entries of after, apart_from, together_with */
#define HF_SETTINGS_MAX 18432u /* bytes of engine.settings as "key = value" lines, with the NUL */
#define HF_OPERATIONS_MAX 16u  /* open operations, and the results of the latest ones */
#define HF_DEGRADED_MAX 2048u  /* bytes of degraded.settings in the same form */
#else
#define HF_DISKS_MAX 4u
#define HF_DATABASES_MAX 4u
#define HF_CHECKS_MAX 2u
#define HF_RELATIONS_MAX 8u
#define HF_SETTINGS_MAX 512u
#define HF_OPERATIONS_MAX 2u
#define HF_DEGRADED_MAX 512u
#endif
#define HF_OPTIONS_MAX 256u /* bytes of mount options, with the NUL */
#define HF_QUERY_MAX 512u   /* bytes of one query, with the NUL */

#define HF_NAME_MAX 64u         /* bytes of a name, its NUL included */
#define HF_PATH_MAX 128u        /* bytes of a path, its NUL included */
#define HF_COMPANIONS_MAX 4u    /* services that run beside an instance */
#define HF_COPIES_MAX 7u        /* members of a replicated instance */
#define HF_FOLLOWERS_MAX 3u     /* replicas of an instance on shared disks */
#define HF_RESTARTS_KEPT 8u     /* latest restarts of an instance, losses of a node */
#define HF_FAILOVERS_KEPT 16u   /* latest failovers that an instance caused */
#define HF_ADDRESS_MAX 48u      /* bytes of a printed IPv4 or IPv6 address, its NUL included */
#define HF_DESCRIPTION_MAX 256u /* bytes of what people say of an instance, its NUL included */
#define HF_EXT_MAX 128u         /* bytes of fields a newer version added, kept as they came */
#define HF_FENCING_MAX 4u       /* fencing levels */
#define HF_AGENTS_MAX 3u        /* fence agents among them */
#define HF_POOLERS_MAX 16u      /* connection poolers of a cluster */
#define HF_HISTORY_MAX 512u     /* records of history every member holds */
#define HF_REQUESTS_MAX 32u     /* administrators' commands under way at one node */
#define HF_MESSAGE_MAX 65536u   /* bytes of one multicast message */

/* Bytes of one encoded cluster, node or instance. Each must fit into a single message. */
#define HF_ENTITY_MAX (HF_MESSAGE_MAX - 512u)

/* "No node", "no instance": the largest value of the field. */
#define HF_NODE_NONE 0xffu
#define HF_INSTANCE_NONE 0xffffu

_Static_assert(HF_NODES_MAX <= 64u, "a set of nodes is one uint64_t");
_Static_assert(HF_NODES_MAX < HF_NODE_NONE, "a node index fits its field");
_Static_assert(HF_INSTANCES_MAX < HF_INSTANCE_NONE, "an instance index fits its field");

#endif
