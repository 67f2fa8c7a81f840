/* job_book.c - see job_book.h. */
#include "launch/batch/job_book.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/match.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/batch/job_script.h"
#include "launch/follow/event.h"
#include "launch/outputs/line_files.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_completion.h"

enum { PATH_BYTES = PATH_MAX + 2 * JOB_BOOK_NAME_BYTES, NAME_BYTES = JOB_BOOK_NAME_BYTES };

static const double own_requeue_s = 10;

/* ---- entries ---- */

static const char *locate_claim(const struct job_book *book, const char *task,
                                char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/%.63s@%s", book->path, task, book->allocation);
    return path;
}

/* Returns 0 or errno. */
static int create_claim(const struct job_book *book, const char *task)
{
    char path[PATH_BYTES];
    int fd = open(locate_claim(book, task, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    return fd < 0 || close(fd) != 0 ? errno : 0;
}

/* A full disk must not make a line miss its task. */
bool job_book_claim(const struct job_book *book, const char *task)
{
    return create_claim(book, task) != EEXIST;
}

void job_book_release(const struct job_book *book, const char *task)
{
    char path[PATH_BYTES];
    if (*book->path)
        unlink(locate_claim(book, task, path));
}

int job_book_add(const struct job_book *book, const json_t *entry, bool is_claimed,
                 struct error *error)
{
    char path[PATH_BYTES];
    const char *task = event_text(entry, "task");
    snprintf(path, sizeof path, "%s/%.63s.json", book->path, task);
    int problem = access(path, F_OK) == 0 ? EEXIST : is_claimed ? create_claim(book, task) : 0;
    if (problem)
        return error_set_errno(error, problem == EEXIST ? ONWARD_ERR_IN_USE : ONWARD_ERR_IO,
                               problem, "%.400s", path);
    return run_file_save(book->path, strrchr(path, '/') + 1, json_incref((json_t *)entry), error);
}

json_t *job_book_list(const struct job_book *book)
{
    char path[PATH_BYTES], task[RUNDIR_TASK_BYTES];
    json_t *list = json_array();
    DIR *folder = *book->path ? opendir(book->path) : NULL;
    for (const struct dirent *file; folder && (file = readdir(folder));) {
        if (!ends_with(file->d_name, ".json"))
            continue;
        snprintf(task, sizeof task, "%.*s", (int)(strlen(file->d_name) - strlen(".json")),
                 file->d_name);
        json_t *entry = run_file_load(book->path, file->d_name);
        json_object_set_new(entry, "is_claimed",
                            json_boolean(access(locate_claim(book, task, path), F_OK) == 0));
        size_t at = json_array_size(list);
        while (at > 0 &&
               event_number(json_array_get(list, at - 1), "order") > event_number(entry, "order"))
            at--;
        if (!strcmp(event_text(entry, "task"), task))
            json_array_insert(list, at, entry);
        json_decref(entry);
    }
    if (folder)
        closedir(folder);
    return list;
}

struct rundir *job_book_open_task(const json_t *entry, bool *is_complete)
{
    struct rundir *rundir = NULL;
    struct run_completion completion;
    char *base = channel_decode(json_object_get(entry, "base"), NULL);
    *is_complete = false;
    if (base && rundir_open(base, event_text(entry, "task"), NULL, &rundir, NULL) == ONWARD_OK)
        rundir_read_completion(rundir, &completion, is_complete, NULL);
    free(base);
    return rundir;
}

/* A task that a later line has replaced stays unfinished for good, and does not count. */
bool job_book_has_unfinished_task(const struct job_book *book)
{
    bool is_unfinished = false, is_complete;
    json_t *entries = job_book_list(book);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        struct rundir *rundir = job_book_open_task(entry, &is_complete);
        is_unfinished &= event_number(entry, "replaced") <= 0;
        is_unfinished |= rundir && !is_complete;
        rundir_close(rundir);
    }
    json_decref(entries);
    return is_unfinished;
}

/* ---- the ends of the lines ---- */

/* Without this note, a job that requeues itself passes over the line once more. */
void job_book_note_end(const struct job_book *book, const char *task, enum line_end end)
{
    char name[RUNDIR_TASK_BYTES + 8];
    snprintf(name, sizeof name, "%s.ended", task);
    if (*book->path)
        run_file_save(book->path, name, json_pack("{s:i}", "end", end), NULL);
}

enum line_end job_book_read_end(const struct job_book *book, const char *task)
{
    char name[RUNDIR_TASK_BYTES + 8];
    snprintf(name, sizeof name, "%s.ended", task);
    json_t *note = run_file_load(book->path, name);
    enum line_end end = (enum line_end)event_number(note, "end");
    json_decref(note);
    return end;
}

static bool have_all_ended(const struct job_book *book, enum line_end least)
{
    json_t *entries = job_book_list(book);
    bool have_ended = json_array_size(entries) > 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        have_ended |= event_number(entry, "replaced") > 0;
        have_ended &= job_book_read_end(book, event_text(entry, "task")) >= least;
    }
    json_decref(entries);
    return have_ended;
}

