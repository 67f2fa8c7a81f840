/* program_end.c - see program_end.h. */
#include "launch/supervise/program_end.h"

#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "store/rundir/rundir_completion.h"

enum { KEY_BYTES = RUNDIR_HOST_BYTES + 32, NO_WORKER = -1, NO_MEMBER = -2 };

int program_end_begin(struct program_end *end, struct error *error)
{
    program_end_close(end);
    *end = (struct program_end){.task = end->task, .monitor = end->monitor};
    return end->task->settings->awaits_program
               ? rundir_await_program(end->task->settings->rundir, error)
               : ONWARD_OK;
}

void program_end_close(struct program_end *end)
{
    json_decref(end->members);
}

/* An exit names the process of a wrapper script, which a member does not know. So a process is
 * known by its rank in mpirun. A spawned one has neither that rank nor a wrapper. */
static const char *name_process(int32_t mpi_rank, const char *host, int64_t pid,
                                char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%s/%lld", mpi_rank >= 0 ? "" : host,
             (long long)(mpi_rank >= 0 ? mpi_rank : pid));
    return key;
}

/* A full disk leaves an older list, which still has the members that were lost since. */
static void read_members(struct program_end *end)
{
    char key[KEY_BYTES];
    struct run_members members;
    if (end->members)
        return;
    end->members = json_object();
    bool is_current =
        rundir_read_members(end->task->settings->rundir, &members, NULL) == ONWARD_OK &&
        members.incarnation == end->task->incarnation;
    for (uint32_t i = 0; is_current && i < members.count; i++) {
        const struct run_member *member = &members.list[i];
        int64_t pid = member->relay_pid > 0 ? member->relay_pid : member->pid;
        name_process(member->has_mpi_rank ? member->mpi_rank : -1, member->host, pid, key);
        if (!beats_is_lost(end->monitor->detector.beats, member->host, (int32_t)pid))
            json_object_set_new_nocheck(end->members, key, json_integer(member->rank));
    }
    run_members_clear(&members);
}

/* Returns the worker's number, NO_WORKER or NO_MEMBER. */
static int32_t find_member(const struct program_end *end, const struct notice *notice)
{
    char key[KEY_BYTES];
    const json_t *rank =
        json_object_get(end->members, name_process(notice->rank, notice->host, notice->pid, key));
    return rank ? (int32_t)json_integer_value(rank) : NO_MEMBER;
}

static bool is_running(const struct program_end *end, const struct process_exit *process)
{
    const struct task *task = end->task;
    if (process->ended_s > 0 || process->is_of_lost_host)
        return false;
    const struct place *place = places_find(task->places, process->notice.host);
    return !place || place->is_local || supervisor_host_answers(task_host(task, place));
}

/* A firewall may block all notices of a host, and the ranks of a standby mpirun begin before the
 * launcher listens to them. A rank that was lost with its host then never sends any notice. */
static bool has_unheard_member(const struct program_end *end)
{
    const struct exits *exits = &end->monitor->detector.exits;
    size_t heard = 0;
    if (json_object_size(end->members) == 0)
        return exits->count < end->monitor->mpirun->rank_count;
    for (const struct process_exit *each = exits->list; each < exits->list + exits->count; each++)
        heard += find_member(end, &each->notice) != NO_MEMBER;
    return heard < json_object_size(end->members);
}

/* An unheard member counts as running until mpirun exits. A spawned process that has not joined has
 * no work to finish. */
void program_end_look(struct program_end *end)
{
    const struct exits *exits = &end->monitor->detector.exits;
    if (!end->task->settings->awaits_program || !end->task->watch.complete)
        return;
    read_members(end);
    detector_listen(&end->monitor->detector);
    end->runs = exits->count > 0 && has_unheard_member(end);
    end->spawned_runs = false;
    for (const struct process_exit *each = exits->list; each < exits->list + exits->count; each++) {
        bool is_spawned = each->notice.rank < 0;
        if (!is_running(end, each) || (is_spawned && find_member(end, &each->notice) == NO_MEMBER))
            continue;
        end->runs = true;
        end->spawned_runs |= is_spawned;
    }
    if (end->runs)
        monitor_ask_for_activity(end->monitor);
}

/* The controller and the spares have no results, so a kill from outside costs nothing there. */
static bool has_failed(const struct notice *notice, int32_t worker)
{
    bool is_killed = notice->signal == SIGKILL || notice->signal == SIGTERM ||
                     notice->exit_status == 128 + SIGKILL;
    return worker != NO_MEMBER && (notice->signal != 0 || notice->exit_status != 0) &&
           (worker >= 0 || !is_killed);
}

static const struct process_exit *find_first_failure(const struct program_end *end)
{
    const struct exits *exits = &end->monitor->detector.exits;
    const struct process_exit *first = NULL;
    for (const struct process_exit *each = exits->list; each < exits->list + exits->count; each++)
        if (each->ended_s > 0 && (!first || each->ended_s < first->ended_s) &&
            has_failed(&each->notice, find_member(end, &each->notice)))
            first = each;
    return first;
}

/* Prefers a process that still runs to a worker that was lost with its host. */
static const struct process_exit *find_unfinished(const struct program_end *end)
{
    const struct exits *exits = &end->monitor->detector.exits;
    const struct process_exit *lost = NULL;
    for (const struct process_exit *each = exits->list; each < exits->list + exits->count; each++) {
        int32_t worker = find_member(end, &each->notice);
        if (worker != NO_MEMBER && is_running(end, each))
            return each;
        if (each->ended_s == 0 && worker >= 0)
            lost = each;
    }
    return lost;
}

/* An mpirun that has exited by itself, with all its hosts, has seen every process end. A missing
 * notice is then only a lost datagram. */
void program_end_judge(struct program_end *end, bool has_lost_host)
{
    char who[160];
    const struct child *mpirun = &end->monitor->mpirun->child;
    if (!end->task->settings->awaits_program)
        return;
    read_members(end);
    const struct process_exit *process = find_first_failure(end);
    if (process) {
        const struct notice *notice = &process->notice;
        struct process_exit named = *process;
        named.notice.rank = 0; /* A spawned member is no newcomer any more. */
        exits_describe(&named, find_member(end, notice), 1, who, sizeof who);
        snprintf(end->failure.text, sizeof end->failure.text, "%s after the last step", who);
        end->failure.exit_status = notice->signal ? 128 + notice->signal : notice->exit_status;
        return;
    }
    if (mpirun->ended && WIFEXITED(mpirun->status) && !has_lost_host)
        return;
    if (!(process = find_unfinished(end)))
        return;
    end->failure.is_cut = is_running(end, process) && !mpirun->ended;
    const char *how = !end->failure.is_cut                  ? "was lost"
                      : end->task->supervisor.stop.is_asked ? "was stopped"
                                                            : "hung, and was killed";
    snprintf(end->failure.text, sizeof end->failure.text,
             "process %d on host %s %s after the last step, so its results may be missing",
             process->notice.pid, process->notice.host, how);
}

int program_end_record(struct program_end *end, struct error *error)
{
    return end->task->settings->awaits_program
               ? rundir_end_program(end->task->settings->rundir, !*end->failure.text, error)
               : ONWARD_OK;
}
