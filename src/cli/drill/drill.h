/* drill.h - chooses the victim of each fault, and tracks the hosts that must be brought back.
 *
 * members.json changes only when an epoch opens. Victims are therefore remembered here, so that
 * --min holds even during a change of the lineup. */
#ifndef LAUNCH_DRILL_H
#define LAUNCH_DRILL_H

#include <stdbool.h>

#include "store/rundir/rundir.h"

enum drill_kind {
    DRILL_PROCESS,
    DRILL_HOST,
    DRILL_STOP,
    DRILL_CUT,
    DRILL_ERROR,
    DRILL_HANG,
    DRILL_WRONG,
    DRILL_KINDS
};

enum { DRILL_MAX_HIT = 16384, DRILL_MAX_DOWN = 64, DRILL_TRIES = 5 };

/* A host counts as down until the command that brings it back has succeeded. */
struct drill_down {
    char host[RUNDIR_HOST_BYTES]; /* the host's own name */
    char name[RUNDIR_HOST_BYTES]; /* the name in the task's host list */
    const char *remedy;           /* "boot" or "heal" */
    double due_s;
    int tries_left;
};

struct drill {
    uint32_t min_workers;
    struct run_members members;
    uint32_t hit_count;
    uint32_t hit[DRILL_MAX_HIT]; /* member IDs of this incarnation */
    uint32_t down_count;
    struct drill_down down[DRILL_MAX_DOWN]; /* hosts that are to be brought back */
    char owner_host[RUNDIR_HOST_BYTES];     /* the launcher's host, or "" if unknown */
    char own_host[RUNDIR_HOST_BYTES];       /* the drill's host */
    struct {
        char host[RUNDIR_HOST_BYTES];
        enum drill_kind kind;
        uint32_t strikes_left;
    } sick;
};

const char *drill_kind_name(enum drill_kind kind);
void drill_describe(enum drill_kind kind, const struct run_member *member, char *text,
                    size_t text_bytes);
/* Returns how long to wait for a fault's cost. detect_s is the task's --detect, or 0 if unknown. */
double drill_answer_limit_s(double detect_s);

/* Replaces the members, and takes ownership of the new list. A new incarnation clears the
 * victims. */
void drill_take_members(struct drill *drill, struct run_members *members);
void drill_note_hit(struct drill *drill, uint32_t member);

/* Chooses a member by a random number in [0, 1). Returns NULL if all members are needed. */
const struct run_member *drill_choose_member(const struct drill *drill, double number);
/* As drill_choose_member, but the returned member stands for its whole host. */
const struct run_member *drill_choose_host(const struct drill *drill, double number);
/* As drill_choose_member, among the workers with a resident program. */
const struct run_member *drill_choose_program(const struct drill *drill, double number);

/* Lets a fault strike each worker that the host has or gets. Only one host is sick at a time. */
bool drill_make_sick(struct drill *drill, enum drill_kind kind, const char *host);
/* Returns whether the task still uses the sick host. */
bool drill_has_sick_host(const struct drill *drill);
/* Returns a worker of the sick host that is to be struck now, or NULL. */
const struct run_member *drill_next_sick(struct drill *drill);

/* Records that a host is down until due_s. down_count must be below DRILL_MAX_DOWN. */
struct drill_down *drill_expect_back(struct drill *drill, const char *host, const char *name,
                                     const char *remedy, double due_s);
/* Returns a host that is due for an attempt to bring it back, or NULL. */
struct drill_down *drill_due(struct drill *drill, double now_s);
/* These record the outcome of an attempt. After a failure, the next attempt is due after a
 * pause. */
void drill_is_back(struct drill *drill, struct drill_down *down);
void drill_is_not_back(struct drill_down *down, double now_s);
/* Ends all downtimes now, and gives each host DRILL_TRIES new attempts. */
void drill_hurry(struct drill *drill, double now_s);
bool drill_has_tries(const struct drill *drill);

void drill_clear(struct drill *drill);

#endif
