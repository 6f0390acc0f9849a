/*
 * format_chat.c - alerts for Slack, Microsoft Teams and Discord.
 *
 * An alert can quote a server's error message, so no part of it may become markup or a mention.
 */
#include "alert/alert.h"
#include "base/json.h"

/* Limits are applied to bytes after escaping, which is never less than the services count. */
#define SLACK_BYTES 4000U
#define DISCORD_BYTES 2000U
#define TEAMS_BYTES 10000U /* JSON escapes can double this; a request may have 28 KB */
#define DISCORD_SUPPRESS_EMBEDS 4
#define ELLIPSIS "..."

typedef void (*escape_fn)(char c, struct hf_strbuf *out);

static void escape_nothing(char c, struct hf_strbuf *out)
{
    hf_strbuf_add_bytes(out, (unsigned char)c < ' ' ? " " : &c, 1);
}

static void escape_slack(char c, struct hf_strbuf *out)
{
    if (strchr("&<>", c))
        hf_strbuf_add(out, c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;");
    else
        escape_nothing(c, out);
}

static void escape_discord(char c, struct hf_strbuf *out)
{
    if (strchr("\\*_~`|[]<>#", c))
        hf_strbuf_add(out, "\\");
    escape_nothing(c, out);
}

/* Cuts each line between two characters once it has line_bytes. */
static void add_lines(const char *text, escape_fn escape, size_t line_bytes, struct hf_strbuf *out)
{
    for (size_t start = 0; *text; text++) {
        if (*text == '\n') {
            hf_strbuf_add(out, "\n");
            start = out->length;
        } else if (out->length - start >= line_bytes && (*text & 0xc0) != 0x80) {
            hf_strbuf_add(out, ELLIPSIS);
            text += strcspn(text, "\n") - 1;
        } else {
            escape(*text, out);
        }
    }
}

/* Shortens the longest lines, so that the advice at the end stays. A message has few lines. */
static json_t *fit(const json_t *message, escape_fn escape, size_t bytes)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    size_t line_bytes = bytes;
    hf_strbuf_init(&out);
    do {
        hf_strbuf_clear(&out);
        add_lines(hf_json_text(message, "text"), escape, line_bytes, &out);
        line_bytes = line_bytes * 9 / 10;
    } while (out.length > bytes && line_bytes);
    return hf_strbuf_ok(&out) ? json_string(out.data) : NULL;
}

json_t *hf_alert_slack(const json_t *order, const json_t *message)
{
    (void)order;
    return json_pack("[{s:o, s:b, s:b}]", "text", fit(message, escape_slack, SLACK_BYTES), "mrkdwn",
                     false, "unfurl_links", false);
}

json_t *hf_alert_discord(const json_t *order, const json_t *message)
{
    (void)order;
    return json_pack("[{s:o, s:{s:[]}, s:i}]", "content",
                     fit(message, escape_discord, DISCORD_BYTES), "allowed_mentions", "parse",
                     "flags", DISCORD_SUPPRESS_EMBEDS);
}

/* A TextRun is not interpreted as Markdown, unlike a TextBlock. */
static json_t *card_line(const char *line, size_t length, bool heading, const char *color)
{
    return json_pack("{s:s, s:s, s:[{s:s, s:s%, s:s, s:s}]}", "type", "RichTextBlock", "spacing",
                     heading ? "medium" : "none", "inlines", "type", "TextRun", "text", line,
                     length, "weight", heading ? "bolder" : "default", "color", color);
}

json_t *hf_alert_teams(const json_t *order, const json_t *message)
{
    (void)order;
    json_auto_t *text = fit(message, escape_nothing, TEAMS_BYTES);
    const char *color = hf_json_is(message, "severity", "critical") ? "attention"
                        : hf_json_is(message, "severity", "ok")     ? "good"
                                                                    : "warning";
    json_t *body = text ? json_array() : NULL;
    for (const char *line = json_string_value(text); line && *line; line += strspn(line, "\n")) {
        size_t indent = strspn(line, " "), length = strcspn(line, "\n");
        (void)json_array_append_new(body,
                                    card_line(line + indent, length - indent, !indent, color));
        color = "default";
        line += length;
    }
    json_t *card =
        json_pack("{s:s, s:s, s:s, s:{s:s}, s:o}", "$schema",
                  "http://adaptivecards.io/schemas/adaptive-card.json", "type", "AdaptiveCard",
                  "version", "1.2", "msteams", "width", "Full", "body", body);
    return json_pack("[{s:s, s:[{s:s, s:n, s:o}]}]", "type", "message", "attachments",
                     "contentType", "application/vnd.microsoft.card.adaptive", "contentUrl",
                     "content", card);
}
