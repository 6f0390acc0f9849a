/* alert.h - the parts of holdfast-alert. Each way returns whether the letter was taken, and says in
 * `said` what came of it, without secrets. */
#ifndef HF_ALERT_ALERT_H
#define HF_ALERT_ALERT_H

#include <stdbool.h>

#include <jansson.h>

#include "base/error.h"
#include "base/strbuf.h"

#define HF_ALERT_WAIT_MS 15000 /* unless the order has "wait_ms" */

bool hf_alert_webhook(const json_t *order, const json_t *letter, struct hf_error *said);
bool hf_alert_mail(const json_t *order, const json_t *letter, struct hf_error *said);
bool hf_alert_command(const json_t *order, const json_t *letter, struct hf_error *said);

/* Whether a way could be used, as far as this node alone can see. Nothing is run or sent. */
bool hf_alert_look_webhook(const json_t *order, struct hf_error *said);
bool hf_alert_look_mail(const json_t *order, struct hf_error *said);
bool hf_alert_look_program(const json_t *order, const char *program, struct hf_error *said);

/* Whether it is known; said: "" when one more failure is carried. */
bool hf_alert_verdict(const json_t *order, struct hf_error *said);

/* text.c: adds "subject", one line, and "text", all of it for people. False: no memory. */
bool hf_alert_add_words(json_t *letter);

/* format_*.c: each returns a new list of request bodies to send in order, or NULL without memory.
 */
json_t *hf_alert_slack(const json_t *order, const json_t *message);
json_t *hf_alert_teams(const json_t *order, const json_t *message);
json_t *hf_alert_discord(const json_t *order, const json_t *message);
json_t *hf_alert_pagerduty(const json_t *order, const json_t *message);
json_t *hf_alert_alertmanager(const json_t *order, const json_t *message);

/* run.c */
int hf_alert_wait_ms(const json_t *order);
/* For good; "" = nobody. Who is not root stays who it is. */
bool hf_alert_become(const char *user, struct hf_error *said);
/* Runs a program that is root's alone, as the order's user, with this on its standard input. */
bool hf_alert_run(const json_t *order, const char *const argv[], const char *input,
                  struct hf_error *said);

#endif
