/* dialect.h - identifies the kind of mpirun, and the names of its options and parameters. */
#ifndef LAUNCH_DIALECT_H
#define LAUNCH_DIALECT_H

#include <stdbool.h>

struct dialect {
    const char *name;         /* the name shown to the user */
    bool has_fault_tolerance; /* mpirun accepts --with-ft. */
    bool may_fail_to_spawn;   /* Spawns may fail under fault tolerance; a probe decides. */
    bool is_of_wheel;         /* It knows only TCP, and its daemon lies beside it. */
    bool is_hydra;            /* MPICH and its derivatives have none of the parameters below. */
    const char
        *parameter;      /* the option that sets a parameter of the program that starts processes */
    const char *session; /* the parameter for the directory of session files */
    const char *ssh;     /* the launch method that reaches other hosts by ssh */
    const char *agent, *no_tree, *agent_limit;
    const char *daemon_command; /* what is run on each other host */
    const char *daemon;
    const char *keepalive; /* the prefix of the TCP keepalive parameters; for NULL see command.h */
};

/* The mpirun of Open MPI 5. */
extern const struct dialect dialect_prrte;

/* The mpirun that a wheel brings along (mpirun_choice.h). */
const struct dialect *dialect_of_wheel(void);

/* Asks the mpirun at path for its version. Returns dialect_prrte if it does not answer. */
const struct dialect *dialect_ask(const char *path);

#endif
