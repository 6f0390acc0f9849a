/*
 * holdfast-alert webhook|mail|command|plan - carries one alert out, for holdfastd (README.md).
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "alert/alert.h"
#include "base/compat.h"
#include "base/encoding.h"
#include "base/json.h"
#include "cli/exits.h"

static bool look_at(const char *what, const json_t *order, struct hf_error *said)
{
    return strcmp(what, "webhook") == 0 ? hf_alert_look_webhook(order, said)
           : strcmp(what, "mail") == 0
               ? hf_alert_look_mail(order, said)
               : hf_alert_look_program(order, hf_json_text(order, "program"), said);
}

static bool carry_out(const char *what, const json_t *order, struct hf_error *said)
{
    json_t *letter = json_object_get(order, "letter");
    if (strcmp(what, "plan") == 0)
        return hf_alert_verdict(order, said);
    if (hf_json_bool(order, "look"))
        return look_at(what, order, said);
    hf_error_set(said, "holdfast-alert is an internal helper of holdfastd; to send a test alert, "
                       "run: holdfast alerts test");
    if (!json_is_object(letter) || !hf_alert_add_words(letter))
        return false;
    if (strcmp(what, "webhook") == 0)
        return hf_alert_webhook(order, letter, said);
    if (strcmp(what, "mail") == 0)
        return hf_alert_mail(order, letter, said);
    return strcmp(what, "command") == 0 && hf_alert_command(order, letter, said);
}

int main(int argc, char **argv)
{
    struct hf_error said = {""};
    (void)hf_close_range(STDERR_FILENO + 1, ~0u, 0);
    (void)signal(SIGPIPE, SIG_IGN);
    json_t *order = argc == 2 ? json_loadf(stdin, 0, NULL) : NULL;
    bool ok = carry_out(order ? argv[1] : "", order, &said);
    hf_encoding_clean(said.text);
    json_t *answer = json_pack("{s:b, s:s}", "ok", ok, "text", said.text);
    bool told = json_dumpf(answer, stdout, 0) == 0 && printf("\n") > 0 && fflush(stdout) == 0;
    json_decref(answer);
    json_decref(order);
    return told ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
