/*
 * A plugin of MariaDB that does nothing, and brings one setting: hf_parser_on.
 *
 * The headers for plugins come with the server's sources only. What the server looks for in such a
 * library is as it was in 5.2.
 */
#include <stddef.h>

#define PARSER 2 /* of full texts: nobody uses it who does not ask for it */

struct parser {
    int version;
    int (*parse)(void *);
    int (*init)(void *);
    int (*deinit)(void *);
};

struct setting {
    int flags; /* 1 = yes or no */
    const char *name, *comment;
    void *check, *update;
    char *value;
    char preset;
};

struct plugin {
    int type;
    struct parser *info;
    const char *name, *author, *text;
    int license;
    int (*init)(void *);
    int (*deinit)(void *);
    unsigned version;
    void *status;
    struct setting **settings;
    const char *version_text;
    unsigned maturity;
};

static int nothing(void *unused)
{
    (void)unused;
    return 0;
}

static char on;
static struct setting setting = {.flags = 1, .name = "on", .comment = "", .value = &on};
static struct setting *settings[] = {&setting, NULL};
static struct parser parser = {0x0100, nothing, nothing, nothing};

extern int _maria_plugin_interface_version_, _maria_sizeof_struct_st_plugin_;
extern struct plugin _maria_plugin_declarations_[];

int _maria_plugin_interface_version_ = 0x0100;
int _maria_sizeof_struct_st_plugin_ = sizeof(struct plugin);
struct plugin _maria_plugin_declarations_[] = {{.type = PARSER,
                                                .info = &parser,
                                                .name = "hf_parser",
                                                .author = "",
                                                .text = "",
                                                .license = 1,
                                                .settings = settings,
                                                .version_text = "1",
                                                .maturity = 4},
                                               {0}};
