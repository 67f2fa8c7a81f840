/* doctor.h - the checks of onward doctor, and their results. */
#ifndef LAUNCH_DOCTOR_H
#define LAUNCH_DOCTOR_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "cli/doctor/hiding.h"
#include "launch/hosts/mpirun_choice.h"

enum { DOCTOR_MAX_CHECKS = 40, DOCTOR_MAX_HOSTS_TOLD = 8 };

struct check {
    const char *name;
    bool ok;
    bool needed; /* a failure of this check makes doctor exit with 1 */
    char found[256];
    const char *advice;
};

struct doctor {
    const char *directory, *agent;
    char *host_list; /* of --hosts or of the batch job, as NAME[:SLOTS],...; or NULL */
    char *job_agent; /* NULL unless the hosts are those of the batch job */
    bool json, tries_gpus, tries_files, hides;
    struct hiding hiding;
    uint32_t count;
    struct check checks[DOCTOR_MAX_CHECKS];
    char probe[PATH_MAX]; /* its path; "" if not found */
    struct mpirun_choice mpirun;
    struct command_settings command; /* which mpirun runs onward's own members, and how */
    bool recovers;                   /* MPI can recover in place. */
    char base[PATH_MAX];             /* DIR or its nearest existing ancestor; "" if invalid */
};

/* Records the result of a check. The advice is printed if the check failed. */
void doctor_check(struct doctor *doctor, const char *name, bool needed, bool ok, const char *advice,
                  const char *format, ...) __attribute__((format(printf, 6, 7)));
/* Prints a text of the trials. Under --report, its names and secrets are hidden. */
void doctor_print(const struct doctor *doctor, const char *text);
/* Prints all results, and returns the exit status. */
int doctor_report(const struct doctor *doctor);

/* doctor_mpi.c: these checks run on this machine only. */
bool doctor_check_mpirun(struct doctor *doctor);
bool doctor_check_recovery(struct doctor *doctor);
bool doctor_check_spawn(struct doctor *doctor);

/* doctor_hosts.c: the hosts of --hosts, or of the batch job. */
void doctor_check_hosts(struct doctor *doctor);
/* doctor_job.c: does nothing outside of a job of Slurm. */
void doctor_check_job(struct doctor *doctor);

#endif
