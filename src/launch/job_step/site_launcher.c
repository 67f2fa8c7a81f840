/* site_launcher.c - see site_launcher.h. */
#include "launch/job_step/site_launcher.h"

#include <signal.h>
#include <stddef.h>
#include <string.h>

/* All options of srun from 23.02 to 26.05, and those of pyxis that matter. An input variable that
 * is not named here is kept, and an option that onward adds overrides it.
 * doc/users/reference/srun.md has this table for users. */
/* clang-format off */
static const struct launcher_option of_srun[] = {
    {OPTION_NODES,      VALUES_ONE,      "--nodelist -w",              {NULL}},
    {OPTION_NODE_COUNT, VALUES_ONE,      "--nodes -N",                 {NULL}},
    {OPTION_TASK_COUNT, VALUES_ONE,      "--ntasks -n",                {"SLURM_NTASKS", "SLURM_NPROCS"}},
    {OPTION_NODE_TASKS, VALUES_ONE,      "--ntasks-per-node --tasks-per-node", {"SLURM_NTASKS_PER_NODE"}},
    {OPTION_PLACES,     VALUES_ONE,      "--nodefile -F",              {NULL}},
    {OPTION_RELATIVE,   VALUES_ONE,      "--relative -r",              {NULL}},
    {OPTION_EXCLUDES,   VALUES_ONE,      "--exclude -x",               {NULL}},
    {OPTION_PINS,       VALUES_ONE,      "--constraint -C --het-group --pack-group", {"SLURM_HOSTFILE", "SLURM_CONSTRAINT"}},
    {OPTION_PINS,       VALUES_NONE,     "--no-allocate -Z",           {NULL}},
    {OPTION_ORDER,      VALUES_ONE,      "--distribution -m",          {"SLURM_DISTRIBUTION"}},
    {OPTION_OVERLAP,    VALUES_OPTIONAL, "--overlap",                  {NULL}},
    {OPTION_EXCLUSIVE,  VALUES_OPTIONAL, "--exclusive",                {NULL}},
    {OPTION_EXACT,      VALUES_NONE,     "--exact",                    {NULL}},
    {OPTION_CPU_MEMORY, VALUES_ONE,      "--mem-per-cpu",              {"SLURM_MEM_PER_CPU"}},
    {OPTION_MEMORY,     VALUES_ONE,      "--mem --mem-per-gpu",        {NULL}},
    {OPTION_OPEN_MODE,  VALUES_ONE,      "--open-mode",                {NULL}},
    {OPTION_IMPATIENT,  VALUES_OPTIONAL, "--immediate -I",             {NULL}},
    {OPTION_TIME,       VALUES_ONE,      "--time -t",                  {"SLURM_TIMELIMIT"}},
    {OPTION_EXPORT,     VALUES_ONE,      "--export",                   {"SRUN_EXPORT_ENV", "SLURM_EXPORT_ENV"}},
    {OPTION_CONTAINER,  VALUES_ONE,      "--container-image --container-name", {"PYXIS_CONTAINER_IMAGE", "PYXIS_CONTAINER_NAME"}},
    {OPTION_MOUNTS,     VALUES_ONE,      "--container-mounts",         {"PYXIS_CONTAINER_MOUNTS"}},
    {OPTION_DIRECTORY,  VALUES_ONE,      "--chdir -D",                 {NULL}},
    {OPTION_INPUT,      VALUES_ONE,      "--input -i",                 {NULL}},
    {OPTION_OUTPUT,     VALUES_ONE,      "--output -o",                {NULL}},
    {OPTION_ERROR,      VALUES_ONE,      "--error -e",                 {NULL}},
    {OPTION_BINDING,    VALUES_ONE,      "--cpu-bind --cpu_bind",      {NULL}},
    {OPTION_TASK_GPUS,  VALUES_ONE,      "--gpus-per-task --gpu-bind", {NULL}},
    {OPTION_MPI,        VALUES_ONE,      "--mpi",                      {NULL}},
    {OPTION_OF_TASKS,   VALUES_NONE,     "--multi-prog --test-only",   {NULL}},
    {OPTION_OF_TASKS,   VALUES_OPTIONAL, "--bcast --pty",              {NULL}},
    {OPTION_OF_TASKS,   VALUES_ONE,      "--container --epilog --prolog --task-epilog --task-prolog", {NULL}},
    {OPTION_KEPT, VALUES_NONE,
     "--async --consolidate-segments --contiguous --disable-status -X --help -h --hold -H --label -l "
     "--overcommit -O --oversubscribe -s --parsable --preserve-env -E --quiet -Q "
     "--quit-on-interrupt --reboot --spread-job --spread-segments --stepmgr --unbuffered "
     "-u --usage --use-min-nodes --verbose -v --version -V --wait-for-children --whole", {NULL}},
    {OPTION_KEPT, VALUES_OPTIONAL,
     "--compress --external-launcher --kill-on-bad-exit -K --nice --no-kill -k "
     "--oom-kill-step --propagate --resv-ports --send-libs --x11", {NULL}},
    {OPTION_KEPT, VALUES_ONE,
     "--accel-bind --account -A --acctg-freq --bb --bbf --bcast-exclude --begin -b "
     "--cluster-constraint --clusters -M --comment --container-id --container-type "
     "--context --core-spec -S --cores-per-socket --cpu-freq --cpus-per-gpu "
     "--cpus-per-task -c --deadline --delay-boot --dependency -d --extra "
     "--extra-node-info -B --gpu-freq --gpus -G --gpus-per-node --gpus-per-socket "
     "--gres --gres-flags --hint --ignore-signals --job-name -J --jobid "
     "--licenses -L --mail-type --mail-user --mcs-label --mem-bind --mem-update "
     "--mincpus --msg-timeout --network --ntasks-per-core --ntasks-per-gpu "
     "--ntasks-per-socket --ntasks-per-tres --partition -p --prefer --priority --profile "
     "--qos -q --reservation --resources --segment --signal --slurmd-debug "
     "--sockets-per-node --switches --thread-spec --threads -T "
     "--threads-per-core --time-min --tmp --treewidth --tres-bind --tres-per-task --wait -W --wckey",
     {NULL}},
    {.names = NULL}};

