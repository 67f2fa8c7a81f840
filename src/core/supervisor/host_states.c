/* host_states.c - the state of each host, which follows the life of its keeper. */
#include "core/supervisor/internal.h"

enum host_trigger { REACH, ANSWER, FAIL, USE, SWEEP, PART, RELEASE, RECALL };

static const char *const names[HOST_STATE_COUNT] = {
    [HOST_LOST] = "lost",         [HOST_REACHING] = "reaching", [HOST_IDLE] = "idle",
    [HOST_WORKING] = "working",   [HOST_SWEEPING] = "sweeping", [HOST_PARTING] = "parting",
    [HOST_RELEASED] = "released",
};

/* clang-format off */
const struct transition host_transitions[] = {
    {HOST_LOST,     REACH,   HOST_REACHING},
    {HOST_LOST,     PART,    HOST_PARTING},
    {HOST_LOST,     RELEASE, HOST_RELEASED},
    {HOST_REACHING, ANSWER,  HOST_IDLE},
    {HOST_REACHING, FAIL,    HOST_LOST},
    {HOST_REACHING, SWEEP,   HOST_REACHING},
    {HOST_REACHING, PART,    HOST_PARTING},
    {HOST_IDLE,     USE,     HOST_WORKING},
    {HOST_IDLE,     FAIL,    HOST_LOST},
    {HOST_IDLE,     SWEEP,   HOST_SWEEPING},
    {HOST_IDLE,     PART,    HOST_PARTING},
    {HOST_WORKING,  FAIL,    HOST_LOST},
    {HOST_WORKING,  SWEEP,   HOST_SWEEPING},
    {HOST_SWEEPING, ANSWER,  HOST_IDLE},
    {HOST_SWEEPING, FAIL,    HOST_LOST},
    {HOST_SWEEPING, SWEEP,   HOST_SWEEPING},
    {HOST_SWEEPING, PART,    HOST_PARTING},
    {HOST_PARTING,  ANSWER,  HOST_RELEASED},
    {HOST_PARTING,  FAIL,    HOST_RELEASED},
    {HOST_RELEASED, RECALL,  HOST_LOST},
};
/* clang-format on */
const uint32_t host_transition_count = sizeof host_transitions / sizeof *host_transitions;

/* A keeper must answer within urgent_s if the task waits for it after a failure, and otherwise
 * within patient_s. Answers of other hosts extend the limit up to MOST_LIMITS times, because many
 * agents share the launcher's cores. */
static const double urgent_s = 5, patient_s = 15;
/* A batch system may grant a user only a few job steps a second. */
static const double step_s = 2;
enum { MOST_LIMITS = 4, REACHED_AT_ONCE = 256 };
/* The pause between attempts to reach a lost host doubles from first_retry_s. A host that fails
 * within steady_s of its return doubles the pause further, so that it cannot hold the task up. */
static const double first_retry_s = 1, usual_retry_s = 10, batch_retry_s = 60;
static const double steady_s = 30, longest_retry_s = 640;
/* A restart waits so long for hosts that an earlier incarnation had lost. */
static const double lost_hosts_s = 0.5;
static const double confirmation_s = 0.25;
/* A host that was left out for a dead link keeps its resident programs so long. */
static const double repair_s = 600;

const char *supervisor_host_state_name(enum host_state state)
{
    return names[state];
}

/* Returns false, and changes nothing, if the trigger means nothing in the host's state. */
static bool fire(struct supervisor *s, struct supervised_host *host, enum host_trigger trigger)
{
    for (uint32_t i = 0; i < host_transition_count; i++) {
        if (host_transitions[i].from != host->state || host_transitions[i].trigger != trigger)
            continue;
        if (host_transitions[i].to != host->state)
            host->since_s = s->now_s;
        host->state = host_transitions[i].to;
        host->has_answer = false;
        s->taken.host |= UINT64_C(1) << i;
        return true;
    }
    return false;
}

static void order(struct supervisor *s, enum supervisor_action_type type,
                  const struct supervised_host *host, uint32_t count, bool flag)
{
    supervisor_emit(s, type, (uint32_t)(host - s->hosts), count, flag);
}

static double later(double a_s, double b_s)
{
    return a_s > b_s ? a_s : b_s;
}

