/* member_link.h - a rank's end of the socket to its member, in a job step.
 *
 * fixed_ranks/member/protocol.h has the messages. If the member goes away, no function returns: the
 * keeper is about to kill the whole step, and an exit would let a shell run its next command. */
#ifndef BLOCK_MEMBER_LINK_H
#define BLOCK_MEMBER_LINK_H

#include <limits.h>

#include "base/error.h"
#include "fixed_ranks/member/protocol.h"
#include "fixed_ranks/member/step_counter.h"
#include "host/programs/wire.h"

struct member_link {
    int socket; /* -1: the launcher saves nothing of this program */
    char run_directory[PATH_MAX];
    char keeper[WIRE_ADDRESS_BYTES]; /* of this host */
    int64_t start;                   /* the number of the job step */
    struct step_counter *counter;    /* NULL without a member */
    struct wire_message message;     /* the newest one; the caller may take its descriptors */
};

/* Reports to the launcher as a rank, and waits for SCRIPT_WELCOME unless it declines. */
int member_link_open(struct member_link *link, int rank, int ranks, struct error *error);
/* Waits for the SCRIPT_STATE of a restore. */
void member_link_await_state(struct member_link *link, int64_t step);

void member_link_send(struct member_link *link, struct wire_head head, const void *bytes,
                      size_t size);
void member_link_say(struct member_link *link, struct wire_head head, const char *text);

/* A step that the rank may pass needs no message. */
bool member_link_may_pass(const struct member_link *link, int64_t step);
void member_link_pass_step(struct member_link *link, int64_t step);
/* Ends any other step. Returns whether the member asks for a snapshot, by SCRIPT_SAVE. */
bool member_link_ask(struct member_link *link, int64_t step);
/* Call this after a snapshot. Returns whether the task stops. */
bool member_link_hold(struct member_link *link, int64_t step);
/* Says that the rank exits with status 0. */
void member_link_close(struct member_link *link);
/* Waits until the keeper kills this process. */
_Noreturn void member_link_await_end(void);

#endif
