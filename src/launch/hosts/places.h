/* places.h - probes a task's hosts, and cleans up the task's processes on them. A place is the
 * launcher's record of one host: whether it is usable, and if not, why. */
#ifndef LAUNCH_PLACES_H
#define LAUNCH_PLACES_H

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
    bool is_local;
    bool usable;                /* the result of the last probe */
    bool is_unknown;            /* The agent could not resolve the host's name. */
    bool is_blind;              /* The host answered, but does not see the run directory. */
    bool sees_lock;             /* The host sees this process's lock on the run directory. */
    bool is_expected;           /* The host should answer, so even a quick probe waits for it. */
    bool is_mute;               /* Since the last probe, the host ignored an order to freeze. */
    bool retired;               /* The host left the list. It is swept, but never used. */
    bool unlisted;              /* The host left the list, but is used if slots are too few. */
    bool drained;               /* The operator drained the host; it is unused until requested. */
    bool returned;              /* The host was unusable, and has since answered again. */
    bool is_asked_for;          /* The operator requested the host, and is told if it fails. */
    bool has_copies;            /* The host was used, so it may hold copies of the state. */
    bool leaves;                /* The next start omits the host, which is then released. */
    char job[PLACES_JOB_BYTES]; /* the Slurm job that lent the host; "" if it is not lent */
    char reason[PLACES_REASON_BYTES]; /* why the host is unusable, for the user */
    struct place_address addresses[PLACES_ADDRESSES];
    uint32_t address_count;
    uint32_t cores;
};

struct places {
    const char *agent, *program; /* program is the path of onward-host. */
    const char *task, *base, *local_directory;
    struct place *list;
    uint32_t count;
    double limit_s;           /* the time limit that probes, sweeps and kills pass to agent_run() */
    struct place_index index; /* of list, by both names */
};

/* An iterator over the places that match a name. */
struct places_matches {
    const struct places *places;
    const char *name;
    struct place_search search;
};

/* Copies the hosts and marks them usable. The caller sets the other fields of places. With no
 * hosts, probes and sweeps do nothing. */
int places_open(struct places *places, const struct hosts *hosts, struct error *error);
/* Returns whether the last probe failed to resolve any host name. */
bool places_has_unknown(const struct places *places);
/* Checks that the agent is installed, unless all hosts are local. */
int places_find_agent(const struct places *places, struct error *error);
void places_close(struct places *places);

/* Adds a place, or replaces the place of the same name. */
int places_add(struct places *places, const struct place *place, struct error *error);
/* Finds a place by its listed name or its own name, or returns NULL. An exact match wins over a
 * match up to the first dot. */
struct place *places_find(const struct places *places, const char *host);
/* Returns whether `name` matches the place's listed name or its own name. */
bool places_is(const struct place *place, const char *name);
/* Iterates over the places for which places_is() holds. places_next() returns NULL at the end. */
struct places_matches places_match(const struct places *places, const char *name);
struct place *places_next(struct places_matches *matches);
/* Returns whether places_is() holds for any of the hosts. `index` comes from hosts_index(). */
bool places_is_among(const struct place *place, const struct hosts *hosts,
                     const struct place_index *index);
/* Rebuilds the index. Call this after changing the list directly. */
void places_index(struct places *places);
/* Indexes new own names. An own name that also matches another host is forgotten, because it
 * identifies neither. */
void places_settle_names(struct places *places);
/* Returns whether the host is in the host list, even if it is unused. */
bool place_is_listed(const struct place *place);
/* Records a request for a known host, which becomes listed and undrained again. The request can
 * lower the slot count only of a retired host. An unusable host is marked is_asked_for. */
void places_ask_for(struct places *places, const struct host *host);
/* Stops using the host. Sweeps still include it. */
void places_retire(struct places *places, const char *host);
/* Marks unlisted hosts unusable, provided that the listed hosts have least_slots usable slots.
 * Returns the number of usable slots. */
uint32_t places_spare_unlisted(struct places *places, uint32_t least_slots);
/* Retires the unlisted hosts that the next start does not use. */
void places_retire_unlisted(struct places *places);
/* Forgets the host, so that even sweeps skip it. */
void places_remove(struct places *places, const char *host);
/* Marks a host as drained or undrained, by its listed name or its own name. */
void places_drain(struct places *places, const char *host, bool drained);

/* Probes every host, and kills the processes of earlier incarnations there. Unless `patient` is
 * set, hosts much slower than the median count as dead (AGENT_QUICK). Returns the number of usable
 * slots. */
uint32_t places_probe(struct places *places, int64_t incarnation, bool patient);

/* Lists the usable hosts in order. The caller clears hosts. */
int places_usable(const struct places *places, struct hosts *hosts, struct error *error);
uint32_t places_count_usable(const struct places *places);

/* Kills the task's processes on every host and on this machine. `clean` also removes the copies of
 * the state. A positive `before` kills only earlier incarnations, and overrides `clean`. Returns
 * how many hosts did not confirm success; text receives as many of their names as fit. */
uint32_t places_sweep(struct places *places, int64_t before, bool clean, char *text,
                      size_t text_bytes);

/* Cleans a host that `incarnation` does not use: kills earlier incarnations and removes the copies
 * of the state. The current mpirun may run there, and is spared. Returns false if the host is
 * unknown or does not confirm success. */
bool places_clear(const struct places *places, const char *host, int64_t incarnation);

/* Kills one process of the task. Returns false if the host is unknown or does not confirm that the
 * process is gone. */
bool places_kill(const struct places *places, const char *host, int32_t pid);

/* Parses "ADDRESS/BITS ADDRESS/BITS ..." into place->addresses. Malformed and surplus entries are
 * skipped. */
void places_take_addresses(struct place *place, const char *text);

/* Returns NAME:SLOTS,... for the drained hosts that the operator may request again, or NULL if out
 * of memory. Each count is capped at most_slots. The caller frees the text. */
char *places_drained(const struct places *places, uint32_t most_slots);

/* Returns NAME=OWN,... for the hosts whose own name differs from the listed one, or NULL if out of
 * memory. The caller frees the text. */
char *places_names(const struct places *places);

/* Writes the reasons of the first few unusable hosts into text, or "" if there are none. */
void places_reasons(const struct places *places, char *text, size_t text_bytes);

/* The networks that all usable hosts share, as ADDRESS/BITS,...; "" where that is not known. */
void places_subnets(const struct places *places, char *text, size_t text_bytes);

/* Returns whether the name refers to this machine. */
bool places_is_local(const char *host);

#endif
