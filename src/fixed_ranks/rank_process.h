/* rank_process.h - the script of one rank: starts it by a runner, shows its output, and exchanges
 * messages with it (protocol.h). In a job step the site's launcher does the first two. */
#ifndef FIXED_RANKS_RANK_PROCESS_H
#define FIXED_RANKS_RANK_PROCESS_H

#include "apps/gang/gang_command.h"
#include "apps/gang/gang_tee.h"
#include "fixed_ranks/step_counter.h"
#include "fixed_ranks/step_rank.h"
#include "host/programs/wire.h"

struct rank_process {
    const struct gang_settings *settings;
    struct runner *runner;
    bool is_of_step; /* There is no runner then. */
    struct step_rank step;
    struct step_counter *counter; /* NULL: the rank tells of each step by a message */
    struct gang_tee tees[2];
    int listener, socket; /* -1: none */
    pid_t pid;            /* of the script, once it has connected */
    bool has_begun, has_ended;
    struct runner_result result; /* valid once it has ended */
};

/* Forks the runner. Call this before MPI starts. */
int rank_process_open(struct rank_process *process, const struct gang_settings *settings,
                      struct error *error);
int rank_process_begin(struct rank_process *process, const char *run,
                       const struct gang_order *order, struct error *error);
/* Waits at most limit_ns, and with wants_message only until the script speaks. Then shows new
 * output, and notes a connection or the script's end. */
void rank_process_wait(struct rank_process *process, int64_t limit_ns, bool wants_message);
/* Returns false if no message has arrived. */
bool rank_process_receive(struct rank_process *process, struct wire_message *message);
/* Ends the script, with grace by SIGTERM first, and shows the rest of its output. */
void rank_process_close(struct rank_process *process, bool with_grace);

#endif
