/* runner.h - a runner is a small process that runs a worker's commands one at a time. No process
 * of a command outlives the command or the worker.
 *
 * The runner is forked before MPI starts, so that it is small, and is the only parent of the
 * commands. Each command runs in a process group of its own and dies with the runner
 * (PR_SET_PDEATHSIG). Any process that a command leaves running becomes the runner's child
 * (PR_SET_CHILD_SUBREAPER). A command that exits with 0 is finished only when its background
 * processes have ended. Daemons, which start their own session, are killed at that point. Worker
 * and runner talk over a socket. When the worker dies the socket closes, and the runner kills the
 * command and exits.
 *
 * A command's standard input is /dev/null. Appended output goes straight to its file; other output
 * passes through pipes that the runner empties. With pipes, a full disk makes the command wait, so
 * no byte is lost. To end a command, the runner sends SIGTERM to its process groups, and SIGKILL
 * after a grace period. */
#ifndef HOST_RUNNER_H
#define HOST_RUNNER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "base/texts.h"

enum {
    RUNNER_MAX_ORDERS = 1024, /* the most unfinished orders */
    RUNNER_ORDERS_AT_ONCE = 64,
    RUNNER_MAX_ORDER_BYTES = 1024,
    RUNNER_RESULTS_AT_ONCE = 64,
    RUNNER_PATH_BYTES = 4096
};

/* Every order must begin with this name, and the order's result repeats it. */
struct runner_name {
    uint32_t id, attempt;
};

/* The command for an order. The `prepare` callback fills it in, and owns all the strings. */
struct runner_launch {
    char *const *arguments;
    char *const *environment;
    const char *input;                 /* a path for stored_input_open; NULL: /dev/null */
    const char *output, *error_output; /* paths; empty output makes no file unless `appends` */
    /* If true, output is appended as it comes. Otherwise it replaces the files when the command
     * ends. */
    bool appends;
    bool replaces; /* empty output removes a file left by an earlier run */
    /* The path prefix of unfinished output files. If NULL, they grow beside their final paths. */
    const char *scratch;
};

enum runner_news {
    RUNNER_RESULT,
    RUNNER_ROOM,      /* storing output has begun to fail, or works again */
    RUNNER_BACKGROUND /* the command exited a while ago, but its background processes still run */
};

struct runner_result {
    struct runner_name name;
    int64_t start_us; /* since 1970 */
    int64_t run_us;
    uint64_t out_bytes, err_bytes; /* the sizes of the outputs; 0 with `appends` */
    uint8_t exit_status;           /* 126, 127: the command could not be executed */
    uint8_t signal;                /* 0: none */
    uint8_t timed_out;
    /* runner_drop or runner_end_all ended the command, or its output found no room. */
    uint8_t ended;
    uint8_t news;    /* enum runner_news; only RUNNER_RESULT carries a result */
    uint8_t problem; /* RUNNER_ROOM: the errno that keeps output from being stored, or 0 */
};

/* The conditions that this host must meet before a command starts; 0 means no condition. */
struct runner_limits {
    uint64_t free_bytes; /* at least this much memory must be free */
    double load;         /* fewer processes than this must be runnable */
    bool load_is_share;  /* `load` is multiplied by the number of cores */
};

struct runner_settings {
    struct runner_limits limits;
    size_t order_bytes;
    double timeout_s; /* 0: none */
    double grace_s;
    double background_s; /* how long to wait for background processes; 0: to their end */
    void *context;       /* `prepare` gets the runner's forked copy */
    /* Runs in the runner, and turns an order into a command. If it fails, the order ends with
     * status 126 and the error's text on standard error. */
    int (*prepare)(void *context, const void *order, struct runner_launch *launch,
                   struct error *error);
    /* These two run in the runner too, and may be NULL. `interrupt` comes right before the first
     * signal to a command, and `end` before the worker gets the result. */
    void (*interrupt)(void *context);
    void (*end)(void *context, const struct runner_result *result, bool was_interrupted);
};

/* Returns this process's environment without the worker's private variables. */
struct texts runner_environment(void);
/* Takes NAME=VALUE in place of all variables of that name. A bare NAME removes them. */
void runner_put_variable(struct texts *environment, const char *text);

struct runner;

/* Forks the runner. Call this before starting threads or MPI. */
int runner_start(const struct runner_settings *settings, struct runner **runner,
                 struct error *error);
/* Readable when a result has come or the runner is gone. */
int runner_fd(const struct runner *runner);
/* The next three functions return false if the runner's socket is full or the runner is gone. */
/* Queues at most RUNNER_ORDERS_AT_ONCE orders. At most RUNNER_MAX_ORDERS may be unfinished. */
bool runner_give(struct runner *runner, const void *orders, uint32_t count);
/* Cancels the queued orders. Each gets a result with `ended` set. */
bool runner_drop(struct runner *runner);
/* As runner_drop, and also ends the running command. */
bool runner_end_all(struct runner *runner);
/* Takes up to max results without waiting; max must be at least RUNNER_RESULTS_AT_ONCE. Returns
 * their number, or -1 if the runner is gone. */
int runner_take(struct runner *runner, struct runner_result *results, int max);
/* Ends the running command and the runner, and frees the handle. Without grace, the command gets
 * SIGKILL at once. NULL is allowed. */
void runner_stop(struct runner *runner, bool with_grace);

#endif
