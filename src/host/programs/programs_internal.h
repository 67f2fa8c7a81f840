/* programs_internal.h - what programs.c, which has the processes, shares with pairing.c, which has
 * the connections. */
#ifndef HOST_PROGRAMS_INTERNAL_H
#define HOST_PROGRAMS_INTERNAL_H

#include "core/slots/slots.h"
#include "host/programs/health_check.h"
#include "host/programs/programs.h"
#include "host/programs/stream.h"
#include "host/programs/wire.h"

/* A program's options and arrays. Only relays read the bytes (host/relay/declaration.h). */
struct declared {
    char *bytes; /* NULL: none */
    size_t size;
};

/* The processes and descriptors of the program in one slot (core/slots/slots.h). */
struct slot {
    uint32_t index;
    pid_t pid;    /* the keeper's child; 0: none */
    pid_t group;  /* the process group in which the program started */
    int exchange; /* the memory that the program shares with its relays */
    int cores;    /* holds the program's cores (core_sets.h); -1: it is not bound */
    struct declared declared;
    struct peer *link; /* the connection of the ready program, which may be below a wrapper */
    uint64_t stop_mark;
    int stopped_looks;
    struct stream streams[2];
};

/* A connection. Its first message tells whether a program or a relay is at the other end. */
struct peer {
    struct peer *next;
    int fd;
    pid_t pid;
    struct slot *slot; /* of a ready program */
    int64_t relay;     /* the ID of a relay, or 0 */
    int64_t incarnation;
};

struct programs {
    struct programs_settings settings;
    int epoll, listener;
    char address[WIRE_ADDRESS_BYTES];
    struct program_slots core;
    struct slot *slots[SLOTS_MAX]; /* NULL: the slot has no process */
    struct peer *peers;
    int64_t last_relay;
    struct declared declared; /* of the first program that got ready */
    int initial;              /* that program's initial values */
    pid_t waiting;            /* the process of waiting.h; 0: none */
    int64_t waiting_start;    /* core.start when that process was started */
    double look_s;            /* when to look for stopped programs */
    struct health_check check;
    struct wire_message message;
};

/* programs.c */
void programs_warn(struct programs *programs, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Passes an event to the core, and carries out its actions. */
void programs_tell(struct programs *programs, struct slots_event event);
void programs_watch(const struct programs *programs, int fd);
void programs_unwatch(const struct programs *programs, int fd);

/* pairing.c */
void pairing_listen(struct programs *programs);
/* Carries out an action that names a relay. */
void pairing_carry_out(struct programs *programs, const struct slots_action *action);
void pairing_close(struct programs *programs);

#endif
