#include "driver/heartbeat/rules.h"

#include "base/assert.h"
#include "base/planted.h"

#define PUNCTUAL_MAX 8u

uint16_t hf_heartbeat_pause_ms(bool stated, uint16_t stated_ms, bool is_virtual)
{
    if (stated)
        return stated_ms;
    return is_virtual && !HF_PLANTED(PAUSE_IS_DEATH) ? HF_HEARTBEAT_VIRTUAL_PAUSE_MS : 0;
}

/* Of a gap only what the pause does not explain is doubled: else each snapshot would leave the next
 * death to corosync. */
uint64_t hf_heartbeat_patience_ms(uint32_t interval_ms, uint16_t pause_ms, uint32_t longest_ms)
{
    uint64_t silence_ms = (uint64_t)HF_HEARTBEAT_INTERVALS * interval_ms;
    uint64_t beyond_ms = longest_ms > pause_ms ? longest_ms - pause_ms : 0;
    return pause_ms + (2 * beyond_ms > silence_ms ? 2 * beyond_ms : silence_ms);
}

void hf_heartbeat_begin(struct hf_heartbeat_judge *judge, uint32_t interval_ms)
{
    HF_ASSERT(interval_ms > 0);
    *judge = (struct hf_heartbeat_judge){.interval_ms = interval_ms};
}

static void forget_questions(struct hf_heartbeat_judge *judge)
{
    judge->unheard = judge->others = 0;
    judge->beside_counter = judge->beside_ms = 0;
}

/* What passed until now says nothing of the owner. */
static void begin_anew(struct hf_heartbeat_judge *judge, uint64_t now_ms, bool steady)
{
    judge->moved_ms = now_ms;
    judge->steady = steady;
    forget_questions(judge);
}

/* ---- A heartbeat that rests ---- */

/* For so long after its last advance it owes no more than another one that has just advanced. */
static uint32_t excused_ms(const struct hf_heartbeat_judge *judge)
{
    return judge->rest_ms && !HF_PLANTED(REST_IS_SILENCE) ? judge->rest_ms - judge->interval_ms : 0;
}

/* A lead that stood still while this one went on tells nothing of the owner. */
static bool is_led(const struct hf_heartbeat_judge *judge)
{
    return judge->rest_ms && judge->lead.moved_ms && !HF_PLANTED(LEAD_NOT_FOLLOWED) &&
           judge->lead.moved_ms + judge->interval_ms >= judge->moved_ms;
}

/* It was seen to stand still for so many intervals. That stays true when nobody looks any more. */
static bool lead_stood(const struct hf_heartbeat_judge *judge, unsigned intervals)
{
    return is_led(judge) &&
           judge->lead.looked_ms >= judge->lead.moved_ms + (uint64_t)intervals * judge->interval_ms;
}

/* May be yet to come. Had the owner missed only the lead's writes, this one would rest no more. */
static uint64_t silent_since_ms(const struct hf_heartbeat_judge *judge)
{
    uint64_t own_ms = judge->moved_ms + excused_ms(judge), lead_ms = judge->lead.moved_ms;
    if (!lead_stood(judge, HF_HEARTBEAT_INTERVALS) || lead_ms > own_ms)
        return own_ms;
    return lead_ms > judge->moved_ms ? lead_ms : judge->moved_ms;
}

/* ---- Looks ---- */

/* Not scheduled, frozen, or its clock went back. */
static bool was_away(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    return now_ms < judge->looked_ms ||
           now_ms - judge->looked_ms > judge->interval_ms + judge->interval_ms / 2;
}

/* An owner that lives was silent on the disk for so long. */
static void remember_gap(struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    uint64_t since_ms = judge->moved_ms + excused_ms(judge);
    uint64_t gap_ms = now_ms > since_ms ? now_ms - since_ms : 0;
    if (now_ms >= judge->turned_ms + HF_HEARTBEAT_MEMORY_MS) {
        judge->longest_ms[1] = judge->longest_ms[0];
        judge->longest_ms[0] = 0;
        judge->turned_ms = now_ms;
    }
    if (gap_ms > judge->longest_ms[0])
        judge->longest_ms[0] = gap_ms < UINT32_MAX ? (uint32_t)gap_ms : UINT32_MAX;
}

static uint32_t longest_gap_ms(const struct hf_heartbeat_judge *judge)
{
    uint32_t longest_ms = is_led(judge) ? judge->lead.longest_ms : 0;
    for (unsigned k = 0; k < 2; k++)
        longest_ms = judge->longest_ms[k] > longest_ms ? judge->longest_ms[k] : longest_ms;
    return longest_ms;
}

static uint64_t patience_ms(const struct hf_heartbeat_judge *judge)
{
    return hf_heartbeat_patience_ms(judge->interval_ms, judge->pause_ms, longest_gap_ms(judge));
}

void hf_heartbeat_told(struct hf_heartbeat_judge *judge, uint16_t pause_ms)
{
    judge->pause_ms = pause_ms;
}

void hf_heartbeat_waited(struct hf_heartbeat_judge *judge, uint64_t now_ms, uint64_t waited_ms)
{
    if (waited_ms >= HF_HEARTBEAT_STALL_MS && !HF_PLANTED(FIRST_BACK_TAKES))
        judge->back_ms = now_ms;
}

static void count_punctual(struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    uint64_t due_ms = judge->moved_ms + judge->interval_ms;
    uint64_t off_ms = now_ms > due_ms ? now_ms - due_ms : due_ms - now_ms;
    bool punctual = off_ms < judge->interval_ms / 4;
    judge->punctual = punctual ? (uint8_t)((judge->punctual + 1u) % PUNCTUAL_MAX) : 0;
}

