/* wire.h - the messages between a keeper, its resident programs and their relays.
 *
 * All three run on one host, and use Unix sockets that keep the bounds of messages. A message is a
 * head, optional bytes, and optional descriptors. python/onward/_runtime/wire.py has the same
 * numbers.
 *
 * The exchange is memory that a program shares with its relays, for contributions and totals.
 *
 * A module that pip installed may be older or newer than the keeper. WIRE_READY and WIRE_NEEDS_MPI
 * therefore keep their numbers and their head for ever. Any other change needs a new WIRE_VERSION.
 * A program of another version runs as an MPI process. */
#ifndef HOST_WIRE_H
#define HOST_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { WIRE_VERSION = 3, WIRE_MAX_BYTES = 65536, WIRE_MAX_FDS = 8, WIRE_ADDRESS_BYTES = 64 };

enum wire_kind {
    /* From a program to the keeper; code is WIRE_VERSION, and `a` the number of the program. */
    WIRE_READY = 1,     /* b: it has given up; its declaration; its exchange and initial values */
    WIRE_NEEDS_MPI = 2, /* the reason */
    /* From the keeper to a program. */
    WIRE_RELAY,   /* a: the relay's ONWARD_INCARNATION; the socket to the relay */
    WIRE_REFUSED, /* The program gave up before its first step, and the task goes on without it. */
    /* From a relay to the keeper. */
    WIRE_HELLO,  /* code: WIRE_VERSION; a: ONWARD_START; b: its rank; c: ONWARD_INCARNATION */
    WIRE_WANT,   /* It takes a program now, and a successor after each WIRE_ENDED. */
    WIRE_PROVEN, /* a: the process ID of its program, which has completed a step */
    WIRE_DROP,   /* a: that of its program, which is of no use any more; the reason, if known */
    WIRE_OVER,   /* Its program learns that its work is over, and needs no successor. */
    /* From the keeper to a relay. */
    WIRE_DECLARATION, /* of the first program of this host; the initial values */
    WIRE_WELCOME,     /* answers WIRE_HELLO, after WIRE_DECLARATION if there is one */
    WIRE_PROGRAM,     /* a: process ID; its declaration; socket and exchange */
    WIRE_NONE,        /* answers WIRE_WANT: no program is ready, or about to leave an old relay */
    WIRE_ENDED,       /* a: wait status; b: 1 for its own program, 0 for one that had no relay */
    WIRE_FORSAKEN,    /* No successor will come. */
    /* Between onward-rank and the waiting process (waiting.h), which also sends WIRE_ENDED. */
    WIRE_FORK,   /* code: WIRE_VERSION; the descriptors */
    WIRE_FORKED, /* a: the relay's process ID */
    /* From a program to its relay: the calls of onward.h. These two wait in the exchange: */
    WIRE_SUM_BEGIN = 32, /* a: type; b: length */
    WIRE_SUM_ADD,        /* a: subtask; b: place in the exchange, or 0 for the library's buffer */
    /* These get no answer: */
    WIRE_BUSY,    /* The deadline is in the exchange. */
    WIRE_GIVE_UP, /* a: error; the text */
    WIRE_SAVED,   /* answers WIRE_SAVE; a: the size; metrics; the file, unless saving failed */
    WIRE_WARN,    /* the text */
    WIRE_OFFERED, /* answers WIRE_OFFER; a: 1 on success; a struct onward_offer */
    WIRE_WRITTEN, /* answers WIRE_WRITE; a: 1 on success */
    /* The answer to these has their kind and their `c`, the result as code, and any error's text:
     */
    WIRE_NEXT = 48,  /* metrics, each a double and a name with its NUL; see struct wire_role */
    WIRE_SUM_BUFFER, /* answer: the buffer's file, and its place there as `a` */
    WIRE_SUM_END,    /* b: place of the total in the exchange */
    /* 51 was a message that has been removed. The gap keeps the other numbers, and so WIRE_VERSION.
     */
    WIRE_OK = 52,
    WIRE_POLL,
    WIRE_WAITING,
    WIRE_DISCARD,
    /* For a program that keeps its own state. Each answer has a struct wire_role. */
    WIRE_KEEP,    /* answer: the state's file, its size as `a`, and is_stored as `reloads` */
    WIRE_TOTAL,   /* a: type; b: length; any byte: onward_total_piecewise */
    WIRE_ONCE,    /* the result, if it is the program's turn; the answer is in its place */
    WIRE_GO_BACK, /* the text; the program is killed in place of an answer */
    /* From a relay to its program, as the answer to any call. */
    WIRE_END = 64, /* code: the last result of onward_next; a: the exit status */
    WIRE_SAVE,     /* comes before the answer, and asks for the state; a: for a newcomer */
    WIRE_OFFER,    /* the same, and asks which shards the program has */
    WIRE_WRITE     /* the same; a: a shard; its place as an int64_t; the file that is to hold it */
};

/* The answer to WIRE_NEXT. For each array two uint64_t follow: where to read it, and where to write
 * it. The file of these places comes with the answer whenever it is a new one. */
struct wire_role {
    int64_t rank, size, first, count, step, epoch, changed;
    int64_t reloads; /* The state may differ from what the program wrote last. */
};

struct wire_head {
    int32_t kind, code;
    int64_t a, b, c;
};

/* The beginning of the exchange. Each message would wake the relay, which may take the core of
 * another program. So the calls that begin and fill a sum wait here until an answer is needed. */
enum { WIRE_MAX_QUEUED = 1024 };
struct wire_exchange {
    double busy_until_s; /* by clock_now_s */
    int64_t queued;      /* The relay sets this to 0 as it takes the calls. */
    int64_t kept_place;  /* of a struct kept_place; 0: the program keeps no state itself */
    int64_t total_place; /* of the newest total of such a program */
    struct wire_head queue[WIRE_MAX_QUEUED];
};

struct wire_message {
    struct wire_head head;
    char bytes[WIRE_MAX_BYTES + 1]; /* followed by a NUL */
    size_t size;
    int fds[WIRE_MAX_FDS]; /* -1 beyond the last */
};

/* Listens at an abstract address. Returns a non-blocking socket, or -1 with errno set. */
int wire_listen(const char *address);
/* Return a socket whose peer belongs to this user, or -1. pid receives the peer's process ID. */
int wire_accept(int listener, pid_t *pid);
int wire_connect(const char *address);

/* Never blocks. Returns false if the peer is gone, or has long stopped reading. */
bool wire_send(int socket, struct wire_head head, const void *bytes, size_t size, const int *fds,
               int fd_count);

enum wire_result { WIRE_CLOSED = -1, WIRE_EMPTY, WIRE_RECEIVED };
/* Never blocks. After WIRE_RECEIVED the caller owns the descriptors; see wire_take_fd. */
enum wire_result wire_receive(int socket, struct wire_message *message);
/* Returns a descriptor of the message, or -1. wire_close_fds closes those that were not taken. */
int wire_take_fd(struct wire_message *message, int index);
void wire_close_fds(struct wire_message *message);

/* Closes *fd unless it is -1, and sets it to -1. */
void wire_close(int *fd);

#endif
