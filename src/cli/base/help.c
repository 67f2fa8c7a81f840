/* help.c - a verb's help: its usage, the most needed options, and then the other options grouped by
 * purpose. */
#include "cli/base/help.h"

#include <fcntl.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process/child.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"

enum { COLUMNS = 79, TEXT_COLUMN = 27, FEW = 10 };

static const char *const titles[GROUP_COUNT] = {
    [GROUP_OWN] = "Other options",       [GROUP_VALUES] = "Commands and their values",
    [GROUP_HOSTS] = "Workers and hosts", [GROUP_STEPS] = "Steps and checkpoints",
    [GROUP_LOSSES] = "Losses",           [GROUP_JOB] = "Time limits, and jobs of Slurm",
    [GROUP_OUTPUT] = "Task and output",  [GROUP_TRIALS] = "MPI, and trials of recovery",
};

/* ---- the pager ----
 * Shows a long text from its beginning through $PAGER or less. Without a terminal, the
 * text goes to standard output unchanged. */

enum { NOT_FOUND = 127 }; /* The shell exits with this status if a command is missing. */

/* Returns false if the pager does not exist, in which case nothing was shown. */
static bool show_by(const char *pager, const char *text)
{
    const char *const arguments[] = {"/bin/sh", "-c", pager, NULL};
    const struct child_plan plan = {.arguments = (char *const *)arguments,
                                    .input = CHILD_PIPE,
                                    .output = CHILD_INHERIT,
                                    .error_output = CHILD_INHERIT,
                                    .same_group = true,
                                    .outlives_parent = true};
    struct child child;
    setenv("LESS", "FRX", 0); /* If the text fits, less exits and leaves it on the screen. */
    signal(SIGPIPE, SIG_IGN); /* The user may quit the pager early. */
    if (child_launch(&child, &plan, NULL) != ONWARD_OK)
        return false;
    fcntl(child.input, F_SETFL, 0); /* The pager reads at the user's pace. */
    dprintf(child.input, "%s", text);
    child_close(&child);
    child_await(&child, INFINITY);
    return !(WIFEXITED(child.status) && WEXITSTATUS(child.status) == NOT_FOUND);
}

/* Returns the exit status. */
static int pager_show(const char *text)
{
    const char *pager = getenv("PAGER");
    if (isatty(STDOUT_FILENO) && show_by(pager && *pager ? pager : "less 2>/dev/null", text))
        return 0;
    fputs(text, stdout);
    return finish_output(0);
}

/* ---- the text ---- */

/* Prints text from column `at' on, and breaks lines at blanks; further lines begin at `margin'. */
static void print_wrapped(FILE *out, const char *text, int at, int margin)
{
    for (const char *word = text; *word;) {
        int length = (int)strcspn(word, " ");
        if (at > margin && at + 1 + length > COLUMNS) {
            fprintf(out, "\n%*s", margin, "");
            at = margin;
        }
        at += fprintf(out, "%s%.*s", at > margin ? " " : "", length, word);
        word += length + (int)strspn(word + length, " ");
    }
    putc('\n', out);
}

static void print_option(FILE *out, const struct option_entry *entry)
{
    const struct argp_option *option = entry->option;
    char head[128], letter[8] = "    ";
    struct words words = words_start(head, sizeof head);
    if (entry->letter)
        snprintf(letter, sizeof letter, "-%c, ", entry->letter);
    words_add(&words, "  %s--%s%s%s", letter, option->name, option->arg ? " " : "",
              option->arg ? option->arg : "");
    for (const struct argp_option *alias = option + 1; alias->flags & OPTION_ALIAS; alias++)
        if (alias->name)
            words_add(&words, ", --%s", alias->name);
    fprintf(out, "%s", head);
    if (words.used + 2 > TEXT_COLUMN)
        fprintf(out, "\n%*s", TEXT_COLUMN, "");
    else
        fprintf(out, "%*s", TEXT_COLUMN - (int)words.used, "");
    print_wrapped(out, option->doc, TEXT_COLUMN, TEXT_COLUMN);
}

static void print_usage(FILE *out, const struct argp *argp, const char *name)
{
    const char *form = argp->args_doc ? argp->args_doc : "";
    for (bool first = true; first || *form; first = false) {
        size_t length = strcspn(form, "\n");
        fprintf(out, "%s %s [OPTION...] %.*s\n", first ? "Usage:" : "   or:", name, (int)length,
                form);
        form += length + (form[length] == '\n');
    }
    if (argp->doc)
        print_wrapped(out, argp->doc, 0, 0);
}

static void print_options(FILE *out, const struct option_list *list, const char *name)
{
    char own[64];
    const char *title = NULL;
    snprintf(own, sizeof own, "Options of %s", name);
    bool few = list->count <= FEW;
    for (int i = 0; i < list->count; i++) {
        const struct option_entry *entry = &list->entries[i];
        if (entry->hidden)
            continue;
        const char *its = few                                 ? "Options"
                          : entry->first                      ? "Options that most people need"
                          : entry->option->group == GROUP_OWN ? own
                                                              : titles[entry->option->group];
        if (its != title)
            fprintf(out, "\n%s:\n", its);
        title = its;
        print_option(out, entry);
    }
}

int help_show(const struct argp *argp, const char *name)
{
    struct option_list list;
    const char *verb = strrchr(name, ' ');
    option_list_make(&list, argp);
    char *text = NULL;
    size_t text_bytes = 0;
    FILE *out = open_memstream(&text, &text_bytes);
    if (!out)
        options_refuse("%s: out of memory", name);
    print_usage(out, argp, name);
    print_options(out, &list, name);
    if (verb)
        fprintf(out, "\n`onward help%s' opens the manual of this verb.\n", verb);
    bool whole = fclose(out) == 0;
    int exit_code = whole ? pager_show(text) : 1;
    free(text);
    return exit_code;
}
