/* launch_request.h - what a verb that launches a task was asked for. cli/options fills it in. */
#ifndef LAUNCH_LAUNCH_REQUEST_H
#define LAUNCH_LAUNCH_REQUEST_H

#include "launch/supervise/supervise.h"

struct display;

struct launch_hosts {
    char *list;         /* the hosts from --hosts or --hostfile, as NAME[:SLOTS],... */
    char *file;         /* the absolute path of the host file, or NULL */
    const char *option; /* --hosts, --host or --hostfile, whichever was given, or NULL */
    const char *of_job; /* the part of the batch job's hosts that the task gets, or NULL for all */
    const char *agent;
    const char *health_check;
    double wait_s;
};

struct launch_inputs {
    const char *if_changed; /* a rule of inputs_parse_rule */
    const char *lines;      /* a trainer's inputs, for inputs_add_lines */
    const char *commands;   /* a task's first commands, for inputs_add_mentioned */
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
    /* The launcher calls this for the last line of a task that has not completed. */
    void (*correct_step)(const struct rundir *rundir, const struct task_record *record,
                         struct run_status *status);
};

/* The field of an option that was not given is -1 if 0 is a valid value, and else 0 or NULL. */
struct launch_options {
    const char *task, *directory;
    uint32_t workers, min_workers, max_workers, keep;
    int64_t spares, step_count, keep_every;
    const char *checkpoint, *keep_best, *local_directory, *host_failures;
    const char *replace, *recovery, *verify, *inject, *notify, *mpirun, *trust;
    struct texts mpirun_arguments;
    struct launch_hosts hosts;
    struct supervise_settings supervise; /* The start fills in what no option sets. */
    struct launch_inputs inputs;
    struct launch_hooks hooks;
    bool requeue, no_requeue, detaches, by_cpus, quiet, json;
    char *const *plain_command; /* A verb sets this if the command can run without onward. */
    bool only_failed;           /* resume: commands that failed run again */
};

#endif
