/* agent.h - runs one command on many hosts at once. The agent is the program that reaches a host,
 * such as ssh. */
#ifndef LAUNCH_AGENT_H
#define LAUNCH_AGENT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"

enum { AGENT_OUTPUT_BYTES = 4096, AGENT_MOST_LIMITS = 4 };

/* One run of the command on one host, and its result. */
struct agent_call {
    const char *host; /* borrowed */
    bool is_local;    /* The command runs on this machine, without the agent. */
    bool is_expected; /* The host should answer, so even AGENT_QUICK waits for it. */
    bool timed_out;
    int status;                      /* from waitpid; -1 if not started or timed out */
    char output[AGENT_OUTPUT_BYTES]; /* the end of stdout and stderr, NUL-terminated */
    /* Private to agent.c: */
    pid_t pid;
    int fd;
    uint32_t output_bytes;
};

enum agent_patience {
    AGENT_PATIENT, /* Every host gets the full time limit. */
    /* Once half of the hosts have answered, each further answer must come within a grace period.
     * That period is the time the first half took, and at least half a second. */
    AGENT_QUICK
};

/* Runs `command` (a NULL-terminated argv) on every host of calls as AGENT HOST 'COMMAND', where
 * agent may hold arguments. Each is begun in the first half of limit_s, however many hang. Returns
 * when all calls have ended, or when none has succeeded for limit_s, and at the latest after
 * AGENT_MOST_LIMITS times limit_s. The remaining calls are killed. If more than 512 hang, the
 * oldest are killed sooner. The only error is ONWARD_ERR_MEMORY. */
int agent_run(const char *agent, char *const *command, struct agent_call *calls, uint32_t count,
              double limit_s, enum agent_patience patience, struct error *error);

/* Copies the last non-empty line of the output into text, or "" if there is none. */
void agent_last_line(const struct agent_call *call, char *text, size_t text_bytes);

#endif
