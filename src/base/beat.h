/* beat.h - the fixed-layout datagrams that the launcher listens for, and the text that gives their
 * destination. A member sends a heartbeat a few times a second. onward-rank sends a notice when a
 * rank's process starts or ends. This module only handles bytes and text; the sockets are in
 * beat_sender.c and src/launch/detect/listen.c. */
#ifndef BASE_BEAT_H
#define BASE_BEAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    BEAT_BYTES = 144,
    BEAT_MOST_BYTES = 152, /* with the part about a relay's program */
    NOTICE_BYTES = 104,
    BEAT_HOST_BYTES = 64,
    BEAT_MAX_ADDRESSES = 8,
    BEAT_ADDRESS_BYTES = 46, /* INET6_ADDRSTRLEN */
    BEAT_TARGET_BYTES = BEAT_MAX_ADDRESSES * BEAT_ADDRESS_BYTES + 32
};

/* Where the main thread is. */
enum beat_place {
    BEAT_INSIDE, /* in the library: waiting, writing or idle */
    BEAT_STEP,   /* in the program, between the beginning of a step and its end */
    BEAT_FINAL   /* in the program, at its final work */
};

/* The ranks that wait for a stuck one give up within this time of each other. */
enum { BEAT_TIMEOUT_SPREAD_S = 8 };

/* The state that is lost with a worker whose program keeps it itself. */
enum beat_holding { BEAT_HOLDS_NOTHING, BEAT_HOLDS_STATE, BEAT_HOLDS_SHARD };

struct beat {
    uint64_t token;        /* identifies the receiving launcher */
    int64_t incarnation;   /* 0 and up */
    uint64_t sequence;     /* grows by one with each beat of a process */
    int64_t epoch;         /* 0: none yet */
    int64_t complete_step; /* -1: none */
    uint64_t moves;        /* grows whenever the main thread enters or leaves the library */
    uint32_t member;       /* 0: not registered */
    int32_t pid;
    int32_t rank;        /* in the lineup; -1: none */
    uint32_t longest_ms; /* the main thread's longest stay in the program so far */
    uint32_t tellings;   /* counts the status updates that this member made as controller */
    int32_t disk_errno;  /* errno of writing the status to the run directory, or 0 */
    uint8_t place;       /* enum beat_place */
    uint8_t holding;     /* enum beat_holding */
    bool is_held_up;     /* the worker has waited for the same transfer since the previous beat */
    bool ends;           /* the last beat: this process leaves */
    bool is_stopped;     /* a signal has held the program since the previous beat */
    int32_t program;     /* the process that this relay stands in for; 0: none */
    char host[BEAT_HOST_BYTES];
};

/* What a member that reports its own end asks of the launcher. */
enum notice_request {
    NOTICE_NO_REQUEST,
    NOTICE_RESTART, /* The others would wait in vain, as the member is stuck in a discarded step. */
    NOTICE_ABORT,   /* The program has failed on purpose, and is not to be started again. */
    NOTICE_REPEAT   /* The program needs a new start, although no member has failed. */
};

/* The process of one rank, as its parent knows it. */
struct notice {
    uint64_t token; /* as in struct beat */
    int64_t incarnation;
    int32_t rank; /* in MPI_COMM_WORLD of the job that mpirun started; -1: spawned later */
    int32_t pid;
    bool ended;
    uint8_t request;     /* enum notice_request */
    int32_t exit_status; /* 0 to 255; exit_status and signal are valid once ended is set */
    int32_t signal;      /* the signal that ended the process, or 0 */
    char host[BEAT_HOST_BYTES];
};

/* Where the datagrams go, and the token that they bear. */
struct beat_target {
    char addresses[BEAT_MAX_ADDRESSES][BEAT_ADDRESS_BYTES];
    int address_count;
    uint16_t port;
    uint64_t token;
};

/* Encodes a heartbeat in network byte order. beat->host must have 1 to 63 graphic characters. */
void beat_encode(const struct beat *beat, unsigned char bytes[BEAT_BYTES]);

/* Encodes a heartbeat together with beat->program, if there is one. Returns the size. */
size_t beat_encode_whole(const struct beat *beat, unsigned char bytes[BEAT_MOST_BYTES]);

/* Returns false, and leaves *beat unchanged, unless the bytes are exactly what one of these
 * functions writes. */
bool beat_decode(const void *bytes, size_t size, struct beat *beat);

/* These encode and decode a notice, as the functions above do a heartbeat. */
void notice_encode(const struct notice *notice, unsigned char bytes[NOTICE_BYTES]);
bool notice_decode(const void *bytes, size_t size, struct notice *notice);

/* Writes a text such as "ended with exit status 3" or "was ended by signal 11 (Segmentation
 * fault)". */
void notice_describe_end(int32_t exit_status, int32_t signal, char *text, size_t text_bytes);

/* Names the kind of end, as in "SIGSEGV" or "exit status 3". */
void notice_name_end(int32_t exit_status, int32_t signal, char *text, size_t text_bytes);
/* Reads such a name from a stored event, into the fields exit_status and signal. */
struct notice notice_read_end(const char *name);
/* Returns whether the program has crashed or failed by itself. SIGKILL and SIGTERM come from
 * outside, also where a wrapper makes an exit status of them. */
bool notice_is_own_end(const struct notice *end);

/* "ADDRESS[,ADDRESS...]:PORT:TOKEN", the token in 16 hexadecimal digits. */
void beat_target_text(const struct beat_target *target, char text[BEAT_TARGET_BYTES]);

/* Returns false, and leaves *target unchanged, if the text is malformed. */
bool beat_target_parse(const char *text, struct beat_target *target);

#endif
