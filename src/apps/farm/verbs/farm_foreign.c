/* farm_foreign.c - see farm_foreign.h. */
#include "apps/farm/verbs/farm_foreign.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/option_list.h"
#include "cli/base/options.h"

/* A row without `ours` and `advice` asks for what onward does anyway. */
static const struct foreign {
    const char *names; /* each name has a blank on both sides */
    const char *ours, *advice;
} table[] = {
    {" --dryrun ", "--dry-run", NULL},
    {" --xapply ", "--link", NULL},
    {" --halt-on-error ", "--halt", NULL},
    {" -r --no-run-if-empty --will-cite --no-notice --bar --eta --progress --group ", NULL, NULL},
    {" -L --max-lines ", NULL, "`-N 3' gives three lines to each command"},
    {" -S --sshlogin --sshloginfile --slf ", NULL, "name the hosts with --hosts or --hostfile"},
    {" --resume ", NULL, "`onward resume TASK' continues a farm"},
    {" --resume-failed --retry-failed ", NULL, "use `onward resume --failed TASK'"},
    {" --results --files ", NULL, "the outputs are kept in logs/ of the run directory"},
    {" --tagstring ", NULL, "--tag prints the values before each line"},
    {" --workdir --wd ", NULL, "begin the command with `cd DIR &&'"},
    {" -u --ungroup --line-buffer --lb ", NULL, "a command's output is printed when it ends"},
    {" --pipe --pipepart ", NULL, "cut the input into files with split(1), and pass their names"},
    {" --delimiter ", NULL, "values end with a newline, or with a NUL after --null"},
    {" --quote ", NULL, "put the whole command in quotes"},
    {" --shuf ", NULL, "pass the values through shuf(1)"},
};

static const struct foreign *find_foreign(const char *name)
{
    char wanted[80];
    snprintf(wanted, sizeof wanted, " %.64s ", name);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (strstr(table[i].names, wanted))
            return &table[i];
    return NULL;
}

static void check_jobs(const char *name, const char *value)
{
    if (!*value || value[strspn(value, "+0123456789%")] != '\0')
        return;
    if (strpbrk(value, "+%") || !strcmp(value, "0"))
        options_refuse("farm: %s %s: the number of workers is `-n N', by default one for each core",
                       name, value);
    options_refuse("farm: %s: the number of workers is `-n %s'", name, value);
}

static bool is_delimiter(const char *value)
{
    bool is_sign = *value && !value[1] && !isalnum((unsigned char)*value);
    return (is_sign || *value == '\\') && access(value, F_OK) != 0;
}

/* -j and -d are onward's --json and --dir, so only their values reveal the other meaning. */
static void check_option(const char *name, const char *value)
{
    const struct foreign *foreign = find_foreign(name);
    if (foreign && foreign->advice)
        options_refuse("farm: %s: no such option; %s", name, foreign->advice);
    if (!strcmp(name, "-j") || !strcmp(name, "-P") || !strcmp(name, "--jobs") ||
        !strcmp(name, "--max-procs"))
        check_jobs(name, value);
    if (!strcmp(name, "-d") && is_delimiter(value))
        options_refuse("farm: -d is --dir, not a delimiter: values end with a newline, or with a "
                       "NUL after --null");
}

static bool takes_value(const struct option_list *list, const char *name)
{
    for (int i = 0; i < list->count; i++) {
        const struct argp_option *option = list->entries[i].option;
        if (name[1] == '-' ? !strncmp(option->name, name + 2, strlen(name + 2))
                           : option->key == name[1])
            return option->arg != NULL;
    }
    return false;
}

/* Checks a word such as --name or --name=VALUE. Returns whether the next word is its value. */
static bool check_long(const struct option_list *list, const char *word, const char *next)
{
    char name[64];
    const char *equals = strchr(word, '=');
    snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "="), word);
    check_option(name, equals ? equals + 1 : next);
    return !equals &&
           (takes_value(list, name) || (!strcmp(name, "--header") && !strcmp(next, ":")));
}

/* Checks a word such as -k or -kn4. Returns whether the next word is its value. */
static bool check_letters(const struct option_list *list, const char *word, const char *next)
{
    for (const char *letter = word + 1; *letter; letter++) {
        const char name[] = {'-', *letter, '\0'};
        check_option(name, letter[1] ? letter + 1 : next);
        if (takes_value(list, name))
            return !letter[1];
    }
    return false;
}

int farm_foreign_translate(const struct argp *argp, int argc, char **argv)
{
    struct option_list list;
    option_list_make(&list, argp);
    for (int i = 1; i < argc && argv[i][0] == '-' && argv[i][1] && strcmp(argv[i], "--") != 0;) {
        const struct foreign *foreign = find_foreign(argv[i]);
        const char *next = i + 1 < argc ? argv[i + 1] : "";
        if (foreign && foreign->ours)
            argv[i] = (char *)foreign->ours;
        if (foreign && !foreign->ours && !foreign->advice)
            memmove(argv + i, argv + i + 1, (size_t)(argc-- - i) * sizeof *argv);
        else if (argv[i][1] == '-')
            i += 1 + check_long(&list, argv[i], next);
        else
            i += 1 + check_letters(&list, argv[i], next);
    }
    return argc;
}
