/* verb_top.c - onward top: a live view of all tasks, or of one. Without a terminal it prints one
 * picture. */
#include <dirent.h>
#include <langinfo.h>
#include <limits.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/say.h"
#include "cli/base/options.h"
#include "cli/top/ask.h"
#include "cli/top/plot.h"
#include "cli/top/screen.h"
#include "cli/top/task_view.h"
#include "cli/top/terminal.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_choice.h"
#include "cli/verbs/verb.h"

/* ---- the list of tasks ----
 * Lists all tasks of a directory, with the running tasks first. */

struct task_list {
    struct listed_task {
        char name[RUNDIR_TASK_BYTES];
        struct standing standing;
    } * tasks;
    int count, selected;
};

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

/* Reads the tasks again. The selected task stays selected. */
static void task_list_read(struct task_list *list, const char *base)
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

static void task_list_clear(struct task_list *list)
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

/* Draws the list in the rows from row to end - 1. If is_live is set, the selected task is
 * marked. */
static void task_list_draw(const struct task_list *list, struct screen *screen, int row, int end,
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

/* ---- the verb ---- */

enum { PLAIN_ROWS = 40, FRAME_ROWS = 3 };

/* Reading very many tasks is slow, so it is limited to a tenth of the time. */
static const double look_s = 1, look_share = 10, answer_s = 0.2;

struct top {
    struct task_options options;
    char base[PATH_MAX];
    struct screen screen;
    struct task_list list;
    struct task_view view; /* The list is shown while view.rundir is NULL. */
    struct ask ask;
    double due_s; /* when the facts are read again */
};

static error_t parse_top(int key, char *text, struct argp_state *state)
{
    struct top *top = state->input;
    switch (key) {
    case 'd':
        top->options.directory = text;
        return 0;
    case ARGP_KEY_ARG:
        if (top->options.task)
            options_refuse("top: %s: expected one TASK, which is %s", text, top->options.task);
        top->options.task = text;
        return 0;
    case ARGP_KEY_SUCCESS:
        if (top->options.task)
            top->options.task = task_choice_complete("top", &top->options, TASKS_ANY);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option table[] = {
    {"dir", 'd', "DIR", 0, "where run directories are (default $ONWARD_DIR or ./onward-runs)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp top_argp = {
    .options = table,
    .parser = parse_top,
    .args_doc = "[TASK]",
    .doc =
        "Shows TASK, or all tasks, in the terminal as they run: progress, metrics, hosts and "
        "the last events. Keys stop a task, take a checkpoint, drain a host or change the number "
        "of workers; each asks first. Without a terminal it prints one picture.",
};

static void draw_frame(struct top *top, bool is_live)
{
    struct screen *screen = &top->screen;
    bool is_one = top->view.rundir != NULL;
    char hour[16] = "";
    time_t now = time(NULL);
    struct tm parts;
    for (int i = 0; i < screen->columns; i++)
        screen_put(screen, 0, i, STYLE_TITLE, L' ');
    if (is_one)
        screen_print(screen, 0, 1, STYLE_TITLE, "task %s  %s", top->view.task,
                     top->view.standing.state);
    else
        screen_print(screen, 0, 1, STYLE_TITLE, "%d tasks in %s", top->list.count, top->base);
    if (localtime_r(&now, &parts))
        strftime(hour, sizeof hour, " %H:%M:%S ", &parts);
    screen_text(screen, 0, screen->columns - 10, 0, STYLE_TITLE, hour);
    if (!is_live)
        return;
    const char *keys = is_one ? "s stop  c checkpoint  n workers  d drain  Esc all  q quit"
                              : "Enter show  s stop  c checkpoint  n workers  d drain  q quit";
    if ((int)strlen(keys) >= screen->columns)
        keys =
            is_one ? "s=stop c=save n=size d=drain Esc q" : "Enter s=stop c=save n=size d=drain q";
    bool asks = top->ask.stage != ASK_NOTHING;
    screen_text(screen, screen->rows - 2, 0, 0, asks ? STYLE_TITLE : STYLE_STRONG, top->ask.line);
    screen_text(screen, screen->rows - 1, 0, 0, STYLE_FAINT, keys);
}

static void draw(struct top *top, bool is_live)
{
    int end = top->screen.rows - (is_live ? FRAME_ROWS - 1 : 0);
    screen_clear(&top->screen);
    if (top->view.rundir)
        task_view_draw(&top->view, &top->screen, 1, end);
    else
        task_list_draw(&top->list, &top->screen, 1, end, is_live);
    draw_frame(top, is_live);
}

/* If the viewed task was removed, top returns to the list, provided that the task was chosen
 * there. */
static int look(struct top *top, struct error *error)
{
    double begin_s = clock_now_s();
    int code = top->view.rundir ? task_view_read(&top->view, error) : ONWARD_OK;
    if (code != ONWARD_OK && !top->options.task) {
        snprintf(top->ask.line, sizeof top->ask.line, "%.500s", error->text);
        task_view_close(&top->view);
        code = ONWARD_OK;
    }
    if (!top->view.rundir)
        task_list_read(&top->list, top->base);
    double end_s = clock_now_s(), pause_s = (end_s - begin_s) * look_share;
    top->due_s = end_s + (pause_s > look_s ? pause_s : look_s);
    return code;
}

static void show_selected(struct top *top)
{
    struct error error;
    struct task_options options = {.directory = top->base};
    if (top->list.count == 0)
        return;
    options.task = top->list.tasks[top->list.selected].name;
    if (task_view_open(&top->view, &options, &error) != ONWARD_OK)
        snprintf(top->ask.line, sizeof top->ask.line, "%.500s", error.text);
}

static const char *task_meant(const struct top *top)
{
    if (top->view.rundir)
        return top->view.task;
    return top->list.count > 0 ? top->list.tasks[top->list.selected].name : NULL;
}

/* Returns false if the user quits. */
static bool take_key(struct top *top, int key)
{
    const char *task = task_meant(top);
    if (top->ask.stage != ASK_NOTHING) {
        ask_key(&top->ask, key, top->base);
        return true;
    }
    if (key == 'q')
        return false;
    if (key == TERMINAL_ESCAPE && top->view.rundir) {
        task_view_close(&top->view);
        top->due_s = 0;
    } else if (key == TERMINAL_ENTER && !top->view.rundir) {
        show_selected(top);
    } else if (key == TERMINAL_UP && top->list.selected > 0) {
        top->list.selected--;
    } else if (key == TERMINAL_DOWN && top->list.selected + 1 < top->list.count) {
        top->list.selected++;
    } else if (task) {
        ask_begin(&top->ask, key, task);
    }
    return true;
}

static int watch_live(struct top *top, struct error *error)
{
    int rows, columns, key = TERMINAL_RESIZED, code = ONWARD_OK;
    do {
        if (key == TERMINAL_RESIZED) {
            terminal_size(&rows, &columns);
            screen_start(&top->screen, rows, columns);
        }
        if (clock_now_s() >= top->due_s)
            code = look(top, error);
        ask_look(&top->ask);
        draw(top, true);
        terminal_draw(&top->screen);
        double wait_s = top->due_s - clock_now_s();
        if (top->ask.child.pid && wait_s > answer_s)
            wait_s = answer_s;
        key = terminal_key(wait_s > 0 ? wait_s : 0);
    } while (code == ONWARD_OK && key != TERMINAL_ENDED && take_key(top, key));
    terminal_leave();
    ask_end(&top->ask);
    if (code != ONWARD_OK)
        return say_error(error);
    return key == TERMINAL_ENDED ? terminal_exit_code() : 0;
}

static int print_once(struct top *top)
{
    const char *columns = getenv("COLUMNS");
    int count = columns ? atoi(columns) : 0;
    int rows = top->view.rundir ? PLAIN_ROWS : top->list.count + FRAME_ROWS;
    screen_start(&top->screen, rows, count >= 20 && count <= 1000 ? count : 80);
    draw(top, false);
    screen_write(&top->screen, stdout);
    return finish_output(0);
}

static int top_main(int argc, char **argv)
{
    static struct top top;
    struct error error;
    options_parse(&top_argp, "onward top", argc, argv, &top);
    setlocale(LC_CTYPE, "");
    top.screen.blocks = !strcmp(nl_langinfo(CODESET), "UTF-8");
    int code = rundir_base(top.options.directory, top.base, sizeof top.base, &error);
    if (code == ONWARD_OK && top.options.task)
        code = task_view_open(&top.view, &top.options, &error);
    if (code == ONWARD_OK)
        code = look(&top, &error);
    int exit_code = 0;
    if (code == ONWARD_OK)
        exit_code = terminal_enter() ? watch_live(&top, &error) : print_once(&top);
    task_view_close(&top.view);
    task_list_clear(&top.list);
    free(top.screen.cells);
    return code == ONWARD_OK ? exit_code : say_error(&error);
}

const struct verb verb_top = {"top", "watch tasks in the terminal as they run", top_main};
