/* drill_options.h - what onward drill is asked to do. */
#ifndef LAUNCH_DRILL_OPTIONS_H
#define LAUNCH_DRILL_OPTIONS_H

#include "cli/drill/drill.h"
#include "cli/drill/strike.h"
#include "cli/verbs/task_options.h"

struct drill_input {
    struct task_options task;
    struct strike strike;
    enum drill_kind kinds[DRILL_KINDS];
    bool lasts[DRILL_KINDS]; /* The kind of that index makes a host sick for good. */
    uint32_t kind_count;
    double mtbf_s, for_s; /* with for_s 0, the drill lasts as long as the task */
    int64_t count;        /* the most faults; 0: no limit */
    uint64_t seed;
    bool yes;
    const char *rehearsed; /* the backend of --rehearse, or NULL */
    char **restored;       /* the words behind --restore, or NULL */
    char **script;         /* the words from torchrun, accelerate or deepspeed on, or NULL */
    int64_t steps;         /* of a script; 0: not given */
};

/* Parses the command line. Exits with status 2 on a usage error. */
void drill_options_parse(int argc, char **argv, struct drill_input *input);

#endif
