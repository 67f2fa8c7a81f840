/* link_watch.c - see link_watch.h. */
#include "launch/detect/link_watch.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/words.h"
#include "host/keeper/traffic.h"
#include "launch/follow/event.h"

enum { SURVEYS_PER_DETECTION = 5, SURVEYS_PER_WINDOW = 15, MOST_PAIRS = 8192, MOST_NAMED = 3 };
/* A window is judged so many surveys after its end, since a bad link delays the reports. */
enum { REPORT_SURVEYS = 2, TEXT_BYTES = 256, EVIDENCE_BYTES = 80 };

static const double least_survey_s = 0.5, most_survey_s = 2, recent_s = 60, retry_s = 60,
                    remind_s = 600;
/* These are fractions of detect_s. */
static const double dead_share = 0.75, absent_share = 0.5;

struct surveyed_host {
    json_t *unanswered, *traffic; /* the newest rows, or NULL */
    double asked_s;               /* when the oldest open survey was ordered, or 0 */
    double answered_s;
    double absent_s;   /* when the keeper was last overdue. The supervisor judges such a host. */
    double quiet_s[2]; /* until when the host is not named again, and not asked to go again */
};

/* The bad links of one judgement. */
struct findings {
    uint32_t count;
    struct link_pair pairs[MOST_PAIRS];
    char evidence[MOST_PAIRS][EVIDENCE_BYTES];
    struct link_host hosts[HOSTS_MAX];
};

struct link_watch {
    struct link_watch_settings settings;
    int64_t incarnation, step;
    double stepped_s, computed_s; /* when a step last ended, and a worker was last in its program */
    double survey_s;              /* when the next survey is due */
    uint64_t surveys;
    double restarted_s; /* when mpirun last started again, or 0 */
    json_t *probes;     /* the result of the workers' probes, or NULL */
    struct keepers_call prober;
    struct step_window {
        double begun_s;
        int64_t step;
        double longest_s;      /* between two ends of a step that the heartbeats showed */
        int64_t longest_steps; /* that ended in this time */
        uint32_t looks, waiting_looks;
    } window;
    struct link_pace pace; /* of the last window */
    double mean_step_s;    /* of its whole steps, or 0 */
    /* A step's time multiplied by its workers, in the last two windows without a bad link. A fault
     * may have begun in the newer one. */
    double calm_work_s[2];
    struct surveyed_host hosts[HOSTS_MAX];
    struct findings found;
};

struct link_watch *link_watch_create(const struct link_watch_settings *settings)
{
    struct link_watch *watch = calloc(1, sizeof *watch);
    if (watch)
        watch->settings = *settings;
    return watch;
}

static void replace_rows(json_t **rows, json_t *newer)
{
    json_decref(*rows);
    *rows = json_incref(newer);
}

static void forget_surveys(struct link_watch *watch)
{
    for (struct surveyed_host *host = watch->hosts; host < watch->hosts + HOSTS_MAX; host++) {
        replace_rows(&host->unanswered, NULL);
        replace_rows(&host->traffic, NULL);
        host->asked_s = 0;
    }
    replace_rows(&watch->probes, NULL);
}

void link_watch_destroy(struct link_watch *watch)
{
    if (watch)
        forget_surveys(watch);
    free(watch);
}

void link_watch_begin(struct link_watch *watch, int64_t incarnation)
{
    forget_surveys(watch);
    watch->restarted_s = watch->incarnation > 0 ? clock_now_s() : 0;
    watch->incarnation = incarnation;
    watch->stepped_s = watch->computed_s = clock_now_s();
    watch->survey_s = watch->stepped_s + least_survey_s;
    watch->step = watch->window.step = -1;
}

void link_watch_take_probes(struct link_watch *watch, struct keepers_call call,
                            const json_t *result)
{
    replace_rows(&watch->probes, (json_t *)result);
    watch->prober = call;
}

