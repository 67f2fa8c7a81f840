/* disk_full.c - see disk_full.h. Writes to a nearly full disk fail and succeed in turn, so a
 * failure or a recovery is reported only once it has lasted. */
#include "launch/supervise/disk_full.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "base/say.h"
#include "launch/supervise/supervision.h"

static const double told_after_s = 1, calm_s = 3, default_end_limit_s = 5;

double disk_full_end_limit_s(const struct supervision *s)
{
    return s->settings->wait_s > 0 ? s->settings->wait_s : default_end_limit_s;
}

static void tell_recovery(struct supervision *s)
{
    char text[VIEWER_LINE_BYTES];
    snprintf(text, sizeof text, "%s can be written again; for %.0f s it could not be: %s",
             rundir_path(s->settings->rundir), s->disk.bad_s - s->disk.since_s,
             strerror(s->disk.problem));
    supervise_warn(s, text);
}

/* Returns the errno of the last status write, or 0 if that write succeeded. */
static int current_problem(const struct supervision *s)
{
    return s->plain.settings ? s->plain.disk_errno : beats_telling(s->detector.beats).disk_errno;
}

void disk_full_look(struct supervision *s)
{
    struct disk_full *disk = &s->disk;
    int problem = current_problem(s);
    double now_s = clock_now_s();
    if (problem) {
        disk->since_s = disk->problem ? disk->since_s : now_s;
        disk->bad_s = now_s;
        disk->problem = problem;
        if (!disk->is_told && now_s - disk->since_s >= told_after_s) {
            disk->is_told = true;
            supervise_say(s, "warning: cannot write into %s: %s; the task goes on",
                          rundir_path(s->settings->rundir), strerror(problem));
        }
    } else if (disk->problem && now_s - disk->bad_s >= calm_s) {
        if (disk->is_told)
            tell_recovery(s);
        *disk = (struct disk_full){.problem = 0};
    }
}

static bool has_ended_farm(const struct supervision *s)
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

int disk_full_find_end(const struct supervision *s, char *text, size_t text_bytes)
{
    if (has_ended_farm(s)) {
        snprintf(text, text_bytes, "no room came in the run directory");
        return EXIT_RESUMABLE;
    }
    if (plain_lacks_room(s, text, text_bytes))
        return EXIT_RESUMABLE;
    if (s->plain.settings || s->disk.problem == 0 || !beats_have_left(s->detector.beats))
        return -1;
    int status = find_exit_status(&s->detector.exits);
    snprintf(text, text_bytes, "%s, and %.400s cannot be written to record it: %s",
             status == EXIT_RESUMABLE ? "all members ended in order"
                                      : "the program failed, as its output tells",
             rundir_path(s->settings->rundir), strerror(s->disk.problem));
    return status;
}
