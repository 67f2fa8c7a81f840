/* election.c - see election.h. */
#include "core/supervisor/election.h"

enum { LOOKS_PER_DETECTION = 16, LEFT_OUT_DETECTIONS = 5, LAST_RANK = 8 };

static const double least_left_out_s = 8, least_unrenewed_s = 1.5, longest_look_s = 0.5;

static double larger(double a, double b)
{
    return a > b ? a : b;
}

double election_look_s(const struct election *election)
{
    double look_s = election->detect_s / LOOKS_PER_DETECTION;
    return look_s < longest_look_s ? look_s : longest_look_s;
}

static void take_look(struct election_watch *watch, const struct lease *lease, double passed_s)
{
    bool is_same = lease->term == watch->seen.term && lease->state == watch->seen.state;
    watch->in_state_s = is_same ? watch->in_state_s + passed_s : 0;
    is_same &= lease->renewals == watch->seen.renewals;
    watch->unrenewed_s = is_same ? watch->unrenewed_s + passed_s : 0;
    watch->seen = *lease;
}

/* A closed connection and a silent lease follow a crash of the host, but also a tool that kills the
 * launcher with all its children. Only an answer of that host tells the two apart. */
static enum election_verdict find_errand(const struct election *election)
{
    const struct election_watch *watch = &election->watch;
    enum election_verdict ending = election->holds_state ? ELECTION_SAVE : ELECTION_GIVE_UP;
    double turn_s =
        (election->rank < LAST_RANK ? election->rank : LAST_RANK) * election_look_s(election) / 2;
    if (watch->seen.state == LEASE_KILLED)
        return ending;
    if (watch->seen.state == LEASE_RESIGNED)
        return ELECTION_LEAD;
    /* After an outage of the whole network, the launcher needs a moment to reach the orphans. */
    if (watch->seen.state == LEASE_OUTNUMBERED &&
        watch->in_state_s > election->detect_s / 2 + turn_s)
        return ELECTION_LEAD;
    if (watch->unrenewed_s < larger(least_unrenewed_s, election->detect_s / 3) + turn_s)
        return ELECTION_WAIT;
    if (!election->was_hung_up || watch->seen.term != election->term)
        return ELECTION_LEAD;
    return election->is_launcher_listed ? ELECTION_LEAD_IF_CRASHED : ending;
}

enum election_verdict election_step(struct election *election, const struct lease *lease,
                                    double passed_s)
{
    struct election_watch *watch = &election->watch;
    /* A long gap means that the file server hung, or that the job was suspended. Either kept the
     * launcher from renewing, too, so the launcher gets its whole time again. */
    double most_s = 3 * election_look_s(election);
    bool has_hung = passed_s > larger(least_unrenewed_s, election->detect_s);
    passed_s = passed_s < most_s ? passed_s : most_s;
    watch->outage_s += passed_s;
    if (lease &&
        (lease->state == LEASE_OVER || (lease->lineage && lease->lineage != election->lineage)))
        return ELECTION_GIVE_UP;
    if (watch->outage_s > ELECTION_OUTAGE_DETECTIONS * election->detect_s ||
        watch->left_out_s > larger(least_left_out_s, LEFT_OUT_DETECTIONS * election->detect_s)) {
        watch->outage_s -= election->detect_s;
        watch->left_out_s -= election->detect_s;
        return ELECTION_EXPIRED;
    }
    if (!lease)
        return ELECTION_WAIT;
    take_look(watch, lease, passed_s);
    watch->unrenewed_s = has_hung ? 0 : watch->unrenewed_s;
    watch->left_out_s = lease->state == LEASE_LEADING ? watch->left_out_s + passed_s : 0;
    enum election_verdict errand = find_errand(election);
    if (!election->has_led || errand < ELECTION_LEAD)
        return errand;
    if (errand == ELECTION_SAVE)
        return ELECTION_GIVE_UP;
    /* A second term would only repeat the first, unless another host has led and died since. */
    bool has_died = watch->unrenewed_s > larger(least_unrenewed_s, election->detect_s);
    return has_died && lease->state != LEASE_STARTING ? errand : ELECTION_WAIT;
}
