/* places.h - the launcher's list of hosts, with what their keepers have told about them.
 *
 * A place is never removed, so its index also names it to the supervisor. */
#ifndef LAUNCH_PLACES_H
#define LAUNCH_PLACES_H

#include <jansson.h>
#include <stdbool.h>

#include "launch/hosts/hosts.h"

enum {
    PLACES_REASON_BYTES = 256,
    PLACES_SUBNETS_BYTES = 512,
    PLACES_ADDRESSES = 8,
    PLACES_JOB_BYTES = 64
};

/* An IPv4 address and its netmask, in host byte order. */
struct place_address {
    uint32_t address, mask;
};

struct place {
    struct host host;
    uint32_t listed_slots;           /* the count in the host list; host.slots may have grown */
    char own_name[HOSTS_NAME_BYTES]; /* the name the host reports; "" if the same or unknown */
    char job[PLACES_JOB_BYTES];      /* the Slurm job that lent the host; "" if it is not lent */
    uint32_t job_gpus;               /* how many GPUs that job has here */
    uint64_t
        gpus; /* a bit for each GPU that the keeper has got, by the host's numbers; 0: unknown */
    bool is_offered; /* That job still waits for the launcher's answer. */
    bool is_local;
    bool is_unhealthy; /* A requeued job must not get this host again. */
    bool is_shunned;   /* The host was drained, so no new job should get it. */

    /* The next command of mpirun is built from these three (allot.h). */
    bool usable;
    bool drained;   /* The operator may ask for the host again. */
    uint32_t share; /* the workers and spares that mpirun may place there */

    char reason[PLACES_REASON_BYTES]; /* why the host failed last, for the user; "" if it answers */
    char clause[168];                 /* the same without the host, as in "it does not answer" */
    bool is_unknown;                  /* The agent could not resolve the host's name. */
    bool is_blind;                    /* The host answered, but does not see the run directory. */
    bool sees_lock;                   /* The host sees this process's lock on the run directory. */
    struct place_address addresses[PLACES_ADDRESSES];
    uint32_t address_count;
    uint32_t cores;
};

struct places {
    const char *agent;
    const char *program, *keeper; /* the paths of onward-host and onward-keeper */
    const char *task, *base, *local_directory;
    json_t *environment;   /* NAME=VALUE for the keepers of other hosts, or NULL */
    char lease[72];        /* the value of LEASE_VARIABLE for the keepers, or "" */
    bool reaches_own_host; /* Even the launcher's host gets its keeper through the agent. */
    bool is_alone;         /* No hosts were named, and the only place is this machine. */
    struct place *list;
    uint32_t count;
    struct place_index index; /* of list, by both names */
};

/* An iterator over the places that match a name. */
struct places_matches {
    const struct places *places;
    const char *name;
    struct place_search search;
};

/* Copies the hosts and marks them usable. The caller sets the other fields of places. */
int places_open(struct places *places, const struct hosts *hosts, struct error *error);
/* Checks that the agent is installed, unless all hosts are local. */
int places_find_agent(const struct places *places, struct error *error);
void places_close(struct places *places);

/* Appends a place, which moves the others in memory. */
int places_add(struct places *places, const struct host *host, struct error *error);
/* Finds a place by its listed name or its own name, or returns NULL. An exact match wins over a
 * match up to the first dot. */
struct place *places_find(const struct places *places, const char *host);
/* Returns the only place with that IPv4 address, or NULL. */
struct place *places_find_address(const struct places *places, const char *text);
/* Returns whether `name` matches the place's listed name or its own name. */
bool places_is(const struct place *place, const char *name);
/* Iterates over the places for which places_is() holds. places_next() returns NULL at the end. */
struct places_matches places_match(const struct places *places, const char *name);
struct place *places_next(struct places_matches *matches);
/* Returns whether places_is() holds for any of the hosts. `index` comes from hosts_index(). */
bool places_is_among(const struct place *place, const struct hosts *hosts,
                     const struct place_index *index);
/* Indexes new own names. An own name that also matches another host is forgotten, because it
 * identifies neither. */
void places_settle_names(struct places *places);

/* Takes a keeper's answer to a sweep. Returns false, and sets the reason, if the host is unfit.
 * Unless `checks_directory`, trouble with the run directory is not held against the host. */
bool places_take_facts(const struct places *places, struct place *place, const json_t *facts,
                       bool checks_directory);
/* Sets the reason to "host NAME: " and the formatted text. `subject` makes a clause of that text,
 * as "it " does. It is NULL if the text only says that the host is lost. */
void places_refuse(struct place *place, const char *subject, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

uint32_t places_count_usable(const struct places *places);
/* Returns the name of a listed host, if possible not this one. Returns NULL if none is listed. */
const char *places_peer(const struct places *places);

/* Parses "ADDRESS/BITS ADDRESS/BITS ..." into place->addresses. Malformed and surplus entries are
 * skipped. */
void places_take_addresses(struct place *place, const char *text);

/* Returns NAME:SLOTS,... for the drained hosts, or NULL if out of memory. Each count is capped at
 * most_slots. The caller frees the text. */
char *places_drained(const struct places *places, uint32_t most_slots);

/* Returns NAME=OWN,... for the hosts whose own name differs from the listed one, or NULL if out of
 * memory. The caller frees the text. */
char *places_names(const struct places *places);

/* Writes the reasons of the first few failed hosts into text, or "" if there are none. */
void places_reasons(const struct places *places, char *text, size_t text_bytes);

/* The networks that all usable hosts share, as ADDRESS/BITS,...; "" where that is not known. */
void places_subnets(const struct places *places, char *text, size_t text_bytes);

/* Lists the networks in which two hosts have the same address, as on a container bridge. */
void places_private_subnets(const struct places *places, char *text, size_t text_bytes);

/* Returns whether the name refers to this machine. */
bool places_is_local(const char *host);

#endif
