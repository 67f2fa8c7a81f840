/* control_copies.h - the controller chooses among the copies of the state on the hosts. */
#ifndef RUNTIME_CONTROL_COPIES_H
#define RUNTIME_CONTROL_COPIES_H

#include <jansson.h>

#include "runtime/controller/change_messages.h"

/* control_copies.c alone knows the fields. */
struct control_copies {
    /* All shard copies. After the choice, the first `count` are those of the newest complete state.
     */
    struct copyset_entry *list;
    uint32_t count;         /* 0: there is none */
    uint32_t listed_count;  /* with the copies behind the chosen ones */
    bool are_on_hosts;      /* a new start could read the state there */
    json_t *unlisted_hosts; /* have lost all who could list their copies */
    int64_t verdict_ns;     /* until when such a host may still turn out to be lost */
    int64_t copied_step;    /* the newest that a worker has reported; -1: none is left */
};

/* Takes the concatenated copy lists of all members. Call this before control_decide. */
int control_take_copies(struct onward *ow, const struct change_report *reports, int count,
                        const struct copy_id *lists, uint32_t list_count);
/* Chooses the newest sharded state that can be assembled from the listed copies. */
void control_choose_copies(struct onward *ow);
/* Returns whether the task must end instead of going back to `step`, because only a new start can
 * read the copies on a living host without members. May wait for a quarter of a second. */
bool control_needs_unlisted_host(struct onward *ow, int64_t step);
/* Ends the task if that holds for the lineup that the core has opened. */
void control_end_for_unlisted_host(struct onward *ow);
/* A fixed rank may have moved to its partner's host. This chooses the copy there, once the seats
 * have their ranks. */
void control_prefer_near_copies(struct onward *ow, const struct seats *seats);
/* Gets the chosen sharded state. Returns false if there is none. */
bool control_chosen_copy(const struct onward *ow, struct copy_id *copy);
/* Returns whether the member at this rank of the candidate communicator holds shard 0 of the chosen
 * state. If so, *step is that state's step. */
bool control_copies_held(const struct onward *ow, int rank, int64_t *step);
/* Adds to an epoch's event the shards that each host supplied, as local or partner copies. Only the
 * controller that chose the copies knows this. */
void control_tell_copies(const struct onward *ow, json_t *event);
/* Returns the candidate rank that holds each shard, or NULL if out of memory. The caller frees the
 * array. */
int32_t *control_copy_holders(const struct onward *ow);
void control_release_copies(struct onward *ow);

/* Returns the incarnation whose copies of replicated state may be used, or 0 if none may. */
int64_t control_held_incarnation(const struct onward *ow, const struct change_report *reports,
                                 int count);

#endif
