/* complete.c - onward complete WORD..., which the shell scripts in completion/ call. Each output
 * line has one completion of the last word, a tab and a short description. Empty output means that
 * file names fit. Options come from the verbs' parser tables; other completions come from usage
 * words such as TASK or HOST. */
#include <ctype.h>
#include <dirent.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/verbs/verb.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { FORM_BYTES = 64 };

/* The words behind the verb; the last one is to be completed. */
static char **line;
static int line_count;

/* Names may come from other users' files, so only names without special shell characters are
 * offered. `kept' is the part of the word before the name, as in --hosts=n1,n2. */
static void offer(const char *kept, const char *begun, const char *name, const char *about)
{
    bool fits = !strncmp(name, begun, strlen(begun)) && name[0];
    for (const char *c = name; *c && fits; c++)
        fits = isalnum((unsigned char)*c) || strchr("._-", *c);
    if (fits)
        printf("%s%s%s%s\n", kept, name, about[0] ? "\t" : "", about);
}

/* The value of --dir, or NULL. */
static const char *given_directory(void)
{
    for (int i = 0; i + 2 < line_count; i++)
        if (!strcmp(line[i], "--dir") || !strcmp(line[i], "-d"))
            return line[i + (strcmp(line[i + 1], "=") ? 1 : 2)];
    return NULL;
}

static void offer_hosts_of(const struct run_members *members, const char *kept, const char *begun)
{
    const char *host;
    json_t *unused, *hosts = run_members_hosts(members);
    json_object_foreach(hosts, host, unused)
    {
        offer(kept, begun, host, "");
    }
    json_decref(hosts);
}

static void offer_members(const char *base, const char *task, const char *kept, const char *begun)
{
    struct rundir *rundir = NULL;
    struct run_members members = {.list = NULL};
    if (rundir_open(base, task, NULL, &rundir, NULL) == ONWARD_OK &&
        rundir_read_members(rundir, &members, NULL) == ONWARD_OK)
        offer_hosts_of(&members, kept, begun);
    run_members_clear(&members);
    rundir_close(rundir);
}

static bool is_task(const char *base, const char *name)
{
    char path[PATH_MAX];
    return rundir_check_task(name, NULL) == ONWARD_OK &&
           file_join(path, sizeof path, base, name, NULL) == ONWARD_OK && rundir_is_at(path);
}

/* Offers task names, or the hosts of the tasks' members. If the command line names a task, only its
 * hosts are offered. */
static void offer_from_tasks(bool hosts, const char *kept, const char *begun)
{
    char base[PATH_MAX];
    struct dirent **names = NULL;
    const char *named = NULL;
    if (rundir_base(given_directory(), base, sizeof base, NULL) != ONWARD_OK)
        return;
    for (int i = 0; i + 1 < line_count; i++)
        if (is_task(base, line[i]))
            named = line[i];
    int count = scandir(base, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        const char *name = names[i]->d_name;
        if (is_task(base, name) && !hosts)
            offer(kept, begun, name, "");
        else if (hosts && is_task(base, name) && (!named || !strcmp(named, name)))
            offer_members(base, name, kept, begun);
        free(names[i]);
    }
    free(names);
}

static void offer_known_hosts(const char *kept, const char *begun)
{
    sethostent(0);
    for (const struct hostent *host = gethostent(); host; host = gethostent())
        offer(kept, begun, host->h_name, "");
    endhostent();
}

