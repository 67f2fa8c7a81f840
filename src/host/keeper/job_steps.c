/* job_steps.c - the keeper's part in a job step, whose processes are not its descendants
 * (base/job_step.h). */
#include <signal.h>
#include <string.h>

#include "host/keeper/keeper.h"

static struct leftover_choice choose(const struct keeper *keeper, int64_t first, int64_t last)
{
    struct leftover_choice choice = keeper->task;
    choice.job_steps.first = first;
    choice.job_steps.last = last;
    return choice;
}

bool job_steps_kill(const struct keeper *keeper, double limit_s)
{
    struct leftover_choice choice = choose(keeper, 1, keeper->job_steps.ended);
    return keeper->job_steps.ended == 0 || leftovers_kill(&choice, limit_s) == 0;
}

/* The launcher repeats the order, and a second signal would make some codes give up their restart.
 */
static void signal_code(struct keeper *keeper, const struct leftover_choice *choice,
                        const json_t *order)
{
    const char *program;
    int number;
    if (keeper->job_steps.signalled != choice->job_steps.last &&
        json_unpack((json_t *)order, "{s:s, s:i}", "program", &program, "signal", &number) == 0 &&
        leftovers_signal_code(choice, program, number))
        keeper->job_steps.signalled = choice->job_steps.last;
}

void job_steps_obey(struct keeper *keeper, const json_t *order)
{
    const char *action = "", *rank_variable = NULL, *size_variable = NULL;
    json_int_t number = 0;
    uint32_t task_count;
    if (json_unpack((json_t *)order, "{s:s, s:I}", "action", &action, "number", &number) != 0 ||
        number <= 0)
        return;
    rank_variable = json_string_value(json_object_get(order, "rank_variable"));
    size_variable = json_string_value(json_object_get(order, "size_variable"));
    struct leftover_choice choice = choose(keeper, number, number);
    choice.job_steps.variable = size_variable; /* The site's launcher itself lacks it. */
    keeper->job_steps.newest = number;
    if (!strcmp(action, "kill")) {
        keeper->job_steps.ended = number;
        job_steps_kill(keeper, 0); /* The next sweep waits for the processes. */
    } else if (!strcmp(action, "terminate")) {
        leftovers_signal(&choice, SIGTERM);
    } else if (!strcmp(action, "halt")) {
        leftovers_signal(&choice, SIGSTOP);
    } else if (!strcmp(action, "signal")) {
        signal_code(keeper, &choice, order);
    } else if (rank_variable && size_variable) {
        uint32_t found = leftovers_count_tasks(&choice, rank_variable, &task_count);
        channel_send(&keeper->channel, json_pack("{s:I, s:i, s:i}", "job_step", number, "tasks",
                                                 (int)found, "of", (int)task_count));
    }
}
