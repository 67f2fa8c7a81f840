/* start_line.c - see start_line.h. */
#include "cli/start/start_line.h"

#include "cli/start/script_start.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "host/setup/stored_input.h"
#include "launch/batch/batch.h"
#include "launch/mpirun/cores.h"
#include "launch/mpirun/environment.h"
#include "launch/mpirun/slots.h"
#include "launch/programs/python_use.h"
#include "store/io/file.h"

/* Only a plain program can have others behind it. */
static int read_record(struct mpirun_line *line, const struct task_record *record,
                       struct error *error)
{
    struct texts words = {.count = 0};
    if (!task_kind_of(record)->has_mpirun_line)
        return ONWARD_OK;
    for (uint32_t i = 0; i < record->mpirun.count; i++)
        line_add(line, &words, record->mpirun.at[i]);
    for (uint32_t i = 0; i < (task_kind_of(record)->is_plain ? record->argument_count : 1); i++)
        line_add(line, &words, record->arguments[i]);
    int code = line_read(line, words.at, words.count, error);
    free(words.at);
    return code;
}

/* An -x PYTHONPATH= replaces the launcher's, so it needs the folder, too. */
static int prepare_ranks(struct mpirun_line *line, struct error *error)
{
    static const char name[] = "PYTHONPATH=";
    int code = python_prepare_ranks(error);
    for (uint32_t i = 0; code == ONWARD_OK && python_needs_site() && i < line->variables.count;
         i++) {
        char **word = &line->variables.at[i];
        if (begins_with(*word, name))
            *word = line_format(line, "%s:%s", *word, getenv("PYTHONPATH"));
    }
    return code;
}

int start_line_read(struct mpirun_line *line, const struct launch_options *options,
                    const struct command_settings *command, struct task_record *record,
                    struct error *error)
{
    int code = read_record(line, record, error);
    if (code == ONWARD_OK && task_kind_of(record)->links_library) {
        python_take_variables(line->variables.at, line->variables.count);
        python_prepare(record->arguments, record->argument_count, true);
        code = prepare_ranks(line, error);
    }
    if (code != ONWARD_OK)
        return code;
    if (task_record_find_mpirun_program(record) == 0) /* That step has an mpirun of its own. */
        line_add_raw(line, &options->mpirun_arguments);
    if (line->program_count > 1) {
        /* Earlier releases recorded the ranks of the first program as the task's workers. */
        uint32_t all =
            (line->first_ranks ? line->first_ranks : record->workers) + line->later_ranks;
        if (all == line->later_ranks || (line->first_ranks && record->workers != all))
            return error_set(error, ONWARD_ERR_INPUT,
                             "-n %u: task %s has several programs, whose ranks cannot change",
                             record->workers, record->task);
        record->workers = record->min_workers = all;
    }
    return slots_fit(line, command, &record->hosts, &record->workers, error);
}

bool start_line_allows_resident(const struct mpirun_line *line)
{
    static const char *const valued[] = {"-x", "--tune", "--prefix", "--with-ft", NULL};
    for (uint32_t i = 0; i < line->passed.count; i++) {
        const char *word = line->passed.at[i];
        if (ends_with(word, "mca"))
            i += 2;
        else if (is_one_of(word, valued))
            i++;
        else if (strcmp(word, "--report-bindings") != 0)
            return false;
    }
    return true;
}

static enum cores_habit find_habit(const struct task_record *record)
{
    if (task_kind_of(record)->starts_commands)
        return CORES_UNBOUND;
    bool is_python = task_kind_of(record)->links_library &&
                     python_program(record->arguments, record->argument_count);
    return is_python || task_kind_of(record)->trains_model ? CORES_FIXED : CORES_AS_MPIRUN;
}

/* A plain program would otherwise run on fewer ranks than were typed. */
static int check_slots(const struct launch_options *options, const struct task_record *record,
                       uint32_t slots, struct error *error)
{
    bool is_of_mpirun = options->hosts.option && !strcmp(options->hosts.option, "--host");
    return is_of_mpirun ? slots_check(slots, record->workers, error)
           : task_kind_of(record)->is_plain && !options->hosts.file
               ? slots_check(slots, record->min_workers, error)
               : ONWARD_OK;
}

