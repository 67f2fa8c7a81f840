/* command.h - the command line of mpirun. */
#ifndef LAUNCH_COMMAND_H
#define LAUNCH_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "launch/hosts/dialect.h"
#include "launch/hosts/hosts.h"

enum { COMMAND_PREFIX_BYTES = 64 };

/* The collective components that survive a loss. */
#define COMMAND_SAFE_COLLECTIVES "^han,hcoll,cuda,accelerator,portals4,ucc"

enum binding {
    BINDING_NONE,    /* mpirun binds no rank; onward-rank may. */
    BINDING_DEFAULT, /* mpirun binds as it does by default, unless the cores are too few. */
    BINDING_AS_GIVEN /* mpirun_arguments say how. */
};

/* The settings for a run with a host list. */
struct command_hosts {
    const struct hosts *hosts; /* The slot counts exclude the controller. */
    const char *agent;
    const char *subnets;         /* ADDRESS/BITS,... that join the hosts; "": Open MPI chooses */
    const char *private_subnets; /* Open MPI must not choose these; may be NULL */
    const char *task;            /* task, base and incarnation mark the daemons (leftovers.h). */
    const char *base;
    int64_t incarnation;
    double detect_s;       /* A host counts as lost after this much silence. */
    const char *keepalive; /* command_keepalive_prefix() */
};

struct command_settings {
    const char *mpirun;
    const char *guard;      /* the path of libonward-guard (preload/guard/guard.h), or NULL */
    const char *transports; /* of network_choose_transports, or NULL */
    const struct dialect *dialect; /* NULL stands for Open MPI 5. */
    uint32_t rank_count;           /* workers, spares and the controller; 0: mpirun decides */
    uint32_t later_ranks; /* Of these, so many belong to programs behind a colon in `program`. */
    enum binding binding;
    uint32_t core_count; /* With more ranks than this, even a plain program yields its core. */
    bool is_root;
    bool is_plain; /* the program does not use libonward: no controller, no fault tolerance */
    bool restarts; /* Each loss restarts mpirun, so fault tolerance is off and any network works. */
    bool saves_ranks;    /* The ranks are the members beside a script or a job step. */
    bool needs_only_tcp; /* Such members run where the launcher sees no fast network. */
    bool has_relays;     /* The ranks are relays, whose programs wait during each start. */
    bool in_allocation;  /* mpirun runs in a batch job, and must ignore the job's hosts. */
    const char *const *mpirun_arguments; /* passed on unchanged; may be NULL if there are none */
    uint32_t mpirun_argument_count;
    /* This is the path of onward-rank for a program that uses libonward. It is NULL if `program`
     * already includes onward-rank. */
    const char *parent;
    const char *const *program; /* the program and its arguments */
    uint32_t program_count;
    const char
        *seats_file; /* has the host of each rank, one a line; NULL: mpirun fills the hosts */
    /* The folder of the job step that this mpirun starts, and that step's LD_PRELOAD. NULL for the
     * mpirun of an incarnation. */
    const char *job_step, *preload;
    const char *session;              /* mpirun's session directory; NULL for its default */
    const struct command_hosts *over; /* NULL to run only on this machine */
};

/* Builds a NULL-terminated argv, which the caller releases with one free(). Some strings are
 * borrowed from settings; the subnets are copied. */
int command_build(const struct command_settings *settings, char ***command, struct error *error);

/* Finds the prefix of mpirun's keepalive parameters: "oob_tcp" in PRRTE 3, "prte" from PRRTE 4, or
 * "" if unknown. Asks the prte_info beside mpirun, or else the one in PATH. */
void command_keepalive_prefix(const char *mpirun, char *prefix, size_t prefix_bytes);

/* The first tells whether the other processes survive the loss of a process. The second tells
 * whether they survive the loss of a host. */
bool command_recovers_in_place(const struct command_settings *settings);
bool command_outlives_hosts(const struct command_settings *settings);

#endif
