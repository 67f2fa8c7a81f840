/* verb_submit.c - onward submit: writes a job script for the batch system and submits it.
 *
 * Options before `--' belong to sbatch, qsub or bsub, and go into the script unchanged. A launching
 * verb and its arguments follow `--'. The script has the settings that let a task outlive its nodes
 * (struct batch_script). It also passes --requeue, so that onward requeues a stopped job. With
 * --join the script lends the job's nodes to a task that runs in another job. */
#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process/captured_command.h"
#include "base/quote.h"
#include "base/say.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/verbs/app.h"
#include "cli/verbs/join_check.h"
#include "cli/verbs/new_task.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "launch/batch/batch.h"
#include "launch/programs/find.h"
#include "store/rundir/rundir.h"

enum { MAX_SUBMIT_WORDS = 8 };

static const double submit_limit_s = 60;
static const char *const launching[] = {
    "run",  "resume", "torchrun", "accelerate", "deepspeed",     "mpirun", "mpiexec",
    "srun", "python", "python3",  "exec",       "mpiexec.hydra", "ibrun",  NULL};
static const char *const as_mpirun[] = {"run", "mpirun", "mpiexec", NULL};

struct submit_input {
    const struct batch_system *system;
    bool prints, grows;
    struct node_range nodes;       /* of -N, if the task grows */
    struct task_options join;      /* the task to be joined, if any */
    char base[PATH_MAX];           /* where its run directory is */
    char used[RUNDIR_HOSTS_BYTES]; /* that task's hosts, or "" if unknown */
    char **options;                /* the options for sbatch, qsub or bsub */
    int option_count;
    char **words; /* verb and arguments */
    int word_count;
};

/* This table serves only help and completion. read_own() parses these options instead of argp,
 * because all other options must pass through to sbatch. */
