/* Values with units: what has one meaning is read, what has two is refused with both. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "config/config.h"
#include "config/unit.h"

static void one_meaning(void **unused)
{
    (void)unused;
    static const struct {
        enum hf_kind kind;
        const char *text, *written;
    } good[] = {
        {HF_KIND_SIZE, "2GiB", "2GiB"},
        {HF_KIND_SIZE, "2 GiB", "2GiB"},
        {HF_KIND_SIZE, "2gib", "2GiB"},
        {HF_KIND_SIZE, "1.5 GIB", "1536MiB"},
        {HF_KIND_SIZE, "0.5TiB", "512GiB"},
        {HF_KIND_DURATION, "30 s", "30s"},
        {HF_KIND_DURATION, "30S", "30s"},
        {HF_KIND_DURATION, "0.5s", "500ms"},
        {HF_KIND_DURATION, "90 Minutes", "90min"},
        {HF_KIND_DURATION, "999999999999h", "999999999999h"},
        {HF_KIND_CPU, "0.5", "500m"},
        {HF_KIND_CPU, "0,5", "500m"},
        {HF_KIND_CPU, "0.125", "125m"},
        {HF_KIND_SIZE, "1,5 GiB", "1536MiB"},
        {HF_KIND_CPU, "500 m", "500m"},
        {HF_KIND_CPU, "4 cores", "4"},
        {HF_KIND_NETWORK, "10 gbit", "10Gbit"},
        {HF_KIND_NETWORK, "2.5Gbit/s", "2500Mbit"},
        {HF_KIND_NETWORK, "100Mbps", "100Mbit"},
        {HF_KIND_RATE, "60K", "60k"},
        {HF_KIND_RATE, "1.5M", "1500k"},
        {HF_KIND_NUMBER, "3", "3"},
    };
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        uint64_t value = 0;
        hf_strbuf_init(&out);
        assert_true(hf_unit_parse(good[i].kind, good[i].text, &value));
        hf_unit_format(good[i].kind, value, &out);
        assert_string_equal(out.data, good[i].written);
    }
}

static void no_meaning_or_two(void **unused)
{
    (void)unused;
    static const struct {
        enum hf_kind kind;
        const char *text, *advice; /* "" = none: the example of the key is shown */
    } bad[] = {
        {HF_KIND_SIZE, "2GB", "Use 2GiB (binary gigabytes) or 1907MiB (decimal gigabytes)."},
        {HF_KIND_SIZE, "48 g", "Use 48GiB (binary gigabytes) or 45776MiB (decimal gigabytes)."},
        {HF_KIND_SIZE, "48", "Use 48MiB, 48GiB or 48TiB."},
        {HF_KIND_SIZE, "0.3GiB", "Use 308MiB; finer precision is not supported."},
        {HF_KIND_DURATION, "2m", "Use 2min (minutes) or 2ms (milliseconds)."},
        {HF_KIND_DURATION, "30", "Use 30ms, 30s, 30min or 30h."},
        {HF_KIND_CPU, "500M", "Use 500m or 500."},
        {HF_KIND_NETWORK, "10GB/s", "Use 10Gbit (bits) or 80Gbit (bytes)."},
        {HF_KIND_NETWORK, "10mbps", "Use 10Mbit (bits) or 80Mbit (bytes)."},
        {HF_KIND_RATE, "1m", "Use 1, 1k or 1M."},
        {HF_KIND_RATE, "1,000",
         "Use 1k (if you meant a thousands separator) or 1 (if you meant a decimal point)."},
        {HF_KIND_SIZE, "1.500GiB",
         "Use 1500GiB (if you meant a thousands separator) or 1536MiB (if you meant a decimal "
         "point)."},
        {HF_KIND_NUMBER, "1,000",
         "Use 1000 (if you meant a thousands separator) or 1 (if you meant a decimal point)."},
        {HF_KIND_CPU, "1,2,3", ""},
        {HF_KIND_NUMBER, "1.0", ""},
        {HF_KIND_SIZE, "", ""},
        {HF_KIND_SIZE, "GiB", ""},
        {HF_KIND_SIZE, "-1GiB", ""},
        {HF_KIND_SIZE, ".5GiB", ""},
        {HF_KIND_CPU, "1.", ""},
        {HF_KIND_CPU, "1.2.3", ""},
        {HF_KIND_CPU, "1000000000000", ""},
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        uint64_t value = 0;
        hf_strbuf_init(&out);
        assert_false(hf_unit_parse(bad[i].kind, bad[i].text, &value));
        assert_int_equal(hf_unit_advise(bad[i].kind, bad[i].text, &out), bad[i].advice[0] != '\0');
        assert_string_equal(out.data, bad[i].advice);
    }
}

static void windows(void **unused)
{
    (void)unused;
    static const char *const good[] = {"02:00-04:00", "2:00-4:00", "2:00 - 04:00"};
    static const char *const bad[] = {
        "",           "2-4",  "2:0-4:00",    "24:00-04:00", "2:60-4:00", "2:00-2:00",
        "2:00-4:00x", "2:00", "002:00-4:00", "-2:00-4:00",  "2:00-4:000"};
    uint16_t from = 0, to = 0;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        from = to = 0;
        assert_true(hf_window_parse(good[i], &from, &to));
        assert_int_equal(from, 120);
        assert_int_equal(to, 240);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(hf_window_parse(bad[i], &from, &to));
    assert_true(hf_window_parse("22:00-24:00", &from, &to) && from == 1320 && to == 0);
    assert_false(hf_window_parse("22:00-24:01", &from, &to));
}

/* Whole files that differ in such forms only are written alike. */
static void what_is_written_back(void **unused)
{
    (void)unused;
#define FILE_OF(role, memory, type, first)                                                         \
    "cluster: c\nnetworks: {public: {subnet: 10.0.0.0/24}}\nnodes:\n"                              \
    "  n1: {public: 10.0.0.1, role: " role ", capacity: {memory: " memory "}}\ninstances:\n"       \
    "  a: {engine: {type: " type ", version: 15, data: /srv/a/data}, start_first: " first          \
    ", disks: [{device: /dev/x, mount: /srv/a}]}\n"
    static const char *const files[] = {FILE_OF("passive", "2GiB", "postgresql", "true"),
                                        FILE_OF("Passive", "2 gib", "PostgreSQL", "Yes")};
    struct hf_strbuf written[2];
    struct hf_spec *spec = calloc(1, sizeof(*spec));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    assert_true(spec && errors);
    for (unsigned i = 0; i < 2; i++) {
        int r = hf_config_parse("f", files[i], strlen(files[i]), NULL, spec, errors);
        if (r != 0)
            fail_msg("%s", errors->items[0].text);
        hf_strbuf_init(&written[i]);
        assert_int_equal(hf_config_write(spec, &written[i]), 0);
    }
    assert_non_null(strstr(written[0].data, "memory: 2GiB"));
    assert_string_equal(written[0].data, written[1].data);
    hf_strbuf_release(&written[0]);
    hf_strbuf_release(&written[1]);
    free(spec);
    free(errors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_meaning),
        cmocka_unit_test(no_meaning_or_two),
        cmocka_unit_test(windows),
        cmocka_unit_test(what_is_written_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
