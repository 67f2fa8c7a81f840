/* task_list.h - lists all tasks of a directory, with the running tasks first. */
#ifndef LAUNCH_TASK_LIST_H
#define LAUNCH_TASK_LIST_H

#include "cli/top/screen.h"
#include "cli/verbs/standing.h"

struct task_list {
    struct listed_task {
        char name[RUNDIR_TASK_BYTES];
        struct standing standing;
    } * tasks;
    int count, selected;
};

/* Reads the tasks again. The selected task stays selected. */
void task_list_read(struct task_list *list, const char *base);
void task_list_clear(struct task_list *list);
/* Draws the list in the rows from row to end - 1. If is_live is set, the selected task is
 * marked. */
void task_list_draw(const struct task_list *list, struct screen *screen, int row, int end,
                    bool is_live);

#endif
