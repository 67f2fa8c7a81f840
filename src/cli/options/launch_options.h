/* launch_options.h - the options of the verbs that launch a task.
 *
 * Each option is one row of the table in launch_options.c. The parser, help, completion, the task's
 * record, a resume, a successor's command and the programs' variables follow from that row. */
#ifndef LAUNCH_LAUNCH_OPTIONS_H
#define LAUNCH_LAUNCH_OPTIONS_H

#include <argp.h>

#include "launch/supervise/supervise.h"

struct display;

struct launch_hosts {
    char *list;         /* the hosts from --hosts or --hostfile, as NAME[:SLOTS],... */
    char *file;         /* the absolute path of the host file, or NULL */
    const char *option; /* --hosts, --host or --hostfile, whichever was given, or NULL */
    const char *agent;
    const char *health_check;
    double wait_s;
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
    /* A verb sets this to get --requeue in each batch job, unless --no-requeue is given. The verbs
     * of earlier releases do not: their job scripts may read the exit status 75. */
    bool requeues_by_default;
    char *const *plain_command; /* A verb sets this if the command can run without onward. */
    bool only_failed;           /* resume: commands of a farm that failed run again */
};

/* How long an option holds. */
enum option_span {
    SPAN_COMMAND, /* for the launcher that the user starts */
    SPAN_START,   /* also for each launcher that takes over from it */
    SPAN_TASK     /* also for each resume that does not give the option anew */
};

void launch_options_init(struct launch_options *options);
void launch_options_clear(struct launch_options *options);

/* This argp child parser reads the shared options into a struct launch_options. */
extern const struct argp launch_argp;

/* Takes the value of --hosts, --host or --hostfile, or exits with a usage error. */
void launch_read_hosts(struct launch_options *options, const char *option, const char *text);

/* Reads N or MIN-MAX, or exits with a usage error. */
struct node_range node_range_read(const char *option, const char *text);

/* Returns the command of --agent, or exits with a usage error if it is invalid. */
const char *launch_check_agent(const char *text);

/* Returns the name of a given option that only a program with libonward can follow, or NULL. */
const char *launch_options_for_library(const struct launch_options *options);

/* Puts the given options into their fields of the record, and defaults into its empty fields. */
void launch_options_override(const struct launch_options *options, struct task_record *record);

/* Does the same for a stored record, and first takes the record's other options that were not
 * given. A successor has all options on its command line, so it takes none of the record's. `run`
 * is the run directory, for messages. The options borrow from the record. */
void launch_options_resume(struct launch_options *options, struct task_record *record,
                           const char *run, bool is_successor);

/* Gives each option without a field in the record its default, unless it was given. */
void launch_options_fill(struct launch_options *options);

/* Lists the options as --NAME=VALUE. SPAN_START gives a successor's options, and
 * SPAN_TASK those for record->options. The caller passes the list to texts_clear. */
struct texts launch_options_list(const struct launch_options *options,
                                 const struct task_record *record, enum option_span span);

/* Sets the variable of each option that has one, and unsets it if the option has no value. */
void launch_options_export(const struct launch_options *options, const struct task_record *record);

#endif
