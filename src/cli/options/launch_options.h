/* launch_options.h - the options of the verbs that launch a task. */
#ifndef LAUNCH_LAUNCH_OPTIONS_H
#define LAUNCH_LAUNCH_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "core/supervisor/demand.h"
#include "launch/hosts/hosts.h"

struct display;

enum { LAUNCH_MAX_MPIRUN_ARGUMENTS = 256 };

/* In all these structs, a field is 0, NULL or -1 if its option was not given. */

struct launch_checkpoints {
    const char *interval; /* "auto", a number of steps, or seconds followed by "s" */
    uint32_t keep;
    int64_t keep_every;    /* -1: not given */
    const char *keep_best; /* NAME:min or NAME:max */
};

struct launch_copies {
    const char *directory;     /* --local-dir */
    const char *host_failures; /* auto or a number of hosts */
};

struct launch_hosts {
    char *list;         /* the hosts from --hosts or --hostfile, as NAME[:SLOTS],... */
    char *file;         /* the absolute path of the host file, or NULL */
    const char *option; /* --hosts, --host or --hostfile, whichever was given, or NULL */
    const char *agent;
    const char *health_check;
    double wait_s; /* -1: not given */
};

struct launch_mpirun {
    const char *path; /* NULL selects $ONWARD_MPIRUN, or the mpirun found at build time. */
    const char *arguments[LAUNCH_MAX_MPIRUN_ARGUMENTS + 1];
    uint32_t argument_count;
};

/* These options concern the batch job or session around the launcher. */
struct launch_job {
    double end_time_s;       /* seconds since 1970; 0: not given */
    bool requeue;            /* The job is requeued after the task was stopped. */
    bool give_back;          /* hosts that are drained go back to the system */
    struct node_range nodes; /* of --grow */
    bool detaches;           /* The launcher leaves the terminal. */
    bool by_cpus;            /* Slots are counted by the job's CPUs, not by its tasks. */
};

struct launch_inputs {
    const char *if_changed; /* a rule of inputs_parse_rule */
    const char *lines;      /* a trainer's inputs, for inputs_add_lines */
    const char *commands;   /* a farm's first commands, for inputs_add_mentioned */
};

/* A verb adds its own actions through these hooks. Each may be NULL. */
struct launch_hooks {
    /* Puts what the task needs into its run directory before it starts. */
    int (*prepare)(void *context, const char *run, struct error *error);
    void *prepare_context;
    /* The launcher calls this in every turn of its loop while the task runs. */
    void (*look)(void *context, struct display *display);
    void *look_context;
    /* The launcher calls this after the task has ended, before it prints the last line. The result
     * replaces exit_code. */
    int (*conclude)(void *context, int exit_code);
    void *conclude_context;
};

struct launch_options {
    const char *task, *directory;
    uint32_t workers, min_workers, max_workers;
    int64_t spares;     /* -1: not given */
    int64_t step_count; /* -1: not given */
    struct launch_checkpoints checkpoints;
    struct launch_hosts hosts;
    struct launch_mpirun mpirun;
    struct launch_job job;
    struct launch_inputs inputs;
    struct launch_hooks hooks;
    int max_restarts;
    double detect_s;
    double hang_s; /* 0: never; -1: not given */
    struct launch_copies copies;
    const char *replace;
    const char *recovery; /* in-place or restart; NULL: not given */
    const char *verify;   /* auto, off or a number of steps; NULL: not given */
    const char *inject;
    const char *notify; /* the command that is run on events of the task */
    bool quiet, json;
    bool only_failed; /* resume: commands of a farm that failed run again */
};

#endif
