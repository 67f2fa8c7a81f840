/* failure.c - see failure.h. */
#include "fixed_ranks/member/failure.h"

#include <limits.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/doubt.h"
#include "base/say.h"
#include "fixed_ranks/member/news.h"
#include "fixed_ranks/member/timeouts.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"
#include "store/rundir/rundir.h"

/* A rank often fails only because another one has died. That death is to be reported first. */
static const double others_first_s = 1;
/* A member that tells of further failed ranks delays the restart by no more than this. */
static const double further_ends_s = 0.2;

_Noreturn void failure_exit(struct member *member, int signal_number, int exit_status)
{
    rank_processes_close(member->processes);
    if (signal_number == 0) {
        marks_tell_exit(member->ow, exit_status);
        _exit(exit_status);
    }
    if (signal_number == SIGSEGV || signal_number == SIGABRT || signal_number == SIGBUS) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        signal(signal_number, SIG_DFL);
        raise(signal_number);
    }
    raise(SIGKILL);
    _exit(1);
}

/* Ends the task without a restart. */
_Noreturn static void abort_task(struct member *member, int exit_status)
{
    rank_processes_close(member->processes);
    marks_ask_launcher(member->ow, NOTICE_ABORT, exit_status);
    _exit(exit_status);
}

/* Ends this start, without counting against this member's host. */
_Noreturn void failure_start_again(struct member *member)
{
    marks_ask_launcher(member->ow, NOTICE_REPEAT, 0);
    failure_exit(member, 0, 1);
}

bool failure_check(struct member *member, int code)
{
    if (code != ONWARD_OK && code != ONWARD_ERR_LOST) {
        say("rank %d: %s", member->ranks->process->rank, onward_text(member->ow));
        abort_task(member, onward_exit_code(code));
    }
    member->is_over |= code != ONWARD_OK;
    return !member->is_over;
}

_Noreturn static void take_difference(struct member *member, const char *text, bool is_proof)
{
    char reason[SCRIPT_TEXT_BYTES];
    struct onward *ow = member->ow;
    bool tries_again = (is_proof ? retries_advance : retries_doubt)(
        ow->run.path, member->retries, ow->run.incarnation, member->restored_step, text);
    news_tell(ow, "warning", text);
    snprintf(reason, sizeof reason,
             "the script does not come back to step %lld as it was there. All saved state is kept. "
             "onward.keep() in the script names state that onward missed; " DOUBT_ACCEPTANCE
             " lets a resume go on all the same",
             (long long)member->restored_step);
    news_tell(ow, tries_again ? "restart" : "end",
              !tries_again ? reason
              : is_proof && member->retries.attempt > 0
                  ? "onward starts the script again, from an older state"
                  : "onward restores the state once more, to see whether the script varies");
    failure_start_again(member);
}

_Noreturn static void take_refusal(struct member *member, const char *text)
{
    char reason[SCRIPT_TEXT_BYTES];
    char path[PATH_MAX];
    if (file_join(path, sizeof path, member->ow->run.path, RUNDIR_REFUSED, NULL) == ONWARD_OK)
        file_replace(path, "", 0, NULL);
    retries_give_up(member->ow->run.path, member->retries);
    news_tell(member->ow, "warning", text);
    snprintf(reason, sizeof reason,
             "onward refuses to go on from step %lld, since the result could be wrong. All saved "
             "state is kept, and `" DOUBT_ACCEPTANCE " onward resume %s' accepts that risk",
             (long long)member->restored_step, member->ow->options.task);
    news_tell(member->ow, "end", reason);
    failure_start_again(member);
}

/* Returns if the script's exception is an ordinary failure, and not that of a restore. */
static void take_error(struct member *member, const struct rank *rank)
{
    struct onward *ow = member->ow;
    enum news_verdict verdict =
        news_tell_error(ow, rank->process->rank, rank->error, rank->stage, member->restored_step,
                        rank->cause > 0 ? rank->cause : 0);
    if (verdict == NEWS_END)
        retries_give_up(ow->run.path, member->retries);
    else if (verdict == NEWS_RESTART && member->retries.attempt == 0)
        retries_doubt(ow->run.path, member->retries, ow->run.incarnation, member->restored_step,
                      rank->error);
    if (verdict != NEWS_BLAME)
        failure_start_again(member);
}

