/* health.c - see health.h. */
#include "launch/supervise/health.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/message.h"
#include "launch/follow/event.h"
#include "launch/pool/host_changes.h"
#include "launch/task/residents.h"
#include "store/rundir/health_record.h"
#include "store/rundir/run_file.h"

enum { EARLY_STEPS = 20, MOST_EXPLAINED = 65536, KEY_BYTES = RUNDIR_HOST_BYTES + 32 };

/* A keeper's report of a kill for memory comes up to this long before or after the loss. */
static const double memory_kill_s = 10;

static const char *name_of(const struct place *place)
{
    return *place->own_name ? place->own_name : place->host.name;
}

static struct place *find_place(const struct task *task, const char *host)
{
    return task->places->is_alone ? task->places->list : places_find(task->places, host);
}

/* ---- the record ---- */

static json_t *encode(const struct health *health, uint32_t i)
{
    const struct suspect *suspect = &health->blame.suspects[i];
    const struct place *place = &health->task->places->list[suspect->last.host];
    return json_pack("{s:s, s:s, s:i, s:i, s:b, s:f, s:i, s:I, s:O*}", "host", name_of(place),
                     "listed", place->host.name, "gpu", suspect->last.gpu, "gpus",
                     (int)health->cases[i].gpus, "quarantined", suspect->is_quarantined, "score",
                     suspect->score, "count", (int)suspect->count, "step",
                     (json_int_t)suspect->last.step, "text", health->cases[i].text);
}

/* After a failed write the quarantines still hold under this launcher. */
static void store(const struct health *health)
{
    if (rundir_check_fence(health->task->settings->rundir, NULL) == ONWARD_ERR_FENCED)
        return;
    json_t *list = json_copy(health->absent);
    for (uint32_t i = 0; i < health->blame.used; i++)
        if (health->blame.suspects[i].count > 0)
            json_array_append_new(list, encode(health, i));
    run_file_save(rundir_path(health->task->settings->rundir), HEALTH_RECORD,
                  json_pack("{s:o}", "suspects", list), NULL);
}

/* ---- quarantine ---- */

/* A host keeps as many slots as it has healthy GPUs. */
static uint32_t count_slots_left(const struct health *health, uint32_t i)
{
    const struct evidence *last = &health->blame.suspects[i].last;
    uint32_t sick = 1, gpus = health->cases[i].gpus,
             slots = health->task->places->list[last->host].host.slots;
    for (uint32_t k = 0; k < health->blame.used; k++)
        sick += health->cases[k].is_enforced && health->blame.suspects[k].last.host == last->host;
    if (last->gpu == BLAME_WHOLE_HOST || gpus <= sick)
        return 0;
    return gpus - sick < slots ? gpus - sick : slots;
}

/* Before the first look no keeper has had the time to answer, also after a takeover. */
static bool has_enough_without(const struct health *health, const struct evidence *evidence,
                               uint32_t slots)
{
    struct task *task = health->task;
    uint32_t host = evidence->host, hosts = slots > 0;
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct supervised_host *other = &task->supervisor.hosts[i];
        hosts += i != host && other->standing == STANDING_LISTED;
        if (i != host && other->standing == STANDING_LISTED &&
            (task->supervisor.starts == 0 || health->look_s == 0 || supervisor_host_answers(other)))
            slots += other->slots;
    }
    /* Ranks that need the host stop without it. That pays if the batch system brings another host,
     * or if this one is proven sick. A job that begins on the host could not avoid it, so its next
     * allocation would be no better. */
    bool stop_pays = task->settings->job.nodes.most > 0 ||
                     (task->settings->job.requeues ? task->supervisor.starts > 0
                                                   : evidence->kind == EVIDENCE_PROOF);
    if (task->settings->waits_for_members && !stop_pays &&
        (hosts < health->least_hosts || slots < task->supervisor.policy.min_workers))
        return false;
    return slots > 0 && (slots >= task->supervisor.policy.min_workers ||
                         supervisor_oversubscribes(&task->supervisor));
}

/* A program that accuses its own GPU still lives. If the keeper did not know which one it is, a
 * healthy program would lose its slot. */
