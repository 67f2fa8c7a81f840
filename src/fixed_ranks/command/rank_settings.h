/* rank_settings.h - describes the commands of ranks that get the environment of torchrun. Each
 * start of all ranks is a new generation. */
#ifndef FIXED_RANKS_RANK_SETTINGS_H
#define FIXED_RANKS_RANK_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "host/runner/runner.h"

enum {
    RANK_MAX_PER_WORKER = 256,
    RANK_MAX_MEMBERS = 16384, /* the same limit as in src/core */
    RANK_ADDRESS_BYTES = 256,
    RANK_RUN_BYTES = 4000
};

/* torchrun does not wait for what a rank leaves behind, such as a TensorBoard. Helpers that end
 * with their rank need a moment to clean up. */
enum { RANK_BACKGROUND_S = 5 };

struct rank_settings {
    uint32_t per_worker;
    uint32_t max_restarts; /* counts failed ranks, not changes of the lineup */
    double grace_s;
    char *const *command;
    const char *task, *role;
    char run[RANK_RUN_BYTES]; /* the run directory */
    const char *run_id;       /* NULL: the task */
    bool by_node;             /* The line is torchrun's: only one worker of each host gets ranks. */
    bool has_virtual_ranks;
    char *const *options; /* the words before the command, for their --env=NAME[=VALUE] */

    /* If `nodes` is not 0, this task is only one of them, and other launchers start the rest. */
    uint32_t nodes, node_rank;
    const char *address; /* of rank 0; NULL: not given */
    uint32_t port;       /* 0: not given */

    /* The output; see rank_logs.h. A text is NULL if it was not given. */
    bool tags_lines;
    const char *log_directory, *redirects, *tees, *shown_ranks, *prefix;
};

/* The runner's order for one rank. */
struct rank_order {
    struct runner_name name; /* id: the rank; attempt: the generation, from 1 */
    uint32_t world_size, local_rank, local_world_size, group_rank, group_world_size;
    uint32_t restarts, max_restarts;
    uint32_t port;
    char address[RANK_ADDRESS_BYTES];
};

#endif
