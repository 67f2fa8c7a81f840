/* held.h - the copy of replicated state that earlier incarnations left on this host. This module
 * also tracks copies of any kind that this member could not read in the current change. */
#ifndef RUNTIME_HELD_H
#define RUNTIME_HELD_H

#include "runtime/member/handle.h"
#include "store/checkpoint/copy.h"

struct local_copy; /* store's local.h */

/* held.c alone knows the fields. */
struct held {
    struct local_copy *copy; /* NULL: there is none */
    bool is_sought;
    bool is_ruled_out;       /* the copy is used only for comparison */
    struct copy_id disputed; /* a copy whose bits differ between members; zeroed: none */
};

/* Searches this host for a copy. Only the first call searches. */
void held_find(struct onward *ow);
/* Identifies the held copy. The step is -1 if there is no usable copy. */
struct copy_id held_offer(const struct onward *ow);
bool held_is(const struct onward *ow, const struct copy_id *id);
/* Loads the held copy into slots_incoming(). A failure leaves the state after complete_step
 * intact. */
int held_load(struct onward *ow, unsigned *verdict);
/* Works like held_load, without a message. Returns a checksum above 0 of the loaded state, or 0 if
 * the copy cannot be loaded or differs from another one on this host. */
int64_t held_load_checked(struct onward *ow);
/* Compares the held copy with the incoming state. Returns flags of enum local_verdict. */
unsigned held_compare(struct onward *ow);
void held_forget(struct onward *ow);

/* Rules out a copy whose bits differ between members. is_of_host tells whether the copy is on this
 * host. */
void held_rule_out(struct onward *ow, const struct copy_id *id, bool is_of_host);
bool held_is_disputed(const struct onward *ow, const struct copy_id *id);
/* Warns that this host's copy differs from the incoming state. */
void held_tell_difference(struct onward *ow);

/* held.c alone knows the fields. */
struct unread {
    struct copy_id *list; /* the shard copies that could not be read */
    uint32_t count;
    char text[WARNING_BYTES]; /* reason for the first failure; "": none */
    int code;                 /* error code of that failure */
};

/* Records why a copy on this host, which may be the newest state, cannot be used. ERR_IO: it is
 * unreadable. ERR_INPUT: it belongs to another program. ERR_CORRUPT: its bits are in doubt. The
 * task then does not fall back to the initial values. */
void unread_note(struct onward *ow, int code, const char *text);
/* Records an unreadable shard copy, as unread_note does. No member of this host is asked for that
 * copy until an epoch opens. */
int unread_note_copy(struct onward *ow, const struct copy_id *id, const char *text);
bool unread_has_copy(const struct onward *ow, const struct copy_id *id);
/* Returns the reason for the first failure, or "" if everything was read. code may be NULL. */
const char *unread_text(const struct onward *ow, int *code);
void unread_forget(struct onward *ow);

#endif
