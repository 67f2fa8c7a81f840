/* task_view_draw.c - draws one task in the available space. A small terminal gets lower plots, and
 * fewer hosts and events. */
#include <string.h>

#include "base/words.h"
#include "cli/top/plot.h"
#include "cli/top/task_view.h"

enum {
    ROOMY = 19,
    LABEL_COLUMNS = 36,
    NARROW_LABEL = 18,
    MAX_PLOT_ROWS = 4,
    RANKS_SHOWN = 12,
    EVENT_INDENT = 10
};

static int heading(struct screen *screen, int row, bool is_roomy, const char *text)
{
    if (is_roomy)
        screen_text(screen, row, 0, 0, STYLE_FAINT, text);
    return row + is_roomy;
}

static void draw_progress(const struct task_view *view, struct screen *screen, int row)
{
    const struct run_status *status = &view->standing.status;
    char left[32];
    int column;
    if (status->step_count >= RUNDIR_ENDLESS_STEPS) {
        progress_duration((double)status->step, left, sizeof left);
        if (status->step < RUNDIR_ENDLESS_STEPS)
            screen_print(screen, row, 1, STYLE_PLAIN, "%s %s",
                         view->standing.owned ? "running for" : "ran for", left);
        return;
    }
    column = screen_print(screen, row, 1, STYLE_STRONG, "step %lld", (long long)status->step);
    if (status->step_count > 0) {
        int bar = screen->columns / 4;
        column = screen_print(screen, row, column, STYLE_STRONG, " of %lld",
                              (long long)status->step_count);
        plot_progress(screen, row, column + 2, bar, status->pace.progress);
        column = screen_print(screen, row, column + bar + 3, STYLE_STRONG, "%.0f %%",
                              100 * status->pace.progress);
    }
    if (!view->standing.owned)
        return;
    if (status->pace.steps_per_s > 0)
        column = screen_print(screen, row, column, STYLE_PLAIN, "  %.3g steps/s",
                              status->pace.steps_per_s);
    if (status->pace.eta_s >= 0) {
        progress_duration(status->pace.eta_s, left, sizeof left);
        screen_print(screen, row, column, STYLE_PLAIN, "  %s left", left);
    }
}

static void draw_workers(const struct task_view *view, struct screen *screen, int row)
{
    const struct run_status *status = &view->standing.status;
    char text[PROGRESS_LINE_BYTES];
    struct words words = words_start(text, sizeof text);
    if (!view->standing.owned && status->text[0])
        words_add(&words, "%s", progress_reason(status->text, status->told));
    else if (view->standing.owned)
        words_add(&words, "%u %s%s", status->workers, view->has_fixed_ranks ? "rank" : "worker",
                  status->workers == 1 ? "" : "s");
    if (view->standing.owned && status->spares)
        words_add(&words, ", %u spare", status->spares);
    if (view->standing.owned && status->draining)
        words_add(&words, ", %u drained", status->draining);
    if (view->standing.owned && status->vacant)
        words_add(&words, ", %u vacant", status->vacant);
    if (status->losses)
        words_add(&words, ", %u lost", status->losses);
    if (status->interval.reason[0] && status->checkpoint_step >= 0)
        words_add(&words, "  checkpoint of step %lld", (long long)status->checkpoint_step);
    screen_text(screen, row, 1, 0, STYLE_PLAIN, text);
}

/* Draws the metrics at equal height, and returns the next free row. */
static int draw_metrics(const struct task_view *view, struct screen *screen, int row, int room)
{
    int count = (int)view->curves.count < room ? (int)view->curves.count : room;
    int rows = count > 0 ? room / count : 0;
    int label = screen->columns >= 70 ? LABEL_COLUMNS : NARROW_LABEL;
    if (rows > MAX_PLOT_ROWS)
        rows = MAX_PLOT_ROWS;
    for (int i = 0; i < count; i++, row += rows) {
        const struct report_curve *curve = view->curves.list[i];
        screen_text(screen, row, 1, label - 10, STYLE_PLAIN, curve->name);
        screen_print(screen, row, label - 8, STYLE_STRONG, "%.4g", curve->last.value);
        if (rows > 1)
            screen_print(screen, row + 1, 1, STYLE_FAINT, "first %.4g", curve->first.value);
        plot_curve(screen, row, label + 1, rows, screen->columns - label - 2, curve);
    }
    return row;
}