bool supervisor_host_answers(const struct supervised_host *host)
{
    return host->state == HOST_IDLE || host->state == HOST_WORKING || host->state == HOST_SWEEPING;
}

static bool may_stay(const struct supervised_host *host)
{
    return host->standing == STANDING_LISTED || host->standing == STANDING_UNLISTED;
}

bool host_states_is_eligible(const struct supervised_host *host)
{
    return may_stay(host) || host->is_held_back;
}

uint32_t host_states_count(const struct supervisor *s, enum host_state state)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->host_count; i++)
        count += s->hosts[i].state == state;
    return count;
}

static void reach(struct supervisor *s, struct supervised_host *host)
{
    if (!fire(s, host, REACH))
        return;
    host->has_older_attempt = false;
    order(s, DO_REACH, host, 0,
          s->policy.by_batch && s->state != TASK_REACHING && !host->is_awaited);
}

/* Taking a host back later costs other programs one more start, so hosts that an earlier
 * incarnation lost get a short chance now. Resident programs wait for nobody. A free restart in a
 * spreading outage takes no host back, so that the number of hosts falls with each. */
void host_states_gather(struct supervisor *s)
{
    bool is_outage = s->next.is_free && !s->next.is_planned && !s->next.follows_outage;
    bool is_worth_it = !s->policy.is_resident && (!s->policy.by_batch || s->policy.is_plain);
    bool has_chance = is_worth_it && !is_outage && supervisor_fitting_members(s) < s->wanted &&
                      s->next.disk_until_s == 0;
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (host_states_is_eligible(host) && (host->is_local || (has_chance && host->share == 0)))
            reach(s, host);
}

/* A host that an operator has just added gets all the time of a first contact. */
bool host_states_await(struct supervisor *s)
{
    bool is_short = !plan_has_enough(s), awaits = false;
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        if (is_short && !s->next.has_reached_all && host_states_is_eligible(host))
            reach(s, host);
        bool has_chance =
            !s->policy.is_resident && (host->is_wanted || s->now_s - host->since_s < lost_hosts_s);
        awaits |= host->state == HOST_SWEEPING ||
                  (host->state == HOST_REACHING && (is_short || host->is_local || has_chance));
    }
    s->next.has_reached_all |= is_short;
    return awaits;
}

/* A host that is being swept for a lost daemon gets a second order, since mpirun has run on. */
void host_states_sweep(struct supervisor *s)
{
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (fire(s, host, SWEEP))
            order(s, DO_SWEEP, host, 0, s->changeover.has_standby);
}

/* The programs of such a host are sound, and need no second start if the link is mended soon. */
static bool awaits_repair(const struct supervisor *s, const struct supervised_host *host)
{
    return host->standing == STANDING_DRAINED && host->share == 0 && host->programs > 0 &&
           s->policy.is_resident && host->daemon_lost_s > 0 &&
           s->now_s - host->daemon_lost_s < repair_s;
}

void host_states_run_programs(struct supervisor *s, bool next)
{
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        uint32_t count = next && host->next_share > host->share ? host->next_share : host->share;
        count = s->policy.is_resident ? count : 0;
        /* An order for the same count still replaces programs whose members were drained. */
        if (supervisor_host_answers(host) && !awaits_repair(s, host) &&
            (count != host->programs || (count > 0 && host->next_share > 0))) {
            host->programs = count;
            order(s, DO_PROGRAMS, host, count, false);
        }
    }
}

/* A host that has lost its daemon may be back before the status shows that members are missing. */
void host_states_end_unused_programs(struct supervisor *s)
{
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        if (!supervisor_host_answers(host) || host->programs <= host->share ||
            awaits_repair(s, host) || host->state == HOST_SWEEPING ||
            s->now_s - host->since_s < s->policy.detect_s)
            continue;
        host->programs = host->share;
        order(s, DO_PROGRAMS, host, host->share, false);
    }
}

void host_states_use(struct supervisor *s)
{
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        host->share = host->next_share;
        host->has_copies |= host->share > 0;
        if (host->share > 0 && fire(s, host, USE))
            host->daemon_lost_s = 0;
        if (host->share == 0 && host->standing == STANDING_UNLISTED)
            host->standing = STANDING_RETIRED;
    }
    host_states_run_programs(s, false);
}

