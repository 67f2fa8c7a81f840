/* listen.h - the launcher's ear: a UDP socket on which heartbeats and notices (beat.h) arrive. What
 * bears another token, or is neither, is passed over. */
#ifndef LAUNCH_LISTEN_H
#define LAUNCH_LISTEN_H

#include "beat.h"
#include "error.h"

struct listener {
    int fd; /* -1: closed */
    uint64_t token;
    /* Is called with each notice; NULL: they are passed over. */
    void (*take_notice)(void *context, const struct notice *notice);
    void *context;
};

/* Opens the socket and hands its addresses and token down to the members in ONWARD_BEAT. is_local:
 * all members run on this host, so that nobody else need reach the socket. */
int listen_open(struct listener *listener, bool is_local, struct error *error);

/* Takes a new token, and hands it down. Processes that were started before are heard no more. */
void listen_renew(struct listener *listener);

/* One beat that has arrived; false: none, or too many at once, and the rest comes the next time. */
bool listen_take(struct listener *listener, int *budget, struct beat *beat);

void listen_close(struct listener *listener);

#endif
