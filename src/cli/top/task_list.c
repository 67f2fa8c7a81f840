/* task_list.c - all tasks of a directory. */
#include "cli/top/task_list.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#include "cli/top/plot.h"

enum { WIDE_COLUMNS = 70, STATE_COLUMNS = 12, BAR_COLUMNS = 14 };

static enum screen_style task_state_style(const char *state)
{
    if (!strcmp(state, "failed") || !strcmp(state, "interrupted"))
        return STYLE_BAD;
    return !strcmp(state, "running") ? STYLE_GOOD : STYLE_PLAIN;
}

static bool read_one(const char *base, const char *name, struct listed_task *task)
{
    struct task_options options = {.directory = base, .task = name};
    struct rundir *rundir;
    snprintf(task->name, sizeof task->name, "%.63s", name);
    bool read = standing_look(&options, &rundir, &task->standing, NULL) == ONWARD_OK;
    rundir_close(rundir);
    return read;
}

static int by_state(const void *a, const void *b)
{
    const struct listed_task *one = a, *other = b;
    int owned = (int)other->standing.owned - (int)one->standing.owned;
    return owned ? owned : strcmp(one->name, other->name);
}

void task_list_read(struct task_list *list, const char *base)
{
    char selected[RUNDIR_TASK_BYTES] = "";
    struct dirent **names = NULL;
    if (list->selected < list->count)
        strcpy(selected, list->tasks[list->selected].name);
    int count = scandir(base, &names, NULL, alphasort);
    struct listed_task *tasks = calloc(count > 0 ? (size_t)count : 1, sizeof *tasks);
    list->count = 0;
    for (int i = 0; i < count; i++) {
        if (tasks && read_one(base, names[i]->d_name, &tasks[list->count]))
            list->count++;
        free(names[i]);
    }
    free(names);
    free(list->tasks);
    list->tasks = tasks;
    if (list->count > 0)
        qsort(tasks, (size_t)list->count, sizeof *tasks, by_state);
    list->selected = 0;
    for (int i = 0; i < list->count; i++)
        if (!strcmp(tasks[i].name, selected))
            list->selected = i;
}

void task_list_clear(struct task_list *list)
{
    free(list->tasks);
    *list = (struct task_list){.tasks = NULL};
}

static void draw_one(const struct listed_task *task, struct screen *screen, int row,
                     int name_columns)
{
    const struct run_status *status = &task->standing.status;
    bool is_wide = screen->columns >= WIDE_COLUMNS;
    int column = name_columns + 1;
    screen_text(screen, row, 1, name_columns - 1, STYLE_STRONG, task->name);
    screen_text(screen, row, column, STATE_COLUMNS, task_state_style(task->standing.state),
                task->standing.state);
    column += STATE_COLUMNS;
    if (!task->standing.has_status)
        return;
    bool is_open = status->step_count == 0 && status->step > 0;
    bool has_steps = status->step_count < RUNDIR_ENDLESS_STEPS && !is_open;
    if (is_wide && has_steps)
        plot_progress(screen, row, column, BAR_COLUMNS, status->pace.progress);
    column += is_wide ? BAR_COLUMNS + 1 : 0;
    if (has_steps)
        screen_print(screen, row, column, STYLE_PLAIN, "%3.0f %%", 100 * status->pace.progress);
    column += 6;
    if (task->standing.owned)
        screen_print(screen, row, column, STYLE_PLAIN, "%7u", status->workers);
    if (is_wide && has_steps)
        screen_print(screen, row, column + 9, STYLE_PLAIN, "%lld of %lld", (long long)status->step,
                     (long long)status->step_count);
    else if (is_wide && status->step < RUNDIR_ENDLESS_STEPS)
        screen_print(screen, row, column + 9, STYLE_PLAIN, is_open ? "%lld" : "%lld s",
                     (long long)status->step);
}

void task_list_draw(const struct task_list *list, struct screen *screen, int row, int end,
                    bool is_live)
{
    bool is_wide = screen->columns >= WIDE_COLUMNS;
    int other = STATE_COLUMNS + 6 + 7 + (is_wide ? BAR_COLUMNS + 1 + 18 : 0);
    int name_columns = screen->columns - other - 1;
    screen_text(screen, row, 1, 0, STYLE_FAINT, "TASK");
    screen_text(screen, row, name_columns + 1, 0, STYLE_FAINT, "STATE");
    screen_text(screen, row, name_columns + 1 + STATE_COLUMNS + (is_wide ? BAR_COLUMNS + 1 : 0), 0,
                STYLE_FAINT, is_wide ? " DONE WORKERS  STEP" : " DONE WORKERS");
    row++;
    if (list->count == 0)
        screen_text(screen, row, 1, 0, STYLE_PLAIN, "no tasks here");
    int room = end - row, from = list->selected >= room ? list->selected - room + 1 : 0;
    for (int i = from; i < list->count && row < end; i++, row++) {
        draw_one(&list->tasks[i], screen, row, name_columns);
        if (is_live && i == list->selected)
            screen_text(screen, row, 0, 0, STYLE_STRONG, ">");
    }
}
