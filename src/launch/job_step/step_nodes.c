/* step_nodes.c - see step_nodes.h. */
#include "launch/job_step/step_nodes.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "launch/batch/job_script.h"
#include "launch/job_step/line_options.h"
#include "launch/job_step/step_environment.h"
#include "launch/job_step/step_start.h"

bool step_nodes_doubt_spare(struct job_step *step, const char *how, int64_t at_step, bool is_final)
{
    struct step_nodes *nodes = &step->nodes;
    bool is_repeated = *nodes->newest.how && nodes->newest.step == at_step;
    nodes->newest.step = at_step;
    snprintf(nodes->newest.how, sizeof nodes->newest.how, "%s", how);
    bool is_older = !strcmp(nodes->newest.how, nodes->before_spare.how);
    bool may_be_chance = !is_final && !is_repeated && at_step > nodes->spare_step;
    nodes->is_doubted =
        nodes->has_spare && step->task->settings->job.requeues && !is_older && !may_be_chance;
    return nodes->is_doubted;
}

/* The ranks may have failed for lack of a peer whose node has been missed only since. */
static void bar_doubted(struct job_step *step)
{
    char text[VIEWER_LINE_BYTES];
    struct step_nodes *nodes = &step->nodes;
    const struct layout *layout = &step->record.layout;
    for (uint32_t i = 0; nodes->is_doubted && i < layout->node_count; i++)
        nodes->is_doubted = step->is_usable[layout->nodes[i]];
    for (uint32_t host = 0; nodes->is_doubted && host < step->task->places->count; host++) {
        if (!nodes->is_new[host])
            continue;
        nodes->is_barred[host] = true;
        snprintf(
            text, sizeof text,
            "the command fails with the spare %.80s, which may lack files that the job script has "
            "put on the other nodes: this allocation does not use it again",
            step->task->places->list[host].host.name);
        task_warn(step->task, text);
    }
    nodes->is_doubted = false;
}

/* Returns false if the line takes no spare, as when its list of excluded nodes cannot be read. */
static bool bar_excluded(struct job_step *step)
{
    const struct site_launcher *launcher = step->settings->launcher;
    const struct places *places = step->task->places;
    struct texts environment = step_environment_get();
    struct hosts hosts = {.list = NULL};
    const char *list = line_options_find(launcher, &step->record.line, NULL, OPTION_EXCLUDES);
    bool allows = line_options_allow_spares(launcher, &step->record.line, &environment);
    if (list && *list)
        allows &= (strchr(list, '/') ? hosts_read_file(list, &hosts, NULL)
                                     : hosts_parse_list(list, "", &hosts, NULL)) == ONWARD_OK;
    for (uint32_t i = 0; i < hosts.count; i++) {
        const struct place *place = places_find(places, hosts.list[i].name);
        if (place)
            step->nodes.is_barred[place - places->list] = true;
    }
    hosts_clear(&hosts);
    texts_clear(&environment);
    return allows;
}

/* A node with another line's step comes last, because the launcher may have to wait there. */
static bool take_spares(struct job_step *step, const struct batch_steps *others)
{
    struct step_nodes *nodes = &step->nodes;
    struct layout *layout = &step->record.layout;
    uint32_t count = step->task->places->count;
    bool was_own[HOSTS_MAX] = {false}, is_fit[HOSTS_MAX] = {false}, is_free[HOSTS_MAX] = {false};
    bool is_new[HOSTS_MAX] = {false}, has_new = false;
    for (uint32_t i = 0; i < layout->node_count; i++)
        if (layout->nodes[i] < count)
            was_own[layout->nodes[i]] = true;
    for (uint32_t host = 0; host < count; host++) {
        is_fit[host] = step->is_usable[host] && !nodes->is_barred[host];
        is_free[host] = is_fit[host] && (was_own[host] || !others->is_busy[host]);
    }
    if (!layout_choose_nodes(layout, is_free, count)) {
        if (!layout_choose_nodes(layout, is_fit, count))
            return false;
        task_say(step->task,
                 "onward: the job has no free node, so the command waits beside its other steps");
    }
    for (uint32_t i = 0; i < layout->node_count; i++)
        has_new |= is_new[layout->nodes[i]] = !was_own[layout->nodes[i]];
    if (has_new && step->task->supervisor.starts > 1) {
        memcpy(nodes->is_new, is_new, sizeof is_new);
        nodes->before_spare = nodes->has_spare ? nodes->before_spare : nodes->newest;
        nodes->spare_step = step->task->starts.best_step;
        nodes->has_spare = true;
    }
    return true;
}

