/* tell.c - prints the replay of one schedule.
 *
 * The first character after the time marks a fault (!), an event of the supervisor (+), its new
 * state (=) or its action (-). Lines without a time belong to the controller. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster.h"

void tell(const struct cluster *c, const char *format, ...)
{
    va_list arguments;
    if (!c->verbose)
        return;
    printf("%8.2f ", c->now_s);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
}

static void tell_progress(const struct cluster *c, const struct task_progress *now)
{
    const struct task_progress *before = &c->supervisor->run.progress;
    if (now->has_opened != before->has_opened || now->has_lineup != before->has_lineup ||
        now->members != before->members || now->cannot_spawn != before->cannot_spawn)
        tell(c, "+ progress: opened %d, lineup %d, members %u, cannot spawn %d", now->has_opened,
             now->has_lineup, now->members, now->cannot_spawn);
}

#define NAME(prefix, name) [prefix##name] = #name

void tell_event(const struct cluster *c, const struct supervisor_event *event)
{
    /* clang-format off */
    static const char *const names[SUPERVISOR_ERROR + 1] = {
        NAME(SUPERVISOR_, WANT), NAME(SUPERVISOR_, HURRY), NAME(SUPERVISOR_, HOST_LISTED),
        NAME(SUPERVISOR_, HOST_STANDING), NAME(SUPERVISOR_, HOST_WANTED),
        NAME(SUPERVISOR_, HOST_ANSWERED), NAME(SUPERVISOR_, HOST_FAILED),
        NAME(SUPERVISOR_, HOST_PROGRAMS), NAME(SUPERVISOR_, MPIRUN_EXITED),
        NAME(SUPERVISOR_, STANDBY_FAILED), NAME(SUPERVISOR_, AFTERMATH), NAME(SUPERVISOR_, CLAIMED),
        NAME(SUPERVISOR_, DISK_FULL), NAME(SUPERVISOR_, STOP), NAME(SUPERVISOR_, STOP_TAKEN),
        NAME(SUPERVISOR_, STOP_FAILED), NAME(SUPERVISOR_, INTERRUPT),
        NAME(SUPERVISOR_, YIELD_TAKEN), NAME(SUPERVISOR_, YIELD_DROPPED),
        NAME(SUPERVISOR_, FLUSHED), NAME(SUPERVISOR_, ERROR)};
    static const char *const outcomes[OUTCOME_NONE] = {
        NAME(OUTCOME_, COMPLETE), NAME(OUTCOME_, ENDED), NAME(OUTCOME_, POISON),
        NAME(OUTCOME_, NEEDS_MPI), NAME(OUTCOME_, GONE), NAME(OUTCOME_, CUT_OFF),
        NAME(OUTCOME_, SILENT), NAME(OUTCOME_, UNSTARTED)};
    /* clang-format on */
    const char *name = names[event->type];
    if (event->type == SUPERVISOR_PROGRESS)
        tell_progress(c, &event->progress);
    else if (event->type == SUPERVISOR_OUTCOME)
        tell(c, "+ OUTCOME %s", outcomes[event->outcome]);
    else if (name && !strncmp(name, "HOST_", 5))
        tell(c, "+ %s %u: count %u, relays %u, standing %d, flag %d", name, event->host,
             event->count, event->relays, event->standing, event->flag);
    else if (name)
        tell(c, "+ %s: count %u, flag %d", name, event->count, event->flag);
}

void tell_action(const struct cluster *c, const struct supervisor_action *action)
{
    /* clang-format off */
    static const char *const names[DO_END + 1] = {
        NAME(DO_, REACH), NAME(DO_, DROP), NAME(DO_, SWEEP), NAME(DO_, PROGRAMS), NAME(DO_, PART),
        NAME(DO_, RELEASE), NAME(DO_, GO_ON_WITHOUT), NAME(DO_, ANNOUNCE), NAME(DO_, TELL_WAITING),
        NAME(DO_, CLAIM), NAME(DO_, START), NAME(DO_, START_STANDBY), NAME(DO_, KILL_STANDBY),
        NAME(DO_, ASK_STOP), NAME(DO_, ASK_YIELD), NAME(DO_, WITHDRAW_YIELD),
        NAME(DO_, TELL_YIELDED), NAME(DO_, TAKE_STOCK), NAME(DO_, KILL_MPIRUN),
        NAME(DO_, TELL_SAVING), NAME(DO_, TELL_OUTAGE), NAME(DO_, FLUSH),
        NAME(DO_, LOOK_FOR_WORK), NAME(DO_, TELL_HANG), NAME(DO_, END)};
    /* clang-format on */
    const char *name = names[action->type] ? names[action->type] : "?";
    char shares[MOST_HOSTS + 1] = "";
    for (uint32_t i = 0; i < c->machine_count; i++)
        shares[i] = (char)('0' + c->supervisor->hosts[i].next_share);
    if (action->type == DO_END)
        tell(c, "- END: %s", tell_ending(c->supervisor->ending));
    else if (action->type == DO_START || action->type == DO_START_STANDBY)
        tell(c, "- %s: shares %s, flag %d", name, shares, action->flag);
    else if (action->type <= DO_GO_ON_WITHOUT)
        tell(c, "- %s %u: count %u, flag %d", name, action->host, action->count, action->flag);
    else
        tell(c, "- %s: flag %d", name, action->flag);
}

const char *tell_ending(enum task_ending ending)
{
    static const char *const names[ENDING_ERROR + 1] = {"none",
                                                        "complete",
                                                        "as reported",
                                                        "unrecorded",
                                                        "stopped early",
                                                        "stopped waiting",
                                                        "stopped abruptly",
                                                        "killed",
                                                        "too few",
                                                        "refused",
                                                        "no room",
                                                        "poison",
                                                        "hopeless",
                                                        "repeated",
                                                        "stuck",
                                                        "no budget",
                                                        "outage",
                                                        "error"};
    return names[ending];
}
