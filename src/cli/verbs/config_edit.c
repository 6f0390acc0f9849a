/*
 * holdfast config edit: opens the configuration in an editor and applies the result.
 *
 * The draft is a private file whose first line names the version that it is based on. It is kept
 * unless it was applied or has no changes. Reopening a draft merges later versions into it.
 */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <wordexp.h>

#include "base/child.h"
#include "base/durable_file.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/host_name.h"
#include "cli/read_file.h"
#include "cli/verbs/apply_text.h"
#include "cli/verbs/config_versions.h"
#include "config/translate.h"

#define VERB "config"
#define MARKER "# holdfast-base-version:"
#define HEADER MARKER " %lld\n# Save and quit to apply. An empty file cancels the edit.\n"
#define EDITOR_WORDS_MAX 30U

struct draft {
    char path[PATH_MAX];
    long long version;
    struct hf_strbuf base; /* the text of that version */
    bool disposable;
};

static int fail(const char *what, const char *detail)
{
    (void)fprintf(stderr, "holdfast " VERB ": %s: %s\n", what, detail);
    return HF_EXIT_REFUSED;
}

/* A version of 0 is replaced by the current one. */
static int fetch(long long *version, struct hf_strbuf *out)
{
    json_auto_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s, s:o*}", "verb", "export", "version",
                                       *version ? json_integer(*version) : NULL),
                             &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(reply, "data");
    *version = hf_json_int(data, "version");
    hf_strbuf_clear(out);
    hf_strbuf_addf(out, HEADER, *version);
    hf_config_translate(hf_json_text(data, "text"), HF_NAMES_MANUAL, out);
    return HF_EXIT_OK;
}

static int save(const struct draft *draft, const struct hf_strbuf *text)
{
    int rc = hf_strbuf_ok(text) ? hf_durable_file_write(draft->path, text->data, text->length, 0600)
                                : -ENOMEM;
    return rc < 0 ? fail(draft->path, strerror(-rc)) : HF_EXIT_OK;
}

static int create(struct draft *draft)
{
    const char *directory = getenv("TMPDIR");
    int code = fetch(&draft->version, &draft->base);
    if (code != HF_EXIT_OK)
        return code;
    (void)snprintf(draft->path, sizeof(draft->path), "%s/holdfast-edit-XXXXXX.yaml",
                   directory && *directory ? directory : "/var/tmp");
    int fd = mkstemps(draft->path, (int)strlen(".yaml"));
    if (fd < 0)
        return fail(draft->path, strerror(errno));
    (void)close(fd);
    return save(draft, &draft->base);
}

static long long version_of(const char *text)
{
    const char *marker = strstr(text, MARKER);
    return marker ? strtoll(marker + strlen(MARKER), NULL, 10) : 0;
}

/* diff3 exits with 1 if it has marked conflicts. Those are not valid YAML. */
static int merge(const struct draft *draft, const char *edited, const char *former)
{
    const char *texts[] = {edited, former, draft->base.data};
    char paths[3][64];
    int fds[3];
    bool written = true;
    struct hf_strbuf HF_STRBUF_CLEANUP merged;
    hf_strbuf_init(&merged);
    for (unsigned k = 0; k < 3; k++) {
        fds[k] = memfd_create("configuration", MFD_CLOEXEC);
        written &= dprintf(fds[k], "%s", texts[k]) >= 0;
        (void)snprintf(paths[k], sizeof(paths[k]), "/proc/%d/fd/%d", getpid(), fds[k]);
    }
    const struct hf_child_spec diff3 = {.argv = HF_ARGV("diff3", "-m", "-E", "--strip-trailing-cr",
                                                        "-L", "your edit", "-L", "base", "-L",
                                                        "cluster", paths[0], paths[1], paths[2]),
                                        .environment = HF_CHILD_C_ENVIRONMENT,
                                        .out = HF_CHILD_PIPE};
    int status = written ? hf_child_run(&diff3, HF_CHILD_FOREVER, &merged) : -ENOMEM;
    for (unsigned k = 0; k < 3; k++)
        (void)close(fds[k]);
    if (status != 0 && status != 1)
        return fail("cannot merge the current configuration into the draft", "diff3 failed");
    (void)fprintf(stderr, "Merged configuration version %lld into the draft.%s\n", draft->version,
                  status ? " Resolve the conflicts between <<<<<<< and >>>>>>>." : "");
    return save(draft, &merged);
}

static int reopen(struct draft *draft)
{
    size_t length = 0;
    struct hf_strbuf HF_STRBUF_CLEANUP former;
    hf_strbuf_init(&former);
    char *text = hf_read_file(VERB, draft->path, &length, "");
    if (!text)
        return HF_EXIT_FILE;
    long long version = version_of(text);
    draft->version = 0;
    int code = version > 0 ? fetch(&draft->version, &draft->base)
                           : fail(draft->path,
                                  "not a draft of config edit; use holdfast apply for other files");
    if (code == HF_EXIT_OK && version != draft->version) {
        code = fetch(&version, &former);
        code = code ? code : merge(draft, text, former.data);
    }
    free(text);
    return code;
}