bool job_book_has_ended(const struct job_book *book)
{
    return have_all_ended(book, LINE_HAS_RUN);
}

double job_book_last_change_s(const struct job_book *book, double before_s)
{
    struct stat status;
    double last_s = 0;
    DIR *folder = opendir(book->path);
    for (const struct dirent *file; folder && (file = readdir(folder));)
        if (fstatat(dirfd(folder), file->d_name, &status, 0) == 0 && S_ISREG(status.st_mode) &&
            (double)status.st_mtime + 1 <= before_s) /* The file's time is rounded down. */
            last_s = fmax(last_s, (double)status.st_mtime);
    if (folder)
        closedir(folder);
    return last_s;
}

/* ---- which book ---- */

static void make_plain(char *name)
{
    for (; *name; name++)
        if (!isalnum((unsigned char)*name) && !strchr("._-", *name))
            *name = '-';
}

static uint32_t add_to_sum(uint32_t sum, const char *text)
{
    for (; text && *text; text++)
        sum = (sum ^ (unsigned char)*text) * 16777619u;
    return sum * 16777619u;
}

/* A line may run in a folder that the next allocation does not know. */
static int make_shelf(const char *directory, const struct batch_job *job, char shelf[PATH_MAX],
                      struct error *error)
{
    char base[PATH_MAX], name[32];
    struct stat status;
    bool is_chosen = (directory && *directory) || batch_variable("ONWARD_DIR");
    int code = !is_chosen && job->directory && access(job->directory, W_OK) == 0
                   ? file_join(base, sizeof base, job->directory, "onward-runs", error)
                   : rundir_base(directory, base, sizeof base, error);
    snprintf(name, sizeof name, ".jobs-%u", (unsigned)geteuid());
    if (code == ONWARD_OK)
        code = file_join(shelf, PATH_MAX, base, name, error);
    if (code == ONWARD_OK)
        code = rundir_make_base(base, error);
    if (code == ONWARD_OK && mkdir(shelf, 0700) != 0 && errno != EEXIST) /* It has commands. */
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%.400s", shelf);
    if (code == ONWARD_OK && (lstat(shelf, &status) != 0 || status.st_uid != geteuid()))
        return error_set(error, ONWARD_ERR_INPUT, "%.400s: expected a folder of yours", shelf);
    return code;
}

static bool take_book(struct job_book *book, const json_t *head)
{
    char *path = channel_decode(json_object_get(head, "book"), NULL);
    bool is_there = path && strlen(path) < sizeof book->path && access(path, W_OK) == 0;
    if (is_there)
        strcpy(book->path, path);
    free(path);
    return is_there;
}

static bool has_unfinished_task(const json_t *head)
{
    struct job_book book = {.path = ""};
    return take_book(&book, head) && job_book_has_unfinished_task(&book);
}

/* A program may exit before its work is done, and leave the requeue to the script. Slurm does not
 * tell who has requeued a job. If the command is not in the script itself, the job shows its habit
 * when it goes back into the queue right after all of its lines were passed over. */
static bool has_requeued_itself(const json_t *head, const char *script)
{
    bool is_complete;
    struct job_book book = {.path = ""};
    if (!take_book(&book, head) || !job_book_has_ended(&book) || !batch_now()->requeue_time_s ||
        !guess_is_allowed(GUESS_OWN_REQUEUE))
        return false;
    if (!(script && job_script_requeues(script)) &&
        (!have_all_ended(&book, LINE_IS_PASSED_OVER) ||
         fabs(batch_now()->requeue_time_s() - job_book_last_change_s(&book, INFINITY)) >
             own_requeue_s))
        return false;
    json_t *entries = job_book_list(&book);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        struct rundir *rundir = job_book_open_task(json_array_get(entries, i), &is_complete);
        if (rundir)
            line_files_try(
                (struct line_call){.action = LINE_DISCARD, .run_directory = rundir_path(rundir)});
        rundir_close(rundir);
    }
    json_decref(entries);
    guess(GUESS_OWN_REQUEUE, batch_job());
    say("job %s has requeued itself after its last line, so its lines run again", batch_job());
    return true;
}

/* `kind` is as in "afterany:", which a list of job IDs follows. */
static bool depends_on(const struct batch_job *job, const char *kind, const json_t *head)
{
    const char *id = event_text(head, "job"), *at = strstr(job->dependency, kind);
    for (at = at && *id ? at + strlen(kind) - 1 : ""; *at == ':'; at += 1 + strcspn(at + 1, ":,?"))
        if (strcspn(at + 1, ":,?") == strlen(id) && begins_with(at + 1, id))
            return true;
    return false;
}

