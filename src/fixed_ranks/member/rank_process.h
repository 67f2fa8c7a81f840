/* rank_process.h - the processes of a member's ranks, and its messages with them (protocol.h).
 *
 * In a job step the site's launcher starts the ranks. Otherwise the member has one rank: it starts
 * that script by a runner, and shows its output. */
#ifndef FIXED_RANKS_RANK_PROCESS_H
#define FIXED_RANKS_RANK_PROCESS_H

#include "base/job_step.h"
#include "fixed_ranks/command/rank_command.h"
#include "fixed_ranks/command/rank_tee.h"
#include "fixed_ranks/member/step_counter.h"
#include "fixed_ranks/member/step_rank.h"
#include "host/programs/wire.h"

struct rank_process {
    int32_t rank;
    struct step_counter *counter; /* NULL: the rank tells of each step by a message */
    int listener, socket, pidfd;  /* -1: none */
    pid_t pid;                    /* of the script, once it has connected */
    bool is_heeded;               /* The caller wants this rank's next message. */
    bool is_readable, has_ended;
    uint32_t end_order; /* 1 for the first of the member's ranks to end, and so on; 0: not known */
    struct runner_result result; /* valid once it has ended */
};

struct rank_processes {
    const struct rank_settings *settings;
    struct runner *runner;
    bool is_of_step; /* There is no runner then. */
    bool has_begun;
    struct step_rank step;
    struct rank_tee tees[2];
    int hang_ups; /* an epoll that lists the sockets in the order in which the ranks close them */
    uint32_t count, end_count;
    struct rank_process list[JOB_STEP_MAX_MEMBER_RANKS];
};

/* Forks the runner. Call this before MPI starts. */
int rank_processes_open(struct rank_processes *all, const struct rank_settings *settings,
                        struct error *error);
struct rank_process *rank_processes_add(struct rank_processes *all, int32_t rank);
int rank_processes_begin(struct rank_processes *all, const struct rank_order *order,
                         struct error *error);
/* Waits at most limit_ns, and with wants_message only until a heeded rank speaks. Then shows new
 * output, and notes connections and ends. */
void rank_processes_wait(struct rank_processes *all, int64_t limit_ns, bool wants_message);
/* Returns false if no message had arrived by the last wait, or the rank is not heeded. */
bool rank_process_receive(struct rank_processes *all, struct rank_process *process,
                          struct wire_message *message);
/* Sends SIGTERM to the runner's script, and waits for the grace. Returns whether the script has
 * done all its work meanwhile. */
bool rank_processes_terminate(struct rank_processes *all);
/* Kills the runner's script, and shows the rest of its output. */
void rank_processes_close(struct rank_processes *all);

#endif