static void part(struct supervisor *s, struct supervised_host *host)
{
    if (fire(s, host, PART))
        order(s, DO_PART, host, 0, false);
}

static void release(struct supervisor *s, struct supervised_host *host, bool is_confirmed)
{
    order(s, DO_RELEASE, host, 0, is_confirmed);
    host->has_copies = false;
    host->programs = host->ready = host->relays = 0;
}

/* If mpirun never ran, a host without a keeper holds nothing of this launcher. */
void host_states_part(struct supervisor *s)
{
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (s->starts == 0 && fire(s, host, RELEASE))
            release(s, host, true);
        else
            part(s, host);
}

/* srun keeps the connection to a crashed host open. But mpirun names that host, and a living keeper
 * confirms a sweep at once. A signal to the job also ends daemons, on hosts that are busy then. */
static bool has_crashed(const struct supervisor *s, const struct supervised_host *host)
{
    return s->policy.by_batch && !s->stop.is_asked && host->daemon_lost_s > host->heard_s &&
           s->ticked_s - host->daemon_lost_s > confirmation_s;
}

static bool is_overdue(const struct supervisor *s, const struct supervised_host *host)
{
    bool is_patient = s->state == TASK_REACHING || supervisor_is_running(s);
    double limit_s = is_patient ? patient_s : urgent_s, spent_s = s->now_s - host->since_s;
    /* The pipe to a local keeper closes when it dies, so its silence mostly means a busy host. */
    double silent_s = s->policy.detect_s * (host->is_local ? MOST_LIMITS : 1);
    switch (host->state) {
    case HOST_REACHING:
    case HOST_PARTING:
        spent_s -= host->state == HOST_REACHING ? s->policy.health_check_s : 0;
        return spent_s >
                   MOST_LIMITS * limit_s + (s->policy.by_batch ? s->host_count * step_s : 0) ||
               s->now_s - later(host->since_s, later(host->heard_s, s->answered_s)) > limit_s;
    case HOST_SWEEPING:
        return spent_s > MOST_LIMITS * limit_s || s->now_s - host->heard_s > silent_s ||
               has_crashed(s, host);
    case HOST_IDLE:
    case HOST_WORKING:
        return s->now_s - host->heard_s > silent_s;
    default:
        return false;
    }
}

/* A host that has just gone often comes back soon, so the pause is a share of its absence. Attempts
 * take the launcher's cores, so many lost hosts lengthen it. */
static double early_retry_s(const struct supervisor *s, const struct supervised_host *host)
{
    static const double share = 0.125, for_each_host_s = 0.25;
    return later(share * (s->now_s - host->lost_s),
                 for_each_host_s * (1 + host_states_count(s, HOST_LOST)));
}

static void plan_retry(const struct supervisor *s, struct supervised_host *host, bool had_keeper)
{
    double back_s = host->state == HOST_WORKING ? host->since_s : host->reached_s;
    bool is_flapping = had_keeper && s->now_s - back_s < steady_s;
    bool costs_steps = s->policy.by_batch && supervisor_is_running(s) && !had_keeper;
    double usual_s = costs_steps ? batch_retry_s : usual_retry_s;
    if (had_keeper && !is_flapping)
        host->retry_s = 0;
    if (had_keeper)
        host->lost_s = s->now_s;
    bool is_early = !had_keeper && host->lost_s > 0 && !s->policy.by_batch &&
                    early_retry_s(s, host) < host->retry_s;
    host->retry_at_s = s->now_s + (is_early ? early_retry_s(s, host) : host->retry_s);
    if (costs_steps)
        host->retry_at_s = later(host->retry_at_s, s->now_s + batch_retry_s);
    double most_s = is_flapping ? longest_retry_s : later(usual_s, host->retry_s);
    double next_s = later(first_retry_s, 2 * host->retry_s);
    host->retry_s = next_s < most_s ? next_s : most_s;
}

/* mpirun's own children do not depend on the local keeper, unless they are relays. */
static bool is_local_mishap(const struct supervisor *s, const struct supervised_host *host)
{
    return host->is_local && !s->policy.is_resident && host->share > 0 && supervisor_is_running(s);
}

