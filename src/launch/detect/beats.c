/* beats.c - tracks the members by their heartbeats, in a fixed array with a hash index on host and
 * process ID.
 *
 * Entries stay until the next incarnation. A member that is gone is only marked, so that a late
 * heartbeat cannot bring it back. */

#include <stdlib.h>
#include <string.h>

#include "core/place.h"
#include "launch/detect/beats_state.h"

/* After this many detection periods, a slow member no longer excuses an unnoticed loss. */
enum { OVERDUE_DETECTIONS = 10 };

/* A pause of the launcher counts as silence only up to this fraction of detect_s. */
static const double counted_share = 0.25;

struct beats *beats_create(const struct beats_settings *settings)
{
    struct beats *beats = calloc(1, sizeof *beats);
    if (!beats)
        return NULL;
    beats->settings = *settings;
    strncpy(beats->host, settings->host, sizeof beats->host - 1);
    beats->settings.host = beats->host;
    return beats;
}

void beats_destroy(struct beats *beats)
{
    free(beats);
}

void beats_begin(struct beats *beats, int64_t incarnation)
{
    for (uint32_t i = 0; i < beats->count; i++)
        if (beats->entries[i].longest_ms > beats->earlier_longest_ms)
            beats->earlier_longest_ms = beats->entries[i].longest_ms;
    beats->incarnation = incarnation;
    beats->count = 0;
    beats->timeout.at_s = 0;
    beats->telling = (struct beats_telling){.when_s = 0};
    beats->telling_epoch = 0;
    beats->unsettled_s = 0;
    beats->has_stepped = beats->has_several_ranks = false;
    memset(beats->slots, 0, sizeof beats->slots);
    memset(beats->hosts, 0, sizeof beats->hosts);
}

void beats_note_timeout(struct beats *beats, double waited_s, double now_s)
{
    if (beats->timeout.at_s == 0)
        beats->timeout = (struct timeout){now_s, waited_s};
}

void beats_hurry(struct beats *beats, bool hurries)
{
    beats->hurries = hurries;
}

static uint32_t hash(const char *host, int32_t pid)
{
    uint32_t number = (place_hash(host) ^ (uint32_t)pid) * 2654435761u; /* spreads close PIDs */
    return number ^ number >> 15;
}

static uint32_t host_slot(const char *host)
{
    char key[PLACE_NAME_BYTES];
    return hash(place_key(host, key), 0) % BEATS_SLOTS;
}

/* Iterates over the entries of one host. Pass NULL to get the first. Returns NULL after the
 * last. */
static const struct entry *next_of_host(const struct beats *beats, const char *host,
                                        const struct entry *entry)
{
    uint32_t next = entry ? entry->next_of_host : beats->hosts[host_slot(host)];
    while (next != 0 && !place_same_host(beats->entries[next - 1].beat.host, host))
        next = beats->entries[next - 1].next_of_host;
    return next != 0 ? &beats->entries[next - 1] : NULL;
}

/* Finds or creates the entry of the heartbeat's process. Returns NULL if the table is full. */
static struct entry *find(struct beats *beats, const struct beat *beat, bool *is_new)
{
    uint32_t slot = hash(beat->host, beat->pid) % BEATS_SLOTS;
    *is_new = false;
    for (; beats->slots[slot] != 0; slot = (slot + 1) % BEATS_SLOTS) {
        struct entry *entry = &beats->entries[beats->slots[slot] - 1];
        if (entry->beat.pid == beat->pid && strcmp(entry->beat.host, beat->host) == 0)
            return entry;
    }
    if (beats->count == BEATS_MAX_MEMBERS)
        return NULL;
    *is_new = true;
    uint32_t *chain = &beats->hosts[host_slot(beat->host)];
    beats->entries[beats->count] = (struct entry){.next_of_host = *chain};
    *chain = beats->slots[slot] = ++beats->count;
    return &beats->entries[beats->count - 1];
}

/* Call this only after a move, or the value might measure a step that hangs. */
static void take_longest(struct entry *entry, const struct beat *beat)
{
    if (entry->is_stalled)
        entry->stalled_ms = beat->longest_ms;
    if (entry->stalled_ms == 0 || beat->longest_ms > entry->stalled_ms)
        entry->longest_ms = beat->longest_ms;
    entry->is_stalled = false;
}

