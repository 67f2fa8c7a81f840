/* loop_drill.c - runs the first steps of the program up to three times, each in a sandbox:
 *
 *     plain   is left alone. Its output, files and model are the right result
 *     hurt    loses its first workers one by one, so that only spares are left. It is then stopped
 *             and resumed
 *     twin    repeats `plain` if the results differ, and shows what varies anyway */
#include "cli/drill/loop_drill.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/sandbox.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/drill/sandbox_run.h"
#include "launch/programs/python_use.h"
#include "store/checkpoint/checkpoint.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { USUAL_STEPS = 100, LEAST_STEPS = 8, MOST_KILLS = 4 };

static const double look_s = 0.02;

struct trial {
    struct sandbox_run run;
    struct run_status status; /* of its first start; the step is that of its last start */
    bool has_failed, was_stopped, has_model;
};

struct loop_drill {
    char base[PATH_MAX], limit[RUN_NAME_BYTES];
    char *const *words;
    struct trial plain, hurt, twin;
};

static struct run_status read_status(const struct trial *trial)
{
    struct run_status status = {.step = 0};
    struct rundir *rundir = NULL;
    if (rundir_open(trial->run.base, trial->run.task, NULL, &rundir, NULL) != ONWARD_OK ||
        rundir_read_status(rundir, &status, NULL) != ONWARD_OK)
        status = (struct run_status){.step = 0};
    rundir_close(rundir);
    return status;
}

/* The limits of `onward run` bound the wait. */
static void await_launcher(struct trial *trial, int64_t stop_step)
{
    struct child *launcher = &trial->run.launcher;
    bool is_asked = false;
    while (!child_await(launcher, look_s))
        if (!is_asked && stop_step > 0 && read_status(trial).step >= stop_step)
            is_asked = kill(launcher->pid, SIGTERM) == 0;
    trial->was_stopped |= is_asked && child_exit_code(launcher->status) == EXIT_RESUMABLE;
    trial->has_failed = launcher->status != 0;
}

/* The model is compared like a file of the program. A program may keep none. */
static void export_model(struct trial *trial)
{
    char path[PATH_MAX];
    struct error error;
    trial->has_model = file_join(path, sizeof path, trial->run.sandbox.directory,
                                 "kept-model.safetensors", &error) == ONWARD_OK &&
                       checkpoint_export_model(trial->run.rundir, trial->status.step, NULL, path,
                                               true, &error) == ONWARD_OK;
}

/* `options` ends with NULL. Returns 0, or the exit status of the drill after an error of its own.
 */
static int run(struct loop_drill *drill, struct trial *trial, const char *task,
               const char *const *options, int64_t stop_step)
{
    struct error error;
    int code = sandbox_run_begin(&trial->run, drill->base, task, &error);
    if (code == ONWARD_OK && setenv(SANDBOX_RUN_VARIABLE, trial->run.rundir, 1) != 0)
        code = error_set(&error, ONWARD_ERR_MEMORY, "drill: out of memory");
    if (code != ONWARD_OK ||
        sandbox_run_launch(&trial->run, "run", options, drill->words, &error) != ONWARD_OK)
        return say_error(&error);
    await_launcher(trial, stop_step);
    trial->status = read_status(trial);
    if (trial->was_stopped && sandbox_run_resume(&trial->run, &error) != ONWARD_OK)
        return say_error(&error);
    if (trial->was_stopped)
        await_launcher(trial, 0);
    trial->status.step = read_status(trial).step;
    export_model(trial);
    return sandbox_run_end(&trial->run, &error) == ONWARD_OK ? 0 : say_error(&error);
}

/* A spare stands behind the older workers, so each kill of worker 0 meets one of those. */
static int run_hurt(struct loop_drill *drill, uint32_t kills)
{
    char spares[RUN_NAME_BYTES], inject[MOST_KILLS * RUN_NAME_BYTES];
    int64_t steps = drill->plain.status.step, step = steps / 4;
    struct words faults = words_start(inject, sizeof inject);
    snprintf(spares, sizeof spares, "--spares=%u", kills);
    for (uint32_t i = 0; i < kills; i++, step += 2)
        words_add(&faults, "%skill:worker=0@step=%lld", i ? "," : "--inject=", (long long)step);
    printf("running its %lld steps again, with %u lost worker%s, a stop and a resume\n",
           (long long)steps, kills, kills == 1 ? "" : "s");
    return run(drill, &drill->hurt, "hurt",
               (const char *[]){drill->limit, "--replace=spare", spares, inject, NULL}, step);
}