static const struct launcher_option of_hydra[] = {
    {OPTION_NODES,      VALUES_ONE,  "-hosts --hosts -host --host -f -hostfile --hostfile -machinefile --machinefile", {NULL}},
    {OPTION_TASK_COUNT, VALUES_ONE,  "-n -np --np", {NULL}},
    {OPTION_KEPT,       VALUES_NONE, "-l -prepend-rank -genvall -envall -print-all-exitcodes", {NULL}},
    {OPTION_KEPT,       VALUES_TWO,  "-genv -env", {NULL}},
    {.names = NULL}};

static const struct launcher_option of_pals[] = {
    {OPTION_NODES,      VALUES_ONE,  "--hosts -hosts --hostfile -hostfile", {NULL}},
    {OPTION_TASK_COUNT, VALUES_ONE,  "-n --np -np", {NULL}},
    {OPTION_KEPT,       VALUES_NONE, "-l --label --envall --no-vni", {NULL}},
    {.names = NULL}};

static const struct launcher_option of_mpirun[] = {
    {OPTION_NODES,      VALUES_ONE,  "--host", {NULL}},
    {OPTION_TASK_COUNT, VALUES_ONE,  "-n", {NULL}},
    {.names = NULL}};
/* clang-format on */

static const struct site_launcher launchers[] = {
    /* A killed srun leaves a child behind, which cancels the step. */
    {.name = "srun",
     .rank_variable = "SLURM_PROCID",
     .size_variable = "SLURM_STEP_NUM_TASKS",
     .options = of_srun,
     .uses_getopt = true,
     .node_variables = {"SLURM_JOB_NODELIST", "SLURM_NODELIST"},
     .end_signal = SIGKILL},
    /* The mpiexec of MPICH and Intel MPI. Its proxies end the ranks once their connection closes.
     */
    {.name = "hydra",
     .rank_variable = "PMI_RANK",
     .size_variable = "PMI_SIZE",
     .options = of_hydra,
     .end_signal = SIGKILL},
    /* The mpiexec of HPE's PALS passes a signal on to the ranks, and then ends their application.
     * This row and the next one have never run. */
    {.name = "pals",
     .rank_variable = "PALS_RANKID",
     .size_variable = "PMI_SIZE",
     .options = of_pals,
     .end_signal = SIGTERM},
    /* TACC's ibrun is a script around the site's MPI, and takes the nodes from the job. */
    {.name = "ibrun",
     .rank_variable = "PMI_RANK",
     .size_variable = "PMI_SIZE",
     .end_signal = SIGTERM},
    /* See step_mpirun.h. */
    {.name = "mpirun",
     .rank_variable = "OMPI_COMM_WORLD_RANK",
     .size_variable = "OMPI_COMM_WORLD_SIZE",
     .options = of_mpirun,
     .has_divider = true,
     .end_signal = SIGKILL},
    {.name = "exec", .end_signal = SIGKILL},
};

const struct site_launcher *site_launcher_find(const char *name)
{
    for (size_t i = 0; name && i < sizeof launchers / sizeof *launchers; i++)
        if (!strcmp(launchers[i].name, name))
            return &launchers[i];
    return NULL;
}

const struct launcher_option *site_launcher_option(const struct site_launcher *launcher,
                                                   enum option_role role)
{
    for (const struct launcher_option *row = launcher->options; row && row->names; row++)
        if (row->role == role)
            return row;
    return NULL;
}