static const struct argp_option option_table[] = {
    {"print", 0, NULL, 0, "print the script, and submit nothing", 0},
    {"grow", 0, NULL, 0,
     "with -N MIN-MAX: replace missing, lost and expiring nodes by further jobs", 0},
    {"join", 0, "TASK", 0, "lend the nodes of the job to TASK, which runs in another job", 0},
    {"dir", 0, "DIR", 0, "where its run directory is (default $ONWARD_DIR or ./onward-runs)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp submit_argp = {
    .options = option_table,
    .args_doc = "[SBATCH OPTION...] -- torchrun|mpirun|train|run|farm|gang|resume ARGUMENT...\n"
                "--join TASK [SBATCH OPTION...]",
    .doc =
        "Writes a batch job script that trains through lost nodes, time limits and "
        "preemption, or that lends its nodes to a running task, and submits it. Where there is "
        "no sbatch, the script is one for PBS or LSF, and the options are those of qsub or bsub.",
};

/* Returns the value of the option argv[*i], and advances *i to that value. */
static const char *take_value(int argc, char **argv, int *i)
{
    if (*i + 1 >= argc)
        options_refuse("submit: %s: expected %s behind it", argv[*i],
                       !strcmp(argv[*i], "--join") ? "a TASK" : "a directory");
    return argv[++*i];
}

/* Reads onward's options, which come first. Returns the index of the first option for sbatch. */
static int read_own(int argc, char **argv, struct submit_input *input)
{
    int i = 1;
    for (; i < argc; i++)
        if (!strcmp(argv[i], "--print"))
            input->prints = true;
        else if (!strcmp(argv[i], "--grow"))
            input->grows = true;
        else if (!strcmp(argv[i], "--join"))
            input->join.task = take_value(argc, argv, &i);
        else if (!strcmp(argv[i], "--dir"))
            input->join.directory = take_value(argc, argv, &i);
        else
            break;
    if (input->join.directory && !input->join.task)
        options_refuse("submit: --dir: expected --join beside it, or behind -- and the verb");
    return i;
}

/* Further jobs have one node each, and the first job's other options. */
static void read_growth(struct submit_input *input)
{
    static const char *const of_whole_job[] = {
        "-n", "--ntasks=", "-G", "--gpus=", "-w", "--nodelist", "-a", "--array", NULL};
    if (input->join.task || !input->system->growing ||
        task_kind_named(input->words[0])->counts_commands)
        options_refuse("submit: --grow: expected Slurm, and a verb other than farm behind --");
    for (int i = 0; i < input->option_count; i++) {
        const char *option = input->options[i];
        if (begins_with_any(option, of_whole_job) || !strcmp(option, "--ntasks") ||
            !strcmp(option, "--gpus"))
            options_refuse("submit: --grow with %s: expected options that hold for any one node, "
                           "such as --ntasks-per-node",
                           option);
        if (!strcmp(option, "-N") || !strcmp(option, "--nodes"))
            input->nodes = node_range_read("submit: -N", input->options[++i]);
        else if (begins_with(option, "-N") || begins_with(option, "--nodes="))
            input->nodes = node_range_read("submit: -N",
                                           option + strlen(option[1] == 'N' ? "-N" : "--nodes="));
    }
    if (input->nodes.most == 0)
        options_refuse("submit: --grow: expected -N MIN-MAX beside it");
}

static void read_input(int argc, char **argv, struct submit_input *input)
{
    int i = read_own(argc, argv, input);
    input->options = argv + i;
    while (i < argc && strcmp(argv[i], "--") != 0) {
        if (strpbrk(argv[i], "\n\r") || (strchr(argv[i], '\'') && strchr(argv[i], '"')))
            options_refuse("submit: option %d of %s: expected one line, without both kinds of "
                           "quotes",
                           input->option_count + 1, input->system->script->program);
        input->option_count++;
        i++;
    }
    input->words = argv + i + 1;
    input->word_count = argc - i - 1;
    if (input->join.task && !input->system->lending)
        options_refuse("submit: --join: expected Slurm: jobs of %s cannot lend their hosts",
                       input->system->name);
    if (input->join.task && i < argc)
        options_refuse("submit: --join: expected no -- and verb: nothing new is started");
    if (!input->join.task && input->word_count < 1)
        options_refuse("submit: expected -- and what to run, as in `onward submit -N 4 -- train "
                       "mnist.yaml'");
    if (!input->join.task && !is_one_of(input->words[0], launching) && !app_named(input->words[0]))
        options_refuse(
            "submit: %s: expected torchrun, mpirun, train, run, farm, gang or resume behind --",
            input->words[0]);
}

/* A batch system reads the script line by line, and knows nothing of the shell's quotes. So a
 * newline in a word comes from a variable. */
static const char newline_definition[] =
    "onward_newline=$(printf '\\n.'); onward_newline=${onward_newline%.}\n";

/* Writes a word on one line, quoted if the shell needs that. */
static void write_word(FILE *script, const char *word)
{
    static const char plain[] = "_-./:=,+@%";
    bool is_plain = *word != '\0';
    for (const char *c = word; *c; c++)
        is_plain = is_plain && (isalnum((unsigned char)*c) || strchr(plain, *c));
    if (is_plain) {
        fputs(word, script);
        return;
    }
    for (char *rest = strdupa(word); rest; fputs(rest ? "\"$onward_newline\"" : "", script))
        quote_word(script, strsep(&rest, "\n"));
}

/* Quotes an option for a batch directive. All systems know both kinds of quotes. */
static void write_option(FILE *script, const struct batch_script *form, const char *option)
{
    const char *quote =
        strpbrk(option, " \t\v\f'\"#\\") || !*option ? (strchr(option, '\'') ? "\"" : "'") : "";
    fputs(quote, script);
    for (; *option; option++) {
        if (*option == '\\' && form->has_escapes)
            putc('\\', script);
        putc(*option, script);
    }
    fputs(quote, script);
}

/* Writes one directive per option. A value in a separate word stays on its option's line. */
static void write_options(FILE *script, const struct submit_input *input)
{
    for (int i = 0; i < input->option_count; i++) {
        if (i == 0 || input->options[i][0] == '-')
            fprintf(script, "%s%s ", i ? "\n" : "", input->system->script->directive);
        else
            putc(' ', script);
        write_option(script, input->system->script, input->options[i]);
    }
    if (input->option_count)
        putc('\n', script);
}

/* Returns the config, program or script that the job is named after. A farm's words are data. */
static const char *find_subject(const struct submit_input *input)
{
    const char *verb = input->words[0], *last = verb;
    for (int i = 1; i < input->word_count && !task_kind_named(verb)->counts_commands; i++) {
        const char *word = input->words[i];
        if (!strcmp(word, "--") && i + 1 < input->word_count)
            return input->words[i + 1];
        if (!is_one_of(verb, as_mpirun) && ends_with(word, ".py"))
            return word;
        if (word[0] != '-' && !is_one_of(verb, as_mpirun))
            last = word;
    }
    return last;
}

/* PBS is the strictest system: a name begins with a letter, and has only letters, digits and -_+.
 * For LSF, brackets would make the job an array. */
static void make_name(const struct submit_input *input, char *name, size_t name_bytes)
{
    if (input->join.task) {
        snprintf(name, name_bytes, "join-%.50s", input->join.task);
    } else {
        const char *subject = find_subject(input), *slash = strrchr(subject, '/');
        subject = slash ? slash + 1 : subject;
        subject = isalpha((unsigned char)*subject) ? subject : input->words[0];
        snprintf(name, name_bytes, "%.*s", (int)strcspn(subject, ". "), subject);
    }
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("-_+.", *c))
            *c = '-';
}