static void set_slots(struct task *task, struct place *place, uint32_t slots, int32_t culprit_pid)
{
    const struct supervised_host *host = task_host(task, place);
    host_changes_set_slots(task, place, slots);
    if (task->supervisor.policy.is_resident && host->state == HOST_WORKING)
        residents_order(task, task_host_index(task, place),
                        slots < host->share ? slots : host->share, culprit_pid);
}

/* No drain can end over a dead link, so the host's standing changes before the task accepts it. */
static bool enforce(struct health *health, uint32_t i, int32_t culprit_pid)
{
    struct task *task = health->task;
    struct suspect *suspect = &health->blame.suspects[i];
    struct place *place = &task->places->list[suspect->last.host];
    uint32_t slots = count_slots_left(health, i);
    if (!has_enough_without(health, &suspect->last, slots))
        return false;
    suspect->is_quarantined = health->cases[i].is_enforced = place->is_unhealthy = true;
    health->cases[i].taken_slots = slots > 0 ? place->host.slots - slots : 0;
    if (slots > 0) {
        set_slots(task, place, slots, culprit_pid);
        return true;
    }
    place->is_shunned = true;
    if (task_host(task, place)->standing == STANDING_DRAINED)
        return true;
    if (task_host(task, place)->standing == STANDING_LISTED)
        host_changes_set_standing(task, place, STANDING_DRAINED);
    if (task_host(task, place)->state == HOST_WORKING)
        task_put_host_request(task, "drain", place->host.name, "onward, for a quarantine");
    return true;
}

static void show_quarantine(struct task *task, const char *line, const char *advice)
{
    char text[2 * HEALTH_LINE_BYTES];
    snprintf(text, sizeof text, "%s%s%s%s",
             task->settings->has_fixed_ranks ? "" : "warning: ", line, *advice ? "; " : "", advice);
    task_show(task, MESSAGE_QUARANTINE, text);
}

static void announce(struct health *health, uint32_t i)
{
    struct task *task = health->task;
    char line[HEALTH_LINE_BYTES];
    json_t *entry = encode(health, i);
    task_warn_message(task, MESSAGE(QUARANTINE, "%s", health_record_describe(entry, line)));
    if (!task->watch.is_on) /* Between two mpiruns, the log's new lines are not shown. */
        show_quarantine(task, line, "");
    task_notify(task, "quarantine", line, event_text(entry, "host"), event_number(entry, "step"));
    json_decref(entry);
}

/* Ends the quarantines whose evidence is gone, and stores the record. */
static void settle(struct health *health)
{
    struct task *task = health->task;
    for (uint32_t i = 0; i < health->blame.used; i++) {
        const struct suspect *suspect = &health->blame.suspects[i];
        struct health_case *its = &health->cases[i];
        struct place *place = &task->places->list[suspect->last.host];
        if (!its->is_enforced || suspect->is_quarantined)
            continue;
        its->is_enforced = place->is_unhealthy = false;
        if (its->taken_slots > 0)
            set_slots(task, place, place->host.slots + its->taken_slots, 0);
        if (task_host(task, place)->standing == STANDING_DRAINED)
            host_changes_want(task, &place->host);
    }
    store(health);
}

static void release(struct health *health, const struct place *place)
{
    struct blame *blame = &health->blame;
    for (struct suspect *each = blame->suspects; each < blame->suspects + blame->used; each++)
        if (&health->task->places->list[each->last.host] == place)
            *each = (struct suspect){.last = each->last};
    if (blame->used > 0)
        settle(health);
}

void health_release(struct health *health, const bool *is_marked)
{
    for (uint32_t host = 0; host < health->task->places->count; host++)
        if (is_marked[host])
            release(health, &health->task->places->list[host]);
}

void health_acquit(struct health *health)
{
    if (health->failed_step < 0)
        return;
    blame_acquit(&health->blame, health->failed_step);
    health->failed_step = -1;
    settle(health);
}

/* ---- evidence ---- */

static int64_t number_or_unknown(const json_t *facts, const char *key)
{
    return json_is_integer(json_object_get(facts, key)) ? event_number(facts, key) : -1;
}

