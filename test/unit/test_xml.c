/* Agent metadata, including malformed XML. */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "driver/xml.h"

static void elements_survive_malformed_text(void **unused)
{
    (void)unused;
    static const char *const descriptions[] = {"a < b && c",
                                               "<user@example.com>",
                                               "<path>",
                                               "</other>",
                                               "K\xf6ln",
                                               "<![CDATA[<a> <script> x]]>",
                                               "<!-- <action name='off'/> -->",
                                               "<style>",
                                               "it's <a b"};
    for (size_t i = 0; i < sizeof(descriptions) / sizeof(descriptions[0]); i++) {
        char text[512];
        (void)snprintf(text, sizeof(text),
                       "<stdin>:1: warning\n<?xml "
                       "version='1.0'?><resource-agent><longdesc>%s</longdesc><action name = 'on' "
                       "automatic=\"1\"/></resource-agent>",
                       descriptions[i]);
        json_auto_t *elements = hf_xml_elements(text);
        const json_t *actions = json_object_get(elements, "action");
        if (json_array_size(actions) != 1 ||
            !hf_json_is(hf_json_named(actions, "on"), "automatic", "1"))
            fail_msg("%s", descriptions[i]);
    }
}

static void declared_entities_are_not_expanded(void **unused)
{
    (void)unused;
    json_auto_t *elements =
        hf_xml_elements("<!DOCTYPE action [<!ENTITY e 'on'>]><action name='&e;'/>");
    assert_non_null(hf_json_named(json_object_get(elements, "action"), "&e;"));
}

static void the_library_does_not_stay_loaded(void **unused)
{
    (void)unused;
    json_decref(hf_xml_elements("<action/>"));
    assert_null(dlopen("libxml2.so.2", RTLD_LAZY | RTLD_NOLOAD));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(elements_survive_malformed_text),
        cmocka_unit_test(declared_entities_are_not_expanded),
        cmocka_unit_test(the_library_does_not_stay_loaded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