/* Hosts that fail together fall silent within a few heartbeats of each other. */
static bool is_quiet(const struct supervisor *s, const struct supervised_host *host)
{
    return !host->is_local && s->now_s - host->heard_s > s->policy.detect_s / 2;
}

static bool has_stood_still(const struct supervisor *s, double now_s)
{
    return now_s - s->ticked_s > s->policy.detect_s;
}

bool supervisor_is_unsure(const struct supervisor *s, double now_s)
{
    return has_stood_still(s, now_s) || now_s < s->unsure_until_s;
}

/* If most hosts are silent, this may be the smaller side of a split network. Only a restart finds
 * that out (majority.c). A launcher that stood still, as on its file server, may have missed such a
 * silence. */
bool supervisor_may_go_on_without(const struct supervisor *s, const struct supervised_host *host)
{
    uint32_t quiet = 0, heard = 0;
    for (const struct supervised_host *each = s->hosts; each < s->hosts + s->host_count; each++) {
        quiet += each->share > 0 && is_quiet(s, each);
        heard += supervisor_host_answers(each) && !is_quiet(s, each);
    }
    return s->policy.outlives_hosts && !host->is_local && s->run.progress.has_lineup &&
           s->run.outcome == OUTCOME_NONE && quiet <= heard && !supervisor_is_unsure(s, s->now_s);
}

bool supervisor_hears(const struct supervisor *s, const struct supervised_host *host)
{
    return host->state == HOST_WORKING && !is_quiet(s, host) && !host->has_failed &&
           !host->has_lost_daemon;
}

static void go_on_without(struct supervisor *s, struct supervised_host *host)
{
    host->share = 0;
    order(s, DO_GO_ON_WITHOUT, host, 0, false);
}

/* The sweep ends the host's ranks, and its answer shows whether the host lives. */
static void lose_daemon(struct supervisor *s, struct supervised_host *host)
{
    if (host->state != HOST_WORKING || s->state == TASK_SETTLING)
        return;
    if (!supervisor_may_go_on_without(s, host)) {
        supervisor_note_outcome(s, OUTCOME_GONE);
        return;
    }
    go_on_without(s, host);
    s->changeover.has_failed |= s->changeover.has_standby; /* The sweep ends its daemon too. */
    fire(s, host, SWEEP);
    order(s, DO_SWEEP, host, 0, false);
}

static void lose(struct supervisor *s, struct supervised_host *host)
{
    bool was_working = host->state == HOST_WORKING, had_keeper = supervisor_host_answers(host);
    bool was_parting = host->state == HOST_PARTING;
    if (host->state == HOST_LOST || host->state == HOST_RELEASED)
        return;
    /* The operator may have mended the host during this attempt, and so gets another at once. */
    bool stays_wanted = host->is_wanted && host->has_older_attempt;
    bool is_refused = host->is_wanted && !stays_wanted;
    if (!stays_wanted)
        plan_retry(s, host, had_keeper);
    if (had_keeper)
        host->may_be_orphan = !host->has_failed;
    host->is_awaited = false;
    fire(s, host, FAIL);
    if (was_parting) {
        release(s, host, false);
        return;
    }
    order(s, DO_DROP, host, 0, is_refused);
    /* The operator still waits if other hosts have room. */
    if (is_refused && supervisor_missing_members(s) == 0)
        s->refill.is_asked = false;
    host->is_wanted = stays_wanted;
    host->programs = host->ready = host->relays = 0;
    if (!was_working || is_local_mishap(s, host) || s->state == TASK_SETTLING)
        return;
    if (host->is_spare || supervisor_may_go_on_without(s, host))
        go_on_without(s, host);
    else
        supervisor_note_outcome(s, OUTCOME_HOST_LOST);
}

static void take_answer(struct supervisor *s, struct supervised_host *host)
{
    bool is_first = host->state == HOST_REACHING;
    if (!fire(s, host, ANSWER))
        return;
    if (host->state == HOST_RELEASED)
        release(s, host, true);
    if (!is_first)
        return;
    s->answered_s = host->reached_s = s->now_s;
    s->refill.is_asked |= host->is_wanted;
    host->is_wanted = host->is_unknown = host->is_awaited = false;
    if (is_local_mishap(s, host))
        fire(s, host, USE);
}

