/* sandbox_run.c - see sandbox_run.h. */
#include "cli/drill/sandbox_run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "base/texts.h"
#include "cli/drill/masked_text.h"
#include "cli/drill/output_files.h"
#include "store/io/file.h"

int sandbox_run_begin(struct sandbox_run *run, const char *base, const char *task,
                      struct error *error)
{
    *run = (struct sandbox_run){base, task, .input = CHILD_NULL, .error_output = CHILD_INHERIT};
    snprintf(run->rundir, sizeof run->rundir, "%s/%s", base, task);
    snprintf(run->output, sizeof run->output, "%s/%s.out", base, task);
    return sandbox_make(&run->sandbox, base, error);
}

int sandbox_run_launch(struct sandbox_run *run, const char *verb, const char *const *options,
                       char *const *words, struct error *error)
{
    char self[PATH_MAX];
    const char *naming = strcmp(verb, "resume") ? "--task" : "--";
    const char *own[] = {verb,           "--quiet", "--dir",   run->base,
                         "--no-requeue", naming,    run->task, NULL};
    struct texts arguments = {.at = NULL};
    texts_add(&arguments, "%s", realpath("/proc/self/exe", self) ? self : "onward");
    texts_add_all(&arguments, (char *const *)own);
    texts_add_all(&arguments, (char *const *)options);
    texts_add_all(&arguments, words);
    fflush(stdout);
    struct child_plan plan = {.arguments = arguments.at,
                              .directory = run->sandbox.directory,
                              .input = run->input,
                              .error_output = run->error_output,
                              .same_group = true};
    plan.output = open(run->output, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    int code = plan.output < 0 || arguments.lacks_memory
                   ? error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", run->output)
                   : child_launch(&run->launcher, &plan, error);
    if (plan.output >= 0)
        close(plan.output);
    if (run->input >= 0)
        close(run->input);
    run->input = CHILD_NULL;
    texts_clear(&arguments);
    return code;
}

int sandbox_run_resume(struct sandbox_run *run, struct error *error)
{
    return sandbox_run_launch(run, "resume", (const char *[]){NULL}, (char *[]){NULL}, error);
}

int sandbox_run_end(struct sandbox_run *run, struct error *error)
{
    char name[RUN_NAME_BYTES];
    snprintf(name, sizeof name, "%s.files", run->task);
    return sandbox_keep(&run->sandbox, run->base, name, error);
}

bool sandbox_run_equals(const struct sandbox_run *right, const struct sandbox_run *twin,
                        const struct sandbox_run *got, FILE *report)
{
    const char *again = twin->task ? twin->output : NULL;
    struct text_difference output = masked_text_compare(right->output, again, got->output, true);
    long unsteady = again ? masked_text_compare(right->output, again, again, true).missing : 0;
    if (report && output.missing > unsteady)
        fprintf(report, "    the output lacks %ld line%s, such as: %s\n", output.missing,
                output.missing == 1 ? "" : "s", output.line);
    struct output_files files =
        output_files_compare(&right->sandbox, again ? &twin->sandbox : NULL, &got->sandbox, report);
    return output.missing <= unsteady && files.different == 0;
}

int sandbox_run_conclude(const char *base, int status)
{
    if (status == 0 || status == EXIT_USAGE)
        file_remove_tree(base);
    else
        printf("the runs, their output and their files are in %s\n", base);
    return finish_output(status);
}
