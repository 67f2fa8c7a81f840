/* relay.h - onward-relay: the MPI member that stands in for a resident program.
 *
 * The relay calls the library when its program does, and sleeps in between. So the library's marks
 * tell where the program is, and a program that hangs looks like a member that hangs. */
#ifndef HOST_RELAY_H
#define HOST_RELAY_H

#include "host/relay/declaration.h"

/* The program that the relay stands in for now. */
struct program {
    int socket; /* -1: none */
    pid_t pid;
    int exchange_fd;
    char *exchange;
    size_t exchange_bytes;
    bool has_joined;   /* It has had a role from this relay. */
    bool asks;         /* It waits for the answer to WIRE_NEXT. */
    bool is_proven;    /* It has completed a step. */
    int64_t serial;    /* of the call that waits for its answer */
    ino_t state_inode; /* of the file of the state that it has mapped */
    size_t sum_bytes;
    int sum_code;             /* the first error of this sum, among the calls that get no answer */
    struct kept_place *place; /* NULL unless the program keeps its own state */
    struct declaration declared;
};

struct relay {
    struct onward *ow; /* NULL before the task is open */
    int rank;          /* in MPI_COMM_WORLD */
    int keeper;
    bool is_answered;            /* The keeper has answered the latest question. */
    struct declaration declared; /* what the task was opened with */
    struct declaration of_host;
    int initial; /* the initial values that go with of_host, until they are read; or -1 */
    int array_count;
    bool flips;  /* A rehearsed fault may change the state between two steps. */
    void *saved; /* the state that the program has saved in its running call; or NULL */
    size_t saved_bytes;
    int failure; /* an error of that call after which the relay has to end */
    struct program program;
    struct wire_message message;
};

/* keeper_link.c */
/* Connects, and learns the declaration of this host, if there is one. */
void keeper_greet(struct relay *relay);
void keeper_tell(const struct relay *relay, enum wire_kind kind, const char *text);
/* Asks for a program. Waits up to limit_s for the keeper's answer. */
void keeper_want(struct relay *relay, double limit_s);
/* Takes one message, if one comes within limit_ms (-1: no limit). Returns whether one came. */
bool keeper_listen(struct relay *relay, int limit_ms);
/* Gives the place in the task to the program, if the relay has one that fits. */
void program_enter(struct relay *relay);
/* Vacates the place of a program whose socket has closed. */
void program_lose(struct relay *relay);

/* Vacates the relay if a signal has killed its program, whose socket may still be open. */
void program_look_for_kill(struct relay *relay);
void program_release(struct relay *relay);

/* forks.c */
/* Serves as the waiting process. Returns only in a new process, which is to be a relay. */
void forks_serve(struct wire_message *request);

/* kept_calls.c */
void kept_calls_enable(struct relay *relay);
/* Tell the library that the relay has got a program, and that it loses one. */
void kept_calls_attach(struct relay *relay);
void kept_calls_detach(struct relay *relay);
/* Carries out the call in relay->message. */
void kept_calls_take(struct relay *relay);
/* Has the program killed if the task has ended for onward_go_back. */
void kept_calls_end(struct relay *relay);
/* Serves one program after the other. Returns the end of the task, as onward_next does. */
int kept_calls_run(struct relay *relay);

/* calls.c */
/* Ends the relay with errno's text. The program gets another, or the launcher tells why not. */
void calls_fail(const char *what) __attribute__((noreturn));
/* Returns the address of a place in the exchange, which the program makes longer as it needs. */
void *calls_find_exchanged(struct program *program, int64_t place, size_t bytes);
struct wire_exchange *calls_find_exchange(struct program *program);
void calls_answer(struct relay *relay, struct wire_head head, const void *bytes, size_t size,
                  int fd);
void calls_take_busy(struct relay *relay);
/* Carries out relay->message if it is a WIRE_BUSY or a WIRE_WARN. Returns whether it was. */
bool calls_take_notice(struct relay *relay);
void calls_take_metrics(struct relay *relay);
/* Carries out one call, if one comes within a few milliseconds. */
void calls_await(struct relay *relay);
void calls_take_queued(struct relay *relay);
/* Gives the program its role, and carries out its calls. Returns when onward_next is due. */
void calls_serve(struct relay *relay, int verdict, const struct onward_role *role);

#endif
