/*
 * mail.c - a letter as a mail (RFC 5322), given to this computer's sendmail, which delivers it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/alert/alert.h"

#define TO_MAX 8u
#define WORD_BYTES 42u /* of an encoded word, but for its last character */

static bool is_plain(const char *text)
{
    for (const char *c = text; *c; c++)
        if (*c < ' ' || *c > '~')
            return false;
    return !strstr(text, "=?");
}

/* RFC 2047, for any script; a word ends between two characters. */
static void add_subject(struct hf_strbuf *out, const char *subject)
{
    if (is_plain(subject)) {
        hf_strbuf_addf(out, "Subject: %s\n", subject);
        return;
    }
    hf_strbuf_add(out, "Subject:");
    for (const unsigned char *c = (const unsigned char *)subject; *c;) {
        hf_strbuf_add(out, " =?UTF-8?Q?");
        for (unsigned bytes = 0; *c && (bytes < WORD_BYTES || (*c & 0xc0) == 0x80); c++) {
            bool plain = *c >= ' ' && *c <= '~' && !strchr("=?_", *c);
            hf_strbuf_addf(out, plain ? "%c" : "=%02X", *c == ' ' ? '_' : *c);
            bytes += plain ? 1 : 3;
        }
        hf_strbuf_add(out, "?=\n");
    }
}

/* The same wherever and however often it is sent. */
static void add_id(struct hf_strbuf *out, const char *header, const char *id, const char *end)
{
    hf_strbuf_addf(out, "%s: <", header);
    for (const char *c = id; *c; c++)
        hf_strbuf_addf(out, "%c",
                       *c > ' ' && *c <= '~' && !strchr("()<>[]:;@\\,.\"", *c) ? *c : '_');
    hf_strbuf_addf(out, "%s@holdfast.invalid>\n", end);
}

static void write_mail(const json_t *order, const json_t *letter, struct hf_strbuf *out)
{
    time_t seconds = (time_t)(hf_json_int(letter, "time_ms") / 1000);
    const char *kind = hf_json_text(letter, "kind");
    struct tm local;
    char date[64];
    if (hf_json_text(order, "from")[0])
        hf_strbuf_addf(out, "From: %s\n", hf_json_text(order, "from"));
    hf_strbuf_addf(out, "To: %s\n", hf_json_text(order, "to"));
    add_subject(out, hf_json_text(letter, "subject"));
    if (localtime_r(&seconds, &local) && strftime(date, sizeof(date), "%a, %d %b %Y %T %z", &local))
        hf_strbuf_addf(out, "Date: %s\n", date);
    add_id(out, "Message-ID", hf_json_text(letter, "id"), "");
    if (strcmp(kind, "over") == 0 || strcmp(kind, "eased") == 0 || strcmp(kind, "worse") == 0)
        add_id(out, "In-Reply-To", hf_json_text(letter, "trouble"), "-trouble");
    hf_strbuf_addf(out,
                   "Auto-Submitted: auto-generated\nMIME-Version: 1.0\n"
                   "Content-Type: text/plain; charset=UTF-8\nContent-Transfer-Encoding: 8bit\n\n%s",
                   hf_json_text(letter, "text"));
}

static bool find_sendmail(char *ret, size_t size, struct hf_error *said)
{
    for (const char *at = getenv("PATH"); at && *at; at += *at == ':') {
        int length = (int)strcspn(at, ":");
        (void)snprintf(ret, size, "%.*s/sendmail", length, at);
        if (*at == '/' && access(ret, X_OK) == 0)
            return true;
        at += length;
    }
    hf_error_set(said, "cannot find /usr/sbin/sendmail; install a mail transfer agent such as "
                       "postfix or msmtp-mta");
    return false;
}

bool hf_alert_look_mail(const json_t *order, struct hf_error *said)
{
    char program[512];
    return find_sendmail(program, sizeof(program), said) &&
           hf_alert_look_program(order, program, said);
}

bool hf_alert_mail(const json_t *order, const json_t *letter, struct hf_error *said)
{
    char program[512], to[512], *rest = to;
    const char *argv[TO_MAX + 6] = {program, "-oi"}, *one;
    unsigned count = 2;
    struct hf_strbuf HF_STRBUF_CLEANUP mail;
    hf_strbuf_init(&mail);
    if (!find_sendmail(program, sizeof(program), said))
        return false;
    if (hf_json_text(order, "from")[0]) {
        argv[count++] = "-f";
        argv[count++] = hf_json_text(order, "from");
    }
    argv[count++] = "--";
    (void)snprintf(to, sizeof(to), "%s", hf_json_text(order, "to"));
    while (count < TO_MAX + 5 && (one = strsep(&rest, ", ")) != NULL)
        if (one[0])
            argv[count++] = one;
    write_mail(order, letter, &mail);
    hf_error_set(said, "out of memory");
    return hf_strbuf_ok(&mail) && hf_alert_run(order, argv, mail.data, said);
}
