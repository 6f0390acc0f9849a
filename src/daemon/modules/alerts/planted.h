/* planted.h - faults that test/unit/test_alerts_world.c must find; as base/planted.h. */
#ifndef HF_DAEMON_MODULES_ALERTS_PLANTED_H
#define HF_DAEMON_MODULES_ALERTS_PLANTED_H

#define HF_ALERT_PLANTS_LIST(X)                                                                    \
    X(NO_SETTLING, "each sign is told as it comes")                                                \
    X(FOLLOWERS_ALONE, "what follows from a lost node is a trouble of its own")                    \
    X(UNSURE_IS_OVER, "an instance that is tried again counts as served")                          \
    X(FORGOTTEN_IS_OVER, "what a new daemon has not seen yet counts as gone")                      \
    X(MARK_STAYS, "a failover that was told is not marked so")                                     \
    X(NEVER_OVER, "the end of a trouble is not told")                                              \
    X(NEWEST_FIRST, "the newest letter goes first")                                                \
    X(CLAIM_UNCHECKED, "a letter is carried although another node is at it")                       \
    X(SENT_UNSHARED, "what other nodes have sent is not heard")                                    \
    X(SENT_UNKEPT, "what was sent is forgotten with the daemon")                                   \
    X(CARRIED_UNAGREED, "a letter leaves before the others have it")                               \
    X(ONE_CARRIER, "a node whose way out is down is not relieved")                                 \
    X(MINORITY_CARRIES, "a node without quorum sends the cluster's letters")                       \
    X(HUNG_AWAITED, "a daemon that hangs is waited for without end")

#define HF_ALERT_PLANT_NAME(name, what) HF_ALERT_PLANT_##name,
enum hf_alert_plant { HF_ALERT_PLANT_NONE, HF_ALERT_PLANTS_LIST(HF_ALERT_PLANT_NAME) };
#undef HF_ALERT_PLANT_NAME

#ifdef HF_ALERT_PLANTS
extern enum hf_alert_plant hf_alert_planted;
#define HF_ALERT_PLANTED(name) (hf_alert_planted == HF_ALERT_PLANT_##name)
#else
#define HF_ALERT_PLANTED(name) (HF_ALERT_PLANT_NONE == HF_ALERT_PLANT_##name)
#endif

#endif
