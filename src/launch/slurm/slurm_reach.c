/* slurm_reach.c - onward-host reach: a job step on one host, as ssh would run a command there.
 *
 * srun carries all three standard streams, and the end of the input.
 *
 * The task's programs run below the command. Its step therefore gets all the job's
 * GPUs on that host, and the job script's variables. By default the step would get one Slurm task's
 * share of GPUs, or none. The launcher's helpers (ONWARD_HELPER) need neither GPUs nor variables,
 * and a step without GPUs never waits for another step. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wordexp.h>

#include "base/match.h"
#include "base/quote.h"
#include "base/say.h"
#include "launch/hosts/link.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_joined.h"
#include "store/rundir/rundir.h"

extern char **environ;

enum { MAX_WORDS = 1024, NOT_EXECUTED = 127 };

/* Returns true for a job variable that srun does not pass on. Variables that describe the host or
 * process are excluded, because Slurm sets them for each step. Keys are excluded because they must
 * not appear in a command line. */
static bool is_of_job(const char *pair, bool is_joined)
{
    static const char *const others[] = {
        "SLURM_STEP",          "SLURM_PROCID=",       "SLURM_LOCALID=",
        "SLURM_NODEID=",       "SLURM_TASK_PID=",     "SLURM_GTIDS=",
        "SLURM_CPUS_ON_NODE=", "SLURM_GPUS_ON_NODE=", "SLURM_JOB_GPUS=",
        "SLURM_TOPOLOGY",      "SLURM_SRUN_",         "SLURM_LAUNCH_NODE",
        "SLURM_CPU_BIND",      "SLURM_MEM_BIND",      "SLURM_SCRIPT_CONTEXT=",
        "SLURM_JWT=",          "SLURM_SACK",          NULL};
    static const char *const of_one_job[] = {"SLURM_JOB", "SLURM_NODELIST=", "SLURM_NNODES=", NULL};
    return begins_with(pair, "SLURM_") && !begins_with_any(pair, others) &&
           !(is_joined && begins_with_any(pair, of_one_job));
}

/* Builds the command for the remote shell, joining the words with blanks as ssh does. Returns NULL
 * if memory runs out. */
static char *write_command(int count, char **words, bool has_variables, bool is_joined)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    if (!stream)
        return NULL;
    for (char **each = environ; has_variables && *each; each++) {
        if (!is_of_job(*each, is_joined))
            continue;
        fprintf(stream, "export %.*s=", (int)strcspn(*each, "="), *each);
        quote_word(stream, strchr(*each, '=') + 1);
        fputs("; ", stream);
    }
    /* Slingshot: Slurm lists the step's own network before the job's, and libfabric takes the
     * first. Each host has a step of its own, so only the job's network connects them. */
    if (has_variables)
        fputs("[ -z \"$SLINGSHOT_VNIS\" ] || SLINGSHOT_VNIS=${SLINGSHOT_VNIS#*,}; ", stream);
    for (int i = 0; i < count; i++)
        fprintf(stream, "%s%s", i ? " " : "", words[i]);
    if (fclose(stream) == 0)
        return text;
    free(text);
    return NULL;
}

/* Unsets the variables that srun and pyxis would read as options. They were meant for the job
 * script's own steps. */
static void forget_options(void)
{
    static const char *const kept[] = {
        "SLURM_JOB_ID=",  "SLURM_ARRAY_JOB_ID=", "SLURM_ARRAY_TASK_ID=",
        "SLURM_CONF=",    "SLURM_CLUSTERS=",     "SLURM_CLUSTER_NAME=",
        "SLURM_NETWORK=", "SLURM_JWT=",          NULL};
    static const char *const options[] = {"SLURM_", "SRUN_", "PYXIS_", NULL};
    char name[128];
    for (char **each = environ; *each;) {
        size_t length = strcspn(*each, "=");
        if (begins_with_any(*each, options) && !begins_with_any(*each, kept) &&
            length < sizeof name) {
            snprintf(name, sizeof name, "%.*s", (int)length, *each);
            unsetenv(name); /* The next variable moves into *each. */
        } else {
            each++;
        }
    }
}

/* Returns srun's option for the step's GPUs, possibly stored in text. NULL leaves the choice to
 * Slurm, as in a job without GPUs. */
