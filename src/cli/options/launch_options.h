/* launch_options.h - the options of the verbs that launch a task.
 *
 * Each option is one row of the table in launch_options.c. The parser, help, completion, the task's
 * record, a resume, a successor's command and the programs' variables follow from that row. */
#ifndef LAUNCH_LAUNCH_OPTIONS_H
#define LAUNCH_LAUNCH_OPTIONS_H

#include <argp.h>

#include "launch/job/launch_request.h"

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

/* Returns the name of a given option that a plain program, or else a job step, cannot follow, or
 * NULL. */
const char *launch_options_for_library(const struct launch_options *options, bool is_step);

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

/* Does the reverse: adds --NAME=VALUE for each option whose variable is set. */
void launch_options_from_variables(struct texts *words);

#endif