void link_watch_take(struct link_watch *watch, uint32_t host, const json_t *survey)
{
    struct surveyed_host *own = &watch->hosts[host];
    own->answered_s = clock_now_s();
    if (own->asked_s > 0 &&
        own->answered_s - own->asked_s > absent_share * watch->settings.detect_s)
        own->absent_s = own->answered_s;
    own->asked_s = 0;
    replace_rows(&own->unanswered, json_object_get(survey, "unanswered"));
    if (json_object_get(survey, "traffic"))
        replace_rows(&own->traffic, json_object_get(survey, "traffic"));
}

/* ---- from bad links to hosts ---- */

static const struct places *places_of(const struct link_watch *watch)
{
    return watch->settings.keepers->places;
}

static bool is_surveyed(const struct link_watch *watch, uint32_t host)
{
    const struct link *link = watch->settings.keepers->links[host];
    const struct place *place = &places_of(watch)->list[host];
    return link && link->has_spoken && !link->has_failed && !link->is_parting && place->usable &&
           place->share > 0;
}

/* Returns false unless exactly one host has the address, and that host is in use. */
static bool find_peer(const struct link_watch *watch, json_int_t address, struct link_pair *pair)
{
    const struct places *places = places_of(watch);
    uint32_t count = 0;
    for (uint32_t i = 0; i < places->count; i++)
        for (uint32_t k = 0; k < places->list[i].address_count; k++)
            if (places->list[i].addresses[k].address == address && count++ == 0)
                pair->hosts[1] = i;
    return count == 1 && pair->hosts[1] != pair->hosts[0] && is_surveyed(watch, pair->hosts[1]);
}

static void clear_findings(struct link_watch *watch)
{
    watch->found.count = 0;
    memset(watch->found.hosts, 0, places_of(watch)->count * sizeof *watch->found.hosts);
}

static void suspect(struct findings *found, struct link_pair pair, double weight)
{
    found->hosts[pair.hosts[0]].suspicion += weight;
    found->hosts[pair.hosts[1]].suspicion += weight;
}

static bool has_end(struct link_pair pair, uint32_t host)
{
    return pair.hosts[0] == host || pair.hosts[1] == host;
}

static void add_finding(struct findings *found, struct link_pair pair, const char *evidence)
{
    if (found->count == MOST_PAIRS)
        return;
    for (uint32_t i = 0; i < found->count; i++)
        if (has_end(found->pairs[i], pair.hosts[0]) && has_end(found->pairs[i], pair.hosts[1]))
            return;
    snprintf(found->evidence[found->count], EVIDENCE_BYTES, "%s", evidence);
    found->pairs[found->count++] = pair;
}

static void describe(const struct link_watch *watch, uint32_t host, struct words *words)
{
    const struct findings *found = &watch->found;
    const struct place *list = places_of(watch)->list;
    uint32_t count = 0, first = 0;
    words_add(words, "the link between %.40s and", list[host].host.name);
    for (uint32_t i = 0; i < found->count; i++) {
        const uint32_t *ends = found->pairs[i].hosts;
        if (!has_end(found->pairs[i], host) || count++ >= MOST_NAMED)
            continue;
        first = count == 1 ? i : first;
        words_add(words, "%s %.40s", count > 1 ? "," : "", list[ends[ends[0] == host]].host.name);
    }
    if (count > MOST_NAMED)
        words_add(words, " and %u more", count - MOST_NAMED);
    words_add(words, " %s", found->evidence[first]);
}

