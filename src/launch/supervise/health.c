/* health.c - see health.h. */
#include "launch/supervise/health.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "launch/follow/event.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/residents.h"
#include "launch/supervise/supervision.h"
#include "store/rundir/health_record.h"
#include "store/rundir/run_file.h"

enum { EARLY_STEPS = 20, MOST_EXPLAINED = 65536, KEY_BYTES = RUNDIR_HOST_BYTES + 32 };

static const double look_every_s = 0.5;

static const char *name_of(const struct place *place)
{
    return *place->own_name ? place->own_name : place->host.name;
}

static struct place *find_place(const struct supervision *s, const char *host)
{
    return s->places->is_alone ? s->places->list : places_find(s->places, host);
}

/* ---- the record ---- */

static json_t *encode(const struct supervision *s, uint32_t i)
{
    const struct suspect *suspect = &s->health.blame.suspects[i];
    const struct place *place = &s->places->list[suspect->last.host];
    return json_pack("{s:s, s:s, s:i, s:i, s:b, s:f, s:i, s:I, s:O*}", "host", name_of(place),
                     "listed", place->host.name, "gpu", suspect->last.gpu, "gpus",
                     (int)s->health.cases[i].gpus, "quarantined", suspect->is_quarantined, "score",
                     suspect->score, "count", (int)suspect->count, "step",
                     (json_int_t)suspect->last.step, "text", s->health.cases[i].text);
}

/* After a failed write the quarantines still hold under this launcher. */
static void store(const struct supervision *s)
{
    if (rundir_check_fence(s->settings->rundir, NULL) == ONWARD_ERR_FENCED)
        return;
    json_t *list = json_copy(s->health.absent);
    for (uint32_t i = 0; i < s->health.blame.used; i++)
        if (s->health.blame.suspects[i].count > 0)
            json_array_append_new(list, encode(s, i));
    run_file_save(rundir_path(s->settings->rundir), HEALTH_RECORD,
                  json_pack("{s:o}", "suspects", list), NULL);
}

/* ---- quarantine ---- */

/* A host keeps as many slots as it has healthy GPUs. */
static uint32_t count_slots_left(const struct supervision *s, uint32_t i)
{
    const struct health *health = &s->health;
    const struct evidence *last = &health->blame.suspects[i].last;
    uint32_t sick = 1, gpus = health->cases[i].gpus, slots = s->places->list[last->host].host.slots;
    for (uint32_t k = 0; k < health->blame.used; k++)
        sick += health->cases[k].is_enforced && health->blame.suspects[k].last.host == last->host;
    if (last->gpu == BLAME_WHOLE_HOST || gpus <= sick)
        return 0;
    return gpus - sick < slots ? gpus - sick : slots;
}

/* Before the first look no keeper has had the time to answer, also after a takeover. */
static bool has_enough_without(const struct supervision *s, uint32_t host, uint32_t slots)
{
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct supervised_host *other = &s->supervisor.hosts[i];
        if (i != host && other->standing == STANDING_LISTED &&
            (s->supervisor.starts == 0 || s->health.look_s == 0 || supervisor_host_answers(other)))
            slots += other->slots;
    }
    return slots > 0 &&
           (slots >= s->supervisor.policy.min_workers || supervisor_oversubscribes(&s->supervisor));
}

static void set_slots(struct supervision *s, struct place *place, uint32_t slots)
{
    const struct supervised_host *host = supervise_host(s, place);
    host_changes_set_slots(s, place, slots);
    if (s->supervisor.policy.is_resident && host->state == HOST_WORKING)
        residents_order(s, supervise_index(s, place), slots < host->share ? slots : host->share);
}

/* No drain can end over a dead link, so the host's standing changes before the task accepts it. */
static bool enforce(struct supervision *s, uint32_t i)
{
    struct suspect *suspect = &s->health.blame.suspects[i];
    struct place *place = &s->places->list[suspect->last.host];
    uint32_t slots = count_slots_left(s, i);
    if (!has_enough_without(s, suspect->last.host, slots))
        return false;
    suspect->is_quarantined = s->health.cases[i].is_enforced = place->is_unhealthy = true;
    s->health.cases[i].taken_slots = slots > 0 ? place->host.slots - slots : 0;
    if (slots > 0) {
        set_slots(s, place, slots);
        return true;
    }
    place->is_shunned = true;
    if (supervise_host(s, place)->standing == STANDING_DRAINED)
        return true;
    if (supervise_host(s, place)->standing == STANDING_LISTED)
        host_changes_set_standing(s, place, STANDING_DRAINED);
    if (supervise_host(s, place)->state == HOST_WORKING)
        requests_put_host(s, "drain", place->host.name, "onward, for a quarantine");
    return true;
}

