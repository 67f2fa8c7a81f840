/* beat_sender.h - sends heartbeats and notices (beat.h) to the launcher that ONWARD_BEAT names. */
#ifndef BASE_BEAT_SENDER_H
#define BASE_BEAT_SENDER_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/beat.h"
#include "base/error.h"

union beat_address {
    struct sockaddr any;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

struct beat_sender {
    union beat_address addresses[BEAT_MAX_ADDRESSES];
    int address_count;
    int fd, fd6;    /* a socket of each family; -1: none */
    uint64_t token; /* every datagram must carry this token */
};

/* target is the value of ONWARD_BEAT. Call beat_sender_close() even if opening fails. */
int beat_sender_open(struct beat_sender *sender, const char *target, struct error *error);

/* Sends to every address of the launcher without blocking. A failed send is not retried. */
void beat_sender_send(const struct beat_sender *sender, const void *bytes, size_t size);

void beat_sender_close(struct beat_sender *sender);

#endif
