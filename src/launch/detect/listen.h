/* listen.h - the UDP socket on which the launcher receives heartbeats and notices (beat.h). Other
 * datagrams, and those with a wrong token, are ignored. */
#ifndef LAUNCH_LISTEN_H
#define LAUNCH_LISTEN_H

#include "base/beat_sender.h"

struct listener {
    int fd; /* -1: closed */
    uint64_t token;
    /* This callback receives each notice. If it is NULL, notices are ignored. */
    void (*take_notice)(void *context, const struct notice *notice);
    void *context;
};

/* Opens the socket and hands its addresses and token down to the members in ONWARD_BEAT. `peer`
 * names a host of the task. If it is NULL, only this host can reach the socket. */
int listen_open(struct listener *listener, const char *peer, struct error *error);

/* Reads one heartbeat. Returns false if none is pending or *budget is used up; any others stay
 * queued. */
bool listen_take(struct listener *listener, int *budget, struct beat *beat);

void listen_close(struct listener *listener);

#endif
