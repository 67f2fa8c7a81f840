/* site_launcher.h - the launchers that start the ranks for onward, and how they differ. */
#ifndef LAUNCH_SITE_LAUNCHER_H
#define LAUNCH_SITE_LAUNCHER_H

#include <stdbool.h>

/* The roles of options. A *directed* start is one whose nodes onward has chosen. */
enum option_role {
    OPTION_KEPT,       /* Each start gets it as it is. */
    OPTION_NODES,      /* A directed start gets its own nodes instead, */
    OPTION_NODE_COUNT, /* and their count. */
    OPTION_TASK_COUNT, /* A directed start that lacks it gets the count of the first start. */
    OPTION_NODE_TASKS, /* It is kept, and spares the launcher from counting the tasks. */
    OPTION_PLACES,     /* It chooses nodes in another way. A directed start loses it. */
    OPTION_RELATIVE,   /* The same. The first start names the nodes that it means. */
    OPTION_EXCLUDES,   /* The same, and these nodes are no spares. */
    OPTION_PINS,       /* Only the launcher knows which nodes fit, so no start is directed. */
    OPTION_ORDER,      /* The same if its value is "arbitrary". */
    OPTION_OVERLAP,    /* A restart gets it if only its own former step is in its way. */
    OPTION_EXCLUSIVE,  /* The launcher refuses it beside that one, so it becomes the next one. */
    OPTION_EXACT,
    OPTION_CPU_MEMORY, /* Slurm counts it as used despite the overlap, so it becomes the next one,
                        */
    OPTION_MEMORY,     /* with 0 for all that the job has. */
    OPTION_OPEN_MODE,  /* A restart appends. */
    OPTION_IMPATIENT,  /* A restart loses it, since it may have to wait for its resources. */
    OPTION_TIME,       /* A step that has used up this time does not start again. */
    OPTION_EXPORT,     /* onward adds its variables to the option's list. */
    OPTION_CONTAINER,  /* The ranks run in a container, */
    OPTION_MOUNTS,     /* whose mounts get onward's files. */
    /* A job step keeps the following ones. They matter if mpirun starts the ranks in srun's place.
     */
    OPTION_DIRECTORY,
    OPTION_INPUT,
    OPTION_OUTPUT,
    OPTION_ERROR,
    OPTION_BINDING,
    OPTION_TASK_GPUS,
    OPTION_MPI,
    OPTION_OF_TASKS /* It does something for the tasks, which mpirun cannot do. */
};

/* An optional value stands in the option's own word. */
enum option_values { VALUES_NONE, VALUES_OPTIONAL, VALUES_ONE, VALUES_TWO };

struct launcher_option {
    enum option_role role;
    enum option_values values;
    const char *names;        /* with blanks; onward writes the first. NULL ends a table. */
    const char *variables[3]; /* The launcher reads these in place of the option. */
};

/* A field is NULL if the launcher lacks that feature. Lists of variables end with NULL. */
struct site_launcher {
    const char *name; /* of the row, as the task's record has it */
    /* Each process that the launcher starts has its number and their count in these variables.
     * Without them the line is one process on the host of onward's launcher. */
    const char *rank_variable, *size_variable;
    const struct launcher_option *options; /* Without OPTION_NODES the line takes no spare. */
    bool uses_getopt; /* Long names may be abbreviated, and letters may share a word. */
    bool has_divider; /* "--" always stands before the command, so no word before it is one. */
    const char *node_variables[3]; /* These list the job's nodes, and get the healthy ones. */
    int end_signal;                /* ends the launcher without a report, and without a wait */
};

/* Returns the launcher's first row with that role, or NULL. */
const struct launcher_option *site_launcher_option(const struct site_launcher *launcher,
                                                   enum option_role role);

/* Returns the row of that name, or NULL. */
const struct site_launcher *site_launcher_find(const char *name);

#endif