static void regain_full_size(struct step_record *record)
{
    while (record->layout.node_count < record->full.node_count)
        record->layout.nodes[record->layout.node_count++] = LAYOUT_NONE;
    if (record->full.task_count > 0)
        record->layout.task_count = record->full.task_count;
    record->full.node_count = record->full.task_count = 0;
}

/* Under srun, the queue is the better way with less than half of the nodes. */
static bool are_enough(const struct job_step *step, uint32_t node_count, uint32_t task_count)
{
    if (!step->settings->mpirun)
        return 2 * node_count >= step->record.layout.node_count;
    const char *least =
        texts_get(&step->settings->mpirun->line.variables, JOB_STEP_MIN_RANKS_VARIABLE);
    return least && task_count >= strtoul(least, NULL, 10);
}

/* Each node keeps its number of ranks. */
static bool shrink(struct job_step *step)
{
    struct step_record *record = &step->record;
    struct layout *layout = &record->layout;
    bool is_fit[HOSTS_MAX] = {false};
    uint32_t node_count = 0;
    for (uint32_t host = 0; host < step->task->places->count; host++)
        node_count += is_fit[host] = step->is_usable[host] && !step->nodes.is_barred[host];
    uint32_t task_count =
        (uint32_t)((uint64_t)layout->task_count * node_count / layout->node_count);
    if (!recipe_use_says(&step->recipe.run.use, "shrinks") || task_count == 0 ||
        !are_enough(step, node_count, task_count) || node_count == step->nodes.failed_count)
        return false;
    task_say(step->task,
             "onward: the job has no spare, so the code goes on with %u of its %u ranks, which "
             "changes its rounding; the next allocation has all again",
             task_count, layout->task_count);
    record->full.node_count = layout->node_count;
    record->full.task_count = layout->task_count;
    layout->task_count = task_count;
    layout_take_nodes(layout, is_fit, step->task->places->count);
    return true;
}

/* A line without a size of its own means all nodes that the job began with. Some releases of Slurm
 * would run it on fewer. */
static bool needs_whole_job(const struct job_step *step)
{
    static const enum option_role sizes[] = {OPTION_NODES, OPTION_NODE_COUNT, OPTION_TASK_COUNT,
                                             OPTION_PLACES};
    const struct batch_system *batch = batch_now();
    struct hosts left = {.list = NULL};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        if (line_options_find(step->settings->launcher, &step->record.line, NULL, sizes[i]))
            return false;
    bool has_shrunk = step->task->settings->job.requeues && batch && batch->remaining_hosts &&
                      batch->remaining_hosts(&left, NULL) == ONWARD_OK &&
                      left.count < step->task->places->count;
    hosts_clear(&left);
    return has_shrunk;
}

/* A job script's first start leaves the choice to the launcher, as without onward.
 *
 * A step that has lost a node keeps its resources for a minute or more. An overlapping step need
 * not wait for that, but it takes the first cores and GPUs, and keeps no other step off them. So
 * only a line that is alone in its job overlaps. Slurm 23.02 and older never free the cores of a
 * step that has run while the job lost a node, so every later start of such a line overlaps too. */
bool step_nodes_choose(struct job_step *step)
{
    const struct places *places = step->task->places;
    const struct batch_system *batch = batch_now();
    struct layout *layout = &step->record.layout;
    struct batch_steps steps = {.has_own = false};
    bool is_own[HOSTS_MAX] = {false}, are_all_usable = true;
    for (uint32_t host = 0; host < places->count; host++) {
        is_own[host] = places->list[host].is_local && step->is_usable[host];
        are_all_usable &= step->is_usable[host];
    }
    bool takes_spares = bar_excluded(step), has_launcher = step->settings->launcher->rank_variable;
    step->nodes.is_directed = layout->node_count > 0 && (takes_spares || !has_launcher) &&
                              (step->record.line_nodes.count > 0 || !are_all_usable);
    if (!has_launcher) {
        layout_take_nodes(layout, is_own, places->count);
        return layout->node_count == 1;
    }
    if (batch && batch->list_steps && (step->start_count > 0 || step->settings->is_resumed))
        batch->list_steps(places, step->record.launchers, &steps);
    if (steps.has_own && steps.has_others && layout->node_count > 1)
        step->task->shedding = SHED_TO_RESTART;
    bool is_only_line = job_script_has_one_line() || job_script_pid() == getpid();
    step->nodes.overlaps =
        !steps.has_others && (steps.has_own || (!are_all_usable && is_only_line));
    if (layout->node_count == 0)
        return are_all_usable || (step->start_count == 0 && !needs_whole_job(step));
    bar_doubted(step);
    regain_full_size(&step->record);
    return (takes_spares || are_all_usable) &&
           (take_spares(step, &steps) || (!are_all_usable && shrink(step)));
}
