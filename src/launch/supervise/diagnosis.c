/* diagnosis.c - see diagnosis.h. */
#include "launch/supervise/diagnosis.h"

#include <signal.h>

#include "base/outage.h"
#include "base/say.h"
#include "launch/follow/event.h"
#include "store/io/hash.h"

/* A line of the output explains a failure only if that follows so soon. */
static const double recent_s = 10;

static uint64_t sign(const char *ended, const char *error)
{
    return XXH64(error, strlen(error), XXH64(ended, strlen(ended), 0));
}

/* `ended` is from notice_name_end. */
static void take(struct diagnosis *diagnosis, const char *ended, const char *error)
{
    struct notice end = notice_read_end(ended);
    *diagnosis = (struct diagnosis){.is_taken = true,
                                    .is_own = notice_is_own_end(&end),
                                    .signature = sign(ended, error),
                                    .has_bus_error = end.signal == SIGBUS};
}

/* A resident program reports its exceptions by itself, and the members end the task for them. */
void diagnosis_take_event(struct diagnosis *diagnosis, const json_t *event)
{
    int64_t step = event_number(event, "step");
    if (strcmp(event_text(event, "event"), "lost") != 0 || event_number(event, "rank") < 0 ||
        diagnosis->is_of_rank || (diagnosis->is_taken && step <= diagnosis->step + 1))
        return;
    take(diagnosis, json_object_get(event, "relay_pid") ? "" : event_text(event, "ended"), "");
    diagnosis->step = step;
}

/* A sick host can make its peers fail alike in the setup, in a GPU's collective, or with a bare
 * exit status. Such failures therefore do not second each other. */
void diagnosis_take_call(struct diagnosis *diagnosis, const json_t *call)
{
    const char *ended = event_text(call, "ended"), *error = event_text(call, "text");
    const char *host = event_text(call, "host");
    diagnosis->is_seconded |=
        diagnosis->is_of_rank && !diagnosis->is_early && !diagnosis->is_of_device && *error &&
        sign(ended, error) == diagnosis->signature && strcmp(host, diagnosis->host) != 0;
    if (diagnosis->is_of_rank || (diagnosis->is_taken && !diagnosis->is_own))
        return;
    take(diagnosis, ended, error);
    snprintf(diagnosis->host, sizeof diagnosis->host, "%s", host);
    diagnosis->is_of_rank = true;
    diagnosis->exit_status = notice_read_end(ended).exit_status;
    diagnosis->is_early = json_is_true(json_object_get(call, "early"));
    diagnosis->is_of_device = json_is_true(json_object_get(call, "device"));
    diagnosis->errno_value = (int)event_number(call, "errno");
}

/* The first crash ends a start with fixed ranks, so all crashes of that start belong together. */
bool diagnosis_is_seconded(const struct diagnosis *diagnosis, const struct monitor *monitor)
{
    return diagnosis->is_seconded || (monitor->task->settings->has_fixed_ranks &&
                                      exits_crashed_alike(&monitor->detector.exits));
}

/* Whether the task could go on without any one host. A failed setup is more often an outage, so
 * only a spare host counts then. */
static bool can_avoid_host(const struct task *task, bool is_early)
{
    const struct supervisor *supervisor = &task->supervisor;
    uint32_t slots = 0, most = 0;
    for (uint32_t i = 0; i < supervisor->host_count; i++) {
        const struct supervised_host *host = &supervisor->hosts[i];
        if (host->standing == STANDING_DRAINED && host->share > 0) /* It was just quarantined. */
            return true;
        if (host->standing != STANDING_LISTED)
            continue;
        if (host->is_spare)
            return true;
        slots += host->slots;
        most = host->slots > most ? host->slots : most;
    }
    if (is_early || task->settings->waits_for_members)
        return slots - most >= supervisor->wanted;
    return slots - most >=
           (supervisor_oversubscribes(supervisor) ? 1 : supervisor->policy.min_workers);
}

/* A compiled program has no member that could tell the error, but mostly prints it. */
static int find_printed_error(const struct monitor *monitor)
{
    const struct output *outputs[] = {&monitor->mpirun->error_output, &monitor->mpirun->output};
    for (int i = 0; i < 2; i++)
        if (outputs[i]->errno_value && clock_now_s() < outputs[i]->errno_s + recent_s)
            return outputs[i]->errno_value;
    return 0;
}

/* Before the first lineup, onward's own refusals end processes too. Those have a status of their
 * own, or the controller reports them, and no error of the system explains them. */
static struct diagnosis find_in_setup(const struct monitor *monitor, int errno_value)
{
    const struct process_exit *first = exits_first(&monitor->detector.exits);
    const struct notice *end = first ? &first->notice : &(struct notice){.exit_status = 0};
    bool is_reported = monitor->task->supervisor.run.outcome == OUTCOME_ENDED;
    bool is_own = notice_is_own_end(end) && end->request != NOTICE_REPEAT;
    return (struct diagnosis){
        .is_own = is_reported ? errno_value != 0
                              : is_own && (errno_value != 0 || end->exit_status != EXIT_USAGE),
        .is_early = true};
}

struct program_failure diagnosis_make(const struct diagnosis *diagnosis,
                                      const struct monitor *monitor, int *errno_value)
{
    const struct task *task = monitor->task;
    const struct process_exit *culprit = &monitor->detector.culprit;
    struct diagnosis found = *diagnosis;
    int error = found.has_bus_error ? EIO
                : found.is_of_rank  ? found.errno_value
                                    : find_printed_error(monitor);
    if (!found.is_of_rank && !task->supervisor.run.progress.has_lineup)
        found = find_in_setup(monitor, error);
    else if (!found.is_taken && culprit->ended_s > 0 && culprit->notice.request == NOTICE_ABORT)
        found.is_own = true;
    found.is_own &= !task->settings->plain && !task->settings->has_commands &&
                    !task->supervisor.policy.is_resident;
    *errno_value = found.is_own && outage_is_possible(error) ? error : 0;
    return (struct program_failure){
        .is_known = found.is_own,
        .has_fault = outage_is_fault(*errno_value),
        .lacks_file = *errno_value == ENOENT,
        .is_early = found.is_early,
        .may_be_host = task->places->count > 1 && *errno_value == 0 &&
                       !diagnosis_is_seconded(&found, monitor) &&
                       (found.is_of_device || can_avoid_host(task, found.is_early)),
        .signature = found.signature};
}
