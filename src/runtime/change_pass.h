/* change_pass.h - one pass of an epoch change; shared by the files change*.c. */
#ifndef RUNTIME_CHANGE_PASS_H
#define RUNTIME_CHANGE_PASS_H

#include "runtime/controller/control.h"

/* A member's votes in the agreement. A flag stays set only if every member sets it. */
enum {
    FLAG_PASS = 1,         /* this member saw no loss and no error in the pass */
    FLAG_STATE = 2,        /* the state was loaded */
    FLAG_INPUT = 4,        /* the program's input is valid */
    FLAG_UNDISPUTED = 8,   /* no local copy here differs from the loaded one */
    FLAG_UNCONFIRMED = 16, /* no other local copy here matches the loaded one */
    FLAG_LAYOUT = 32,      /* the program's layouts accept this many workers */
    FLAGS_ALL = 63
};

/* Data that is carried from one pass to the next. */
struct change {
    int passes_left;
    bool has_overwritten; /* this survivor's state differed from the one that replaced it */
    int restore_code;     /* why a state could not be read; a warning has the details */
};

struct pass {
    struct change *change;
    int rank, size;
    struct opening opening;
    struct seats seats;
    struct heritage heritage;
    int32_t *holders; /* candidate rank that holds each shard of opening.copy */
    int32_t lineup_rank;
    int flags; /* this member's votes in the agreement */
};

/* change_commit.c */
/* Begins the epoch that all members have agreed to. */
void change_commit(struct onward *ow, struct pass *pass);
/* Ends the change without an epoch. No member has a role until the next change. */
void change_commit_wait(struct onward *ow, struct pass *pass);

/* change_state.c */
/* Allocates this worker's parts of the sharded arrays, as the program lays them out for the new
 * lineup. */
int change_lay_out(struct onward *ow, struct pass *pass);
/* Delivers the state of opening.step to every member that needs it. Roles must be assigned
 * first. */
int change_bring_state(struct onward *ow, struct pass *pass);
/* Excludes the opening's source from the next pass, because its state could not be loaded. */
void change_rule_out_source(struct onward *ow, const struct pass *pass);
/* Excludes the loaded local copy from the next pass if another copy differs and none matches it.
 * Returns whether the copy was excluded. After such a dispute, a copy of that step is accepted only
 * if a second copy matches it. */
bool change_rule_out_held(struct onward *ow, const struct pass *pass, int agreed);
/* Makes the next pass try fewer workers, because the program's layouts rejected this size. */
void change_rule_out_size(struct onward *ow, const struct pass *pass);
/* Collects the reason after the members agreed that the program's input or layout is invalid. The
 * controller's ow->error gets the error of the lowest rank that has one. */
void change_gather_reason(struct onward *ow, const struct pass *pass);

#endif