/* Writes a default --task. The user's own --task comes later on the line, and overrides it. */
static void write_task(FILE *script, const struct submit_input *input)
{
    char name[64], task[RUNDIR_TASK_BYTES];
    make_name(input, name, sizeof name);
    new_task_name(name, task, sizeof task);
    fprintf(script, " --task %s", task);
}

static void write_command(FILE *script, const struct submit_input *input, const char *onward)
{
    bool has_newline = strchr(onward, '\n') || strchr(input->base, '\n');
    for (int i = 0; i < input->word_count; i++)
        has_newline |= strchr(input->words[i], '\n') != NULL;
    fputs(has_newline ? newline_definition : "", script);
    fputs("exec ", script);
    write_word(script, onward);
    if (input->join.task) {
        fputs(" join --dir ", script);
        write_word(script, input->base);
        putc(' ', script);
        write_word(script, input->join.task);
    } else {
        fprintf(script, " %s", input->words[0]);
        if (input->grows)
            fprintf(script, " --grow %u-%u", input->nodes.least, input->nodes.most);
        if ((input->system->script->names_task || input->grows) &&
            strcmp(input->words[0], "resume") != 0)
            write_task(script, input);
        for (int i = 1; i < input->word_count; i++) {
            putc(' ', script);
            write_word(script, input->words[i]);
        }
    }
    putc('\n', script);
}

static void write_script(FILE *script, const struct submit_input *input, const char *onward)
{
    const struct batch_script *form = input->system->script;
    char name[64];
    make_name(input, name, sizeof name);
    fprintf(script, "#!/bin/sh\n%s %s%s\n%s", form->directive, form->name_option, name,
            input->join.task ? form->lending : form->settings);
    /* The warning may come a minute early, and would stop a task that can move to other jobs. */
    if (form->warning && !input->grows)
        fputs(form->warning, script);
    if (input->used[0]) {
        fprintf(script, "%s %s", form->directive, form->exclude);
        write_option(script, form, input->used);
        putc('\n', script);
    }
    write_options(script, input);
    fputs(form->begin, script);
    write_command(script, input, onward);
}

