/* joins.c - reads and writes the files in joins/, and updates the task's hosts to match. */
#include "launch/pool/joins.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/pool/host_changes.h"

static const char directory_name[] = "joins", suffix[] = ".json";
static const double look_s = 2;

enum { MAX_JOBS = DEMAND_MAX_JOBS };

static int path_of(const struct rundir *rundir, const char *job, char *path, struct error *error)
{
    char name[PLACES_JOB_BYTES + 32];
    snprintf(name, sizeof name, "%s/%.63s%s", directory_name, job, suffix);
    return file_join(path, PATH_MAX, rundir_path(rundir), name, error);
}

int joins_put(const struct rundir *rundir, const char *job, const char *hosts, uint32_t gpus,
              struct error *error)
{
    char path[PATH_MAX];
    json_t *root =
        json_pack("{s:s, s:s, s:I}", "job", job, "hosts", hosts, "gpus", (json_int_t)gpus);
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

static void tell(struct task *task, const char *verb, const char *job, const char *hosts,
                 const char *reason)
{
    const struct run_status *status = &task->watch.status;
    char by[PLACES_JOB_BYTES + 8];
    snprintf(by, sizeof by, "job %.63s", job);
    json_t *extra = json_pack("{s:s, s:s, s:s, s:s, s:b, s:s*}", "request", verb, "by", by, "job",
                              job, "hosts", hosts, "accepted", reason == NULL, "reason", reason);
    rundir_event(task->settings->rundir, "request", status->epoch, status->step, extra, NULL);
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

void joins_release(struct task *task, struct place *place)
{
    char job[PLACES_JOB_BYTES];
    memcpy(job, place->job, sizeof job);
    place->job[0] = '\0';
    host_changes_set_standing(task, place, STANDING_RETIRED);
    if (has_place(task->places, job))
        return;
    joins_withdraw(task->settings->rundir, job);
    lending()->drop(job, NULL);
    tell(task, "leave", job, "", NULL);
}

/* The file of a refused offer is deleted, so that the offer is not tried again. */
static void refuse(struct task *task, const char *job, const char *hosts, const char *reason)
{
    joins_withdraw(task->settings->rundir, job);
    tell(task, "join", job, hosts, reason);
}

static bool is_offered_by(const struct place *place, const char *job)
{
    return place->is_offered && !strcmp(place->job, job);
}

/* Answers a job once each of its hosts has answered or failed. The task keeps those that answer. */
static void settle_offer(struct task *task, const char *job)
{
    char hosts[RUNDIR_HOSTS_BYTES], reason[PLACES_REASON_BYTES] = "";
    struct words words = words_start(hosts, sizeof hosts);
    struct place *list = task->places->list, *end = list + task->places->count;
    uint32_t slots = 0;
    for (const struct place *place = list; place < end; place++)
        if (is_offered_by(place, job) && task_host(task, place)->is_wanted)
            return;
    for (struct place *place = list; place < end; place++) {
        if (!is_offered_by(place, job))
            continue;
        place->is_offered = false;
        words_add(&words, "%s%s:%u", words.used ? "," : "", place->host.name, place->host.slots);
        if (supervisor_host_answers(task_host(task, place))) {
            slots += place->host.slots;
            continue;
        }
        snprintf(reason, sizeof reason, "%s", place->reason);
        place->job[0] = '\0';
        host_changes_set_standing(task, place, STANDING_RETIRED);
    }
    if (slots == 0) {
        lending()->drop(job, NULL);
        refuse(task, job, hosts, reason);
        return;
    }
    host_changes_set_members(task, task->settings->allotment->member_count + slots);
    task_tell_type(task, SUPERVISOR_HURRY);
    tell(task, "join", job, hosts, NULL);
}

static int check_hosts(const struct task *task, struct hosts *hosts, struct error *error)
{
    for (uint32_t i = 0; i < hosts->count; i++) {
        const struct place *place = places_find(task->places, hosts->list[i].name);
        enum host_standing standing = place ? task_host(task, place)->standing : STANDING_RETIRED;
        bool is_given_back =
            standing == STANDING_LEAVING && task_host(task, place)->state == HOST_RELEASED;
        if (standing != STANDING_RETIRED && !is_given_back)
            return error_set(error, ONWARD_ERR_INPUT,
                             "host %.80s: expected one that the task does not use already "
                             "(sbatch --exclude)",
                             hosts->list[i].name);
    }
    hosts_fill_slots(hosts, hosts->count);
    return ONWARD_OK;
}

static int take_hosts(struct task *task, const char *job, const char *text, uint32_t gpus,
                      struct error *error)
{
    struct hosts hosts = {.list = NULL};
    int code = hosts_parse_list(text, "hosts", &hosts, error);
    if (code == ONWARD_OK)
        code = check_hosts(task, &hosts, error);
    if (code == ONWARD_OK)
        code = lending()->add(&hosts, job, gpus, error);
    for (uint32_t i = 0; code == ONWARD_OK && i < hosts.count; i++) {
        struct place *place = host_changes_want(task, &hosts.list[i]);
        if (!place)
            continue;
        snprintf(place->job, sizeof place->job, "%s", job);
        place->is_offered = true;
        place->job_gpus = gpus;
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
static void take(struct task *task, const char *job)
{
    char path[PATH_MAX];
    struct error error = {.text = "its file is none of this user's, or names no hosts"};
    if (path_of(task->settings->rundir, job, path, NULL) != ONWARD_OK)
        return;
    json_t *root = read_file(path);
    const char *hosts = root ? json_string_value(json_object_get(root, "hosts")) : "";
    uint32_t gpus = (uint32_t)json_integer_value(json_object_get(root, "gpus"));
    int code = root ? take_hosts(task, job, hosts, gpus, &error) : ONWARD_ERR_INPUT;
    if (code != ONWARD_OK)
        refuse(task, job, hosts, error.text);
    json_decref(root);
}

void joins_let_go(struct task *task, const struct place *place)
{
    const struct allotment *allotment = task->settings->allotment;
    uint32_t least = allotment->min_workers > 1 ? allotment->min_workers : 1;
    uint32_t slots = place->host.slots, members = allotment->member_count;
    if (place->is_offered || task_host(task, place)->standing == STANDING_LEAVING)
        return;
    host_changes_set_standing(task, place, STANDING_LEAVING);
    host_changes_set_members(task, members >= slots + least ? members - slots : least);
}

/* Lists up to MAX_JOBS jobs that have a file. Returns false if the directory cannot be read. A
 * missing one counts so too, since no job removes it: the whole run directory may be away. */
static bool list_jobs(const struct rundir *rundir, char (*jobs)[PLACES_JOB_BYTES], uint32_t *count)
{
    char path[PATH_MAX];
    const struct dirent *entry;
    *count = 0;
    if (file_join(path, sizeof path, rundir_path(rundir), directory_name, NULL) != ONWARD_OK)
        return false;
    DIR *list = opendir(path);
    if (!list)
        return false;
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

void joins_look(struct joins *joins, bool now)
{
    struct task *task = joins->task;
    static char jobs[MAX_JOBS][PLACES_JOB_BYTES];
    const struct places *places = task->places;
    uint32_t count;
    if (!lending() || places->is_alone)
        return;
    for (uint32_t i = 0; i < places->count; i++) {
        if (!places->list[i].is_offered)
            continue;
        memcpy(jobs[0], places->list[i].job, PLACES_JOB_BYTES);
        settle_offer(task, jobs[0]);
    }
    if (!now && clock_now_s() < joins->look_s)
        return;
    joins->look_s = clock_now_s() + look_s;
    if (!list_jobs(task->settings->rundir, jobs, &count))
        return;
    /* A task that stops keeps its hosts, since they may hold the only copy of its state. */
    for (uint32_t i = 0; !task->supervisor.stop.is_asked && i < places->count; i++)
        if (places->list[i].job[0] && !is_among(jobs, count, places->list[i].job))
            joins_let_go(task, &places->list[i]);
    for (uint32_t i = 0; !now && i < count; i++)
        if (!has_place(places, jobs[i]))
            take(task, jobs[i]);
}
