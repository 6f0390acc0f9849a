/* Sessions: what a ticket proves, and that one which was ended stays so. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/modules/sessions/ended.h"
#include "fake_host.h"

#define LONGEST_MS 1000000u

static const uint8_t key[128] = {1}, other_key[128] = {2};

static struct hf_ticket ticket_of(const char *name, uint64_t round, uint64_t until_ms)
{
    struct hf_ticket ticket = {.role = "view", .round = round, .until_ms = until_ms};
    assert_true(hf_ticket_draw(ticket.id));
    (void)snprintf(ticket.name, sizeof(ticket.name), "%s", name);
    (void)snprintf(ticket.account, sizeof(ticket.account), "CORP\\%s", name);
    return ticket;
}

/* Takes over entry. */
static bool add(json_t *list, json_t *entry, uint64_t now_ms)
{
    json_t *more = json_pack("[o]", entry);
    bool news = hf_ended_add(list, more, now_ms);
    json_decref(more);
    return news;
}

static void test_only_what_was_written_is_read(void **state)
{
    struct hf_ticket ticket = ticket_of("\xc3\xa4nna \"a\" as root", 5, 7), read;
    char text[HF_TICKET_TEXT_MAX];
    (void)state;
    assert_true(hf_ticket_write(&ticket, key, sizeof(key), text));
    assert_true(hf_ticket_read(text, key, sizeof(key), &read));
    assert_memory_equal(&ticket, &read, offsetof(struct hf_ticket, role) + sizeof(read.role));
    assert_true(read.round == 5 && read.until_ms == 7);
    assert_false(hf_ticket_read(text, other_key, sizeof(other_key), &read));
    for (size_t at = 0; text[at]; at++) {
        char was = text[at];
        for (unsigned other = 0; other < 128; other++) {
            text[at] = (char)other;
            assert_int_equal(hf_ticket_read(text, key, sizeof(key), &read), text[at] == was);
        }
        text[at] = was;
    }
}

/* The reader is that of the releases, so they accept such a token too. */
static void test_fingerprints_never_make_a_token_unreadable(void **state)
{
    struct hf_ticket ticket = ticket_of("anna", 5, 7), read;
    char plain[HF_TICKET_TEXT_MAX], text[HF_TICKET_TEXT_MAX];
    (void)state;
    for (int long_names = 0; long_names < 2; long_names++) {
        if (long_names)
            memset(ticket.account, '"', sizeof(ticket.account) - 1);
        ticket.pins[0] = '\0';
        assert_true(hf_ticket_write(&ticket, key, sizeof(key), plain));
        memset(ticket.pins, 'x', sizeof(ticket.pins) - 1);
        assert_true(hf_ticket_write(&ticket, key, sizeof(key), text));
        assert_true(strlen(text) > strlen(plain) + 400);
        assert_true(hf_ticket_read(text, key, sizeof(key), &read));
        assert_string_equal(read.account, ticket.account);
    }
}

static void test_a_person_is_known_also_under_sudo(void **state)
{
    static const struct {
        const char *name;
        bool ended;
    } cases[] = {{"anna", true},
                 {"Anna as root", true},
                 {"bob as anna", true},
                 {"annabel", false},
                 {"ann", false},
                 {"hanna as root", false},
                 {"bartholomew.long@corp.e as root", true}};
    json_t *list = json_array();
    (void)state;
    assert_true(add(list, hf_ended_all(list, "anna", 100), 100));
    assert_true(add(list, hf_ended_all(list, "bartholomew.long@corp.example.com", 100), 100));
    assert_false(add(list, json_pack("{s:i}", "name", 1), 100));
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        struct hf_ticket ticket = ticket_of(cases[c].name, 0, 1000);
        assert_int_equal(hf_ended_has(list, &ticket), cases[c].ended);
    }
    json_decref(list);
}

static void test_a_logout_ends_what_was_before_it_whatever_clocks_say(void **state)
{
    static const uint64_t clocks_ms[] = {5000, 90000000, 5001, 5001, 1};
    json_t *list = json_array();
    (void)state;
    for (size_t c = 0; c < sizeof(clocks_ms) / sizeof(clocks_ms[0]); c++) {
        struct hf_ticket ticket = ticket_of("anna", hf_ended_round(list), LONGEST_MS);
        assert_false(hf_ended_has(list, &ticket));
        assert_true(add(list, hf_ended_all(list, c % 2 ? "" : "anna", clocks_ms[c]), clocks_ms[c]));
        assert_true(hf_ended_has(list, &ticket));
    }
    json_decref(list);
}

static void test_one_who_ends_many_ends_nobody_elses(void **state)
{
    struct hf_ticket others = ticket_of("bob", 0, LONGEST_MS);
    json_t *list = json_array();
    (void)state;
    for (unsigned n = 1; n < 4 * HF_ENDED_MAX; n++) {
        struct hf_ticket ticket = ticket_of("anna as root", hf_ended_round(list), LONGEST_MS);
        assert_false(hf_ended_has(list, &ticket));
        assert_true(add(list, hf_ended_one(&ticket), n));
        assert_true(json_array_size(list) <= HF_ENDED_EACH_MAX);
    }
    assert_false(hf_ended_has(list, &others));
    json_decref(list);
}

static void test_what_has_expired_makes_room(void **state)
{
    struct hf_ticket lasting = ticket_of("anna", 0, LONGEST_MS);
    json_t *list = json_array();
    (void)state;
    for (unsigned n = 1; n < 4 * HF_ENDED_EACH_MAX; n++) {
        struct hf_ticket ticket = ticket_of("anna", 0, n + 3);
        assert_true(add(list, hf_ended_one(&ticket), n));
    }
    assert_false(hf_ended_has(list, &lasting));
    json_decref(list);
}

/* Two nodes hear of different ones, and then of each other's. */
static void test_the_list_is_bounded_and_forgets_none(void **state)
{
    static struct hf_ticket tickets[1500];
    json_t *lists[2] = {json_array(), json_array()};
    unsigned seed = 1, count = sizeof(tickets) / sizeof(tickets[0]);
    char name[64];
    (void)state;
    for (unsigned n = 0; n < count; n++) {
        (void)snprintf(name, sizeof(name), "%-63d", rand_r(&seed) % 200);
        tickets[n] = ticket_of(name, hf_ended_round(lists[n % 2]), n + rand_r(&seed) % 4000);
        (void)add(lists[n % 2], hf_ended_one(&tickets[n]), n);
        assert_true(json_array_size(lists[n % 2]) <= HF_ENDED_MAX);
        assert_true(n % 50 ||
                    json_dumpb(lists[n % 2], NULL, 0, JSON_COMPACT) < FAKE_FRAME_MAX * 3 / 4);
    }
    (void)hf_ended_add(lists[0], lists[1], count);
    for (unsigned n = 0; n < count; n++)
        assert_true(tickets[n].until_ms < count || hf_ended_has(lists[0], &tickets[n]));
    json_decref(lists[0]);
    json_decref(lists[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_what_was_written_is_read),
        cmocka_unit_test(test_fingerprints_never_make_a_token_unreadable),
        cmocka_unit_test(test_a_person_is_known_also_under_sudo),
        cmocka_unit_test(test_a_logout_ends_what_was_before_it_whatever_clocks_say),
        cmocka_unit_test(test_what_has_expired_makes_room),
        cmocka_unit_test(test_one_who_ends_many_ends_nobody_elses),
        cmocka_unit_test(test_the_list_is_bounded_and_forgets_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