/* form is a word of the usage, such as [TASK], HOST|MEMBER or none|spare|spawn. */
static void offer_form(const char *form, const char *word)
{
    const char *comma = strrchr(word, ',');
    char kept[PATH_MAX] = "";
    if (!strncmp(form, "TASK", 4) || !strncmp(form, "[TASK", 5)) {
        offer_from_tasks(false, "", word);
    } else if (!strncmp(form, "HOST", 4) || !strcmp(form, "LIST")) {
        snprintf(kept, sizeof kept, "%.*s", comma ? (int)(comma + 1 - word) : 0, word);
        offer_from_tasks(true, kept, word + strlen(kept));
        if (!strcmp(form, "LIST"))
            offer_known_hosts(kept, word + strlen(kept));
    } else {
        for (const char *at = form; *at;) {
            char choice[FORM_BYTES];
            size_t size = strcspn(at, "|");
            snprintf(choice, sizeof choice, "%.*s", (int)size, at);
            if (islower((unsigned char)choice[0]) && !strpbrk(choice, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
                offer("", word, choice, "");
            at += size + (at[size] == '|');
        }
    }
}

static const struct argp_option *find_option(const struct option_list *list, const char *word)
{
    for (int i = 0; i < list->count; i++) {
        const struct argp_option *option = list->entries[i].option;
        if (!strncmp(word, "--", 2)
                ? !strcmp(word + 2, option->name)
                : word[0] == '-' && word[1] && word[1] == list->entries[i].letter && !word[2])
            return option;
    }
    return NULL;
}

/* Copies the usage word at `place' into form. The result is empty if the earlier words do not match
 * the command line. */
static void form_at(const char *usage, char *const *given, int place, char *form)
{
    for (int i = 0;; i++) {
        size_t size = strcspn(usage, " \n");
        snprintf(form, FORM_BYTES, "%.*s", (int)size, usage);
        if (i == place || !form[0])
            return;
        if (islower((unsigned char)form[0]) && strcmp(form, given[i]) != 0)
            break;
        usage += size + (usage[size] == ' ');
    }
    form[0] = '\0';
}

/* Completes a positional argument. A usage may have several forms, one per line. */
static void offer_arguments(const struct option_list *list, const char *usages, const char *word)
{
    char *given[64], last[FORM_BYTES] = "", form[FORM_BYTES];
    int count = 0;
    for (int i = 0; i + 1 < line_count && count < 64; i++) {
        const struct argp_option *option = find_option(list, line[i]);
        if (!strcmp(line[i], "--"))
            return;
        if (option && option->arg)
            i += strcmp(line[i + 1], "=") ? 1 : 2;
        else if (line[i][0] != '-')
            given[count++] = line[i];
    }
    for (const char *usage = usages; usage && *usage;) {
        form_at(usage, given, count, form);
        if (strcmp(form, last) != 0)
            offer_form(form, word);
        snprintf(last, sizeof last, "%s", form);
        usage += strcspn(usage, "\n");
        usage += *usage == '\n';
    }
}

static void offer_options(const struct option_list *list, const char *word)
{
    for (int i = 0; i < list->count; i++)
        if (!list->entries[i].hidden)
            offer("--", word[1] ? word + 2 : "", list->entries[i].option->name,
                  list->entries[i].option->doc);
    offer("--", word[1] ? word + 2 : "", "help", "show the options");
}

/* bash splits --dir=runs into three words at the equals sign. */
static int complete_verb(const struct argp *argp, const char *name)
{
    (void)name;
    struct option_list list;
    option_list_make(&list, argp);
    const char *word = line[line_count - 1];
    int before = line_count - 2;
    if (!strcmp(word, "="))
        word = "";
    else if (before > 0 && !strcmp(line[before], "="))
        before--;
    const struct argp_option *option = before >= 0 ? find_option(&list, line[before]) : NULL;
    if (option && option->arg)
        offer_form(option->arg, word);
    else if (word[0] == '-')
        offer_options(&list, word);
    else
        offer_arguments(&list, argp->args_doc, word);
    return finish_output(0);
}

int complete(const struct verb *const *verbs, int argc, char **argv)
{
    char help[] = "--help";
    bool is_verb = argc == 2 || (argc == 3 && !strcmp(argv[1], "help"));
    for (; *verbs && argc > 1; verbs++) {
        const struct verb *verb = *verbs;
        char *words[] = {(char *)verb->name, help, NULL};
        if (!verb->name)
            continue;
        if (is_verb)
            offer("", argv[argc - 1], verb->name, verb->summary);
        else if (verb_is(verb, argv[1])) {
            line = argv + 2;
            line_count = argc - 2;
            options_show_by(complete_verb);
            return verb->run(2, words);
        }
    }
    return finish_output(0);
}