/* While mpirun starts, an attempt to reach a host would only take cores from it. */
static bool seeks_hosts(const struct supervisor *s)
{
    if (s->state == TASK_REACHING || s->state == TASK_WAITING_FOR_HOSTS)
        return true;
    return supervisor_is_running(s) && s->state != TASK_SETTLING && !s->policy.is_plain &&
           s->run.progress.has_opened && plan_lacks_hosts(s);
}

static bool is_due(const struct supervisor *s, const struct supervised_host *host, bool seeks)
{
    if (s->state == TASK_REACHING) /* Each host gets one attempt, and three once it has answered. */
        return host->retry_s <= (host->reached_s > 0 ? 2 * first_retry_s : 0);
    if (s->state == TASK_GATHERING && s->next.is_takeover && host->retry_s == 0)
        return true;
    if (s->state == TASK_GATHERING && s->next.census.is_wanted && majority_misses(host))
        return s->now_s - host->since_s > first_retry_s;
    if (s->state == TASK_WAITING_FOR_HOSTS && s->next.has_reached_all) /* The time is up. */
        return false;
    if (s->state == TASK_WAITING_FOR_HOSTS && s->now_s - host->since_s > usual_retry_s)
        return true;
    bool is_needed =
        seeks || is_local_mishap(s, host) || (host->is_wanted && supervisor_is_running(s));
    return is_needed && s->now_s >= host->retry_at_s;
}

/* An unused host keeps its copies until the first lineup, which may still restore from them. */
static void let_go(struct supervisor *s, struct supervised_host *host)
{
    if (s->state != TASK_RUNNING || !s->run.progress.has_lineup || host->share > 0 ||
        awaits_repair(s, host))
        return;
    if (host->state == HOST_IDLE)
        part(s, host);
    else if (host->standing == STANDING_LEAVING && fire(s, host, RELEASE))
        release(s, host, !host->has_copies);
}

/* If the launcher was paused, as in a suspended job, the keepers were paused too. */
static void excuse_pause(struct supervisor *s)
{
    double excused_s = s->now_s - s->ticked_s - s->policy.detect_s / 4;
    if (has_stood_still(s, s->now_s))
        s->unsure_until_s = s->now_s + s->policy.detect_s / 2;
    for (uint32_t i = 0; excused_s > 0 && i < s->host_count; i++) {
        struct supervised_host *host = &s->hosts[i];
        host->heard_s = host->heard_s + excused_s < s->now_s ? host->heard_s + excused_s : s->now_s;
        host->since_s = host->since_s + excused_s < s->now_s ? host->since_s + excused_s : s->now_s;
    }
}

static bool may_have_state(const struct supervisor *s, const struct supervised_host *host)
{
    bool has_programs = !s->policy.is_resident || host->programs > 0;
    return host->share > 0 && (host->is_awaited || (supervisor_host_answers(host) && has_programs));
}

/* A failure may come before leaving hosts have saved their steps. If no other host has these steps,
 * the next mpirun uses the leaving hosts again, and then stops or yields with a checkpoint. The
 * end of the hosts' batch jobs bounds these attempts. */
static void hold_back_leaving_hosts(struct supervisor *s)
{
    bool are_needed = s->has_unsaved_steps && !supervisor_is_running(s);
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        are_needed &= !(may_stay(host) && may_have_state(s, host));
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        host->is_held_back = are_needed && host->standing == STANDING_LEAVING &&
                             !host->is_drained && may_have_state(s, host);
}

void host_states_review(struct supervisor *s)
{
    bool seeks = seeks_hosts(s);
    uint32_t reached = 0;
    excuse_pause(s);
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        /* A keeper that has cleaned up closes its link right behind its answer. */
        if (host->has_answer)
            take_answer(s, host);
        if (host->has_failed || is_overdue(s, host))
            lose(s, host);
        if (host->has_lost_daemon)
            lose_daemon(s, host);
        host->has_answer = host->has_failed = host->has_lost_daemon = false;
    }
    if (s->state >= TASK_FLUSHING)
        return;
    hold_back_leaving_hosts(s);
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        if (!host_states_is_eligible(host)) {
            let_go(s, host);
            continue;
        }
        fire(s, host, RECALL);
        if (host->state == HOST_LOST && is_due(s, host, seeks) && reached++ < REACHED_AT_ONCE)
            reach(s, host);
    }
}
