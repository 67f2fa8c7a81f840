/* keeper_internal.h - what the files of the keeper share. */
#ifndef FARM_KEEPER_INTERNAL_H
#define FARM_KEEPER_INTERNAL_H

#include <sys/types.h>
#include <time.h>

#include "keeper.h"

enum keeper_message { KEEPER_SETUP = 1, KEEPER_ORDERS, KEEPER_DROP, KEEPER_END_ALL, KEEPER_STOP };

/* The header of each message to the keeper. */
struct keeper_head {
    uint32_t kind, count;
};

enum {
    KEEPER_MESSAGE_BYTES =
        sizeof(struct keeper_head) + KEEPER_ORDERS_AT_ONCE * KEEPER_MAX_ORDER_BYTES
};

/* The state of the keeper process. */
struct keeper_serving {
    const struct keeper_settings *settings;
    int socket, signals, nothing;
    struct keeper_output *output, *error_output;
    unsigned char *orders; /* a ring */
    uint32_t first_order, order_count;
    struct keeper_result results[KEEPER_MAX_ORDERS]; /* a ring too */
    uint32_t first_result, result_count;
    int problem;   /* the errno of storing output, as last reported to the worker, or 0 */
    bool ends;     /* the running command must end */
    bool stops;    /* the keeper exits after that command */
    bool orphaned; /* the worker is gone: kill the command and exit */
    unsigned char message[KEEPER_MESSAGE_BYTES];
};

/* The keeper's side of the fork: never returns. */
void keeper_serve(const struct keeper_settings *settings, int fd) __attribute__((noreturn));

/* keeper_socket.c: reads all messages that have arrived, without waiting. */
void keeper_take_messages(struct keeper_serving *serving);
/* Moves the oldest order out of the queue, which must not be empty. */
void keeper_take_order(struct keeper_serving *serving, void *order);
/* Hands all queued orders back to the worker. */
void keeper_drop_orders(struct keeper_serving *serving);
void keeper_add_result(struct keeper_serving *serving, const struct keeper_result *result);
/* Sends as many results as the socket takes. */
void keeper_tell_results(struct keeper_serving *serving);
/* Waits for a signal, a message, output, room for results, or until deadline_us of the monotonic
 * clock (-1: no deadline). */
void keeper_wait(struct keeper_serving *serving, int64_t deadline_us);
int64_t keeper_clock_us(clockid_t clock);

/* keeper_limits.c: whether a command may be started now. */
bool keeper_may_start(const struct keeper_limits *limits);

/* keeper_run.c: runs the command of an order to its end, and adds the result. */
void keeper_run_order(struct keeper_serving *serving, const void *order);

/* keeper_output.c: the destination of the running command's standard output or standard error. */
struct keeper_output;
struct keeper_output *keeper_output_create(void); /* NULL: out of memory */
void keeper_output_destroy(struct keeper_output *output);
/* Prepares the output for the next command. Returns 0 or an errno. */
int keeper_output_open(struct keeper_output *output, const struct keeper_launch *launch,
                       const char *path);
int keeper_output_for_command(const struct keeper_output *output); /* the descriptor to write to */
/* Returns a descriptor that is readable when there is output to store, or -1 if there is nothing to
 * wait for. */
int keeper_output_fd(const struct keeper_output *output);
/* Stores the command's output so far, and returns 0 or an errno. After an error, the bytes stay in
 * the buffer and the pipe. The command blocks once the pipe is full. */
int keeper_output_store(struct keeper_output *output);
/* keeper_output_keep moves any output to `path`, and sets *size to its length. Call it after the
 * command has ended and everything is stored. The result is 0, KEEPER_OUTPUT_LOST, or an errno that
 * allows a retry. */
enum { KEEPER_OUTPUT_LOST = -1 }; /* output already read from the pipe was lost */
int keeper_output_keep(struct keeper_output *output, const char *path, bool replaces,
                       uint64_t *size);
/* Forgets what the command wrote. */
void keeper_output_drop(struct keeper_output *output);

/* keeper_spawn.c: starts the command in its own process group. Returns its process ID, or -1 with
 * an errno in *problem. */
pid_t keeper_spawn(const struct keeper_launch *launch, int input, int output, int error_output,
                   int *problem);
/* Returns whether the exited command still has background processes. Processes that started their
 * own session (setsid, daemons) do not count. */
bool keeper_has_background(void);
/* Signals all process groups of the command, except groups in another session. */
void keeper_signal_groups(pid_t command, int signal);
/* Kills all children of this process and theirs, and waits until none is left, at most limit_s. */
bool keeper_kill_below(double limit_s);

#endif
