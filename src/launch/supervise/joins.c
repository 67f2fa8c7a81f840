/* joins.c - reads and writes the files in joins/, and updates the task's hosts to match. */
#include "launch/supervise/joins.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/supervision.h"

static const char directory_name[] = "joins", suffix[] = ".json";
static const double look_s = 2;

enum { MAX_JOBS = DEMAND_MAX_JOBS };

static int path_of(const struct rundir *rundir, const char *job, char *path, struct error *error)
{
    char name[PLACES_JOB_BYTES + 32];
    snprintf(name, sizeof name, "%s/%.63s%s", directory_name, job, suffix);
    return file_join(path, PATH_MAX, rundir_path(rundir), name, error);
}

int joins_put(const struct rundir *rundir, const char *job, const char *hosts, struct error *error)
{
    char path[PATH_MAX];
    json_t *root = json_pack("{s:s, s:s}", "job", job, "hosts", hosts);
    char *bytes = root ? json_dumps(root, JSON_COMPACT) : NULL;
    json_decref(root);
    int code = bytes ? file_join(path, sizeof path, rundir_path(rundir), directory_name, error)
                     : error_set(error, ONWARD_ERR_MEMORY, "job %s: out of memory", job);
    if (code == ONWARD_OK)
        code = file_make_directories(path, error);
    if (code == ONWARD_OK)
        code = path_of(rundir, job, path, error);
    if (code == ONWARD_OK)
        code = file_replace(path, bytes, strlen(bytes), error);
    free(bytes);
    return code;
}

void joins_withdraw(const struct rundir *rundir, const char *job)
{
    char path[PATH_MAX];
    if (path_of(rundir, job, path, NULL) == ONWARD_OK)
        unlink(path);
}

bool joins_must_leave(double end_s, const struct run_status *status)
{
    static const double reserve_s = 30, checkpoints = 2, steps = 4;
    double step_s = status->pace.steps_per_s > 0 ? 1 / status->pace.steps_per_s : 0;
    return end_s > 0 && clock_since_1970_s() > end_s - reserve_s -
                                                   checkpoints * status->interval.cost_s -
                                                   steps * step_s;
}

static void tell(struct supervision *s, const char *verb, const char *job, const char *hosts,
                 const char *reason)
{
    const struct run_status *status = &s->watch.status;
    char by[PLACES_JOB_BYTES + 8];
    snprintf(by, sizeof by, "job %.63s", job);
    json_t *extra = json_pack("{s:s, s:s, s:s, s:s, s:b, s:s*}", "request", verb, "by", by, "job",
                              job, "hosts", hosts, "accepted", reason == NULL, "reason", reason);
    rundir_event(s->settings->rundir, "request", status->epoch, status->step, extra, NULL);
    json_decref(extra);
}

static const struct batch_lending *lending(void)
{
    return batch_now() ? batch_now()->lending : NULL;
}

static bool has_place(const struct places *places, const char *job)
{
    for (uint32_t i = 0; i < places->count; i++)
        if (!strcmp(places->list[i].job, job))
            return true;
    return false;
}

void joins_release(struct supervision *s, struct place *place)
{
    char job[PLACES_JOB_BYTES];
    memcpy(job, place->job, sizeof job);
    place->job[0] = '\0';
    host_changes_set_standing(s, place, STANDING_RETIRED);
    if (has_place(s->places, job))
        return;
    joins_withdraw(s->settings->rundir, job);
    lending()->drop(job, NULL);
    tell(s, "leave", job, "", NULL);
}

/* The file of a refused offer is deleted, so that the offer is not tried again. */
static void refuse(struct supervision *s, const char *job, const char *hosts, const char *reason)
{
    joins_withdraw(s->settings->rundir, job);
    tell(s, "join", job, hosts, reason);
}

static bool is_offered_by(const struct place *place, const char *job)
{
    return place->is_offered && !strcmp(place->job, job);
}

/* Answers a job once each of its hosts has answered or failed. The task keeps those that answer. */
static void settle_offer(struct supervision *s, const char *job)
{
    char hosts[RUNDIR_HOSTS_BYTES], reason[PLACES_REASON_BYTES] = "";
    struct words words = words_start(hosts, sizeof hosts);
    struct place *list = s->places->list, *end = list + s->places->count;
    uint32_t slots = 0;
    for (const struct place *place = list; place < end; place++)
        if (is_offered_by(place, job) && supervise_host(s, place)->is_wanted)
            return;
    for (struct place *place = list; place < end; place++) {
        if (!is_offered_by(place, job))
            continue;
        place->is_offered = false;
        words_add(&words, "%s%s:%u", words.used ? "," : "", place->host.name, place->host.slots);
        if (supervisor_host_answers(supervise_host(s, place))) {
            slots += place->host.slots;
            continue;
        }
        snprintf(reason, sizeof reason, "%s", place->reason);
        place->job[0] = '\0';
        host_changes_set_standing(s, place, STANDING_RETIRED);
    }
    if (slots == 0) {
        lending()->drop(job, NULL);
        refuse(s, job, hosts, reason);
        return;
    }
    host_changes_set_members(s, s->settings->allotment->member_count + slots);
    supervise_tell_type(s, SUPERVISOR_HURRY);
    tell(s, "join", job, hosts, NULL);
}

