/* task_options.h - the options of verbs that look at a task, or ask something of it. */
#ifndef LAUNCH_TASK_OPTIONS_H
#define LAUNCH_TASK_OPTIONS_H

#include <argp.h>
#include <stdbool.h>

/* --dir, --json and the task. */
struct task_options {
    const char *directory; /* NULL: the default */
    bool json;
    const char *task; /* NULL: none was given */
};
/* A child parser for these options; its input is a struct task_options. It takes the first argument
 * as the task; the parent parser must refuse further arguments. */
extern const struct argp task_argp;

/* For a verb that takes exactly one TASK, and whose first child parser is task_argp. The verb's
 * parser passes all keys here that it does not handle itself. */
error_t task_parse_one(const char *verb, int key, const char *text, struct argp_state *state,
                       struct task_options *options);

/* --dir and the tasks, for a verb that takes TASK... The caller frees `list`. */
struct task_names {
    const char *directory; /* NULL: the default */
    char **list;
    int count;
};
/* The verb's parser passes all keys here that it does not handle itself. */
error_t task_parse_many(const char *verb, int key, char *text, const struct argp_state *state,
                        struct task_names *names);

/* wait_argp is the child parser for --wait, for verbs that wait for an answer. Set wait_s to the
 * default before parsing. */
struct wait_options {
    double wait_s;
};
extern const struct argp wait_argp;

#endif