void beats_take(struct beats *beats, const struct beat *beat, double now_s)
{
    bool is_new;
    if (beat->incarnation != beats->incarnation)
        return;
    struct entry *entry = find(beats, beat, &is_new);
    if (!entry || (!is_new && beat->sequence <= entry->beat.sequence))
        return;
    if (is_new)
        entry->moved_s = now_s;
    if (beat->tellings != entry->beat.tellings) {
        beats->telling = (struct beats_telling){now_s, beat->disk_errno};
        beats->telling_epoch = beat->epoch;
    }
    if (is_new || beat->moves != entry->beat.moves)
        take_longest(entry, beat);
    if (is_new || (beat->rank >= 0 && !beat->is_held_up))
        entry->flowed_s = now_s;
    entry->is_outdated = false;
    if (!is_new && beat->moves != entry->beat.moves)
        entry->moved_s = now_s;
    if (!is_new && now_s - entry->beat_s > beats->settings.detect_s / 2)
        beats->unsettled_s = now_s;
    if (beat->place != BEAT_INSIDE)
        entry->waits_s = 0;
    else if (entry->waits_s == 0 || beat->complete_step != entry->beat.complete_step ||
             beat->epoch != entry->beat.epoch)
        entry->waits_s = now_s;
    if (is_new || !beat->is_stopped)
        entry->runs_s = now_s;
    if (entry->is_of_program &&
        entry->beat.program != beat->program) { /* the relay has seen the end of its program */
        entry->killed = entry->is_of_program = false;
        entry->missing_s = 0;
    }
    beats->has_stepped |= !is_new && beat->epoch == entry->beat.epoch &&
                          beat->complete_step > entry->beat.complete_step;
    entry->beat = *beat;
    entry->beat_s = now_s;
    entry->gone |= beat->ends;
}

void beats_expect(struct beats *beats, const char *host, int32_t pid, int64_t epoch, double now_s)
{
    bool is_new;
    struct beat beat = {.incarnation = beats->incarnation, .epoch = epoch, .pid = pid, .rank = -1};
    strncpy(beat.host, host, sizeof beat.host - 1);
    struct entry *entry = find(beats, &beat, &is_new);
    if (!is_new)
        return;
    entry->beat = beat;
    entry->beat_s = entry->moved_s = now_s;
}

struct beats_telling beats_telling(const struct beats *beats)
{
    return beats->telling;
}

static const struct entry *find_process(const struct beats *beats, const char *host, int32_t pid)
{
    for (const struct entry *entry = NULL; (entry = next_of_host(beats, host, entry));)
        if (entry->beat.pid == pid)
            return entry;
    return NULL;
}

bool beats_is_lost(const struct beats *beats, const char *host, int32_t pid)
{
    const struct entry *entry = find_process(beats, host, pid);
    return entry && entry->lost;
}

bool beats_is_accounted(const struct beats *beats, const char *host, int32_t pid)
{
    const struct entry *entry = find_process(beats, host, pid);
    return entry && (entry->beat.epoch > 0 || entry->killed);
}

bool beats_knows(const struct beats *beats, const char *host, int32_t pid)
{
    return find_process(beats, host, pid) != NULL;
}

uint32_t beats_count(const struct beats *beats)
{
    return beats->count;
}

const struct beat *beats_worker(const struct beats *beats, uint32_t index)
{
    const struct entry *entry = &beats->entries[index];
    bool works = !entry->gone && !entry->killed && entry->beat.epoch > 0 && entry->beat.rank >= 0;
    return works ? &entry->beat : NULL;
}

int64_t beats_epoch(const struct beats *beats)
{
    int64_t epoch = -1;
    for (uint32_t i = 0; i < beats->count; i++)
        if (beats->entries[i].beat.epoch > epoch)
            epoch = beats->entries[i].beat.epoch;
    return epoch;
}

double beats_idle_s(const struct beats *beats, const char *host, int32_t pid, double now_s)
{
    const struct entry *ended = find_process(beats, host, pid);
    double moved_s = 0;
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        if (entry->gone || entry == ended)
            continue;
        if (entry->beat.place != BEAT_INSIDE)
            return 0;
        if (entry->moved_s > moved_s)
            moved_s = entry->moved_s;
    }
    return now_s - moved_s;
}

