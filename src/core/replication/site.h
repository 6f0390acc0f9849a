/*
 * site.h - compares two sites, and decides whether this one may accept writes (I19).
 *
 * Every server states its site's identity, term and role. A driver collects the other site's
 * statements, and these pure functions judge them. README.md, "Sites", explains the protocol.
 */
#ifndef HF_CORE_REPLICATION_SITE_H
#define HF_CORE_REPLICATION_SITE_H

#include <stdbool.h>
#include <stdint.h>

#define HF_SITE_NUMBER_MAX (UINT64_C(1) << 62) /* of an identity or a term */
#define HF_SITE_ANONYMOUS 1U                   /* as a partner: a site without an identity */

/* Within one term, a later value replaces an earlier one. The numbers travel between the sites. */
enum hf_site_role {
    HF_SITE_UNKNOWN, /* no answer, or a replica of version 0.3.0, which states no term */
    HF_SITE_PRIMARY, /* the primary site, but no server is known to accept writes */
    HF_SITE_DEMOTED, /* a standby that may have the newest commits */
    HF_SITE_STANDBY, /* a standby that has seen the other site serve */
    HF_SITE_SERVES,
    HF_SITE_ROLES
};

struct hf_site {
    uint64_t id;       /* the low 32 bits name the pair, the others the cluster; 0 = none yet */
    uint64_t term;     /* of the site's latest promotion; 0 = it was never promoted */
    uint8_t role;      /* enum hf_site_role */
    uint64_t replaced; /* the other site's term, as known at that promotion; it is not stated */
};

/* The two sites' names for their pair differ only in the lowest bit. */
bool hf_site_is_paired(uint64_t id, uint64_t other);
/* Whether the site with this identity is a third cluster for a server that states that partner. */
bool hf_site_is_outsider(uint64_t id, uint64_t partner);

/* One server's statement. */
struct hf_site_answer {
    struct hf_site site;
    uint64_t leadership; /* rises with each change of its site's leader; 0 = not stated */
    uint64_t partner;    /* of the site that accepted the connection; 0 = not known */
    uint32_t timeline;
    bool leads;         /* it is its site's primary or standby leader */
    bool same_database; /* it has this member's system identifier */
    bool not_ahead;     /* its timeline is not above this member's */
    bool inbound;       /* it opened the connection, so its address proves nothing */
};

enum {
    HF_SITE_ASKED = 1U << 0,     /* every address has answered or failed */
    HF_SITE_CONFIRMED = 1U << 1, /* a majority of the addresses has given comparable answers */
    HF_SITE_STRANGER = 1U << 2,  /* a server that is not of this pair accepts writes */
    HF_SITE_REACHED = 1U << 3,   /* this node can connect to the other site's leader */
    HF_SITE_TOLD = 1U << 4,      /* the other site has connected to this server */
    /* The node's core adds these two to its report. */
    HF_SITE_WAITS = 1U << 5,
    HF_SITE_YIELDS = 1U << 6,
    HF_SITE_REJECTS = 1U << 7, /* from the driver: a server runs there, and rejects the login */
};

/* What a node knows of the other site: its latest comparable statement, and HF_SITE_* facts. */
struct hf_site_view {
    struct hf_site site;
    uint8_t facts;
};

/* `addresses` is the number of configured addresses. The caller adds ASKED and REJECTS. */
struct hf_site_view hf_site_summarize(const struct hf_site *own,
                                      const struct hf_site_answer *answers, unsigned count,
                                      unsigned addresses);

/* Whether each site has connected to the other. A site without an identity is not expected to. */
bool hf_site_works_both_ways(const struct hf_site *own, const struct hf_site_view *view);

struct hf_leadership {
    uint64_t term, number; /* as a server states them */
};

/* The other site's latest leadership, given the one that was `known` before these answers. */
struct hf_leadership hf_site_latest(const struct hf_site *own, struct hf_leadership known,
                                    const struct hf_site_answer *answers, unsigned count,
                                    unsigned addresses);
/* Whether a server that claims to lead has been replaced, so that a standby must not follow it. */
bool hf_site_is_deposed(uint64_t term, uint64_t leadership, struct hf_leadership latest);
/* Whether a standby's leader must adopt the history of a demoted source. Otherwise only a source
 * that serves can show that the standby has diverged. */
bool hf_site_offer_binds(const struct hf_site *own, bool offers, bool later_timeline);

enum hf_site_situation {
    HF_SITE_RUNNING,    /* the primary accepts writes, or takes over from one that just did */
    HF_SITE_UNFOLLOWED, /* the same, but the other site has not followed its promotion yet */
    HF_SITE_STARTING,   /* it starts after a pause */
    HF_SITE_UNSURE,     /* it starts, and this site may have been replaced */
};

enum hf_site_verdict {
    HF_SITE_SERVE,
    HF_SITE_WAIT,     /* do not start yet */
    HF_SITE_YIELD,    /* stop, and retain the data */
    HF_SITE_CONFLICT, /* continue, and report two primaries */
};

/* For the primary of a primary site. */
enum hf_site_verdict hf_site_judge(const struct hf_site *own, const struct hf_site_view *other,
                                   enum hf_site_situation situation);

#endif
