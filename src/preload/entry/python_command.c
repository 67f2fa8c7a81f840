/* python_command.c - lets each Python of a job step begin at onward's entry.
 *
 * The site's launcher passes LD_PRELOAD on through shells, wrappers and containers, which may all
 * replace PYTHONPATH. So this library is in every process of the step. In a Python it executes
 *
 *     python [OPTION...] SCRIPT ...     again as     python [OPTION...] ENTRY --job-step SCRIPT ...
 *
 * with libonward-files. python/onward/_script/job_step.py goes on from there. If anything is
 * unexpected, the program runs as it is. */
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/match.h"
#include "preload/entry/constructor.h"

/* The entry sets this to its process ID before it executes the user's own command again. */
#define AS_IT_IS_VARIABLE "ONWARD_AS_IT_IS"
/* A script sets this while it starts a process of multiprocessing that may train. */
#define PROCESS_VARIABLE "ONWARD_PROCESS"

enum { MOST_WORDS = 65536 }; /* Both lists lie on the stack. */

static bool is_python(char program[PATH_MAX])
{
    const char *name = constructor_find_program(program);
    return begins_with(name, "python") && !strchr(name, '-');
}

static bool is_own_pid(const char *text)
{
    long number = 0;
    for (; text && *text >= '0' && *text <= '9' && number < INT_MAX; text++)
        number = 10 * number + (*text - '0');
    return number == getpid();
}

/* Returns the index of the word that names the script, or that has the option -m or -c. *letter
 * then points to that option. Returns 0 if Python is to run no script. */
static int find_script(int argc, char **argv, const char **letter)
{
    for (int at = 1; at < argc; at++) {
        const char *word = argv[at];
        *letter = NULL;
        if (*word != '-')
            return at;
        const char *first = word + 1 + strspn(word + 1, "bBdEIOPqRsSuv");
        *letter = first;
        if (*first == 'm' || *first == 'c')
            return first[1] || at + 1 < argc ? at : 0;
        if (!word[1] || (*first && *first != 'W' && *first != 'X'))
            return 0;
        at += *first && !first[1];
    }
    return 0;
}

static size_t count_variables(void)
{
    size_t count = 0;
    while (environ[count])
        count++;
    return count;
}

/* The entry gives the script the user's values back. A fixed PYTHONHASHSEED makes sets of strings
 * keep their order in a new start. If the parent's files are followed, the wrapper of execve adds
 * libonward-files once more, and that library takes its own entry out again. */
static void execute(const char *program, char **words, const char *files_library)
{
    const char *preloaded = getenv("LD_PRELOAD");
    size_t count = 0;
    char *variables[count_variables() + 3];
    char
        preload[sizeof "LD_PRELOAD=:" + strlen(preloaded ? preloaded : "") + strlen(files_library)];
    strcat(strcat(strcat(strcpy(preload, "LD_PRELOAD="), preloaded ? preloaded : ""), ":"),
           files_library);
    for (char **each = environ; *each; each++)
        if (!begins_with(*each, "LD_PRELOAD="))
            variables[count++] = *each;
    variables[count++] = preload;
    if (!getenv("PYTHONHASHSEED"))
        variables[count++] = (char *)"PYTHONHASHSEED=20261";
    variables[count] = NULL;
    execve(program, words, variables);
}

__attribute__((constructor)) static void enter_python(int argc, char **argv)
{
    char program[PATH_MAX];
    const char *letter = NULL, *entry = getenv(SCRIPT_ENTRY_VARIABLE);
    const char *files_library = getenv(SCRIPT_FILES_VARIABLE);
    if (!getenv(JOB_STEP_VARIABLE) || !entry || !files_library || argc > MOST_WORDS ||
        count_variables() > MOST_WORDS || !is_python(program) ||
        is_own_pid(getenv(AS_IT_IS_VARIABLE)) || access(entry, R_OK) != 0)
        return;
    int at = find_script(argc, argv, &letter), count = 0;
    if (at == 0 || !strcmp(argv[at], entry) ||
        (letter && *letter == 'c' && !getenv(PROCESS_VARIABLE)))
        return;
    size_t option_bytes = letter ? (size_t)(letter - argv[at]) : 0;
    char *words[argc + 5], options[option_bytes + 1];
    for (; count < at; count++)
        words[count] = argv[count];
    memcpy(options, argv[at], option_bytes);
    options[option_bytes] = '\0';
    if (option_bytes > 1)
        words[count++] = options;
    words[count++] = (char *)entry;
    words[count++] = (char *)JOB_STEP_OPTION;
    if (letter)
        words[count++] = (char *)(*letter == 'm' ? "-m" : "-c");
    if (letter && letter[1])
        words[count++] = (char *)letter + 1;
    for (at += letter != NULL; at <= argc; at++)
        words[count++] = argv[at];
    execute(program, words, files_library);
}