bool failure_take_message(struct member *member, struct rank *rank)
{
    struct onward *ow = member->ow;
    switch (member->message.head.kind) {
    case SCRIPT_ALIVE:
        member->alive_s = clock_now_s();
        mark_place(ow, rank->has_stepped ? BEAT_STEP : BEAT_FINAL);
        return false;
    case SCRIPT_WARNING:
        news_tell_once(ow, member->message.head.code ? "unsaved" : "warning",
                       member->message.bytes);
        return false;
    case SCRIPT_ARRIVED:
        rank->has_arrived = true;
        copies_restart_clock(ow);
        if (member->message.head.code == 1 && rank->process->rank == 0)
            news_tell(ow, "unchecked", "");
        return false;
    case SCRIPT_PREPARES:
        rank->preparations += member->message.head.code ? 1 : -1;
        return false;
    case SCRIPT_VERIFIED:
        rank->is_verified = true;
        return false;
    case SCRIPT_FAILS:
        rank->failed_s = clock_now_s();
        rank->stage = member->message.head.code;
        rank->cause = (int)member->message.head.b;
        snprintf(rank->error, sizeof rank->error, "%.*s", SCRIPT_TEXT_BYTES, member->message.bytes);
        snprintf(rank->raised, sizeof rank->raised, "%s",
                 strlen(rank->error) < member->message.size
                     ? member->message.bytes + strlen(rank->error) + 1
                     : "");
        return false;
    case SCRIPT_DIFFERS:
        if (member->message.head.code == SCRIPT_REFUSAL)
            take_refusal(member, member->message.bytes);
        take_difference(member, member->message.bytes, member->message.head.code == SCRIPT_PROOF);
    case SCRIPT_RESTART:
        news_tell(ow, "restart", member->message.bytes);
        failure_start_again(member);
    default:
        return true;
    }
}

/* The members trail their ranks, and the report of a failure is to name the rank's own step. */
static void catch_up(struct onward *ow, const struct rank *rank)
{
    if (passed_step(rank) <= ow->complete_step)
        return;
    own_state_skip_to(ow, passed_step(rank) + 1);
    mark_step(ow, ow->complete_step);
    worker_report(ow);
}

/* Returns the first rank that a signal has ended, or else the first that has failed, or NULL. */
static const struct rank *find_culprit(const struct member *member)
{
    const struct rank *found = NULL;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        const struct rank_process *process = rank->process;
        if (process->result.exit_status == 0 && process->result.signal == 0)
            continue;
        if (!found || (!process->result.signal == !found->process->result.signal
                           ? process->end_order < found->process->end_order
                           : process->result.signal != 0))
            found = rank;
    }
    return found;
}

/* Call this once a rank has failed. Reads all that the ranks have left to say. */
static const struct rank *await_culprit(struct member *member)
{
    double begin_s = clock_now_s();
    bool has_timed_out = false;
    heed_all(member);
    for (int64_t limit_ns = 0;; limit_ns = IDLE_NS) {
        rank_processes_wait(member->processes, limit_ns, true);
        for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
            while (rank_process_receive(member->processes, rank->process, &member->message))
                failure_take_message(member, rank);
        const struct rank *culprit = find_culprit(member);
        catch_up(member->ow, culprit);
        if (limit_ns == 0 && (has_timed_out = timeouts_explain_end(member, culprit)))
            news_tell_timeout(member->ow, begin_s - member->newest_step_s);
        if (has_timed_out
                ? !timeouts_hold(member, begin_s)
                : culprit->process->result.signal != 0 ||
                      clock_now_s() >=
                          (culprit->failed_s > 0 ? culprit->failed_s : begin_s) + others_first_s)
            return culprit;
    }
}

/* Between the setup and the restored step, onward's own restore may be what fails. Status 2 is the
 * refusal of a changed input. */
static bool is_early(const struct member *member, const struct rank *rank)
{
    if (member->restored_step == 0 || rank->stage == SCRIPT_IN_RESTORE)
        return member->restored_step > 0 && rank->cause > 0;
    return rank->stage == SCRIPT_ON_PURPOSE
               ? !rank->has_arrived && rank->process->result.exit_status != EXIT_USAGE
               : !rank->has_arrived;
}

static void tell_end(const struct member *member, const struct rank *rank)
{
    const struct rank_process *process = rank->process;
    char ended[32] = "";
    if (process->result.signal != 0 && member->processes->is_of_step)
        step_rank_name_end(process->pidfd, process->pid, ended, sizeof ended);
    else
        notice_name_end(process->result.exit_status, process->result.signal, ended, sizeof ended);
    news_tell_end(member->ow,
                  &(struct news_end){.rank = process->rank,
                                     .ended = ended,
                                     .error = process->result.signal == 0 ? rank->error : "",
                                     .raised = process->result.signal == 0 ? rank->raised : "",
                                     .cause = rank->cause,
                                     .is_early = is_early(member, rank)});
}

/* An error before the first step would come again, unless the user expects otherwise. */
void failure_look_for_end(struct member *member)
{
    if (member->is_stopped || !find_culprit(member))
        return;
    const struct rank *culprit = await_culprit(member);
    const struct runner_result *result = &culprit->process->result;
    if (result->signal == SIGKILL)
        room_note_kill(&member->room);
    tell_end(member, culprit);
    double end_s = clock_now_s() + further_ends_s;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        if (rank != culprit && rank->process->result.signal == result->signal &&
            rank->process->result.exit_status == result->exit_status && clock_now_s() < end_s)
            tell_end(member, rank);
    bool has_no_step =
        member->restored_step == 0 && !culprit->has_stepped && passed_step(culprit) == 0;
    if (result->signal == 0 && (culprit->stage == SCRIPT_ON_PURPOSE ||
                                (has_no_step && member->processes->settings->max_restarts == 0)))
        abort_task(member, result->exit_status);
    if (result->signal == 0 && culprit->error[0])
        take_error(member, culprit);
    failure_exit(member, result->signal, result->exit_status);
}
