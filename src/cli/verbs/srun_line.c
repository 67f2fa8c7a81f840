/* srun_line.c - see srun_line.h. */
#include "cli/verbs/srun_line.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process/own_job.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/verbs/verb.h"
#include "launch/job_step/line_options.h"
#include "launch/job_step/step_line.h"
#include "launch/job_step/step_trial.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "launch/slurm/slurm.h"

/* Only the names count here, since `onward run' reads these options. The others are srun's. */
static const struct argp_option option_table[] = {
    OPTIONS_WITHOUT("workers hosts hostfile agent wait grow by-cpus -d -j -q"),
    {"elastic", 1, NULL, 0, "", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};
static const struct argp own_argp = {.options = option_table, .children = children};

struct srun_line {
    const struct site_launcher *srun;
    int own;            /* the index of the first argument behind onward's options */
    struct texts words; /* srun, and the arguments from there on */
    struct texts environment;
    uint32_t command; /* its index in `words` */
};

static struct srun_line read_line(int argc, char **argv)
{
    struct srun_line line = {.srun = site_launcher_find("srun"),
                             .own = option_list_count_leading(&own_argp, argc, argv)};
    texts_add(&line.words, "%s", argv[0]);
    texts_add_all(&line.words, argv + line.own);
    texts_add_all(&line.environment, environ);
    if (line.words.lacks_memory || line.environment.lacks_memory)
        options_refuse("%s: out of memory", argv[0]);
    line.command = step_line_find_command(line.srun, &line.words);
    return line;
}

static void clear_line(struct srun_line *line)
{
    texts_clear(&line->words);
    texts_clear(&line->environment);
}

static const char *find_given(const struct srun_line *line, enum option_role role)
{
    return line_options_find(line->srun, &line->words, &line->environment, role);
}

/* srun takes a relative path from the directory of --chdir, and looks there after PATH. */
static bool names_reranking_program(const struct srun_line *line)
{
    char there[2 * PATH_MAX], path[PATH_MAX];
    const char *word = line->words.at[line->command], *folder = find_given(line, OPTION_DIRECTORY);
    snprintf(there, sizeof there, "%s/%s", folder ? folder : ".", word);
    bool is_relative = *word != '/' && strchr(word, '/');
    return ((!is_relative && find_program(word, path, sizeof path, NULL) == ONWARD_OK) ||
            find_program(there, path, sizeof path, NULL) == ONWARD_OK) &&
           library_reranks(path);
}

bool srun_line_reranks(int argc, char **argv)
{
    struct srun_line line = read_line(argc, argv);
    bool reranks = false;
    for (int i = 1; i < line.own; i++)
        reranks |= !strcmp(argv[i], "--elastic");
    reranks = line.command < line.words.count && (reranks || names_reranking_program(&line));
    clear_line(&line);
    return reranks;
}

/* Refuses what only a task of srun's own can have. */
static void check_options(const struct srun_line *line)
{
    static const char *const instead[] = {
        [OPTION_OF_TASKS] = "expected none, because srun does not start such a program's ranks",
        [OPTION_INPUT] = "expected the shell's `<' in its place",
        [OPTION_TIME] = "expected onward's --end-time +SECONDS in its place",
        [OPTION_CONTAINER] = "expected it in ONWARD_SRUN_OPTIONS",
        [OPTION_MOUNTS] = "expected it in ONWARD_SRUN_OPTIONS"};
    if (!slurm_is_inside())
        options_refuse("srun: %s has onward.h: expected a job of sbatch or salloc around this "
                       "command",
                       line->words.at[line->command]);
    for (struct line_option option = {.end = 0};
         line_options_next(line->srun, &line->words, &option);) {
        const char *word = line->words.at[option.first];
        if (option.role < sizeof instead / sizeof *instead && instead[option.role])
            options_refuse("srun: %s for a program with onward.h: %s", word, instead[option.role]);
        if (option.role == OPTION_TASK_GPUS)
            say("warning: %s: each worker sees all GPUs of its node, and has to choose one itself",
                word);
    }
    if (is_one_of(":", (const char *const *)line->words.at))
        options_refuse("srun: expected one program with onward.h, and no part behind a colon");
}

/* Without a request, the launcher binds each worker to SLURM_CPUS_PER_TASK cores. */
static void add_binding(const struct srun_line *line, uint32_t cpus, struct texts *words)
{
    static const struct {
        const char *of_srun, *of_mpirun;
    } bindings[] = {{"none", "none"},
                    {"no", "none"},
                    {"cores", "core:overload-allowed"},
                    {"threads", "hwthread:overload-allowed"},
                    {"sockets", "package:overload-allowed"},
                    {"ldoms", "numa:overload-allowed"}};
    enum { COUNT = sizeof bindings / sizeof *bindings };
    char text[256], *rest;
    const char *given = find_given(line, OPTION_BINDING);
    snprintf(text, sizeof text, "%s", given ? given : "");
    for (char *item = strtok_r(text, ",", &rest); item; item = strtok_r(NULL, ",", &rest)) {
        size_t row = 0;
        while (row < COUNT && !begins_with(bindings[row].of_srun, item))
            row++;
        if (begins_with("verbose", item))
            texts_add(words, "--report-bindings");
        else if (row == COUNT && !begins_with("quiet", item))
            options_refuse("srun: --cpu-bind=%s for a program with onward.h: expected none, cores, "
                           "threads, sockets or ldoms",
                           given);
        else if (row < COUNT && !(cpus > 1 && strchr("ct", *item)))
            texts_add(words, "--bind-to=%s", bindings[row].of_mpirun);
    }
}

/* The workers get all variables in any case. */
static void add_exports(const struct srun_line *line, struct texts *words)
{
    const char *list = line_options_find(line->srun, &line->words, NULL, OPTION_EXPORT);
    for (size_t length; list && *list; list += length + (list[length] == ',')) {
        length = strcspn(list, ",");
        if (memchr(list, '=', length))
            texts_add(words, "-x=%.*s", (int)length, list);
    }
}

/* Returns the text for one letter behind a %, or NULL for a letter that differs between tasks. */
static const char *expand_letter(char letter)
{
    static const char letters[] = "jxuAa";
    static const char *const variables[] = {"SLURM_JOB_ID", "SLURM_JOB_NAME", "SLURM_JOB_USER",
                                            "SLURM_ARRAY_JOB_ID", "SLURM_ARRAY_TASK_ID"};
    const char *found = letter ? strchr(letters, letter) : NULL;
    const char *value = found ? getenv(variables[found - letters]) : NULL;
    return letter == '%' ? "%" : !value && letter == 'A' ? slurm_job() : value;
}

/* A requeued job appends, as it does under any other `onward srun'. */
static void redirect(const struct srun_line *line, enum option_role role, int stream)
{
    char path[PATH_MAX];
    struct words words = words_start(path, sizeof path);
    const char *pattern = find_given(line, role), *folder = find_given(line, OPTION_DIRECTORY),
               *mode = find_given(line, OPTION_OPEN_MODE);
    if (!pattern || !strcmp(pattern, "all"))
        return;
    pattern = strcmp(pattern, "none") ? pattern : "/dev/null";
    if (folder && *pattern != '/')
        words_add(&words, "%s/", folder);
    for (const char *at = pattern; *at; at++) {
        const char *text = *at == '%' ? expand_letter(*++at) : (const char[]){*at, '\0'};
        if (!text)
            options_refuse("srun: %s: the ranks of a program with onward.h change: expected one "
                           "file for all, with no other patterns than %%j, %%x, %%u, %%A and %%a",
                           pattern);
        words_add(&words, "%s", text);
    }
    bool appends = own_job_find().requeues > 0 || (mode && *mode == 'a');
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | (appends ? 0 : O_TRUNC), 0666);
    bool takes_errors = role == OPTION_OUTPUT && !find_given(line, OPTION_ERROR);
    if (fd < 0 || dup2(fd, stream) < 0 || (takes_errors && dup2(fd, STDERR_FILENO) < 0))
        options_refuse("srun: %s: %m", path);
    close(fd);
}

