/* site_launcher.h - the launchers that start the ranks for onward, and how they differ. */
#ifndef LAUNCH_SITE_LAUNCHER_H
#define LAUNCH_SITE_LAUNCHER_H

/* A field is NULL if the launcher lacks that feature. Lists end with NULL. */
struct site_launcher {
    const char *name; /* of the row, as the task's record has it */
    /* Each process that the launcher starts has its number and their count in these variables.
     * Without them the line is one process on the host of onward's launcher. */
    const char *rank_variable, *size_variable;

    /* A start on chosen nodes gets these options, each with its value as the next word. The lists
     * have all spellings, and onward writes the first. A launcher without nodes_options takes no
     * spare. */
    const char *const *nodes_options, *const *node_count_options, *const *task_count_options;
    /* Further options that choose nodes. With this list, nodes_options may name only some nodes. */
    const char *const *placing_options;
    const char *const *node_variables; /* These list the job's nodes, and get the healthy ones. */

    const char *const *again_options; /* for each start that replaces another */
    /* This option or this variable may keep variables from the ranks. */
    const char *export_option, *export_variable;
    /* One of these options or variables puts the ranks into a container, whose mounts the last two
     * list. */
    const char *const *container_options, *const *container_variables;
    const char *mounts_option, *mounts_variable;
    const char *const *flags;        /* common options that take no further word */
    const char *const *pair_options; /* These take two further words. */
    int end_signal;                  /* ends the launcher without a report, and without a wait */
};

/* Returns the row of that name, or NULL. */
const struct site_launcher *site_launcher_find(const char *name);

#endif
