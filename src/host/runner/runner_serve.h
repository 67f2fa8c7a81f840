/* runner_serve.h - the runner process, and the messages that it takes. */
#ifndef HOST_RUNNER_SERVE_H
#define HOST_RUNNER_SERVE_H

#include "host/runner/runner.h"

enum runner_message { RUNNER_ORDERS = 1, RUNNER_DROP, RUNNER_END_ALL, RUNNER_STOP };

/* The header of each message to the runner. */
struct runner_head {
    uint32_t kind, count;
};

/* The runner's side of the fork: never returns. */
void runner_serve(const struct runner_settings *settings, int fd) __attribute__((noreturn));

#endif
