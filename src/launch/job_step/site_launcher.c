/* site_launcher.c - see site_launcher.h. */
#include "launch/job_step/site_launcher.h"

#include <signal.h>
#include <stddef.h>
#include <string.h>

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static const struct site_launcher launchers[] = {
    /* The step on a lost node keeps its resources until Slurm has marked the node down, so the next
     * one must overlap it. A killed srun leaves a child behind, which cancels the step. */
    {.name = "srun",
     .rank_variable = "SLURM_PROCID",
     .size_variable = "SLURM_STEP_NUM_TASKS",
     .nodes_options = LIST("--nodelist", "-w"),
     .node_count_options = LIST("--nodes", "-N"),
     .task_count_options = LIST("--ntasks", "-n"),
     .placing_options = LIST("--relative", "-r", "--exclude", "-x", "--nodefile", "-F"),
     .node_variables = LIST("SLURM_JOB_NODELIST", "SLURM_NODELIST"),
     .again_options = LIST("--overlap", "--open-mode=append"),
     .export_option = "--export",
     .export_variable = "SLURM_EXPORT_ENV",
     .container_options = LIST("--container-image", "--container-name"),
     .container_variables = LIST("PYXIS_CONTAINER_IMAGE", "PYXIS_CONTAINER_NAME"),
     .mounts_option = "--container-mounts",
     .mounts_variable = "PYXIS_CONTAINER_MOUNTS",
     .flags = LIST("-l", "--label", "-u", "--unbuffered", "-K", "--kill-on-bad-exit", "-v",
                   "--verbose", "--exact", "--exclusive", "--overlap", "--no-kill"),
     .end_signal = SIGKILL},
    /* The mpiexec of MPICH and Intel MPI. Its proxies end the ranks once their connection closes.
     */
    {.name = "hydra",
     .rank_variable = "PMI_RANK",
     .size_variable = "PMI_SIZE",
     .nodes_options = LIST("-hosts", "--hosts", "-host", "--host", "-f", "-hostfile", "--hostfile",
                           "-machinefile", "--machinefile"),
     .task_count_options = LIST("-n", "-np", "--np"),
     .flags = LIST("-l", "-prepend-rank", "-genvall", "-envall", "-print-all-exitcodes"),
     .pair_options = LIST("-genv", "-env"),
     .end_signal = SIGKILL},
    /* The mpiexec of HPE's PALS passes a signal on to the ranks, and then ends their application.
     * This row and the next one have never run. */
    {.name = "pals",
     .rank_variable = "PALS_RANKID",
     .size_variable = "PMI_SIZE",
     .nodes_options = LIST("--hosts", "-hosts", "--hostfile", "-hostfile"),
     .task_count_options = LIST("-n", "--np", "-np"),
     .flags = LIST("-l", "--label", "--envall", "--no-vni"),
     .end_signal = SIGTERM},
    /* TACC's ibrun is a script around the site's MPI, and takes the nodes from the job. */
    {.name = "ibrun",
     .rank_variable = "PMI_RANK",
     .size_variable = "PMI_SIZE",
     .end_signal = SIGTERM},
    {.name = "exec", .end_signal = SIGKILL},
};

const struct site_launcher *site_launcher_find(const char *name)
{
    for (size_t i = 0; name && i < sizeof launchers / sizeof *launchers; i++)
        if (!strcmp(launchers[i].name, name))
            return &launchers[i];
    return NULL;
}