static void announce(struct supervision *s, uint32_t i)
{
    char line[HEALTH_LINE_BYTES];
    json_t *entry = encode(s, i);
    supervise_warn(s, health_record_describe(entry, line));
    if (s->watch.events_fd < 0) /* Between two mpiruns, the log's new lines are not shown. */
        supervise_say(s, "warning: %s", line);
    notify_tell(s->settings->notify, &(struct notification){.event = "quarantine",
                                                            .text = line,
                                                            .hosts = event_text(entry, "host"),
                                                            .step = event_number(entry, "step"),
                                                            .exit_code = -1});
    json_decref(entry);
}

/* Ends the quarantines whose evidence is gone, and stores the record. */
static void settle(struct supervision *s)
{
    for (uint32_t i = 0; i < s->health.blame.used; i++) {
        const struct suspect *suspect = &s->health.blame.suspects[i];
        struct health_case *its = &s->health.cases[i];
        struct place *place = &s->places->list[suspect->last.host];
        if (!its->is_enforced || suspect->is_quarantined)
            continue;
        its->is_enforced = place->is_unhealthy = false;
        if (its->taken_slots > 0)
            set_slots(s, place, place->host.slots + its->taken_slots);
        if (supervise_host(s, place)->standing == STANDING_DRAINED)
            host_changes_want(s, &place->host);
    }
    store(s);
}

static void release(struct supervision *s, const struct place *place)
{
    struct blame *blame = &s->health.blame;
    for (struct suspect *each = blame->suspects; each < blame->suspects + blame->used; each++)
        if (&s->places->list[each->last.host] == place)
            *each = (struct suspect){.last = each->last};
    if (blame->used > 0)
        settle(s);
}

/* ---- evidence ---- */

static int64_t number_or_unknown(const json_t *facts, const char *key)
{
    return json_is_integer(json_object_get(facts, key)) ? event_number(facts, key) : -1;
}

static struct suspect *add(struct supervision *s, const struct place *place,
                           enum evidence_kind kind, const json_t *facts, const char *text)
{
    struct evidence evidence = {.kind = kind,
                                .host = supervise_index(s, place),
                                .gpu = (int32_t)number_or_unknown(facts, "gpu"),
                                .step = facts ? event_number(facts, "step") : cause_newest_step(s),
                                .subtask = number_or_unknown(facts, "subtask"),
                                .now_s = clock_now_s()};
    struct suspect *suspect = blame_add(&s->health.blame, &evidence);
    if (suspect && !suspect->is_quarantined && suspect->last.kind == kind) {
        struct health_case *its = &s->health.cases[suspect - s->health.blame.suspects];
        json_decref(its->text);
        its->text = json_string(text);
        its->gpus = (uint32_t)event_number(facts, "gpus");
    }
    return suspect;
}

static bool accuse(struct supervision *s, const char *host, enum evidence_kind kind,
                   const json_t *facts, const char *text)
{
    const struct place *place = find_place(s, host);
    if (!place)
        return false;
    const struct suspect *suspect = add(s, place, kind, facts, text);
    uint32_t i = suspect ? (uint32_t)(suspect - s->health.blame.suspects) : 0;
    if (suspect && !suspect->is_quarantined &&
        blame_convicts(&s->health.blame, suspect, s->places->count) && enforce(s, i))
        announce(s, i);
    settle(s);
    return suspect && suspect->is_quarantined;
}

bool health_accuse(struct supervision *s, const char *host, enum evidence_kind kind,
                   const char *text)
{
    if (host && accuse(s, host, kind, NULL, text))
        return true;
    supervise_warn(s, text);
    return false;
}

static const char *name_process(const json_t *facts, const char *field, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%s %lld %s", field, event_number(facts, field),
             event_text(facts, "host"));
    return key;
}

static void remember(struct supervision *s, const char *key, const json_t *facts)
{
    if (json_object_size(s->health.explained) >= MOST_EXPLAINED)
        json_object_clear(s->health.explained);
    json_object_set_new(s->health.explained, key, json_copy((json_t *)facts));
}

