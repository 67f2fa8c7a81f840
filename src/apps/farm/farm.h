/* farm.h - a farm runs independent commands on all workers, and records how each one ended.
 *
 * The controller owns the queue and the journal (farm_control.c). A worker runs its subtasks
 * through its runner (farm_worker.c). The worker reports results and asks for more subtasks. The
 * controller answers only after the results are in the journal.
 *
 * After a change of the lineup, a worker resends its unanswered report, with a list of the subtasks
 * that it holds. A new controller therefore misses no result. Attempts are numbered, so a result
 * that arrives twice counts once. */
#ifndef FARM_FARM_H
#define FARM_FARM_H

#include <stdbool.h>
#include <stdint.h>

#include "apps/farm/schedule/halt.h"
#include "host/runner/runner.h"
#include "onward.h"

enum {
    FARM_RUN_BYTES = 4000,
    FARM_GIVE_LIMIT = 512,   /* the most subtasks that a worker holds */
    FARM_MAX_MEMBERS = 16384 /* the same limit as in src/core */
};

/* The prefix of unfinished output files in the run directory. The incarnation follows it. */
#define FARM_SCRATCH "logs/.output-"
/* The folder of the lists of farm_appends.h, and the variable with the library that writes them. */
#define FARM_APPENDS "appends"
#define FARM_LIBRARY_VARIABLE "ONWARD_FARM_LIBRARY"

struct farm_settings {
    char run[FARM_RUN_BYTES]; /* the run directory */
    double timeout_s;         /* the limit for one attempt; 0: none */
    double grace_s;           /* between SIGTERM and SIGKILL */
    uint32_t retries;         /* how often a failed subtask runs again */
    uint32_t max_fails;       /* no subtask starts after so many have failed; 0: no limit */
    struct halt halt;         /* the --halt condition, which also stops new subtasks */
    double delay_s;           /* the pause between the starts of two subtasks */
    struct runner_limits limits;
    uint32_t max_losses; /* a subtask that takes down so many workers is set aside */
    bool keep_order;
    /* This shell runs every command. If NULL, /bin/sh runs the commands that need a shell. */
    const char *shell;
};

/* A subtask as it is given out; also the runner's order. Subtasks are counted from 0 here, and from
 * 1 wherever the user sees them. */
struct farm_item {
    struct runner_name name; /* id: the subtask */
    uint64_t offset;         /* the position in the file `commands' */
    uint32_t length;
    uint32_t slot; /* the worker's slot, from 1; unique among running commands */
};

/* A worker's message to the controller. held_count subtask IDs and result_count results follow. */
struct farm_report {
    uint32_t hello; /* 1 in the first report after a change of the lineup */
    uint32_t sequence;
    uint32_t want; /* how many more subtasks the worker can take */
    uint32_t held_count, result_count;
    uint16_t problem; /* the errno that keeps the worker from storing output, or 0 */
    uint16_t slot;    /* the worker's slot, from 1; 0 until it gets one */
    /* The subtask (from 1) whose command has exited but still has background processes, or 0. */
    uint32_t behind;
};

/* The controller's message to a worker. `count` items follow. */
struct farm_answer {
    uint32_t sequence; /* the last report whose results are in the journal */
    uint32_t count;
    uint32_t failed; /* how many subtasks have failed so far */
    uint32_t ends;   /* 1 tells the worker to end its running command */
};

/* The controller's side. Functions with a `context` belong to struct onward_service (member.h). */
struct farm_control;
struct farm_control *farm_control_create(const struct farm_settings *settings,
                                         uint32_t subtask_count);
void farm_control_destroy(struct farm_control *control);
int64_t farm_lead(void *context);
void farm_members(void *context, const struct onward_member *members, uint32_t count);
void farm_request(void *context, uint32_t member, const void *bytes, size_t size);
int64_t farm_serve(void *context);

#endif