bool beats_have_left(const struct beats *beats)
{
    for (uint32_t i = 0; i < beats->count; i++)
        if (!beats->entries[i].lost && !beats->entries[i].beat.ends)
            return false;
    return beats->count > 0;
}

int64_t beats_newest_step(const struct beats *beats)
{
    int64_t step = -1;
    for (uint32_t i = 0; i < beats->count; i++)
        if (beats->entries[i].beat.complete_step > step)
            step = beats->entries[i].beat.complete_step;
    return step;
}

static double earlier(double a, double b)
{
    return a < b ? a : b;
}

/* Heartbeats queue in the socket during a pause. A live member goes unheard only in a long pause,
 * when it was paused too or the socket filled up. Short pauses are not excused, or a launcher that
 * is always slow would never detect silence. */
void beats_excuse(struct beats *beats, double pause_s, double now_s)
{
    double excused_s = pause_s - counted_share * beats->settings.detect_s;
    if (excused_s <= 0)
        return;
    if (beats->telling.when_s > 0)
        beats->telling.when_s = earlier(beats->telling.when_s + excused_s, now_s);
    for (uint32_t i = 0; i < beats->count; i++) {
        struct entry *entry = &beats->entries[i];
        entry->beat_s = earlier(entry->beat_s + excused_s, now_s);
        entry->moved_s = earlier(entry->moved_s + excused_s, now_s);
        entry->runs_s = earlier(entry->runs_s + excused_s, now_s);
        entry->flowed_s = earlier(entry->flowed_s + excused_s, now_s);
        if (entry->waits_s > 0)
            entry->waits_s = earlier(entry->waits_s + excused_s, now_s);
    }
}

/* Tries the fast lookup by host and process ID before searching all entries. */
void beats_lost(struct beats *beats, uint32_t member, const char *host, int64_t pid)
{
    const struct entry *known = find_process(beats, host, (int32_t)pid);
    for (uint32_t i = 0; i < beats->count; i++)
        beats->entries[i].is_outdated = true;
    if (known && known->beat.member == member) {
        struct entry *entry = &beats->entries[known - beats->entries];
        entry->gone = entry->lost = true;
        return;
    }
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct beat *beat = &beats->entries[i].beat;
        if ((member != 0 && beat->member == member) ||
            (pid != 0 && beat->pid == pid && place_same_host(beat->host, host)))
            beats->entries[i].gone = beats->entries[i].lost = true;
    }
}

bool beats_heard(const struct beats *beats, const char *host)
{
    return next_of_host(beats, host, NULL) != NULL;
}

void beats_forget(struct beats *beats, uint32_t index)
{
    beats->entries[index].gone = true;
}

void beats_note_several_ranks(struct beats *beats)
{
    beats->has_several_ranks = true;
}

void beats_defer(struct beats *beats, uint32_t index, double now_s)
{
    struct entry *entry = &beats->entries[index];
    entry->beat_s = entry->moved_s = entry->runs_s = now_s;
}

void beats_missing(struct beats *beats, uint32_t index, double now_s)
{
    struct entry *entry = &beats->entries[index];
    bool is_heard = now_s - entry->beat_s <= beats->settings.detect_s;
    entry->is_of_program = entry->beat.program > 0 && is_heard;
    beats_defer(beats, index, now_s);
    entry->missing_s = entry->missing_s > 0 ? entry->missing_s : now_s;
    entry->killed = true;
}

void beats_host_missing(struct beats *beats, const char *host, double now_s)
{
    for (const struct entry *entry = NULL; (entry = next_of_host(beats, host, entry));)
        if (!entry->gone)
            beats_missing(beats, (uint32_t)(entry - beats->entries), now_s);
}

void beats_killed(struct beats *beats, uint32_t index, double now_s)
{
    beats_missing(beats, index, now_s);
    beats->unsettled_s = now_s;
}

bool beats_are_settled(const struct beats *beats, double now_s)
{
    double detect_s = beats->settings.detect_s;
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        if (!entry->gone && !entry->killed && now_s - entry->beat_s > detect_s / 2)
            return false;
    }
    return now_s - beats->unsettled_s > detect_s;
}