void hf_heartbeat_look(struct hf_heartbeat_judge *judge, uint64_t now_ms, bool found,
                       uint64_t counter)
{
    bool away = was_away(judge, now_ms);
    judge->looked_ms = now_ms;
    if (!found) {
        judge->seen = judge->beats = false;
        begin_anew(judge, now_ms, false);
        return;
    }
    bool moved = judge->seen && counter != judge->counter;
    if (moved && judge->beats && !away)
        remember_gap(judge, now_ms);
    if (moved)
        count_punctual(judge, now_ms);
    judge->beats |= moved;
    if (moved || !judge->seen || away)
        begin_anew(judge, now_ms, moved && !away);
    judge->seen = true;
    judge->counter = counter;
}

bool hf_heartbeat_is_late(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    return judge->beats && (now_ms >= judge->moved_ms + excused_ms(judge) + judge->interval_ms ||
                            lead_stood(judge, 1));
}

/* The first read comes a look before the write is expected: so it is seen as soon as it is there,
 * however the two clocks drift. Of one that does not rest and is punctual, every few writes are
 * enough for that. */
bool hf_heartbeat_follow(struct hf_heartbeat_judge *judge, uint64_t now_ms,
                         const struct hf_heartbeat_lead *lead)
{
    if (judge->rest_ms && lead->moved_ms > judge->lead.moved_ms)
        forget_questions(judge);
    judge->lead = *lead;
    uint32_t early_ms = judge->interval_ms * 3 / 4;
    uint32_t quiet_ms = judge->rest_ms ? judge->rest_ms - early_ms : judge->punctual ? early_ms : 0;
    return !judge->beats || !judge->steady || was_away(judge, now_ms) ||
           now_ms >= judge->moved_ms + quiet_ms || hf_heartbeat_is_late(judge, now_ms);
}

void hf_heartbeat_lead(struct hf_heartbeat_judge *judge, uint16_t rest_ms, uint32_t name,
                       struct hf_heartbeat_lead *lead)
{
    judge->rest_ms = rest_ms > judge->interval_ms ? rest_ms : 0;
    bool leads = judge->steady && !judge->rest_ms, is = lead->moved_ms && lead->by == name;
    if (leads && (is || judge->moved_ms > lead->moved_ms))
        *lead = (struct hf_heartbeat_lead){judge->moved_ms, judge->looked_ms, longest_gap_ms(judge),
                                           name};
    else if (is ||
             lead->looked_ms > judge->looked_ms + judge->interval_ms) /* the clock went back */
        *lead = (struct hf_heartbeat_lead){0};
}

/* ---- Questions ---- */

bool hf_heartbeat_to_ask(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    return hf_heartbeat_is_late(judge, now_ms) || now_ms < judge->asked_ms ||
           now_ms - judge->asked_ms >= HF_HEARTBEAT_GREETING_MS;
}

void hf_heartbeat_asked(struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    judge->asked_ms = now_ms;
    if (!hf_heartbeat_is_late(judge, now_ms))
        return;
    if (!judge->unheard++)
        judge->unheard_ms = now_ms;
}

void hf_heartbeat_answered(struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    judge->answered_ms = now_ms;
    judge->unheard = 0;
}

void hf_heartbeat_heard(struct hf_heartbeat_judge *judge, unsigned other)
{
    HF_ASSERT(other < 32);
    judge->others |= 1u << other;
}

void hf_heartbeat_look_beside(struct hf_heartbeat_judge *judge, uint64_t now_ms, uint64_t counter)
{
    judge->beside = true;
    if (judge->beside_counter && judge->beside_counter != counter)
        judge->beside_ms = now_ms;
    judge->beside_counter = counter;
}

/* ---- Verdicts ---- */

/* Our own writes arrive. */
static bool disk_takes_writes(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    return !judge->beside ||
           (judge->beside_ms && now_ms - judge->beside_ms <= 2ull * judge->interval_ms);
}

/* The silence counts from the last sign of either kind: a snapshot freezes the file system for
 * seconds, and then the machine for a moment. */
uint32_t hf_heartbeat_dead(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    uint64_t since_ms = silent_since_ms(judge);
    bool reached = judge->answered_ms && judge->answered_ms + HF_HEARTBEAT_REACHED_MS >= since_ms;
    if (judge->answered_ms > since_ms && !HF_PLANTED(STALL_USES_PATIENCE))
        since_ms = judge->answered_ms;
    uint64_t silent_ms = now_ms - since_ms;
    bool disk = judge->beats && now_ms >= since_ms && silent_ms >= patience_ms(judge);
    bool network = judge->unheard >= HF_HEARTBEAT_QUESTIONS &&
                   now_ms - judge->unheard_ms >= judge->interval_ms;
    return disk && network && reached && disk_takes_writes(judge, now_ms) ? (uint32_t)silent_ms : 0;
}

uint32_t hf_heartbeat_still(const struct hf_heartbeat_judge *judge, uint64_t now_ms)
{
    uint64_t since_ms = silent_since_ms(judge), silent_ms = now_ms - since_ms;
    bool still = judge->beats && now_ms >= since_ms && silent_ms >= patience_ms(judge);
    still &= silent_ms >= 2ull * longest_gap_ms(judge); /* no pause explains a disk that stalls */
    still &= !judge->back_ms || now_ms - judge->back_ms >= HF_HEARTBEAT_RETURN_MS;
    return still && disk_takes_writes(judge, now_ms) ? (uint32_t)silent_ms : 0;
}
