/* doctor_job.c - the checks that need a batch job: a job step under onward, and a requeue. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/process/captured_command.h"
#include "cli/doctor/doctor.h"
#include "launch/batch/batch.h"
#include "store/io/file.h"

static const double step_limit_s = 120;

/* A command that onward cannot serve runs plainly, and also ends with status 0. So the task's
 * record decides. */
static void check_job_step(struct doctor *doctor)
{
    static struct captured_result result;
    char self[PATH_MAX], folder[PATH_MAX + 32], record[PATH_MAX + 64];
    struct error error = {.text = "its folder cannot be made"};
    snprintf(folder, sizeof folder, "%s/.onward-doctor-XXXXXX", doctor->base);
    const char *const command[] = {"env",  "ONWARD_FILES=off", self,     "srun",         "--dir",
                                   folder, "--task",           "doctor", "--no-requeue", "true",
                                   NULL};
    bool has_folder = realpath("/proc/self/exe", self) && mkdtemp(folder);
    bool has_run = has_folder &&
                   captured_run((char *const *)command, step_limit_s, &result, &error) == ONWARD_OK;
    snprintf(record, sizeof record, "%s/doctor/complete.json", folder);
    bool works = has_run && result.exit_status == 0 && access(record, F_OK) == 0;
    doctor_check(doctor, "onward srun", false, works,
                 "run `onward srun true' in a job, and read its messages", "%s",
                 works     ? "runs a job step"
                 : has_run ? result.error_line
                           : error.text);
    if (has_folder)
        file_remove_tree(folder);
}

void doctor_check_job(struct doctor *doctor)
{
    struct batch_job job;
    const struct batch_system *batch = batch_now();
    if (!batch || !batch->allows_requeue || !batch->find_job(&job))
        return;
    if (*doctor->base && !job.is_in_step)
        check_job_step(doctor);
    bool allows = !job.is_interactive && batch->allows_requeue();
    doctor_check(doctor, "requeue", false, allows,
                 job.is_interactive ? "run `sbatch --wrap \"onward doctor\"' to ask the site"
                                    : "write `#SBATCH --requeue'. If the site forbids that, onward "
                                      "submits the script again, as a job with another ID",
                 "%s",
                 allows               ? "the site allows it for this job"
                 : job.is_interactive ? "an interactive job has none"
                                      : "is not allowed for this job");
}