static void take_file(struct supervision *s, const json_t *facts)
{
    char key[KEY_BYTES];
    const char *kind = event_text(facts, "kind");
    name_process(facts, "pid", key);
    if (strcmp(kind, "gpu") != 0 || !json_object_get(s->health.explained, key))
        remember(s, key, facts);
    if (!strcmp(kind, "gpu") || !strcmp(kind, "excuse"))
        return;
    if (!strcmp(kind, "program")) {
        blame_acquit(&s->health.blame, event_number(facts, "step"));
        s->health.acquitted_step = event_number(facts, "step");
        settle(s);
    } else if (event_number(facts, "step") != s->health.acquitted_step) {
        accuse(s, event_text(facts, "host"),
               !strcmp(kind, "proof")     ? EVIDENCE_PROOF
               : !strcmp(kind, "failure") ? EVIDENCE_FAILURE
                                          : EVIDENCE_KILL,
               facts, event_text(facts, "text"));
    }
}

/* The other files record exceptions, by which a program learns that it is not the first to fail. */
static void read_files(struct supervision *s, bool forgets_exceptions)
{
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/evidence", rundir_path(s->settings->rundir));
    DIR *folder = opendir(path);
    if (!folder)
        return;
    for (const struct dirent *entry; (entry = file_next_entry(folder));) {
        json_t *facts =
            ends_with(entry->d_name, ".json") ? run_file_load(path, entry->d_name) : NULL;
        bool is_stale = forgets_exceptions && ends_with(entry->d_name, ".raised");
        if ((facts || is_stale) && unlinkat(dirfd(folder), entry->d_name, 0) == 0 && facts)
            take_file(s, facts);
        json_decref(facts);
    }
    closedir(folder);
}

void health_look(struct supervision *s, bool is_urgent)
{
    struct health *health = &s->health;
    double now_s = clock_now_s();
    if (!is_urgent && now_s < health->look_s)
        return;
    health->look_s = now_s + look_every_s;
    if (s->watch.status.step != health->step) {
        blame_fade(&health->blame, now_s - health->stepped_s);
        health->step = s->watch.status.step;
        health->stepped_s = now_s;
    }
    read_files(s, false);
}

void health_note_hang(struct supervision *s, int32_t pid)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof key, "hang %d", pid);
    remember(s, key, json_true());
}

void health_note_lost_daemon(struct supervision *s, uint32_t host)
{
    s->health.lost_daemon = (struct lost_daemon){host, clock_now_s()};
}

void health_note_answer(struct supervision *s, uint32_t host)
{
    /* A later answer comes after an outage or a reboot. */
    static const double answer_limit_s = 3, repeat_limit_s = 600;
    struct lost_daemon lost = s->health.lost_daemon, before = s->health.survived_daemon;
    if (lost.host != host || clock_now_s() > lost.at_s + answer_limit_s ||
        lost.at_s == before.at_s || s->supervisor.stop.is_asked)
        return;
    s->health.survived_daemon = lost;
    if (before.at_s > 0 && before.host == host && lost.at_s < before.at_s + repeat_limit_s)
        accuse(s, s->places->list[host].host.name, EVIDENCE_PROOF, NULL,
               "mpirun lost its daemon there twice, though the host answers");
}

static enum evidence_kind weigh_loss(struct supervision *s, const json_t *lost, char *text,
                                     size_t text_bytes)
{
    char key[KEY_BYTES];
    const char *ended = event_text(lost, "ended");
    snprintf(key, sizeof key, "hang %lld", event_number(lost, "pid"));
    if (json_object_del(s->health.explained, key) == 0) {
        snprintf(text, text_bytes, "a worker hung");
        return EVIDENCE_FAILURE;
    }
    snprintf(text, text_bytes, "a worker died%s%s", *ended ? " of " : "", ended);
    if (begins_with(ended, "SIG") && strcmp(ended, "SIGKILL") && strcmp(ended, "SIGTERM"))
        return EVIDENCE_FAILURE;
    const json_t *joined = json_object_get(s->health.explained, name_process(lost, "member", key));
    bool is_early =
        joined && event_number(lost, "step") - event_number(joined, "step") < EARLY_STEPS;
    return is_early ? EVIDENCE_EARLY_KILL : EVIDENCE_KILL;
}