static char *choose_gpus(bool is_helper, uint32_t count, char *text, size_t text_bytes)
{
    if (is_helper)
        return (char *)"--gres=none";
    if (count == 0)
        return NULL;
    snprintf(text, text_bytes, "--gpus-per-node=%u", count);
    return text;
}

/* Since 24.05 a step with -c and without -n waits for nodes that have no other step, even an
 * overlapping one. Only an external launcher's step does not count, but Slurm ignores its
 * --network. That option matters with Slingshot, where a node has virtual networks (VNIs) for few
 * steps. An older srun ignores the variable, while it would refuse the option. */
static void stand_aside(bool is_helper)
{
    const char *beside = getenv(LINK_BESIDE_STEP), *options = getenv(LINK_STEP_OPTIONS);
    bool has_slingshot = getenv("SLINGSHOT_VNIS") || access("/sys/class/cxi", F_OK) == 0;
    bool has_network = has_slingshot || (options && strstr(options, "--network"));
    if (beside && !(has_network && strstr(beside, LINK_COUNTS_TASKS)))
        setenv("SLURM_EXTERNAL_LAUNCHER", "yes", 1);
    else if (has_slingshot && (is_helper || (beside && strstr(beside, LINK_ONLY_TCP))))
        setenv("SLURM_NETWORK", "no_vni", 1);
}

/* The user's options come last, so that they win. Returns only after a failure. */
static int become_srun(const char *host, const char *gpu_option, const char *more,
                       const char *command)
{
    char name[RUNDIR_TASK_BYTES + 32];
    const char *task = getenv("ONWARD_TASK");
    snprintf(name, sizeof name, "--job-name=" SLURM_OWN_STEP "%s", task ? task : "");
    const char *words[MAX_WORDS] = {"srun",
                                    "--overlap",
                                    "--no-kill",
                                    "--nodes=1",
                                    "--ntasks=1",
                                    "--mpi=none",
                                    "--mem=0",
                                    "--cpu-bind=none",
                                    "--export=ALL",
                                    "--unbuffered",
                                    "--kill-on-bad-exit=0",
                                    name,
                                    "--nodelist",
                                    host,
                                    gpu_option};
    static wordexp_t given;
    size_t count = 0;
    if (more && (wordexp(more, &given, WRDE_NOCMD) != 0 || given.we_wordc > MAX_WORDS / 2)) {
        say(LINK_STEP_OPTIONS ": expected options of srun, quoted as for a shell");
        return EXIT_USAGE;
    }
    while (words[count])
        count++;
    for (size_t i = 0; i < given.we_wordc; i++)
        words[count++] = given.we_wordv[i];
    words[count++] = "sh";
    words[count++] = "-c";
    words[count] = command;
    execvp(words[0], (char *const *)words);
    say("srun: %m: expected Slurm's srun in PATH");
    return NOT_EXECUTED;
}

int slurm_reach(int argc, char **argv)
{
    if (argc < 2 || argc > MAX_WORDS || !slurm_job()) {
        say("onward-host reach: expected HOST COMMAND, in a job of Slurm (SLURM_JOB_ID)");
        return 2;
    }
    char job[SLURM_JOINED_JOB_BYTES], gpus[40];
    uint32_t gpu_count = slurm_count_gpus();
    bool joined = slurm_joined_find(argv[0], job, &gpu_count),
         is_helper = getenv("ONWARD_HELPER") != NULL;
    char *command = write_command(argc - 1, argv + 1, !is_helper, joined);
    char *gpu_option = choose_gpus(is_helper, gpu_count, gpus, sizeof gpus);
    if (!command) {
        say("onward-host reach: out of memory");
        return 1;
    }
    forget_options();
    if (joined) {
        setenv("SLURM_JOB_ID", job, 1);
        unsetenv("SLURM_ARRAY_JOB_ID");
        unsetenv("SLURM_ARRAY_TASK_ID");
    }
    /* One worker without memory must not end the step. An srun before 24.11 lacks the option. */
    setenv("SLURM_OOM_KILL_STEP", "0", 1);
    stand_aside(is_helper);
    int exit_code =
        become_srun(argv[0], gpu_option, is_helper ? NULL : getenv(LINK_STEP_OPTIONS), command);
    free(command);
    return exit_code;
}