static const char *editor_command(void)
{
    const char *visual = getenv("VISUAL"), *editor = getenv("EDITOR");
    if (visual && *visual)
        return visual;
    if (editor && *editor)
        return editor;
    return !isatty(STDIN_FILENO) ? NULL : access("/usr/bin/editor", X_OK) == 0 ? "editor" : "vi";
}

/* Ctrl-C belongs to the editor. With --json, standard output belongs to the result. */
static int run_editor(const char *command, const char *path, bool json)
{
    const char *argv[EDITOR_WORDS_MAX + 2] = {0};
    wordexp_t words;
    int status = -EINVAL;
    if (wordexp(command, &words, WRDE_NOCMD) != 0)
        return fail("the editor must be a program with optional arguments", command);
    if (words.we_wordc && words.we_wordc <= EDITOR_WORDS_MAX) {
        memcpy(argv, words.we_wordv, words.we_wordc * sizeof(*argv));
        argv[words.we_wordc] = path;
        void (*handler)(int) = signal(SIGINT, SIG_IGN);
        status =
            hf_child_run(&(struct hf_child_spec){.argv = argv, .out = json ? STDERR_FILENO : 0},
                         HF_CHILD_FOREVER, NULL);
        (void)signal(SIGINT, handler);
    }
    wordfree(&words);
    return status ? fail("the editor failed, so nothing was changed", command) : HF_EXIT_OK;
}

static int print_cancelled(bool json)
{
    json_auto_t *reply = json_pack("{s:{s:b, s:[]}}", "data", "changed", false, "changes");
    if (json)
        return hf_answer_print_json(reply);
    return puts("The edit was cancelled; nothing was changed.") < 0 ? HF_EXIT_REFUSED : HF_EXIT_OK;
}

static int edit_and_apply(struct draft *draft, const char *editor, const struct hf_options *options)
{
    size_t length = 0;
    bool changed = false;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    int code = run_editor(editor, draft->path, options->json);
    char *edited = hf_read_file(VERB, draft->path, &length, "");
    if (!edited)
        return HF_EXIT_FILE;
    draft->disposable =
        strspn(edited, " \t\r\n") == length || strcmp(edited, draft->base.data) == 0;
    if (!version_of(edited))
        hf_strbuf_addf(&text, HEADER, draft->version);
    hf_strbuf_add_bytes(&text, edited, length);
    free(edited);
    if (draft->disposable)
        return code ? code : print_cancelled(options->json);
    if (save(draft, &text) != HF_EXIT_OK)
        return HF_EXIT_REFUSED;
    if (code == HF_EXIT_OK && !hf_host_names_resolve(draft->path, &text))
        return HF_EXIT_FILE;
    const struct hf_apply_text what = {.verb = VERB,
                                       .options = options,
                                       .name = draft->path,
                                       .text = text.data,
                                       .length = text.length,
                                       .edits = draft->version};
    code = code ? code : hf_apply_text(&what, &changed);
    draft->disposable = changed || (code == HF_EXIT_OK && !options->dry_run);
    return code;
}

static bool wants_retry(const struct hf_options *options)
{
    char answer[64];
    if (options->json || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return false;
    (void)fputs("Edit it again now? [Y/n] ", stderr);
    return fgets(answer, sizeof(answer), stdin) && strchr("yY\n", answer[0]);
}

int hf_config_edit(const struct hf_options *options)
{
    struct draft draft = {0};
    const char *editor = editor_command(), *path = options->arguments[1];
    if (!editor)
        return hf_answer_usage(VERB, "edit requires a terminal, or a command in EDITOR");
    if (path && path[0] == '-')
        return hf_answer_usage(VERB, "edit cannot read a draft from standard input");
    hf_strbuf_init(&draft.base);
    (void)snprintf(draft.path, sizeof(draft.path), "%s", path ? path : "");
    int code = hf_answer_ask_may(HF_ROLE_ADMINISTER);
    if (code == HF_EXIT_OK)
        code = path ? reopen(&draft) : create(&draft);
    while (code == HF_EXIT_OK) {
        code = edit_and_apply(&draft, editor, options);
        if (draft.disposable)
            (void)unlink(draft.path);
        else
            (void)fprintf(stderr, "Your edit is saved. To continue, run: holdfast config edit %s\n",
                          draft.path);
        if (code == HF_EXIT_OK || draft.disposable || !wants_retry(options))
            break;
        code = reopen(&draft);
    }
    hf_strbuf_release(&draft.base);
    return code;
}
