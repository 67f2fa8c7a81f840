/* programs_internal.h - what programs.c, which has the processes, shares with pairing.c, which has
 * the connections. */
#ifndef HOST_PROGRAMS_INTERNAL_H
#define HOST_PROGRAMS_INTERNAL_H

#include "host/programs/programs.h"
#include "host/programs/stream.h"
#include "host/programs/wire.h"

/* A program's options and arrays. Only relays read the bytes (host/relay/declaration.h). */
struct declared {
    char *bytes; /* NULL: none */
    size_t size;
};

enum slot_state {
    SLOT_EMPTY,
    SLOT_PAUSING,  /* The next program starts at since_s. */
    SLOT_STARTING, /* The program is not ready yet. */
    SLOT_READY,    /* since since_s */
    SLOT_OVER,     /* The program ends by itself, and gets no successor. */
    SLOT_SURPLUS   /* The program was killed, and gets no successor. */
};

/* The place of one program, and then of its successors. */
struct slot {
    struct slot *next;
    enum slot_state state;
    double since_s;
    int64_t number;    /* the program's PROGRAM_VARIABLE; never used again */
    pid_t pid;         /* the keeper's child; 0: none */
    pid_t group;       /* the process group in which the program started */
    pid_t python;      /* the process that got ready, which may be below a wrapper */
    int failures;      /* programs in a row that died before they completed a step */
    bool is_initial;   /* The program is one of the first that the keeper started. */
    bool is_successor; /* The slot has had a program before. */
    bool has_given_up; /* before its first step */
    bool is_proven;    /* The program has completed a step. */
    int64_t rank;      /* of the program's latest relay; 0: it has had none */
    int exchange;      /* the memory that the program shares with its relays */
    int cores;         /* holds the program's cores (core_sets.h); -1: it is not bound */
    struct declared declared;
    struct peer *link, *relay; /* the connections of the program and of its relay, or NULL */
    uint64_t stop_mark;
    int stopped_looks;
    int unlinked_looks; /* since the ready program closed its connection */
    struct stream streams[2];
};

/* A connection. Its first message tells whether a program or a relay is at the other end. */
struct peer {
    struct peer *next;
    int fd;
    pid_t pid;
    struct slot *slot; /* the program itself, or the relay's; NULL: none */
    int64_t start;     /* 0: no relay */
    int64_t rank, incarnation;
    bool wants, is_answered, is_forsaken;
};

struct programs {
    struct programs_settings settings;
    int epoll, listener;
    char address[WIRE_ADDRESS_BYTES];
    struct slot *slots;
    struct peer *peers;
    int64_t last_number;
    int64_t start;            /* the newest of a relay; 0: none yet */
    struct declared declared; /* of the first program that got ready */
    int initial;              /* that program's initial values */
    int failed_status;        /* of a program that never had a relay; -1: none to tell */
    pid_t waiting;            /* the process of waiting.h; 0: none */
    int64_t waiting_start;    /* `start` when that process was started */
    bool needs_mpi;
    double look_s; /* when to look for stopped programs */
    struct wire_message message;
};

/* programs.c */
void programs_warn(struct programs *programs, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns whether the launcher's first mpirun is the newest. */
bool programs_are_first(const struct programs *programs);
void programs_fill(struct programs *programs, uint32_t count);
void programs_watch(const struct programs *programs, int fd);
void programs_unwatch(const struct programs *programs, int fd);
bool slot_is_in_use(const struct slot *slot);
void slot_kill(const struct slot *slot);

/* pairing.c */
void pairing_turn(struct programs *programs);
/* Tells the relay of a program that has ended, and forgets the program's connection. */
void pairing_end(struct programs *programs, struct slot *slot, int status);
void pairing_close(struct programs *programs);

#endif
