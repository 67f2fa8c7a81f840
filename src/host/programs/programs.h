/* programs.h - the keeper's part that runs resident programs, and pairs them with relays.
 *
 * A resident program is no MPI process, and outlives mpirun. Its relay is the MPI member in its
 * place. A program is ready once it has declared its arrays and asks for its first step. A program
 * that dies gets a successor, unless ONWARD_REPLACE in its environment is other than "spawn". If
 * successors keep dying before their first step, the pauses grow, and after five the slot stays
 * empty. The first programs of ONWARD_START 1 get no successor before they have had a relay: a
 * relay ends as such a program did, and the launcher reports a failed start. */
#ifndef HOST_PROGRAMS_H
#define HOST_PROGRAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"

/* Holds the keeper's address for programs and relays. mpirun would forward a name that begins with
 * ONWARD_ to other hosts. */
#define KEEPER_VARIABLE "KEEPER_OF_ONWARD"

struct programs_settings {
    char *const *arguments, *const *environment; /* copied; the module adds KEEPER_VARIABLE */
    const char *directory;                       /* the working directory; NULL: the keeper's */
    const char *address; /* an abstract name of a Unix socket, of at most 60 bytes */
    void *context;
    void (*output)(void *context, int stream /* 1 or 2 */, const char *bytes, size_t size);
    void (*warn)(void *context, const char *text);   /* for the event log */
    void (*accuse)(void *context, const char *text); /* The host has failed its health check. */
};

struct programs_count {
    uint32_t running, ready;
    int64_t start;   /* the newest ONWARD_START of a relay; 0: none yet */
    uint32_t relays; /* the connected relays of that start, the controller too */
    bool needs_mpi;  /* A program has to be an MPI process after all, and waits to be killed. */
};

struct programs;

int programs_open(const struct programs_settings *settings, struct programs **programs,
                  struct error *error);

/* Starts programs until `count` are there, or kills the surplus: first the culprit, unless that is
 * 0, and then those without the state. */
void programs_want(struct programs *programs, uint32_t count, int32_t culprit_pid);

/* Call programs_turn when this descriptor is readable, and at least every 50 ms. */
int programs_fd(const struct programs *programs);
void programs_turn(struct programs *programs);

/* Takes the ends of programs. Call it right after SIGCHLD, because a relay waits for the status. */
void programs_reap(struct programs *programs);

/* Returns whether the whole tree of this direct child must survive the end of an mpirun. */
bool programs_owns(const struct programs *programs, pid_t pid, int64_t spared_incarnation);

struct programs_count programs_count(const struct programs *programs);

/* Waits up to grace_s for the programs that know of the task's end, kills the rest, and passes on
 * the last output. NULL is allowed. */
void programs_close(struct programs *programs, double grace_s);

#endif
