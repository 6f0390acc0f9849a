/* text.c - a letter for people. */
#include <stdio.h>
#include <time.h>

#include "base/encoding.h"
#include "base/json.h"
#include "cli/alert/alert.h"
#include "cli/output/time_text.h"

#define SUBJECT_BYTES 200u

static const char *label_of(const json_t *letter)
{
    const char *kind = hf_json_text(letter, "kind");
    if (json_object_get(letter, "offline"))
        return "";
    return strcmp(kind, "over") == 0                    ? "resolved: "
           : strcmp(kind, "eased") == 0                 ? "service restored: "
           : strcmp(kind, "past") == 0                  ? "already resolved: "
           : strcmp(kind, "test") == 0                  ? "test: "
           : hf_json_is(letter, "severity", "critical") ? "CRITICAL: "
                                                        : "";
}

static void write_subject(const json_t *letter, char ret[SUBJECT_BYTES + 4])
{
    size_t cut = SUBJECT_BYTES;
    int length = snprintf(ret, SUBJECT_BYTES + 2, "[%s] %s%s", hf_json_text(letter, "cluster"),
                          label_of(letter), hf_json_text(letter, "title"));
    while (length > (int)SUBJECT_BYTES && cut && (ret[cut] & 0xc0) == 0x80)
        cut--;
    if (length > (int)SUBJECT_BYTES)
        memcpy(ret + cut, "...", 4);
    for (char *c = ret; (c = strpbrk(c, "\r\n")) != NULL;)
        *c = ' ';
    hf_encoding_clean(ret);
}

static void add_time(struct hf_strbuf *out, int64_t wall_ms)
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm local;
    char text[64];
    if (localtime_r(&seconds, &local) && strftime(text, sizeof(text), "%F %T %Z", &local))
        hf_strbuf_add(out, text);
}

static void add_part(struct hf_strbuf *out, const char *title, const json_t *lines)
{
    if (json_array_size(lines))
        hf_strbuf_addf(out, "\n%s\n", title);
    for (size_t at = 0; at < json_array_size(lines); at++)
        if (json_is_string(json_array_get(lines, at)))
            hf_strbuf_addf(out, "  %s\n", json_string_value(json_array_get(lines, at)));
}

static void write_text(const json_t *letter, const char *subject, struct hf_strbuf *out)
{
    int64_t since_ms = hf_json_int(letter, "since_ms"), time_ms = hf_json_int(letter, "time_ms");
    hf_strbuf_addf(out, "%s\n", subject);
    add_part(out, "What happened", json_object_get(letter, "what"));
    hf_strbuf_add(out, "\nStarted\n"
                       "  ");
    add_time(out, since_ms);
    if (time_ms >= since_ms + 1000)
        hf_strbuf_addf(out, ", %s before this alert", hf_time_period(time_ms - since_ms).text);
    hf_strbuf_add(out, "\n");
    add_part(out, "What was done", json_object_get(letter, "done"));
    add_part(out, "What to do", json_object_get(letter, "todo"));
    if (hf_json_int(letter, "dropped") > 0)
        hf_strbuf_addf(out, "\nEarlier alerts that could not be sent and were discarded: %lld\n",
                       (long long)hf_json_int(letter, "dropped"));
    hf_strbuf_addf(out, "\nHoldfast on %s, ", hf_json_text(letter, "node"));
    add_time(out, time_ms);
    hf_strbuf_addf(out, "; %s\n", hf_json_text(letter, "id"));
}

bool hf_alert_add_words(json_t *letter)
{
    char subject[SUBJECT_BYTES + 4];
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    write_subject(letter, subject);
    write_text(letter, subject, &text);
    return hf_strbuf_ok(&text) &&
           json_object_set_new(letter, "subject", json_string(subject)) == 0 &&
           json_object_set_new(letter, "text", json_string(text.data)) == 0;
}