/* Returns "onward" if PATH leads to this executable, or else the executable's full path. */
static const char *own_name(char *path, size_t path_bytes)
{
    char found[PATH_MAX], real[PATH_MAX];
    ssize_t length = readlink("/proc/self/exe", path, path_bytes - 1);
    path[length > 0 ? length : 0] = '\0';
    bool by_name = find_program("onward", found, sizeof found, NULL) == ONWARD_OK &&
                   realpath(found, real) && !strcmp(real, path);
    return by_name || length <= 0 ? "onward" : path;
}

/* Returns the job ID in the submit program's answer, or "" if there is none. The answer is
 * truncated after the ID. */
static const char *find_id(const struct batch_script *form, char *answer)
{
    char *id = strstr(answer, form->before_id);
    if (!id)
        return "";
    id += strlen(form->before_id);
    id[strcspn(id, ";>\n")] = '\0';
    return id;
}

static int hand_over(const struct batch_script *form, const char *path, const char *task)
{
    static struct captured_result result;
    struct error error;
    char *command[MAX_SUBMIT_WORDS + 2];
    int count = 0;
    for (; count < MAX_SUBMIT_WORDS && form->submit[count]; count++)
        command[count] = (char *)form->submit[count];
    command[count++] = (char *)path;
    command[count] = NULL;
    if (captured_run(command, submit_limit_s, &result, &error) != ONWARD_OK)
        return say_error(&error);
    if (result.exit_status != 0) {
        say("%s: %s", form->program,
            result.timed_out     ? "no answer in time"
            : *result.error_line ? result.error_line
                                 : "it failed and did not say why");
        return result.timed_out ? 1 : EXIT_USAGE;
    }
    const char *id = find_id(form, result.output);
    if (task)
        printf("job %s is submitted; its nodes join task %s when it starts\n", id, task);
    else
        printf("job %s is submitted; `onward status %s' shows its task\n", id, id);
    return finish_output(0);
}

static int submit(const struct submit_input *input, const char *onward)
{
    const char *base = getenv("TMPDIR");
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%.3000s/onward-submit-XXXXXX", base && *base ? base : "/tmp");
    int fd = mkostemp(path, O_CLOEXEC);
    FILE *script = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!script) {
        say("%s: %m", path);
        if (fd >= 0)
            close(fd);
        return 1;
    }
    write_script(script, input, onward);
    int exit_code = 1;
    if (fclose(script) == 0)
        exit_code = hand_over(input->system->script, path, input->join.task);
    else
        say("%s: %m", path);
    unlink(path);
    return exit_code;
}

/* Checks the task to be joined. The task's directory is made absolute, because the job may start in
 * another one. */
static int check_join(struct submit_input *input, struct error *error)
{
    static char found[RUNDIR_TASK_BYTES];
    struct rundir *rundir = NULL;
    if (batch_find_task(input->join.directory, input->join.task, found))
        input->join.task = found;
    int code = join_check(&input->join, &rundir, error);
    if (code == ONWARD_OK &&
        !job_file_hosts(rundir, input->system->file_name, input->used, sizeof input->used))
        input->used[0] = '\0';
    rundir_close(rundir);
    if (code == ONWARD_OK)
        code = rundir_base(input->join.directory, input->base, sizeof input->base, error);
    return code;
}

static int submit_main(int argc, char **argv)
{
    static struct submit_input input;
    struct error error;
    char path[PATH_MAX];
    if (options_ask_help(argc, argv))
        return options_show(&submit_argp, "onward submit");
    input.system = batch_for_submit();
    read_input(argc, argv, &input);
    if (input.grows)
        read_growth(&input);
    if (input.join.task && check_join(&input, &error) != ONWARD_OK)
        return say_error(&error);
    const char *onward = own_name(path, sizeof path);
    if (!input.prints)
        return submit(&input, onward);
    write_script(stdout, &input, onward);
    return finish_output(0);
}

const struct verb verb_submit = {"submit", "write and submit a job script for Slurm, PBS or LSF",
                                 submit_main};
