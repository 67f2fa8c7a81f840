/* verb_help.c - onward help: the list of verbs, or the man page of one. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "cli/base/nearest.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"

static int list_verbs(const struct verb *const *verbs)
{
    puts("Usage: onward VERB [OPTION...] [ARGUMENT...]\n"
         "Keeps a training or an MPI program going when a process or a host dies.\n"
         "A program recovers in one of three ways: it re-ranks, restarts from memory, or\n"
         "restarts from its own files.");
    for (; *verbs; verbs++)
        if ((*verbs)->name)
            printf("  %-13s %s\n", (*verbs)->name, (*verbs)->summary);
        else
            printf("\n%s:\n", (*verbs)->summary);
    puts("\n  --help        this text; `onward VERB --help' shows the options of a verb, and\n"
         "                `onward help VERB' its manual\n"
         "  --version     the version\n\n"
         "Exit status: 0 complete, 1 failed, 2 usage or bad input, 69 too few workers,\n"
         "75 stopped and can be resumed, 128+n the launcher got signal n.");
    return finish_output(0);
}

bool verb_is(const struct verb *verb, const char *name)
{
    const char *slash = strrchr(name, '/'), *file = slash ? slash + 1 : name;
    if (begins_with(file, "python") &&
        !file[strlen("python") + strspn(file + strlen("python"), "0123456789.t")])
        name = "python";
    return !strcmp(verb->name, strcmp(name, "mpiexec") ? name : "mpirun");
}

const struct verb *verb_find(const struct verb *const *verbs, const char *name)
{
    struct nearest nearest = nearest_start(name);
    if (verb_of_site(name))
        return verb_of_site(name);
    for (; *verbs; verbs++) {
        const struct verb *verb = *verbs;
        if (!verb->name)
            continue;
        if (verb_is(verb, name))
            return verb;
        nearest_look(&nearest, verb->name);
    }
    char path[PATH_MAX];
    if (ends_with(name, ".py"))
        say("%s: no such verb; `onward python %s' runs that script", name, name);
    else if (find_program(name, path, sizeof path, NULL) == ONWARD_OK)
        say("%s: no such verb; `onward exec %s ...' runs that command on this host, and saves the "
            "training in it",
            name, name);
    else if (nearest.found)
        say("%s: no such verb; the nearest is `onward %s'", name, nearest.found);
    else
        say("%s: no such verb; `onward --help' lists them", name);
    return NULL;
}

/* man shows a page by its pager on a terminal, and as plain text elsewhere. If man or the page is
 * missing, the verb's options are shown instead. */
static int show_manual(const struct verb *verb)
{
    char name[64], page[PATH_MAX], man[PATH_MAX], help[] = "--help";
    char *words[] = {(char *)verb->name, help, NULL};
    snprintf(name, sizeof name, "onward-%s.1", verb->name);
    bool has_page = find_page(name, page, sizeof page);
    if (has_page && find_program("man", man, sizeof man, NULL) == ONWARD_OK) {
        execl(man, "man", "-l", page, (char *)NULL);
        say("%s: %m", man);
    } else {
        say("%s; these are the options of `onward %s'",
            has_page ? "the program man is not installed" : "the man page is not installed",
            verb->name);
    }
    return verb->run(2, words);
}

int verb_help(const struct verb *const *verbs, int argc, char **argv)
{
    if (argc < 2)
        return list_verbs(verbs);
    const struct verb *verb = verb_find(verbs, argv[1]);
    return verb ? show_manual(verb) : EXIT_USAGE;
}