static bool is_right(const struct loop_drill *drill, FILE *report)
{
    bool has_steps = drill->hurt.status.step == drill->plain.status.step;
    if (report && !has_steps)
        fprintf(report, "    it ends after %lld steps, expected %lld\n",
                (long long)drill->hurt.status.step, (long long)drill->plain.status.step);
    return sandbox_run_equals(&drill->plain.run, &drill->twin.run, &drill->hurt.run, report) &&
           has_steps;
}

static int judge(struct loop_drill *drill, uint32_t kills)
{
    const struct trial *hurt = &drill->hurt;
    if (hurt->has_failed || hurt->status.losses > kills) {
        printf("%s\n", hurt->has_failed ? "the program fails after the loss of a worker"
                                        : "a new worker has failed, or was dismissed");
        return 1;
    }
    if (!is_right(drill, NULL)) {
        printf("running them undisturbed again, to see what varies anyway\n");
        int status = run(drill, &drill->twin, "twin", (const char *[]){drill->limit, NULL}, 0);
        if (status != 0)
            return status;
    }
    bool is_same = is_right(drill, NULL);
    if (is_same)
        printf("the program outlives the loss of workers%s: its %soutput and files are the same, "
               "times aside\n",
               hurt->was_stopped ? " and a stop" : "", hurt->has_model ? "model, " : "");
    else
        printf("after the loss of workers the program has another result:\n");
    is_right(drill, stdout);
    if (!hurt->was_stopped)
        printf("the drill did not reach a stop, since the program was complete before it\n");
    return !is_same;
}

static int run_all(struct loop_drill *drill)
{
    const struct run_status *plain = &drill->plain.status;
    printf("running the program undisturbed with %s, in a copy of this directory\n", drill->limit);
    int status = run(drill, &drill->plain, "plain", (const char *[]){drill->limit, NULL}, 0);
    if (status == 0 && drill->plain.has_failed)
        printf("the program fails\n");
    if (status != 0 || drill->plain.has_failed)
        return status ? status : 1;
    if (plain->step < LEAST_STEPS || plain->workers < 2) {
        say("drill: the program has made %lld steps on %u workers: expected at least %d steps, and "
            "-n 2 or more",
            (long long)plain->step, plain->workers, LEAST_STEPS);
        return EXIT_USAGE;
    }
    uint32_t kills = plain->workers < MOST_KILLS ? plain->workers : MOST_KILLS;
    kills = kills < plain->step / 4 ? kills : (uint32_t)(plain->step / 4);
    status = run_hurt(drill, kills);
    return status ? status : judge(drill, kills);
}

static bool has_python_loop(char *const *words)
{
    uint32_t count = 0;
    bool has_ranks = false;
    for (; words[count]; count++)
        has_ranks |= !strncmp(words[count], "--ranks", strlen("--ranks"));
    return has_ranks || python_program(words, count);
}

int loop_drill_run(char *const *words, const char *directory, int64_t steps)
{
    static struct loop_drill drill;
    struct error error;
    if (!has_python_loop(words)) {
        say("drill run: expected a Python program with task.steps, or --ranks. An unchanged script "
            "goes behind `onward drill python', and a program with the block behind `onward drill "
            "mpirun'");
        return EXIT_USAGE;
    }
    drill = (struct loop_drill){.words = words};
    snprintf(drill.limit, sizeof drill.limit, "--steps=%lld",
             (long long)(steps > 0 ? steps : USUAL_STEPS));
    if (sandbox_make_base(directory, drill.base, &error) != ONWARD_OK)
        return say_error(&error);
    return sandbox_run_conclude(drill.base, run_all(&drill));
}
