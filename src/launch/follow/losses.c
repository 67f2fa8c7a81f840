/* losses.c - see losses.h. */
#include "launch/follow/losses.h"

#include <stdio.h>
#include <string.h>

#include "base/beat.h"
#include "core/lineup.h"
#include "launch/follow/event.h"
#include "store/io/hash.h"

enum { POISON_LIMIT = 3 };

/* Records the subtask of the newest loss, and describes a deadly one. */
static void note_subtask(struct loss_streak *losses, const json_t *number)
{
    if (!json_is_integer(number))
        return;
    losses->subtask = json_integer_value(number);
    struct evidence evidence = {.kind = EVIDENCE_FAILURE,
                                .host = (uint32_t)XXH3_64bits(losses->host, strlen(losses->host)),
                                .step = losses->step,
                                .subtask = losses->subtask};
    struct opinion opinion = blame_add_opinion(&losses->opinions, &evidence);
    if (blame_is_deadly(opinion, losses->hosts) && !*losses->poison)
        snprintf(losses->poison, sizeof losses->poison,
                 "subtask %lld of step %lld ended %d workers: the last was worker %lld on host "
                 "%s%s%s",
                 (long long)losses->subtask, (long long)losses->step, (int)opinion.failures,
                 (long long)losses->rank, losses->host, *losses->ended ? ", " : "", losses->ended);
}

/* Workers of one lineup count once, because their host may be at fault. A resident program's exit
 * is an exception, which the keeper and the subtasks account for. */
static void note_exit(struct loss_streak *losses, const json_t *event)
{
    struct loss_exits *exits = &losses->exits;
    int64_t epoch = event_number(event, "epoch");
    int status = notice_read_end(losses->ended).exit_status;
    if (*losses->poison || losses->rank < 0 || json_object_get(event, "relay_pid") ||
        !*losses->ended || notice_read_end(losses->ended).signal || epoch == exits->epoch)
        return;
    int count = status == exits->status ? exits->count + 1 : 1;
    *exits = (struct loss_exits){status, count, epoch, count >= POISON_LIMIT};
    if (exits->is_poison)
        snprintf(losses->poison, sizeof losses->poison,
                 "step %lld ended %d workers with %s: the last was worker %lld on host %.200s",
                 (long long)losses->step, count, losses->ended, (long long)losses->rank,
                 losses->host);
}

/* SIGKILL and SIGTERM come from outside the program, so they are not crashes. */
static bool is_crash(const char *ended)
{
    return *ended && strcmp(ended, "SIGKILL") != 0 && strcmp(ended, "SIGTERM") != 0;
}

void losses_note(struct loss_streak *losses, const json_t *event)
{
    const char *what = event_text(event, "event"), *ended = event_text(event, "ended");
    int64_t step = event_number(event, "step");
    if (!strcmp(what, "epoch")) {
        losses->workers = (uint32_t)event_number(event, "workers");
        losses->hosts = (uint32_t)json_object_size(json_object_get(event, "hosts"));
    }
    if (!strcmp(what, "shares")) /* A rank no longer tells the subtasks. */
        losses->workers = 0;
    if (strcmp(what, "lost") != 0)
        return;
    if (losses->step != step)
        *losses = (struct loss_streak){.workers = losses->workers, .hosts = losses->hosts};
    losses->subtask = losses->count ? losses->subtask : -1;
    losses->count++;
    losses->crashes += is_crash(ended);
    losses->step = step;
    losses->rank = event_number(event, "rank");
    snprintf(losses->host, sizeof losses->host, "%s", event_text(event, "host"));
    snprintf(losses->ended, sizeof losses->ended, "%s", ended);
    note_subtask(losses, json_object_get(event, "subtask"));
    note_exit(losses, event);
}

/* " (subtask 5)", " (subtasks 4 to 7)" where it is not known which, or "". */
static void describe_subtasks(const struct loss_streak *losses, const struct rundir *rundir,
                              char *text, size_t text_bytes)
{
    struct task_record record;
    text[0] = '\0';
    if (losses->subtask >= 0) {
        snprintf(text, text_bytes, " (subtask %lld)", (long long)losses->subtask);
        return;
    }
    if (rundir_read_task(rundir, &record, NULL) != ONWARD_OK)
        return;
    uint32_t rank = (uint32_t)losses->rank;
    if (rank < losses->workers && record.subtask_count) {
        struct lineup_range range = lineup_split(record.subtask_count, losses->workers, rank);
        snprintf(text, text_bytes, " (subtasks %u to %u)", range.first,
                 range.first + range.count - 1);
    }
    task_record_clear(&record);
}

void losses_describe(const struct loss_streak *losses, const struct rundir *rundir, int64_t step,
                     char *text, size_t text_bytes)
{
    char subtasks[64];
    text[0] = '\0';
    if (losses->count == 0 || losses->step < step)
        return;
    if (losses->rank < 0) {
        snprintf(text, text_bytes, "the last loss was no worker, host %.100s", losses->host);
        return;
    }
    describe_subtasks(losses, rundir, subtasks, sizeof subtasks);
    snprintf(text, text_bytes, "%d loss%s there, the last of worker %lld%s, host %.100s%s%s",
             losses->count, losses->count == 1 ? "" : "es", (long long)losses->rank, subtasks,
             losses->host, *losses->ended ? ", " : "", losses->ended);
}