static struct suspect *add(struct health *health, const struct place *place,
                           enum evidence_kind kind, const json_t *facts, const char *text)
{
    struct evidence evidence = {.kind = kind,
                                .host = task_host_index(health->task, place),
                                .gpu = (int32_t)number_or_unknown(facts, "gpu"),
                                .step = facts ? event_number(facts, "step")
                                              : monitor_newest_step(health->monitor),
                                .subtask = number_or_unknown(facts, "subtask"),
                                .now_s = clock_now_s()};
    struct suspect *suspect = blame_add(&health->blame, &evidence);
    if (suspect && !suspect->is_quarantined && suspect->last.kind == kind) {
        struct health_case *its = &health->cases[suspect - health->blame.suspects];
        json_decref(its->text);
        its->text = json_string(text);
        its->gpus = (uint32_t)event_number(facts, "gpus");
    }
    return suspect;
}

static bool accuse(struct health *health, const char *host, enum evidence_kind kind,
                   const json_t *facts, const char *text)
{
    const struct place *place = find_place(health->task, host);
    if (!place)
        return false;
    const struct suspect *suspect = add(health, place, kind, facts, text);
    uint32_t i = suspect ? (uint32_t)(suspect - health->blame.suspects) : 0;
    if (suspect && !suspect->is_quarantined &&
        blame_convicts(&health->blame, suspect, health->task->places->count) &&
        enforce(health, i, (int32_t)event_number(facts, "pid")))
        announce(health, i);
    settle(health);
    return suspect && suspect->is_quarantined;
}

bool health_accuse(struct health *health, const char *host, enum evidence_kind kind,
                   const char *text)
{
    if (host && accuse(health, host, kind, NULL, text))
        return true;
    task_warn(health->task, text);
    return false;
}

static const char *name_process(const json_t *facts, const char *field, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%s %lld %s", field, event_number(facts, field),
             event_text(facts, "host"));
    return key;
}

static void remember(struct health *health, const char *key, const json_t *facts)
{
    if (json_object_size(health->explained) >= MOST_EXPLAINED)
        json_object_clear(health->explained);
    json_object_set_new(health->explained, key, json_copy((json_t *)facts));
}

void health_take_evidence(struct health *health, const json_t *facts)
{
    char key[KEY_BYTES];
    const char *kind = event_text(facts, "kind");
    name_process(facts, "pid", key);
    if (strcmp(kind, "gpu") != 0 || !json_object_get(health->explained, key))
        remember(health, key, facts);
    if (!strcmp(kind, "gpu") || !strcmp(kind, "excuse"))
        return;
    if (!strcmp(kind, "program")) {
        blame_acquit(&health->blame, event_number(facts, "step"));
        health->acquitted_step = event_number(facts, "step");
        settle(health);
    } else if (event_number(facts, "step") != health->acquitted_step) {
        accuse(health, event_text(facts, "host"),
               !strcmp(kind, "proof")     ? EVIDENCE_PROOF
               : !strcmp(kind, "failure") ? EVIDENCE_FAILURE
                                          : EVIDENCE_KILL,
               facts, event_text(facts, "text"));
    }
}

void health_look(struct health *health)
{
    double now_s = health->look_s = clock_now_s();
    if (health->task->watch.status.step != health->step) {
        blame_fade(&health->blame, now_s - health->stepped_s);
        health->step = health->task->watch.status.step;
        health->stepped_s = now_s;
    }
}

void health_note_hang(struct health *health, uint32_t member)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof key, "hang %u", member);
    remember(health, key, json_true());
}

void health_note_memory_kill(struct health *health, uint32_t host)
{
    char key[KEY_BYTES];
    json_t *now = json_real(clock_now_s());
    snprintf(key, sizeof key, "memory %u", host);
    remember(health, key, now);
    json_decref(now);
    blame_excuse_kill(&health->blame, host, clock_now_s() - memory_kill_s);
    if (health->blame.used > 0)
        settle(health);
}

static bool has_lacked_memory(const struct health *health, const struct place *place)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof key, "memory %u", task_host_index(health->task, place));
    const json_t *then = json_object_get(health->explained, key);
    return then && clock_now_s() < json_real_value(then) + memory_kill_s;
}

