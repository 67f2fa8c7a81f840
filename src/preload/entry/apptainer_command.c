/* apptainer_command.c - takes onward along into a container of Apptainer or Singularity.
 *
 * Any wrapper in the job step may start the container, and may clean its environment. So the
 * runtime itself is executed again, with variables that mount onward's files and pass its variables
 * on. It is written in Go, and would not see a setenv. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/mounts.h"
#include "preload/entry/constructor.h"

/* Returns the beginning of the runtime's variables, or NULL in any other program. */
static const char *find_runtime(char program[PATH_MAX])
{
    const char *name = constructor_find_program(program);
    return !strcmp(name, "apptainer")     ? "APPTAINER"
           : !strcmp(name, "singularity") ? "SINGULARITY"
                                          : NULL;
}

static const char *get_variable(const char *runtime, const char *name)
{
    char whole[64];
    snprintf(whole, sizeof whole, "%s%s", runtime, name);
    const char *value = getenv(whole);
    snprintf(whole, sizeof whole, "SINGULARITY%s", name); /* Apptainer reads these, too. */
    return value ? value : getenv(whole);
}

static bool is_shown(const char *runtime, char **argv, const char *path, size_t length)
{
    static const char *const binds[] = {"-B", "--bind", NULL};
    static const char *const hides[] = {
        "--contain", "--compat", "--no-mount", "--no-home", "--home", "-H", "--pwd", "--cwd", NULL};
    char here[PATH_MAX];
    bool has_directory = getcwd(here, sizeof here) != NULL;
    bool is_bound = mounts_show(get_variable(runtime, "_BIND"), path, length) ||
                    mounts_show(get_variable(runtime, "_BINDPATH"), path, length);
    for (char **word = argv; *word; word++) {
        const char *list = is_one_of(*word, binds)         ? word[1]
                           : begins_with(*word, "--bind=") ? strchr(*word, '=') + 1
                                                           : NULL;
        is_bound |= mounts_show(list, path, length);
        has_directory &= !begins_with_any(*word, hides) &&
                         !(**word == '-' && (*word)[1] != '-' && strpbrk(*word, "cC"));
    }
    return is_bound || (has_directory && mounts_show(here, path, length));
}

static void write_mounts(FILE *pairs, const char *runtime, char **argv, const char *wanted)
{
    const char *given = get_variable(runtime, "_BIND"), *comma = given && *given ? "," : "";
    fprintf(pairs, "%s_BIND=%s", runtime, given ? given : "");
    for (size_t length; *wanted; wanted += length + (wanted[length] == ',')) {
        length = strcspn(wanted, ",");
        if (is_shown(runtime, argv, wanted, length))
            continue;
        fprintf(pairs, "%s%.*s", comma, (int)length, wanted);
        comma = ",";
    }
    fputc('\0', pairs);
}

/* The runtime lets a shell evaluate each value between double quotes. */
static void write_passed(FILE *pairs, const char *runtime, const char *pair)
{
    const char *users =
        begins_with(pair, "LD_PRELOAD=") ? get_variable(runtime, "ENV_LD_PRELOAD") : NULL;
    fprintf(pairs, "%sENV_", runtime);
    for (; *pair; pair++)
        fprintf(pairs, "%s%c", strchr("$`\\", *pair) ? "\\" : "", *pair);
    fprintf(pairs, "%s%s%c", users ? ":" : "", users ? users : "", '\0');
}

static bool is_replaced(const char *pair)
{
    static const char *const replaced[] = {
        "APPTAINER_BIND=", "SINGULARITY_BIND=", "APPTAINERENV_LD_PRELOAD=",
        "SINGULARITYENV_LD_PRELOAD=", NULL};
    return begins_with_any(pair, replaced);
}

static void execute(const char *program, char **argv, char *pairs, size_t size)
{
    size_t count = 0;
    for (size_t at = 0; at < size; at++)
        count += pairs[at] == '\0';
    char **list = calloc(count + 1, sizeof *list), **next = list;
    for (size_t at = 0; list && at < size; at += strlen(pairs + at) + 1)
        *next++ = pairs + at;
    if (list)
        execve(program, argv, list);
    free(list);
}

__attribute__((constructor)) static void enter_container(int argc, char **argv)
{
    char program[PATH_MAX], *text = NULL;
    size_t size = 0;
    const char *wanted = getenv(JOB_STEP_MOUNTS_VARIABLE);
    const char *runtime = wanted ? find_runtime(program) : NULL;
    if (!runtime || argc < 2 || get_variable(runtime, "ENV_" JOB_STEP_VARIABLE))
        return;
    FILE *pairs = open_memstream(&text, &size);
    if (!pairs)
        return;
    write_mounts(pairs, runtime, argv, wanted);
    for (char **each = environ; *each; each++) {
        if (begins_with(*each, "ONWARD_") || begins_with(*each, "LD_PRELOAD="))
            write_passed(pairs, runtime, *each);
        if (!is_replaced(*each))
            fprintf(pairs, "%s%c", *each, '\0');
    }
    if (fclose(pairs) == 0)
        execute(program, argv, text, size);
    free(text);
}
