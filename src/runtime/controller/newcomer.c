/* newcomer.c - see newcomer.h. */
#include "runtime/controller/newcomer.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process.h"
#include "base/spawned.h"

/* The controller kills itself once the newcomer is missing in 50 polls in a row, or one second. If
 * MPI notices the newcomer's death at all, it does so by then. */
enum { LOOK_NS = 20000000, LOOKS_WITHOUT_IT = 50 };

/* The controller waits for this thread after the spawn, so the thread sleeps in short naps. */
static void await_next_look(struct newcomer_watch *watch)
{
    enum { NAP_NS = 1000000 };
    for (int i = 0; i < LOOK_NS / NAP_NS && !atomic_load(&watch->is_over); i++)
        sleep_ns(NAP_NS);
}

static void watch_newcomer(void *argument)
{
    struct newcomer_watch *watch = argument;
    struct process process;
    for (int missed = 0; !atomic_load(&watch->is_over) && missed < LOOKS_WITHOUT_IT;) {
        await_next_look(watch);
        pid_t pid = spawned_process(watch->path);
        missed = pid > 0 && !process_read(pid, &process) ? missed + 1 : 0;
    }
    if (!atomic_load(&watch->is_over))
        kill(getpid(), SIGKILL);
}

void newcomer_watch_begin(struct newcomer_watch *watch, const char *path)
{
    *watch = (struct newcomer_watch){.is_over = false};
    snprintf(watch->path, sizeof watch->path, "%s", path);
    if (background_begin(&watch->task, BACKGROUND_NORMAL, watch_newcomer, watch, NULL) != ONWARD_OK)
        atomic_store(&watch->is_over, true);
}

void newcomer_watch_end(struct newcomer_watch *watch)
{
    bool has_begun = !atomic_exchange(&watch->is_over, true);
    if (has_begun)
        background_end(&watch->task);
}