void health_note_lost_host(struct health *health, const char *host, const json_t *event)
{
    accuse(health, host, EVIDENCE_REMARK, event, "it stopped answering");
}

void health_note_lost_daemon(struct health *health, uint32_t host)
{
    health->lost_daemon = (struct lost_daemon){host, clock_now_s()};
}

/* A job on a shared node may lack the suspected GPU. Only its keeper's answer tells that. */
static bool has_gpu(const struct place *place, json_t *entry, bool has_answered)
{
    int64_t gpu = number_or_unknown(entry, "gpu");
    if (gpu < 0 || place->gpus == 0)
        return gpu < 0 || has_answered || !batch_now();
    json_object_set_new(entry, "gpus", json_integer(__builtin_popcountll(place->gpus)));
    return gpu < 64 && place->gpus >> gpu & 1;
}

static void inherit(struct health *health, json_t *entry, const struct place *answering)
{
    char own[HOSTS_NAME_BYTES] = "", line[HEALTH_LINE_BYTES];
    gethostname(own, sizeof own - 1);
    bool is_elsewhere =
        health->task->places->is_alone && strcmp(own, event_text(entry, "host")) != 0;
    const struct place *place =
        is_elsewhere ? NULL : find_place(health->task, event_text(entry, "listed"));
    struct suspect *suspect =
        place && has_gpu(place, entry, place == answering)
            ? add(health, place, EVIDENCE_REMARK, entry, event_text(entry, "text"))
            : NULL;
    if (!suspect) {
        json_array_append(health->absent, entry);
        return;
    }
    *suspect = (struct suspect){.last = suspect->last,
                                .score = json_number_value(json_object_get(entry, "score")),
                                .count = (uint32_t)event_number(entry, "count")};
    if (json_is_true(json_object_get(entry, "quarantined")))
        show_quarantine(health->task, health_record_describe(entry, line),
                        enforce(health, (uint32_t)(suspect - health->blame.suspects), 0)
                            ? "`onward undrain' uses it again"
                            : message_text(MESSAGE_QUARANTINE_UNUSED));
}

/* Takes over the list's suspects, and keeps the others for a later answer or launcher. */
static void inherit_all(struct health *health, json_t *list, const struct place *answering)
{
    health->absent = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        inherit(health, json_array_get(list, i), answering);
    json_decref(list);
}

void health_note_answer(struct health *health, uint32_t host)
{
    /* A later answer comes after an outage or a reboot. */
    static const double answer_limit_s = 3, repeat_limit_s = 600;
    struct lost_daemon lost = health->lost_daemon, before = health->survived_daemon;
    if (batch_now())
        inherit_all(health, health->absent, &health->task->places->list[host]);
    if (lost.host != host || clock_now_s() > lost.at_s + answer_limit_s ||
        lost.at_s == before.at_s || health->task->supervisor.stop.is_asked ||
        has_lacked_memory(health, &health->task->places->list[host]))
        return;
    health->survived_daemon = lost;
    if (before.at_s > 0 && before.host == host && lost.at_s < before.at_s + repeat_limit_s)
        accuse(health, health->task->places->list[host].host.name, EVIDENCE_PROOF, NULL,
               message_text(MESSAGE_DAEMON_LOST_TWICE));
}

/* SIGKILL and SIGTERM come from outside, also where a wrapper makes an exit status of them. A
 * resident program reports its exceptions by itself. */
static bool has_failed(const json_t *lost)
{
    struct notice end = notice_read_end(event_text(lost, "ended"));
    if (end.signal)
        return end.signal != SIGKILL && end.signal != SIGTERM;
    return !json_object_get(lost, "relay_pid") && notice_is_own_end(&end);
}