/* The only host of a task is no suspect for a loss, since nothing tells it from the program. */
static void take_loss(struct supervision *s, const json_t *lost)
{
    char key[KEY_BYTES], text[96];
    health_look(s, true);
    enum evidence_kind kind = weigh_loss(s, lost, text, sizeof text);
    json_t *told = json_object_get(s->health.explained, name_process(lost, "pid", key));
    bool is_explained = told && strcmp(event_text(told, "kind"), "gpu") != 0;
    bool has_died = *event_text(lost, "ended") || json_object_get(lost, "relay_pid");
    bool is_of_gpu = told && kind == EVIDENCE_FAILURE;
    if (s->settings->has_commands || s->supervisor.stop.is_asked ||
        event_number(lost, "rank") < 0 || !has_died || is_explained ||
        (s->places->count == 1 && !is_of_gpu))
        return;
    json_t *facts = json_copy((json_t *)lost);
    if (is_of_gpu)
        json_object_update_missing(facts, told);
    accuse(s, event_text(lost, "host"), kind, facts, text);
    json_decref(facts);
    if (*s->losses.poison) {
        blame_acquit(&s->health.blame, event_number(lost, "step"));
        settle(s);
    }
}

void health_see_event(struct supervision *s, const json_t *event)
{
    char key[KEY_BYTES];
    const char *what = event_text(event, "event"), *host = event_text(event, "host");
    const json_t *lost_hosts = json_object_get(event, "hosts_lost");
    for (size_t i = 0; json_is_string(json_array_get(lost_hosts, i)); i++)
        accuse(s, json_string_value(json_array_get(lost_hosts, i)), EVIDENCE_REMARK, event,
               "it stopped answering");
    if (!strcmp(what, "lost")) {
        take_loss(s, event);
    } else if (!strcmp(what, "joined")) {
        remember(s, name_process(event, "member", key), event);
    } else if (!strcmp(what, "slow") && json_object_get(event, "expected_step_s")) {
        if (s->places->count > 1)
            accuse(s, host, EVIDENCE_REMARK, event, event_text(event, "text"));
    } else if (*host && json_is_true(json_object_get(event, "accepted"))) {
        if (!strcmp(event_text(event, "request"), "undrain"))
            release(s, find_place(s, host));
        else if (!strcmp(event_text(event, "by"), RUNDIR_BY_VERIFICATION))
            accuse(s, host, EVIDENCE_PROOF, event, "it computed wrong bits");
    }
}

static void inherit(struct supervision *s, json_t *entry)
{
    char own[HOSTS_NAME_BYTES] = "", line[HEALTH_LINE_BYTES];
    gethostname(own, sizeof own - 1);
    bool is_elsewhere = s->places->is_alone && strcmp(own, event_text(entry, "host")) != 0;
    const struct place *place = is_elsewhere ? NULL : find_place(s, event_text(entry, "listed"));
    struct suspect *suspect =
        place ? add(s, place, EVIDENCE_REMARK, entry, event_text(entry, "text")) : NULL;
    if (!suspect) {
        json_array_append(s->health.absent, entry);
        return;
    }
    *suspect = (struct suspect){.last = suspect->last,
                                .score = json_number_value(json_object_get(entry, "score")),
                                .count = (uint32_t)event_number(entry, "count")};
    if (json_is_true(json_object_get(entry, "quarantined")))
        supervise_say(s, "warning: %s; %s", health_record_describe(entry, line),
                      enforce(s, (uint32_t)(suspect - s->health.blame.suspects))
                          ? "`onward undrain' uses it again"
                          : "it is used all the same, since too few workers would be left");
}

void health_open(struct supervision *s)
{
    json_t *list = health_record_load(rundir_path(s->settings->rundir));
    s->health.absent = json_array();
    s->health.explained = json_object();
    s->health.stepped_s = clock_now_s();
    for (size_t i = 0; i < json_array_size(list); i++)
        inherit(s, json_array_get(list, i));
    json_decref(list);
    read_files(s, s->settings->succession.won.term == 0);
    s->health.acquitted_step = -1;
}

void health_close(struct supervision *s)
{
    for (uint32_t i = 0; i < s->health.blame.used; i++)
        json_decref(s->health.cases[i].text);
    json_decref(s->health.absent);
    json_decref(s->health.explained);
}
