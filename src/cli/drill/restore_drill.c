/* restore_drill.c - runs the program undisturbed, and then with restores in its middle,
 * at two steps in a row, because a variable that alternates has its first value at one of them. */
#include "cli/drill/restore_drill.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/digests.h"
#include "base/process/child.h"
#include "base/say.h"
#include "cli/drill/restore_compare.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { LEAST_STEPS = 4, LAST_INCARNATION = 3, NAME_BYTES = 32 };

struct trial {
    const char *task;
    char run[PATH_MAX + NAME_BYTES], output[PATH_MAX + NAME_BYTES];
    char inject[128], steps[NAME_BYTES]; /* further options, or "" */
};

static int launch(struct child *child, const struct trial *trial, const char *base,
                  char *const *words, int input, struct error *error)
{
    char self[PATH_MAX];
    const char *own[] = {self,     "run",       "--quiet",           "--dir",       base,
                         "--task", trial->task, "--host-failures=1", trial->inject, trial->steps};
    size_t own_count = sizeof own / sizeof *own - (*trial->inject ? 0 : 2), count = 0;
    while (words[count])
        count++;
    char **arguments = calloc(own_count + count + 1, sizeof *arguments);
    int output = arguments && realpath("/proc/self/exe", self)
                     ? open(trial->output, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)
                     : -1;
    if (output < 0) {
        int code = error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", trial->output);
        free(arguments);
        return code;
    }
    memcpy(arguments, own, own_count * sizeof *own);
    memcpy(arguments + own_count, words, count * sizeof *words);
    int code = child_launch(child,
                            &(struct child_plan){.arguments = arguments,
                                                 .input = input,
                                                 .output = output,
                                                 .error_output = CHILD_INHERIT,
                                                 .same_group = true},
                            error);
    close(output);
    free(arguments);
    return code;
}

/* Returns the exit status of `onward run`, whose own limits bound the wait. */
static int run(struct trial *trial, const char *base, char *const *words, int input)
{
    struct child child = {0};
    struct error error;
    snprintf(trial->run, sizeof trial->run, "%s/%s", base, trial->task);
    snprintf(trial->output, sizeof trial->output, "%s/%s.out", base, trial->task);
    fflush(stdout);
    if (launch(&child, trial, base, words, input, &error) != ONWARD_OK)
        return say_error(&error);
    while (waitpid(child.pid, &child.status, 0) < 0)
        if (errno != EINTR)
            return 1;
    return WIFEXITED(child.status) ? WEXITSTATUS(child.status) : 128 + WTERMSIG(child.status);
}

/* The program gets the input that the first run has stored. A lost counter must not make it
 * endless. */
static int run_restored(struct trial *trial, const char *base, char *const *words,
                        const struct trial *first, long long last)
{
    char path[sizeof first->run + NAME_BYTES];
    snprintf(trial->inject, sizeof trial->inject,
             "--inject=kill:worker=0@step=%lld,kill:worker=0@step=%lld", last / 2, last / 2 + 1);
    snprintf(trial->steps, sizeof trial->steps, "--steps=%lld", last + 2);
    snprintf(path, sizeof path, "%s/stdin", first->run);
    printf("running it with restores at steps %lld and %lld of %lld\n", last / 2, last / 2 + 1,
           last + 1);
    int input = open(path, O_RDONLY | O_CLOEXEC);
    int status = run(trial, base, words, input >= 0 ? input : CHILD_NULL);
    if (input >= 0)
        close(input);
    return status;
}

/* Prints the findings, and returns whether there are none. */
static bool judge(const struct trial *first, const struct trial *second, int status, long long last)
{
    struct restore_comparison found = restore_compare(first->run, second->run);
    long long reached = restore_last_step(second->run, LAST_INCARNATION);
    if (found.unsteady.is_found)
        printf("%s differs even without a restore, on rank %d at step %lld: such items cannot be "
               "judged\n",
               found.unsteady.name, found.unsteady.rank, found.unsteady.step);
    if (found.restored.is_found)
        printf("%s differs first, on rank %d at step %lld: it depends on a variable that is not "
               "kept\n",
               found.restored.name, found.restored.rank, found.restored.step);
    else if (status != 0)
        printf("after a restore the program fails, with exit status %d\n", status);
    else if (reached != last)
        printf("after a restore the loop makes %s than %lld steps: its end depends on a variable "
               "that is not kept\n",
               reached > last ? "more" : "fewer", last + 1);
    if (found.restored.is_found || status != 0 || reached != last)
        return false;
    restore_show_missing_lines(first->output, second->output);
    printf("all %skept items have the same bits after a restore\n",
           found.unsteady.is_found ? "other " : "");
    return !found.unsteady.is_found;
}

static int drill(const char *base, char *const *words)
{
    struct trial first = {.task = "undisturbed"}, second = {.task = "restored"};
    printf("running the program undisturbed\n");
    int status = run(&first, base, words, CHILD_INHERIT);
    if (status != 0)
        return status;
    long long last = restore_last_step(first.run, 1);
    if (last + 1 < LEAST_STEPS || restore_last_step(first.run, 2) >= 0) {
        say("drill: --restore: expected a program with onward_world.h that makes %d steps or more "
            "without a loss, and no --task, --dir or --inject behind --restore",
            LEAST_STEPS);
        return EXIT_USAGE;
    }
    status = run_restored(&second, base, words, &first, last);
    if (judge(&first, &second, status, last))
        return 0;
    printf("both runs and their output are in %s\n", base);
    return 1;
}

int restore_drill_run(char *const *words, const char *directory)
{
    char runs[PATH_MAX], base[PATH_MAX];
    struct error error;
    int code = rundir_base(directory, runs, sizeof runs, &error);
    if (code == ONWARD_OK)
        code = file_make_directories(runs, &error);
    if (code == ONWARD_OK)
        code = file_join(base, sizeof base, runs, ".drill-XXXXXX", &error);
    if (code == ONWARD_OK && (!mkdtemp(base) || setenv(DIGESTS_VARIABLE, "1", 1) != 0))
        code = error_set_errno(&error, ONWARD_ERR_IO, errno, "drill: %.500s", base);
    if (code != ONWARD_OK)
        return say_error(&error);
    int status = drill(base, words);
    if (status == 0 || status == EXIT_USAGE)
        file_remove_tree(base);
    return finish_output(status);
}