/* A chain is made of jobs with one script and one name, each of which waits for the one before. */
static bool follow_chain(struct job_book *book, const struct batch_job *job, const char *shelf,
                         const char *chain)
{
    const char *given = batch_variable(JOB_BOOK_FOLLOWS_VARIABLE);
    json_t *head = given ? json_load_file(given, 0, NULL) : NULL;
    bool is_replaced = depends_on(job, "afterany:", head);
    if (!is_replaced) {
        json_decref(head);
        head = run_file_load(shelf, chain);
    }
    bool is_own =
        !strcmp(event_text(head, "allocation"), book->allocation); /* by a parallel line */
    bool is_chain = strstr(job->dependency, "singleton") || depends_on(job, "afterany:", head) ||
                    depends_on(job, "afternotok:", head);
    bool follows =
        !is_own && is_chain && (is_replaced || has_unfinished_task(head)) && take_book(book, head);
    if (follows)
        say("job %s goes on with the work of job %s", job->id, event_text(head, "job"));
    else if (is_chain && !is_own && head)
        say("job %s starts a new task: job %s before it has left no unfinished task", job->id,
            event_text(head, "job"));
    else if (is_chain && !is_own)
        say("job %s starts a new task: %.300s knows no earlier job with its script and name",
            job->id, shelf);
    follows |= is_own && json_is_true(json_object_get(head, "continues")) && take_book(book, head);
    json_decref(head);
    return follows;
}

/* A site gives an ID to another job sooner or later, and that job counts its requeues from 0. */
static int begin_allocation(struct job_book *book, const struct batch_job *job, const char *shelf,
                            const char *name, const json_t *head, struct error *error)
{
    char chain[32];
    const char *script = batch_now()->script_text ? batch_now()->script_text() : NULL;
    uint32_t sum = script ? add_to_sum(1, script) : 0;
    snprintf(chain, sizeof chain, "chain-%08x.json",
             add_to_sum(add_to_sum(sum, job->name), job->alias ? strchr(job->alias, '_') : NULL));
    int64_t before = event_number(head, "script");
    bool is_requeued = head &&
                       (job->restarts < 0 || job->restarts > event_number(head, "restarts")) &&
                       (sum == 0 || before == 0 || before == sum);
    book->begins_anew = is_requeued && has_requeued_itself(head, script);
    is_requeued = is_requeued && !book->begins_anew && take_book(book, head);
    bool follows = !is_requeued && !book->begins_anew && script && job->dependency &&
                   follow_chain(book, job, shelf, chain);
    book->continues = is_requeued || follows || (job->restarts > 0 && !book->begins_anew);
    book->may_have_unlisted =
        is_requeued ? json_is_true(json_object_get(head, "unlisted")) : !head && job->restarts != 0;
    int code = *book->path
                   ? ONWARD_OK
                   : file_join(book->path, sizeof book->path, shelf, book->allocation, error);
    if (code == ONWARD_OK)
        code = file_make_directories(book->path, error);
    json_t *own =
        json_pack("{s:s, s:s, s:i, s:I, s:o, s:b, s:b, s:b}", "job", job->id, "allocation",
                  book->allocation, "restarts", job->restarts, "script", (json_int_t)sum, "book",
                  channel_encode(book->path, strlen(book->path)), "continues", book->continues,
                  "unlisted", book->may_have_unlisted, "anew", book->begins_anew);
    if (code == ONWARD_OK)
        code = run_file_save(shelf, name, json_incref(own), error);
    if (code == ONWARD_OK && script)
        code = run_file_save(shelf, chain, json_incref(own), error);
    json_decref(own);
    return code;
}

int job_book_open(struct job_book *book, const char *directory, struct error *error)
{
    char shelf[PATH_MAX], name[NAME_BYTES], path[PATH_BYTES];
    struct batch_job job;
    *book = (struct job_book){.path = ""};
    batch_now()->find_job(&job);
    snprintf(name, sizeof name, "%.40s%s%.64s.json", job.cluster ? job.cluster : "",
             job.cluster ? "-" : "", job.id);
    snprintf(book->allocation, sizeof book->allocation, "%.64s-%d-%08x", job.id,
             job.restarts > 0 ? job.restarts : 0, add_to_sum(1, job.start));
    make_plain(name);
    make_plain(book->allocation);
    int code = make_shelf(directory, &job, shelf, error);
    if (code != ONWARD_OK)
        return code;
    json_t *head = run_file_load(shelf, name);
    if (!strcmp(event_text(head, "allocation"), book->allocation) && take_book(book, head)) {
        book->continues = json_is_true(json_object_get(head, "continues"));
        book->may_have_unlisted = json_is_true(json_object_get(head, "unlisted"));
        book->begins_anew = json_is_true(json_object_get(head, "anew"));
    } else {
        code = begin_allocation(book, &job, shelf, name, head, error);
    }
    json_decref(head);
    snprintf(path, sizeof path, "%s/%s", shelf, name);
    setenv(JOB_BOOK_VARIABLE, path, 1);
    if (code != ONWARD_OK)
        book->path[0] = '\0';
    return code;
}

void job_book_rejoin(struct job_book *book)
{
    const char *path = getenv(JOB_BOOK_VARIABLE);
    json_t *head = path ? json_load_file(path, 0, NULL) : NULL;
    *book = (struct job_book){.path = ""};
    if (take_book(book, head))
        snprintf(book->allocation, sizeof book->allocation, "%s", event_text(head, "allocation"));
    json_decref(head);
}