/* Returns false if most hosts would have to go, since the cause is shared then. */
static bool choose_hosts(struct link_watch *watch, uint32_t *chosen_workers)
{
    const struct places *places = places_of(watch);
    struct findings *found = &watch->found;
    uint32_t used = 0;
    for (uint32_t i = 0; i < beats_count(watch->settings.beats); i++) {
        const struct beat *beat = beats_worker(watch->settings.beats, i);
        const struct place *place = beat ? places_find(places, beat->host) : NULL;
        if (!place)
            continue;
        found->hosts[place - places->list].workers++;
        found->hosts[place - places->list].holders += beat->holding != BEAT_HOLDS_NOTHING;
    }
    for (uint32_t i = 0; i < places->count; i++) {
        found->hosts[i].has_launcher = places->list[i].is_local;
        used += is_surveyed(watch, i);
    }
    uint32_t chosen = links_choose(found->pairs, found->count, found->hosts, places->count);
    for (uint32_t i = 0; i < places->count; i++)
        *chosen_workers += found->hosts[i].is_chosen ? found->hosts[i].workers : 0;
    return 2 * chosen <= used;
}

/* Returns true, and fills cause, if a host goes by a restart. A host that stays is named only now
 * and then. */
static bool act(struct link_watch *watch, bool are_dead, char *cause, size_t cause_bytes)
{
    const struct link_watch_settings *settings = &watch->settings;
    uint32_t workers = 0, named = 0;
    bool has_culprits = choose_hosts(watch, &workers), has_removed = false;
    bool removes = has_culprits && (are_dead || links_removal_pays(&watch->pace, workers));
    for (uint32_t i = 0; i < places_of(watch)->count; i++) {
        char text[TEXT_BYTES];
        struct words words = words_start(text, sizeof text);
        double *quiet_s = &watch->hosts[i].quiet_s[removes];
        if (!watch->found.hosts[i].is_chosen || clock_now_s() < *quiet_s)
            continue;
        *quiet_s = clock_now_s() + (removes ? retry_s : remind_s);
        if (!has_culprits && named++ > 0)
            continue;
        if (!has_culprits)
            words_add(&words, "most hosts have bad links, so none is left out: ");
        describe(watch, i, &words);
        const char *host = has_culprits ? places_of(watch)->list[i].host.name : NULL;
        if (!settings->accuse(settings->context, host, removes, text) || !removes)
            continue;
        /* Workers that have probed their links wait for a restart. */
        if (are_dead && !watch->probes && settings->leave_out(settings->context, i))
            continue;
        *quiet_s = 0;
        has_removed = true;
        snprintf(cause, cause_bytes, "%s", text);
    }
    return has_removed;
}

/* ---- dead links ---- */

/* A connection that was never established may be a program's attempt at a closed port, so it counts
 * only while no worker computes. */
static void judge_unanswered(struct link_watch *watch, uint32_t host, json_t *row)
{
    char evidence[EVIDENCE_BYTES];
    struct link_pair pair = {{host, 0}};
    json_int_t address;
    double first_s, last_s;
    int is_established;
    if (json_unpack(row, TRAFFIC_UNANSWERED_ROW, &address, &first_s, &last_s, &is_established) !=
            0 ||
        !find_peer(watch, address, &pair))
        return;
    const struct surveyed_host *own = &watch->hosts[host], *peer = &watch->hosts[pair.hosts[1]];
    double since_s = fmax(own->answered_s - first_s, fmax(own->absent_s, peer->absent_s));
    double tried_s = own->answered_s - last_s, limit_s = dead_share * watch->settings.detect_s;
    double moved_s = fmax(watch->stepped_s, is_established ? 0 : watch->computed_s);
    suspect(&watch->found, pair, first_s);
    snprintf(evidence, sizeof evidence, "is dead: no packet was answered for %.0f s", first_s);
    if (tried_s - since_s >= limit_s && peer->answered_s > tried_s &&
        clock_now_s() - moved_s >= limit_s)
        add_finding(&watch->found, pair, evidence);
}

