/* doctor_mpi.c - checks mpirun and MPI on this machine. Features are not inferred from version
 * numbers: onward-probe tries each one, with a time limit. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "launch/batch/batch.h"
#include "launch/hosts/command.h"
#include "launch/hosts/mpi_probe.h"
#include "launch/programs/find.h"

enum { RECOVERY_RANKS = 3, SPAWN_RANKS = 1 };

static const double version_limit_s = 4;

/* The first line that a program prints about its version. */
static bool version_of(const char *program, char *line, size_t line_bytes)
{
    static struct captured_result result;
    char *const command[] = {(char *)program, (char *)"--version", NULL};
    if (captured_run(command, version_limit_s, &result, NULL) != ONWARD_OK ||
        result.exit_status != 0 || !result.output[0])
        return false;
    const char *first = result.output + strspn(result.output, "\n");
    snprintf(line, line_bytes, "%.*s", (int)strcspn(first, "\n"), first);
    return true;
}

static void check_prrte(struct doctor *doctor)
{
    char version[128], beside[PATH_MAX + 16];
    /* An Open MPI outside of the system brings its own prterun. */
    const char *mpirun = doctor->mpirun.path, *slash = strrchr(mpirun, '/');
    snprintf(beside, sizeof beside, "%.*sprterun", slash ? (int)(slash + 1 - mpirun) : 0, mpirun);
    bool works =
        version_of(access(beside, X_OK) == 0 ? beside : "prterun", version, sizeof version);
    doctor_check(doctor, "prrte", false, works, "put prterun in PATH to see its version", "%s",
                 works ? version : "prterun does not say its version");
}

/* The trials below run on the wheel's Open MPI, and say nothing of the site's. */
static void check_sites_mpirun(struct doctor *doctor)
{
    char path[PATH_MAX], version[128];
    struct error error;
    const char *advice = "only MPI programs of your own need it";
    if (find_mpirun(NULL, path, sizeof path, &error) != ONWARD_OK) {
        const char *named = getenv("ONWARD_MPIRUN");
        doctor_check(doctor, "site MPI", false, false, advice, "%.200s",
                     named && *named ? error.text : "there is no mpirun in PATH");
        return;
    }
    bool works = version_of(path, version, sizeof version);
    doctor_check(doctor, "site MPI", false, works, advice, "%.100s, %.70s%s", path,
                 works ? version : "which does not say its version",
                 works ? ", for MPI programs of your own; not tried" : "");
}

bool doctor_check_mpirun(struct doctor *doctor)
{
    struct error error;
    char version[128];
    const char *advice = "install Open MPI 5 (openmpi-bin), or name its mpirun in $ONWARD_MPIRUN";
    struct command_settings *command = &doctor->command;
    *command =
        (struct command_settings){.is_root = geteuid() == 0, .in_allocation = batch_now() != NULL};
    if (mpirun_choose(&doctor->mpirun, MPIRUN_FOR_MEMBERS, command, &error) != ONWARD_OK) {
        doctor_check(doctor, "mpirun", true, false, advice, "%.200s", error.text);
        return false;
    }
    bool works = version_of(command->mpirun, version, sizeof version);
    bool is_of_wheel = command->dialect->is_of_wheel;
    doctor_check(doctor, "mpirun", true, works, is_of_wheel ? "install the wheel again" : advice,
                 "%.120s, %s", is_of_wheel ? "the wheel's own" : command->mpirun,
                 works ? version : "which does not say its version");
    if (is_of_wheel)
        check_sites_mpirun(doctor);
    else if (command->dialect->has_fault_tolerance)
        check_prrte(doctor);
    return true;
}

bool doctor_check_recovery(struct doctor *doctor)
{
    static struct captured_result result;
    struct error error = {.text = ""};
    char detail[160];
    result.output[0] = '\0';
    if (find_own("onward-probe", "ONWARD_PROBE", doctor->probe, sizeof doctor->probe, &error) ==
        ONWARD_OK)
        mpi_probe_here(&doctor->command, NULL, RECOVERY_RANKS, &result, &error);
    else
        doctor->probe[0] = '\0';
    if (!result.output[0]) {
        doctor_check(doctor, "start", true, false,
                     doctor->command.dialect->is_of_wheel ? "install the wheel again"
                                                          : "see that `mpirun -n 3 true' works",
                     "%.220s", error.text);
        return false;
    }
    bool has_ulfm = mpi_probe_says(result.output, "ulfm", detail, sizeof detail);
    doctor_check(doctor, "ulfm", false, has_ulfm,
                 "a lost process costs a start of mpirun; for milliseconds build onward with Open "
                 "MPI 5 (scripts/setup --private DIR)",
                 "%s", detail);
    if (!has_ulfm)
        return false;
    bool recovers = mpi_probe_says(result.output, "recovery", detail, sizeof detail);
    doctor_check(doctor, "recovery", false, recovers, "use --recovery restart",
                 recovers ? "a killed process was survived in %s ms" : "%s", detail);
    return recovers;
}

bool doctor_check_spawn(struct doctor *doctor)
{
    static struct captured_result result;
    struct error error = {.text = ""};
    char detail[160];
    mpi_probe_here(&doctor->command, "spawn", SPAWN_RANKS, &result, &error);
    bool spawns = mpi_probe_says(result.output, "spawn", detail, sizeof detail);
    const char *advice = "lost workers are replaced by spares (--spares), or at the next relaunch";
    if (!result.output[0])
        snprintf(detail, sizeof detail, "%.150s", error.text);
    doctor_check(doctor, "spawn", false, spawns, advice,
                 spawns ? "under fault tolerance a new process joined in %s ms"
                        : "this MPI cannot start new processes (%s)",
                 detail);
    return spawns;
}
