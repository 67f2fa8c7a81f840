/* dialect.h - which mpirun this is, and how it calls what onward asks of it. */
#ifndef LAUNCH_DIALECT_H
#define LAUNCH_DIALECT_H

#include <stdbool.h>

struct dialect {
    const char *name;         /* in words */
    bool has_fault_tolerance; /* it knows --with-ft */
    bool may_outlive_hosts;   /* it is worth waiting for after a host fell silent */
    bool may_fail_to_spawn;   /* under fault tolerance; a probe has to tell */
    bool is_hydra;            /* of MPICH and its kin, which have none of the parameters below */
    const char
        *parameter;      /* the option that sets a parameter of the program that starts processes */
    const char *session; /* the parameters: the directory for its files */
    const char *ssh;     /* the way to other hosts that uses it */
    const char *agent, *no_tree;
    const char *daemon_command; /* what is run on each other host */
    const char *daemon;
    const char *keepalive; /* how parameters of TCP's keepalive begin; NULL: see command.h */
};

/* The mpirun of Open MPI 5. */
extern const struct dialect dialect_prrte;

/* Asks the program for its version. One that does not answer is taken for dialect_prrte. */
const struct dialect *dialect_ask(const char *path);

#endif
