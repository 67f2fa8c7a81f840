/* calls.h - the keeper's end of the calls of its host's processes (base/keeper_call.h).
 *
 * The keeper passes each call on to the launcher, and the answer back. It also has a replica of the
 * launcher's board (launch/hosts/board.h). So a process that waits for a key costs no other host
 * anything, and the board outlives the launcher. */
#ifndef HOST_CALLS_H
#define HOST_CALLS_H

#include "host/keeper/channel.h"

struct calls {
    struct channel *channel;
    const char *token;
    int listener, epoll; /* -1: the keeper takes no calls */
    struct caller *callers;
    json_t *board;
    json_int_t last_number;
};

/* Begins to listen, and sets CHANNEL_VARIABLE for the keeper's children. Returns false with errno
 * set. A keeper without a token takes no calls. The channel and the token are borrowed. */
bool calls_open(struct calls *calls, struct channel *channel, const char *token);
void calls_close(struct calls *calls);

/* Call this when calls->epoll is readable. */
void calls_turn(struct calls *calls, bool is_launcher_local);

/* These carry out the launcher's orders "board" and "reply". */
void calls_take_board(struct calls *calls, const json_t *order);
void calls_take_reply(struct calls *calls, const json_t *order);

/* Gives a launcher that has adopted the keeper the replica, and the calls that await an answer. */
void calls_repeat(struct calls *calls);

#endif