static int check_hosts(const struct supervision *s, struct hosts *hosts, struct error *error)
{
    for (uint32_t i = 0; i < hosts->count; i++) {
        const struct place *place = places_find(s->places, hosts->list[i].name);
        enum host_standing standing = place ? supervise_host(s, place)->standing : STANDING_RETIRED;
        bool is_given_back =
            standing == STANDING_LEAVING && supervise_host(s, place)->state == HOST_RELEASED;
        if (standing != STANDING_RETIRED && !is_given_back)
            return error_set(error, ONWARD_ERR_INPUT,
                             "host %.80s: expected one that the task does not use already "
                             "(sbatch --exclude)",
                             hosts->list[i].name);
    }
    hosts_fill_slots(hosts, hosts->count);
    return ONWARD_OK;
}

static int take_hosts(struct supervision *s, const char *job, const char *text, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    int code = hosts_parse_list(text, "hosts", &hosts, error);
    if (code == ONWARD_OK)
        code = check_hosts(s, &hosts, error);
    if (code == ONWARD_OK)
        code = lending()->add(&hosts, job, error);
    for (uint32_t i = 0; code == ONWARD_OK && i < hosts.count; i++) {
        struct place *place = host_changes_want(s, &hosts.list[i]);
        if (!place)
            continue;
        snprintf(place->job, sizeof place->job, "%s", job);
        place->is_offered = true;
    }
    hosts_clear(&hosts);
    return code;
}

/* Returns the parsed file, which the caller releases. Returns NULL if the file names no hosts or
 * belongs to another user. */
static json_t *read_file(const char *path)
{
    struct stat status;
    if (lstat(path, &status) != 0 || !S_ISREG(status.st_mode) || status.st_uid != geteuid())
        return NULL;
    json_t *root = json_load_file(path, 0, NULL);
    if (json_string_value(json_object_get(root, "hosts")))
        return root;
    json_decref(root);
    return NULL;
}

/* Handles a job's offer of hosts. The answer follows when they have been reached. */
static void take(struct supervision *s, const char *job)
{
    char path[PATH_MAX];
    struct error error = {.text = "its file is none of this user's, or names no hosts"};
    if (path_of(s->settings->rundir, job, path, NULL) != ONWARD_OK)
        return;
    json_t *root = read_file(path);
    const char *hosts = root ? json_string_value(json_object_get(root, "hosts")) : "";
    int code = root ? take_hosts(s, job, hosts, &error) : ONWARD_ERR_INPUT;
    if (code != ONWARD_OK)
        refuse(s, job, hosts, error.text);
    json_decref(root);
}

void joins_let_go(struct supervision *s, const struct place *place)
{
    const struct allotment *allotment = s->settings->allotment;
    uint32_t least = allotment->min_workers > 1 ? allotment->min_workers : 1;
    uint32_t slots = place->host.slots, members = allotment->member_count;
    if (place->is_offered || supervise_host(s, place)->standing == STANDING_LEAVING)
        return;
    host_changes_set_standing(s, place, STANDING_LEAVING);
    host_changes_set_members(s, members >= slots + least ? members - slots : least);
}

/* Lists up to MAX_JOBS jobs that have a file. Returns false if the directory cannot be read. */
static bool list_jobs(const struct rundir *rundir, char (*jobs)[PLACES_JOB_BYTES], uint32_t *count)
{
    char path[PATH_MAX];
    const struct dirent *entry;
    *count = 0;
    if (file_join(path, sizeof path, rundir_path(rundir), directory_name, NULL) != ONWARD_OK)
        return false;
    DIR *list = opendir(path);
    if (!list)
        return errno == ENOENT;
    while (*count < MAX_JOBS && (entry = readdir(list)) != NULL) {
        size_t digits = strspn(entry->d_name, "0123456789_");
        if (digits > 0 && digits < PLACES_JOB_BYTES && !strcmp(entry->d_name + digits, suffix))
            snprintf(jobs[(*count)++], PLACES_JOB_BYTES, "%.*s", (int)digits, entry->d_name);
    }
    closedir(list);
    return true;
}

static bool is_among(char (*jobs)[PLACES_JOB_BYTES], uint32_t count, const char *job)
{
    for (uint32_t i = 0; i < count; i++)
        if (!strcmp(jobs[i], job))
            return true;
    return false;
}

void joins_look(struct supervision *s, bool now)
{
    static char jobs[MAX_JOBS][PLACES_JOB_BYTES];
    const struct places *places = s->places;
    uint32_t count;
    if (!lending() || places->is_alone)
        return;
    for (uint32_t i = 0; i < places->count; i++) {
        if (!places->list[i].is_offered)
            continue;
        memcpy(jobs[0], places->list[i].job, PLACES_JOB_BYTES);
        settle_offer(s, jobs[0]);
    }
    if (!now && clock_now_s() < s->chores.joins_s)
        return;
    s->chores.joins_s = clock_now_s() + look_s;
    if (!list_jobs(s->settings->rundir, jobs, &count))
        return;
    /* A task that stops keeps its hosts, since they may hold the only copy of its state. */
    for (uint32_t i = 0; !s->supervisor.stop.is_asked && i < places->count; i++)
        if (places->list[i].job[0] && !is_among(jobs, count, places->list[i].job))
            joins_let_go(s, &places->list[i]);
    for (uint32_t i = 0; !now && i < count; i++)
        if (!has_place(places, jobs[i]))
            take(s, jobs[i]);
}