bool beats_is_overdue(const struct beats *beats, uint32_t index, double now_s)
{
    double missing_s = beats->entries[index].missing_s;
    return missing_s > 0 && now_s - missing_s > OVERDUE_DETECTIONS * beats->settings.detect_s;
}

struct beats_finding beats_make_finding(const struct beats *beats, enum beats_kind kind,
                                        uint32_t index, double limit_s)
{
    const struct entry *entry = &beats->entries[index];
    struct beats_finding finding = {.kind = kind,
                                    .index = index,
                                    .member = entry->beat.member,
                                    .pid = entry->beat.pid,
                                    .rank = entry->beat.rank,
                                    .step = entry->beat.complete_step,
                                    .limit_s = limit_s,
                                    .is_local = strcmp(entry->beat.host, beats->host) == 0,
                                    .again = entry->killed && !entry->is_of_program};
    if (kind == BEATS_HANG && entry->beat.program > 0)
        finding.pid = entry->beat.program;
    memcpy(finding.host, entry->beat.host, sizeof finding.host);
    return finding;
}

/* Decides whether one member is silent, or its whole host. The members of a dead host fall silent
 * within one heartbeat interval, and detect_s / 2 spans four intervals. */
static enum beats_kind judge_host(const struct beats *beats, const struct entry *silent,
                                  double now_s)
{
    const char *host = silent->beat.host;
    double newest_s = silent->beat_s;
    for (const struct entry *entry = NULL; (entry = next_of_host(beats, host, entry));)
        if (!entry->gone && entry->beat_s > newest_s && strcmp(entry->beat.host, host) == 0)
            newest_s = entry->beat_s;
    double silent_s = now_s - newest_s, detect_s = beats->settings.detect_s;
    return silent_s > detect_s       ? BEATS_SILENT_HOST
           : silent_s > detect_s / 2 ? BEATS_NOTHING /* too early to tell */
                                     : BEATS_SILENT;
}

/* Losses cannot be logged while the disk is full. A silent member in an older epoch than the
 * controller's is then taken as already lost. */
static bool is_left_out(const struct beats *beats, const struct entry *silent)
{
    return beats->telling.disk_errno != 0 && silent->beat.epoch > 0 &&
           silent->beat.epoch < beats->telling_epoch;
}

static struct beats_finding find_silent(const struct beats *beats, double now_s)
{
    double detect_s = beats->settings.detect_s;
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        if (entry->gone || now_s - entry->beat_s <= detect_s || is_left_out(beats, entry))
            continue;
        enum beats_kind kind = strcmp(entry->beat.host, beats->host) == 0
                                   ? BEATS_SILENT
                                   : judge_host(beats, entry, now_s);
        if (kind != BEATS_NOTHING)
            return beats_make_finding(beats, kind, i, detect_s);
    }
    return (struct beats_finding){.kind = BEATS_NOTHING};
}

/* Finds a relay's program that is stopped, or that still holds up its relay after it was killed.
 * Only heartbeats count as evidence, since a silent relay is judged for itself. */
static struct beats_finding find_program(const struct beats *beats)
{
    double detect_s = beats->settings.detect_s;
    for (uint32_t i = 0; i < beats->count; i++) {
        const struct entry *entry = &beats->entries[i];
        bool stays = entry->is_of_program && entry->beat.place != BEAT_INSIDE &&
                     entry->beat_s - entry->moved_s > detect_s;
        if (entry->gone || entry->beat.program == 0 ||
            (!stays && entry->beat_s - entry->runs_s <= detect_s))
            continue;
        struct beats_finding finding = beats_make_finding(beats, BEATS_SILENT, i, detect_s);
        finding.pid = entry->beat.program;
        finding.again = entry->killed;
        return finding;
    }
    return (struct beats_finding){.kind = BEATS_NOTHING};
}

struct beats_finding beats_find(const struct beats *beats, double now_s)
{
    struct beats_finding finding = find_silent(beats, now_s);
    if (finding.kind == BEATS_NOTHING)
        finding = find_program(beats);
    return finding.kind != BEATS_NOTHING ? finding : hangs_find(beats, now_s);
}