static enum evidence_kind weigh_loss(struct health *health, const json_t *lost, char *text,
                                     size_t text_bytes)
{
    char key[KEY_BYTES];
    const char *ended = event_text(lost, "ended");
    snprintf(key, sizeof key, "hang %lld", event_number(lost, "member"));
    if (json_object_del(health->explained, key) == 0) {
        snprintf(text, text_bytes, "%s hung", message_text(MESSAGE_A_WORKER));
        return EVIDENCE_FAILURE;
    }
    snprintf(text, text_bytes, "%s died%s%s", message_text(MESSAGE_A_WORKER), *ended ? " of " : "",
             ended);
    if (has_failed(lost))
        return EVIDENCE_FAILURE;
    const json_t *joined = json_object_get(health->explained, name_process(lost, "member", key));
    bool is_early =
        joined && event_number(lost, "step") - event_number(joined, "step") < EARLY_STEPS;
    return is_early ? EVIDENCE_EARLY_KILL : EVIDENCE_KILL;
}

/* The only host of a task is no suspect for a loss, since nothing tells it from the program. */
static void take_loss(struct health *health, const json_t *lost)
{
    char key[KEY_BYTES], text[96];
    health_look(health);
    enum evidence_kind kind = weigh_loss(health, lost, text, sizeof text);
    json_t *told = json_object_get(health->explained, name_process(lost, "pid", key));
    bool is_explained = told && strcmp(event_text(told, "kind"), "gpu") != 0;
    bool has_died = *event_text(lost, "ended") || json_object_get(lost, "relay_pid");
    bool is_of_gpu = told && kind == EVIDENCE_FAILURE;
    if (health->task->settings->has_commands || health->task->supervisor.stop.is_asked ||
        event_number(lost, "rank") < 0 || !has_died || is_explained ||
        (health->task->places->count == 1 && !is_of_gpu))
        return;
    const struct place *place = find_place(health->task, event_text(lost, "host"));
    if (kind != EVIDENCE_FAILURE && place && has_lacked_memory(health, place))
        return;
    json_t *facts = json_copy((json_t *)lost);
    if (is_of_gpu)
        json_object_update_missing(facts, told);
    /* A fixed rank is its own subtask. If it fails in the same step on a second host, the program
     * is at fault. */
    bool has_fixed_ranks = health->task->supervisor.policy.may_oversubscribe;
    if (has_fixed_ranks && kind == EVIDENCE_FAILURE)
        json_object_set(facts, "subtask", json_object_get(lost, "rank"));
    accuse(health, event_text(lost, "host"), kind, facts, text);
    health->failed_step = kind == EVIDENCE_FAILURE ? event_number(lost, "step") : -1;
    json_decref(facts);
    if (*health->monitor->losses.poison) {
        blame_acquit(&health->blame, event_number(lost, "step"));
        settle(health);
    }
}

void health_see_event(struct health *health, const json_t *event)
{
    char key[KEY_BYTES];
    const char *what = event_text(event, "event"), *host = event_text(event, "host");
    const json_t *lost_hosts = json_object_get(event, "hosts_lost");
    for (size_t i = 0; json_is_string(json_array_get(lost_hosts, i)); i++)
        health_note_lost_host(health, json_string_value(json_array_get(lost_hosts, i)), event);
    if (!strcmp(what, "lost")) {
        take_loss(health, event);
    } else if (!strcmp(what, "joined")) {
        remember(health, name_process(event, "member", key), event);
    } else if (!strcmp(what, "slow") && json_object_get(event, "expected_step_s")) {
        if (health->task->places->count > 1)
            accuse(health, host, EVIDENCE_REMARK, event, event_text(event, "text"));
    } else if (*host && json_is_true(json_object_get(event, "accepted"))) {
        if (!strcmp(event_text(event, "request"), "undrain"))
            release(health, find_place(health->task, host));
        else if (!strcmp(event_text(event, "by"), RUNDIR_BY_VERIFICATION))
            accuse(health, host, EVIDENCE_PROOF, event, "it computed wrong bits");
    }
}

void health_open(struct health *health)
{
    health->explained = json_object();
    health->stepped_s = clock_now_s();
    inherit_all(health, health_record_load(rundir_path(health->task->settings->rundir)), NULL);
    health->acquitted_step = health->failed_step = -1;
}

void health_close(struct health *health)
{
    for (uint32_t i = 0; i < health->blame.used; i++)
        json_decref(health->cases[i].text);
    json_decref(health->absent);
    json_decref(health->explained);
}
