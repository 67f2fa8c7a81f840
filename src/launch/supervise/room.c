/* room.c - see room.h. Writes to a nearly full disk fail and succeed in turn, so a failure or a
 * recovery is reported only once it has lasted. */
#include "launch/supervise/room.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "base/say.h"
#include "launch/supervise/supervise_internal.h"

static const double told_after_s = 1, calm_s = 3, default_limit_s = 300, retry_s = 0.5;
static const double default_end_limit_s = 5;

double room_limit_s(const struct supervisor *s)
{
    return s->settings->wait_s > 0 ? s->settings->wait_s : default_limit_s;
}

double room_end_limit_s(const struct supervisor *s)
{
    return s->settings->wait_s > 0 ? s->settings->wait_s : default_end_limit_s;
}

static void tell_problem(struct supervisor *s)
{
    char text[PROGRESS_LINE_BYTES];
    snprintf(text, sizeof text, "warning: cannot write into %s: %s; the task goes on",
             rundir_path(s->settings->rundir), strerror(s->room.problem));
    display_warning(s->settings->display, text);
}

static void tell_recovery(struct supervisor *s)
{
    char text[PROGRESS_LINE_BYTES];
    snprintf(text, sizeof text, "%s can be written again; for %.0f s it could not be: %s",
             rundir_path(s->settings->rundir), s->room.bad_s - s->room.since_s,
             strerror(s->room.problem));
    supervise_warn(s, text);
}

/* Returns the errno of the last status write, or 0 if that write succeeded. */
static int current_problem(const struct supervisor *s)
{
    return s->plain.settings ? s->plain.disk_errno : beats_telling(s->detector.beats).disk_errno;
}

void room_look(struct supervisor *s)
{
    struct room *room = &s->room;
    int problem = current_problem(s);
    double now_s = clock_now_s();
    if (problem) {
        room->since_s = room->problem ? room->since_s : now_s;
        room->bad_s = now_s;
        room->problem = problem;
        if (!room->is_told && now_s - room->since_s >= told_after_s) {
            room->is_told = true;
            tell_problem(s);
        }
    } else if (room->problem && now_s - room->bad_s >= calm_s) {
        if (room->is_told)
            tell_recovery(s);
        *room = (struct room){.problem = 0};
    }
}

static int try(struct supervisor *s, int (*attempt)(struct supervisor *s, struct error *error),
               struct error *error)
{
    int code = attempt(s, error);
    /* Name the directory, since the file does not matter. */
    if (code != ONWARD_OK && rundir_may_recover(error))
        error_set_errno(error, code, error->errno_value, "cannot write into %s",
                        rundir_path(s->settings->rundir));
    return code;
}

int room_wait(struct supervisor *s, int (*attempt)(struct supervisor *s, struct error *error),
              struct error *error)
{
    char text[PROGRESS_LINE_BYTES];
    double deadline_s = clock_now_s() + room_limit_s(s);
    int code = try(s, attempt, error);
    if (code == ONWARD_OK || !rundir_may_recover(error))
        return code;
    snprintf(text, sizeof text,
             "warning: %.400s: waiting at most %.0f s before the task is started again",
             error->text, room_limit_s(s));
    display_warning(s->settings->display, text);
    while (code != ONWARD_OK && rundir_may_recover(error) && !s->stopping.signal &&
           clock_now_s() < deadline_s) {
        supervise_pause(s, retry_s);
        code = try(s, attempt, error);
    }
    return code;
}

static bool has_ended_farm(const struct supervisor *s)
{
    return s->settings->has_commands && mpirun_exited_with(&s->mpirun, EXIT_RESUMABLE);
}

/* Members that close the task return its exit status. */
static int find_exit_status(const struct exits *exits)
{
    for (uint32_t i = 0; i < exits->count; i++) {
        int status = exits->list[i].notice.exit_status;
        if (status != 0 && status != EXIT_RESUMABLE)
            return status;
    }
    return EXIT_RESUMABLE;
}

int room_find_end(const struct supervisor *s, char *text, size_t text_bytes)
{
    if (has_ended_farm(s)) {
        snprintf(text, text_bytes, "no room came in the run directory");
        return EXIT_RESUMABLE;
    }
    if (plain_lacks_room(s, text, text_bytes))
        return EXIT_RESUMABLE;
    if (s->plain.settings || s->room.problem == 0 || !beats_have_left(s->detector.beats))
        return -1;
    int status = find_exit_status(&s->detector.exits);
    snprintf(text, text_bytes, "%s, and %.400s cannot be written to record it: %s",
             status == EXIT_RESUMABLE ? "all members ended in order"
                                      : "the program failed, as its output tells",
             rundir_path(s->settings->rundir), strerror(s->room.problem));
    return status;
}
