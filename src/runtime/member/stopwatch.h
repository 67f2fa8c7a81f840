/* stopwatch.h - measures a worker's own work. It runs while the program does, and stands while the
 * worker is in the library or waits for others. */
#ifndef RUNTIME_STOPWATCH_H
#define RUNTIME_STOPWATCH_H

#include <stdbool.h>
#include <stdint.h>

struct stopwatch {
    int64_t since_ns;            /* 0: it stands */
    bool is_in_sum;              /* the time goes to subtask_ns */
    int64_t subtask_ns, rest_ns; /* the reader clears these */
    double slowdown;             /* above 1, a rehearsed fault stretches all work by sleeping */
};

void stopwatch_run(struct stopwatch *watch, bool runs);
void stopwatch_set_sum(struct stopwatch *watch, bool is_in_sum);

#endif
