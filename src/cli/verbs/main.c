/* main.c - the command onward: finds the verb and runs it. */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "cli/verbs/app.h"
#include "cli/verbs/verb.h"

extern const struct verb verb_srun, verb_python, verb_exec, verb_hydra, verb_ibrun, verb_torchrun,
    verb_accelerate, verb_deepspeed, verb_mpirun, verb_run, verb_train, verb_farm, verb_gang,
    verb_resume, verb_submit, verb_join, verb_status, verb_attach, verb_top, verb_stacks,
    verb_report, verb_stop, verb_checkpoint, verb_scale, verb_drain, verb_undrain, verb_drill,
    verb_ckpt, verb_remove, verb_gc, verb_import, verb_predict, verb_doctor;

extern const struct app app_train, app_farm, app_gang;

const struct app *const apps[] = {&app_train, &app_farm, &app_gang, NULL};

#define HEADING(text) (&(const struct verb){.summary = (text)})

/* `onward --help' lists the verbs in this order. */
/* clang-format off */
static const struct verb *const verbs[] = {
    HEADING("Start the command that you have"),
    &verb_srun, &verb_python, &verb_exec, &verb_torchrun, &verb_mpirun, &verb_run,
    HEADING("Everyday commands"),
    &verb_status, &verb_stop, &verb_resume, &verb_drill, &verb_doctor,
    HEADING("Watch a task"),
    &verb_attach, &verb_top, &verb_stacks, &verb_report,
    HEADING("Change its workers"),
    &verb_scale, &verb_drain, &verb_undrain, &verb_join,
    HEADING("Checkpoints and cleaning up"),
    &verb_checkpoint, &verb_ckpt, &verb_remove, &verb_gc,
    HEADING("Other ways to start"),
    &verb_accelerate, &verb_deepspeed, &verb_hydra, &verb_ibrun, &verb_gang, &verb_submit,
    HEADING("Without a program of your own"),
    &verb_farm, &verb_import, &verb_train, &verb_predict, NULL};
/* clang-format on */

int main(int argc, char **argv)
{
    for (const struct app *const *app = apps; *app; app++)
        task_kind_add((*app)->kind);
    if (argc < 2) {
        say("expected a verb, such as srun, run or status; `onward --help' lists them");
        return EXIT_USAGE;
    }
    if (!strcmp(argv[1], "help"))
        return verb_help(verbs, argc - 1, argv + 1);
    if (!strcmp(argv[1], "complete"))
        return complete(verbs, argc - 1, argv + 1);
    if (!strcmp(argv[1], "--help") || !strcmp(argv[1], "-h") || !strcmp(argv[1], "-?"))
        return verb_help(verbs, 1, argv);
    if (!strcmp(argv[1], "--version") || !strcmp(argv[1], "-V")) {
        printf("onward %s\n", PACKAGE_VERSION);
        return finish_output(0);
    }
    const struct verb *verb = verb_find(verbs, argv[1]);
    return verb ? verb->run(argc - 1, argv + 1) : EXIT_USAGE;
}
