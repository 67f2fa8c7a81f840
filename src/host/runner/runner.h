/* runner.h - the keeper is a small process that runs a worker's commands one at a time. No process
 * of a command outlives the command or the worker.
 *
 * The keeper is forked before MPI starts, so that it is small, and is the only parent of the
 * commands. Each command runs in a process group of its own and dies with the keeper
 * (PR_SET_PDEATHSIG). Any process that a command leaves running becomes the keeper's child
 * (PR_SET_CHILD_SUBREAPER). A command that exits with 0 is finished only when its background
 * processes have ended. Daemons, which start their own session, are killed at that point. Worker
 * and keeper talk over a socket. When the worker dies the socket closes, and the keeper kills the
 * command and exits.
 *
 * A command's standard input is /dev/null. Appended output goes straight to its file; other output
 * passes through pipes that the keeper empties. With pipes, a full disk makes the command wait, so
 * no byte is lost. To end a command, the keeper sends SIGTERM to its process groups, and SIGKILL
 * after a grace period. */
#ifndef FARM_KEEPER_H
#define FARM_KEEPER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum {
    KEEPER_MAX_ORDERS = 1024, /* the most unfinished orders */
    KEEPER_ORDERS_AT_ONCE = 64,
    KEEPER_MAX_ORDER_BYTES = 1024,
    KEEPER_RESULTS_AT_ONCE = 64,
    KEEPER_PATH_BYTES = 4096
};

/* Every order must begin with this name, and the order's result repeats it. */
struct keeper_name {
    uint32_t id, attempt;
};

/* The command for an order. The `prepare` callback fills it in, and owns all the strings. */
struct keeper_launch {
    char *const *arguments;
    char *const *environment;
    const char *output, *error_output; /* paths; empty output makes no file unless `appends` */
    /* If true, output is appended as it comes. Otherwise it replaces the files when the command
     * ends. */
    bool appends;
    bool replaces; /* empty output removes a file left by an earlier run */
    /* The path prefix of unfinished output files. If NULL, they grow beside their final paths. */
    const char *scratch;
};

enum keeper_news {
    KEEPER_RESULT,
    KEEPER_ROOM,      /* storing output has begun to fail, or works again */
    KEEPER_BACKGROUND /* the command exited a while ago, but its background processes still run */
};

struct keeper_result {
    struct keeper_name name;
    int64_t start_us; /* since 1970 */
    int64_t run_us;
    uint64_t out_bytes, err_bytes; /* the sizes of the outputs; 0 with `appends` */
    uint8_t exit_status;           /* 126, 127: the command could not be executed */
    uint8_t signal;                /* 0: none */
    uint8_t timed_out;
    /* keeper_drop or keeper_end_all ended the command, or its output found no room. */
    uint8_t ended;
    uint8_t news;    /* enum keeper_news; only KEEPER_RESULT carries a result */
    uint8_t problem; /* KEEPER_ROOM: the errno that keeps output from being stored, or 0 */
};

/* The conditions that this host must meet before a command starts; 0 means no condition. */
struct keeper_limits {
    uint64_t free_bytes; /* at least this much memory must be free */
    double load;         /* fewer processes than this must be runnable */
    bool load_is_share;  /* `load` is multiplied by the number of cores */
};

struct keeper_settings {
    struct keeper_limits limits;
    size_t order_bytes;
    double timeout_s; /* 0: none */
    double grace_s;
    void *context; /* the callbacks get the keeper's forked copy */
    /* Both callbacks run in the keeper. `setup` receives the bytes of keeper_setup, and `prepare`
     * turns an order into a command. If `prepare` fails, the order ends with status 126 and the
     * error's text on standard error. */
    void (*setup)(void *context, const void *bytes, size_t size);
    int (*prepare)(void *context, const void *order, struct keeper_launch *launch,
                   struct error *error);
};

/* Returns this process's environment without the worker's private variables, followed by the
 * own_count NAME=VALUE strings of `own`. The caller keeps those strings, may change their values
 * later, and must free() the array. Returns NULL if memory runs out. */
char **keeper_environment(char *const *own, size_t own_count);

struct keeper;

/* Forks the keeper. Call this before starting threads or MPI. */
int keeper_start(const struct keeper_settings *settings, struct keeper **keeper,
                 struct error *error);
/* Readable when a result has come or the keeper is gone. */
int keeper_fd(const struct keeper *keeper);
/* The next four functions return false if the keeper's socket is full or the keeper is gone. */
bool keeper_setup(struct keeper *keeper, const void *bytes, size_t size);
/* Queues at most KEEPER_ORDERS_AT_ONCE orders. At most KEEPER_MAX_ORDERS may be unfinished. */
bool keeper_give(struct keeper *keeper, const void *orders, uint32_t count);
/* Cancels the queued orders. Each gets a result with `ended` set. */
bool keeper_drop(struct keeper *keeper);
/* As keeper_drop, and also ends the running command. */
bool keeper_end_all(struct keeper *keeper);
/* Takes up to max results without waiting; max must be at least KEEPER_RESULTS_AT_ONCE. Returns
 * their number, or -1 if the keeper is gone. */
int keeper_take(struct keeper *keeper, struct keeper_result *results, int max);
/* Ends the running command and the keeper, and frees the handle. Without grace, the command gets
 * SIGKILL at once. NULL is allowed. */
void keeper_stop(struct keeper *keeper, bool with_grace);

#endif
