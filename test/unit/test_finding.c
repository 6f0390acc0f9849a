/* Finding codes: compatibility with released nodes, and independence from the text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/finding_wire.h"
#include "base/strbuf.h"

/* These lines are literals on purpose: released nodes send them and parse them. */
static void lines_of_released_nodes_are_classified(void **state)
{
    static const char *const lines[HF_FINDING_CODES] = {
        [HF_FINDING_OTHER] = "disk /dev/sdb: read-only",
        [HF_FINDING_FILE_MISSING] = "hba_file /etc/a: Permission denied",
        [HF_FINDING_DIRECTORY] = "folder /run: No space left on device",
        [HF_FINDING_LOW_MEMORY] = "shared_buffers is 9 MiB, and the node has 8 MiB",
        [HF_FINDING_DATA_LOCAL] = "the log /a: a takeover would lose it",
        [HF_FINDING_TABLESPACE_LOCAL] = "the tablespace /a: a takeover would lose it",
        [HF_FINDING_TABLE_LOCAL] = "the table /a: a takeover would lose it. Move it",
        [HF_FINDING_DATA_MISSING] = "the table /a: it stayed on a node that served before",
        [HF_FINDING_OTHER_VERSION] = "MariaDB 11 is installed on this node, and version 10",
        [HF_FINDING_NODE_SPECIFIC] = "the machine key of this node: a",
        [HF_FINDING_UNKNOWN] = "the edition cannot be told: no error log",
        [HF_FINDING_DOUBTFUL] = "doubtful: setting a",
        [HF_FINDING_MINOR] = "warning: no checkpoint",
        [HF_FINDING_LOGIN_REFUSED] = "the server refuses the login of a",
        [HF_FINDING_START_BLOCKED] = "it waits for the other site: warning: a",
        [HF_FINDING_DISK_TAKEN] = "the disk of main",
        [HF_FINDING_NODE_SHUTDOWN] = "for the reboot of db1",
    };
    (void)state;
    for (enum hf_finding_code code = 0; code < HF_FINDING_CODES; code++) {
        if (!lines[code])
            continue;
        json_auto_t *report = json_pack("{s:[s]}", "lacks", lines[code]);
        assert_int_equal(hf_finding_get(report, "lacks", 0).code, code);
        assert_false(hf_finding_stored_is(NULL, code));
    }
}

static void no_text_changes_the_code(void **state)
{
    char long_path[5000];
    const char *texts[] = {"reworded",
                           long_path,
                           "warning: x",
                           "hba_file /a: x",
                           "/a takeover would lose it",
                           "/it stayed on a node that served before",
                           "/a cannot be told: b",
                           "a failover would lose it"};
    (void)state;
    (void)snprintf(long_path, sizeof(long_path), "/%04096d", 0);
    for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
        json_auto_t *report = json_pack("{s:[]}", "lacks");
        for (enum hf_finding_code code = 0; code < HF_FINDING_CODES; code++) {
            json_array_append_new(json_object_get(report, "lacks"), json_string(texts[t]));
            hf_finding_attach(report, "lacks", code);
        }
        for (enum hf_finding_code code = 0; code < HF_FINDING_CODES; code++) {
            assert_int_equal(hf_finding_get(report, "lacks", code).code, code);
            assert_string_equal(hf_finding_get(report, "lacks", code).text, texts[t]);
        }
    }
}

static void expect_line(enum hf_finding_code code, const char *text, const char *line)
{
    json_auto_t *report = hf_finding_attach(json_pack("{s:s}", "text", text), "text", code);
    assert_string_equal(json_string_value(json_object_get(report, "text")), line);
}

static void released_nodes_get_their_markers(void **state)
{
    (void)state;
    expect_line(HF_FINDING_TABLE_LOCAL, "the table /a: a failover would lose it.",
                "the table /a: a takeover would lose it.");
    expect_line(HF_FINDING_DATA_LOCAL, "/it stayed on a node that served before...",
                "/it_stayed on a node that served before... (a takeover would lose it)");
    expect_line(HF_FINDING_DISK_TAKEN, "the disk belongs to instance main", "the disk of main");
    expect_line(HF_FINDING_START_BLOCKED, "waiting for db1", "it waits for db1");
    expect_line(HF_FINDING_DOUBTFUL, "setting a", "doubtful: setting a");
    expect_line(HF_FINDING_OTHER, "anything", "anything");
}

static void unknown_codes_and_missing_fields_are_accepted(void **state)
{
    json_auto_t *report = json_pack("{s:s, s:i, s:{s:{s:s}}}", "a", "warning: x", "b", 1,
                                    "findings", "a.0", "code", "from-a-newer-version");
    (void)state;
    assert_int_equal(hf_finding_get(report, "a", 0).code, HF_FINDING_OTHER);
    assert_string_equal(hf_finding_get(report, "b", 0).text, "");
    assert_string_equal(hf_finding_get(NULL, "c", 0).text, "");
}

static void a_tag_belongs_to_one_line(void **state)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    (void)state;
    hf_strbuf_init(&lines);
    hf_strbuf_add(&lines, "a\n");
    hf_strbuf_add(hf_strbuf_tag(&lines, HF_FINDING_MINOR), "b\nc\n");
    assert_int_equal(hf_strbuf_tag_of(&lines, lines.data), HF_FINDING_OTHER);
    assert_int_equal(hf_strbuf_tag_of(&lines, lines.data + 2), HF_FINDING_MINOR);
    assert_int_equal(hf_strbuf_tag_of(&lines, lines.data + 4), HF_FINDING_OTHER);
    hf_strbuf_clear(&lines);
    hf_strbuf_add(&lines, "a\nb\n");
    assert_int_equal(hf_strbuf_tag_of(&lines, lines.data + 2), HF_FINDING_OTHER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_of_released_nodes_are_classified),
        cmocka_unit_test(no_text_changes_the_code),
        cmocka_unit_test(released_nodes_get_their_markers),
        cmocka_unit_test(unknown_codes_and_missing_fields_are_accepted),
        cmocka_unit_test(a_tag_belongs_to_one_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