int start_line_apply(struct mpirun_line *line, const struct launch_options *options,
                     const struct task_record *record, struct allotment *allotment,
                     struct error *error)
{
    struct command_settings *command = &allotment->command;
    struct cores_request request = {.habit = find_habit(record), .spares = record->spares};
    uint32_t slots = 0;
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        uint32_t there = allotment->places.list[i].host.slots;
        slots += there;
        there = there < allotment->member_count ? there : allotment->member_count;
        request.workers = there > request.workers ? there : request.workers;
    }
    int code = check_slots(options, record, slots, error);
    if (code == ONWARD_OK)
        code = cores_plan(line, request, command, error);
    if (code == ONWARD_OK && command->is_plain)
        code = line_put_below(line, command->program[0], command, error);
    const char *path = getenv("PATH");
    if (path &&
        !line_names_own_path(line)) /* onward-rank puts it before the folder that mpirun adds. */
        setenv("ONWARD_PATH", path, 1);
    /* Some Open MPIs load PSM, whose handler would turn a program's SIGSEGV into exit status 1. */
    setenv("IPATH_NO_BACKTRACE", "1", 0);
    /* A batch system gives each host the job's variables, and knows best which differ. */
    if (code == ONWARD_OK && !batch_reaches(record->agent) &&
        !(allotment->places.environment = environment_list()))
        code = error_set(error, ONWARD_ERR_MEMORY, "the environment: out of memory");
    return code == ONWARD_OK ? line_fit(line, command, error) : code;
}

enum source { SOURCE_NONE, SOURCE_DATA, SOURCE_TERMINAL, SOURCE_OTHER };

static enum source find_source(void)
{
    struct stat input, null;
    if (fstat(STDIN_FILENO, &input) != 0 || S_ISDIR(input.st_mode) ||
        (S_ISCHR(input.st_mode) && stat("/dev/null", &null) == 0 && input.st_rdev == null.st_rdev))
        return SOURCE_NONE;
    if (S_ISREG(input.st_mode) || S_ISFIFO(input.st_mode))
        return SOURCE_DATA;
    return isatty(STDIN_FILENO) ? SOURCE_TERMINAL : SOURCE_OTHER;
}

/* Every process of a program with libonward runs the code before the loop, and any worker may come
 * to be rank 0. So each gets the whole input, unless somebody would have to type it.
 * The ranks of a gang get it from their runner. torchrun reads nothing itself, so a gang must not
 * empty the list of a loop `while read` around it. */
int start_line_keep_input(const struct mpirun_line *line, const struct task_record *record,
                          const struct rundir *rundir, bool again, struct error *error)
{
    char path[PATH_MAX];
    bool is_gang = task_kind_of(record)->has_ranks,
         is_plain = is_gang || task_kind_of(record)->is_plain;
    const char *reader = is_gang ? "-1" : line->input ? line->input : is_plain ? "0" : "all";
    enum source source = find_source();
    unsetenv(INPUT_VARIABLE); /* An enclosing task may have set both. */
    unsetenv(INPUT_RANK_VARIABLE);
    if (!task_kind_of(record)->has_user_program || !strcmp(reader, "none") ||
        (task_record_has_job_step(record) && source > SOURCE_DATA)) /* The step reads a terminal. */
        return ONWARD_OK;
    int code = file_join(path, sizeof path, rundir_path(rundir), "stdin", error);
    if (code != ONWARD_OK)
        return code;
    bool is_stored = again && access(path, F_OK) == 0;
    if (again && !is_stored && source != SOURCE_DATA && (is_stored = stored_input_settle(path)))
        say("warning: standard input had not ended when the task did: the program gets only what "
            "is in %s",
            path);
    if (!is_stored &&
        (source == SOURCE_NONE || (source == SOURCE_TERMINAL && !is_plain && !line->input))) {
        stored_input_forget(path, NULL); /* The program gets no input either way. */
        return ONWARD_OK;
    }
    if (setenv(INPUT_VARIABLE, path, 1) != 0 ||
        (is_plain && strcmp(reader, "all") != 0 && setenv(INPUT_RANK_VARIABLE, reader, 1) != 0))
        return error_set(error, ONWARD_ERR_MEMORY, "standard input: out of memory");
    return is_stored ? ONWARD_OK : stored_input_keep(STDIN_FILENO, is_gang, path, error);
}