/* Returns whether the workers have left a result of their probes. */
static bool read_probes(struct link_watch *watch)
{
    char evidence[EVIDENCE_BYTES];
    const struct places *places = places_of(watch);
    const json_t *result = watch->probes, *pairs = json_object_get(result, "pairs");
    snprintf(evidence, sizeof evidence, "is dead: %.16s failed, and so did a probe",
             event_text(result, "backend"));
    for (size_t i = 0; i < json_array_size(pairs); i++) {
        const char *one, *other;
        const struct place *a, *b;
        if (json_unpack(json_array_get(pairs, i), "[s, s]", &one, &other) == 0 &&
            (a = places_find(places, one)) && (b = places_find(places, other)) && a != b)
            add_finding(
                &watch->found,
                (struct link_pair){{(uint32_t)(a - places->list), (uint32_t)(b - places->list)}},
                evidence);
    }
    return result != NULL;
}

/* The workers wait for the restart until their call is answered. */
static bool judge_dead_links(struct link_watch *watch, char *cause, size_t cause_bytes)
{
    clear_findings(watch);
    for (uint32_t host = 0; host < places_of(watch)->count; host++)
        for (size_t i = 0;
             is_surveyed(watch, host) && i < json_array_size(watch->hosts[host].unanswered); i++)
            judge_unanswered(watch, host, json_array_get(watch->hosts[host].unanswered, i));
    bool has_probes = clock_now_s() - watch->stepped_s > least_survey_s && read_probes(watch);
    bool has_removed = watch->found.count > 0 && act(watch, true, cause, cause_bytes);
    if (has_probes && !has_removed) {
        keepers_reply(watch->settings.keepers, watch->prober, NULL);
        replace_rows(&watch->probes, NULL);
    }
    return has_removed;
}

/* ---- lossy and slow links ---- */

static bool read_traffic(const struct link_watch *watch, uint32_t host, size_t index,
                         json_int_t *address, struct link_traffic *sum)
{
    return json_unpack(json_array_get(watch->hosts[host].traffic, index), TRAFFIC_ROW, address,
                       &sum->packets, &sum->lost_packets, &sum->bytes, &sum->busy_s, &sum->surveys,
                       &sum->lossy_surveys, &sum->queued_surveys) == 0;
}

static void judge_traffic(struct link_watch *watch, uint32_t host, double best_bytes_per_s)
{
    char evidence[EVIDENCE_BYTES];
    struct link_traffic sum;
    json_int_t address;
    for (size_t i = 0; read_traffic(watch, host, i, &address, &sum); i++) {
        struct link_pair pair = {{host, 0}};
        if (sum.lossy_surveys + sum.queued_surveys == 0 || !find_peer(watch, address, &pair))
            continue;
        enum link_grade grade = links_grade(&sum, best_bytes_per_s);
        suspect(&watch->found, pair, sum.lossy_surveys + sum.queued_surveys);
        if (grade == LINK_LOSSY)
            snprintf(evidence, sizeof evidence, "loses %.0f %% of its packets",
                     100 * sum.lost_packets / sum.packets);
        else
            snprintf(evidence, sizeof evidence,
                     "is slow: it carries %.2f MB/s, and the best link %.1f MB/s",
                     links_bytes_per_s(&sum) / 1e6, best_bytes_per_s / 1e6);
        watch->pace.breaks_mpirun |= grade == LINK_LOSSY && watch->restarted_s > 0 &&
                                     clock_now_s() - watch->restarted_s < recent_s;
        if (links_hold_up(grade, &watch->pace))
            add_finding(&watch->found, pair, evidence);
    }
}

/* The steps go on, so an ordinary drain takes a host out. */
static void judge_window(struct link_watch *watch)
{
    char unused[TEXT_BYTES];
    struct link_traffic sum;
    json_int_t address;
    double best_bytes_per_s = 0;
    clear_findings(watch);
    for (uint32_t host = 0; host < places_of(watch)->count; host++)
        for (size_t i = 0; read_traffic(watch, host, i, &address, &sum); i++)
            best_bytes_per_s = fmax(best_bytes_per_s, links_bytes_per_s(&sum));
    for (uint32_t host = 0; host < places_of(watch)->count; host++) {
        judge_traffic(watch, host, best_bytes_per_s);
        replace_rows(&watch->hosts[host].traffic, NULL);
    }
    if (watch->found.count > 0) {
        act(watch, false, unused, sizeof unused);
    } else if (watch->mean_step_s > 0) {
        watch->calm_work_s[1] = watch->calm_work_s[0];
        watch->calm_work_s[0] = watch->mean_step_s * watch->pace.workers;
    }
}