/* Describes a host's members, as in "controller, worker ranks 0 1 2, 1 spare". */
static void describe_host(const struct task_view *view, const char *host, struct words *words)
{
    const struct run_members *members = &view->members;
    uint32_t spares = 0, drained = 0, workers = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct run_member *one = &members->list[i];
        if (strcmp(one->host, host) != 0)
            continue;
        if (one->is_controller && !view->has_fixed_ranks)
            words_add(words, "%scontroller", words->used ? ", " : "");
        spares += !strcmp(one->role, "spare");
        drained += !strcmp(one->role, "draining");
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct run_member *one = &members->list[i];
        if (strcmp(one->host, host) != 0 || one->rank < 0)
            continue;
        if (workers++ == 0)
            words_add(words, "%s%sranks", words->used ? ", " : "",
                      view->has_fixed_ranks ? "" : "worker ");
        if (workers <= RANKS_SHOWN)
            words_add(words, " %d", (int)one->rank);
    }
    if (workers > RANKS_SHOWN)
        words_add(words, " ... (%u)", workers);
    if (spares)
        words_add(words, "%s%u spare", words->used ? ", " : "", spares);
    if (drained)
        words_add(words, "%s%u drained", words->used ? ", " : "", drained);
}

/* Draws a row for each host. If they do not fit, the last row counts the hidden hosts. */
static int draw_hosts(const struct task_view *view, struct screen *screen, int row, int room)
{
    const struct run_members *members = &view->members;
    int shown = 0, more = 0;
    const char *host;
    json_t *unused, *hosts = run_members_hosts(members);
    json_object_foreach(hosts, host, unused)
    {
        char text[PROGRESS_LINE_BYTES];
        struct words words = words_start(text, sizeof text);
        if (shown >= room && ++more)
            continue;
        describe_host(view, host, &words);
        int column = screen_text(screen, row + shown, 1, screen->columns / 3, STYLE_STRONG, host);
        screen_text(screen, row + shown, column + 2, 0, STYLE_PLAIN, text);
        shown++;
    }
    json_decref(hosts);
    if (more)
        screen_print(screen, row + shown - 1, screen->columns - 18, STYLE_FAINT,
                     "  and %d more hosts", more);
    return row + shown;
}

/* Wraps an event at blanks and returns the number of rows it takes. A negative row only measures
 * and draws nothing. */
static int draw_event(struct screen *screen, const char *text, int row)
{
    int rows = 0, width = screen->columns - 1 - EVENT_INDENT;
    size_t room = width > 10 ? (size_t)width : 10;
    char line[PROGRESS_LINE_BYTES];
    do {
        size_t left = strlen(text), size = left;
        size_t space = rows == 0 ? room + EVENT_INDENT : room;
        if (left > space)
            for (size = space; size > 0 && text[size] != ' '; size--)
                ;
        if (size == 0) /* one long word: its end is cut off */
            size = strcspn(text, " ");
        snprintf(line, sizeof line, "%.*s", (int)size, text);
        if (row >= 0)
            screen_text(screen, row + rows, rows ? 1 + EVENT_INDENT : 1, 0, STYLE_PLAIN, line);
        text += size;
        text += *text == ' ';
        rows++;
    } while (*text);
    return rows;
}

/* Draws as many of the newest events as fit. */
static void draw_events(const struct task_view *view, struct screen *screen, int row, int end)
{
    int first = view->event_count, oldest = first > VIEW_EVENTS ? first - VIEW_EVENTS : 0;
    int rows = 0;
    while (first > oldest) {
        int more = draw_event(screen, view->events[(first - 1) % VIEW_EVENTS], -1);
        if (rows > 0 && rows + more > end - row)
            break;
        rows += more;
        first--;
    }
    for (; first < view->event_count && row < end; first++)
        row += draw_event(screen, view->events[first % VIEW_EVENTS], row);
}

void task_view_draw(const struct task_view *view, struct screen *screen, int row, int end)
{
    bool is_roomy = end - row >= ROOMY;
    if (view->standing.has_status) {
        draw_progress(view, screen, row);
        draw_workers(view, screen, row + 1);
    }
    row += 2;
    if (view->standing.owned && view->standing.status.slow.count) {
        char text[PROGRESS_LINE_BYTES];
        progress_slow(&view->standing.status.slow, text, sizeof text);
        int column = screen_text(screen, row, 1, 0, STYLE_STRONG, "slow");
        screen_text(screen, row++, column + 1, 0, STYLE_PLAIN, text);
    }
    int room = end - row;
    if (view->curves.count > 0) {
        row = heading(screen, row + is_roomy, is_roomy, "Metrics");
        row = draw_metrics(view, screen, row, room * 2 / 5 > 0 ? room * 2 / 5 : 1);
    }
    if (view->standing.owned) {
        row = heading(screen, row + is_roomy, is_roomy, "Hosts");
        row = draw_hosts(view, screen, row, room / 5 > 0 ? room / 5 : 1);
    }
    if (view->event_count > 0) {
        row = heading(screen, row + is_roomy, is_roomy, "Events");
        draw_events(view, screen, row, end);
    }
}