int srun_line_run(int argc, char **argv)
{
    static struct srun_line line;
    static struct texts words;
    static struct step_trial trial;
    char cpus[16];
    struct error error;
    line = read_line(argc, argv);
    check_options(&line);
    if (step_trial_run(&line.words, &trial, &error) != ONWARD_OK)
        return say_error(&error);
    texts_add(&words, "srun");
    for (int i = 1; i < line.own; i++)
        texts_add(&words, "%s", argv[i]);
    texts_add(&words, "--elastic");
    texts_add(&words, "--workers=%u", trial.task_count);
    if (find_given(&line, OPTION_DIRECTORY))
        texts_add(&words, "--wdir=%s", find_given(&line, OPTION_DIRECTORY));
    add_binding(&line, trial.cpus_per_task, &words);
    add_exports(&line, &words);
    texts_add(&words, "--");
    texts_add_all(&words, line.words.at + line.command);
    snprintf(cpus, sizeof cpus, "%u", trial.cpus_per_task);
    if (words.lacks_memory || setenv("SLURM_CPUS_PER_TASK", cpus, 1) != 0)
        options_refuse("srun: out of memory");
    redirect(&line, OPTION_OUTPUT, STDOUT_FILENO);
    redirect(&line, OPTION_ERROR, STDERR_FILENO);
    return verb_run_on_step((int)words.count, words.at, trial.hosts);
}