/* A window of the steps begins and ends with the end of a step, so it may span several of the
 * traffic. Until it has ended, the running step gives a lower bound. The mean leaves out the
 * longest step, or one stall would make a slow link look normal from then on. */
static void measure_pace(struct link_watch *watch, uint32_t workers)
{
    struct step_window *window = &watch->window;
    int64_t steps = window->step < 0 ? 0 : watch->step - window->step;
    double span_s = watch->stepped_s - window->begun_s;
    if (steps > window->longest_steps) {
        span_s -= window->longest_s;
        steps -= window->longest_steps;
    }
    watch->mean_step_s = steps > 0 ? span_s / (double)steps : 0;
    watch->pace = (struct link_pace){
        .step_s = fmax(watch->mean_step_s, clock_now_s() - watch->stepped_s),
        .calm_step_s = fmin(watch->calm_work_s[0], watch->calm_work_s[1]) / fmax(workers, 1),
        .waiting_share = window->waiting_looks / fmax(window->looks, 1),
        .workers = workers};
    if (steps > 0)
        *window = (struct step_window){.begun_s = watch->stepped_s, .step = watch->step};
}

/* Returns the number of workers. */
static uint32_t look_at_workers(struct link_watch *watch)
{
    const struct beats *beats = watch->settings.beats;
    uint32_t workers = 0, waiting = 0;
    for (uint32_t i = 0; i < beats_count(beats); i++) {
        const struct beat *beat = beats_worker(beats, i);
        workers += beat != NULL;
        waiting += beat && beat->place == BEAT_INSIDE;
    }
    if (waiting < workers)
        watch->computed_s = clock_now_s();
    if (workers > 0 && watch->step != beats_newest_step(beats)) {
        if (clock_now_s() - watch->stepped_s > watch->window.longest_s) {
            watch->window.longest_s = clock_now_s() - watch->stepped_s;
            watch->window.longest_steps = beats_newest_step(beats) - watch->step;
        }
        watch->step = beats_newest_step(beats);
        watch->stepped_s = clock_now_s();
    }
    if (watch->window.step < 0 || watch->step < watch->window.step)
        watch->window = (struct step_window){.begun_s = watch->stepped_s, .step = watch->step};
    watch->window.looks++;
    watch->window.waiting_looks += workers > 0 && waiting == workers;
    return workers;
}

static void order_surveys(struct link_watch *watch, bool ends_window)
{
    for (uint32_t host = 0; host < places_of(watch)->count; host++) {
        if (!is_surveyed(watch, host))
            continue;
        if (watch->hosts[host].asked_s == 0)
            watch->hosts[host].asked_s = clock_now_s();
        link_send(watch->settings.keepers->links[host],
                  json_pack("{s:s, s:b, s:i}", "order", "survey", "ends", ends_window, "launcher",
                            places_of(watch)->list[host].is_local ? getpid() : 0));
    }
}

bool link_watch_look(struct link_watch *watch, char *cause, size_t cause_bytes)
{
    if (places_of(watch)->count < 2)
        return false;
    uint32_t workers = look_at_workers(watch);
    if (clock_now_s() < watch->survey_s)
        return false;
    double pause_s = watch->settings.detect_s / SURVEYS_PER_DETECTION;
    uint64_t phase = ++watch->surveys % SURVEYS_PER_WINDOW;
    watch->survey_s = clock_now_s() + fmin(fmax(pause_s, least_survey_s), most_survey_s);
    order_surveys(watch, phase == 0);
    if (phase == 0)
        measure_pace(watch, workers);
    if (phase == REPORT_SURVEYS)
        judge_window(watch);
    return judge_dead_links(watch, cause, cause_bytes);
}
