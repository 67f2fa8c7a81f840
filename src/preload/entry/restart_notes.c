/* restart_notes.c - see restart_notes.h and base/recipe_notes.h. */
#include "preload/entry/restart_notes.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/job_step.h"
#include "base/match.h"
#include "base/recipe_notes.h"
#include "preload/entry/constructor.h"
#include "preload/files/files.h"

/* Only the first rank has libonward-files. */
#pragma weak onward_files_begin
#pragma weak onward_files_end_setup
#pragma weak onward_files_arrive
#pragma weak onward_files_note
#pragma weak onward_files_end
#pragma weak onward_files_suspend
#pragma weak onward_files_resume
#pragma weak onward_files_warning
#pragma weak onward_files_text
#pragma weak on_exit /* musl lacks it. */

enum { OWN_PATH_BYTES = PATH_MAX + 32, SEARCHED_DESCRIPTORS = 1024 };

static struct {
    pid_t pid; /* 0: this process is not followed */
    char run[PATH_MAX - NAME_MAX];
    char folder[PATH_MAX]; /* with its last slash */
    const char *plan[PLAN_TEXTS];
    char binary[PATH_MAX]; /* the last binary file that the code has written */
    bool is_suspended, has_arrived, is_in_summary, has_note_of_stop;
    bool is_first_rank;
    long long look_ns; /* when to look for the stop file again */
    long long number;  /* of the newest note */
    const void *record;
    size_t record_bytes;
} notes;

static const char *name_own(char path[OWN_PATH_BYTES], const char *name)
{
    return strcat(strcpy(path, notes.folder), name);
}

static const char *file_of(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* A code that went on would have wrong outputs. */
_Noreturn static void give_up(const char *reason)
{
    dprintf(STDERR_FILENO, "onward: the code's files cannot follow its restart: %s\n", reason);
    _exit(1);
}

static void check(int code)
{
    for (const char *text; (text = onward_files_warning());)
        dprintf(STDERR_FILENO, "onward: warning: %s\n", text);
    if (code != 0)
        give_up(onward_files_text());
}

/* ---- notes ---- */

/* A plug-in may call the C library past all wrappers. The record has the paths of open files. */
static void name_unseen_files(void)
{
    char here[PATH_MAX], link[32];
    struct stat status;
    for (int fd = STDERR_FILENO + 1; fd < SEARCHED_DESCRIPTORS; fd++) {
        char path[PATH_MAX] = "";
        snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode) && status.st_nlink > 0 &&
            (fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY &&
            readlink(link, path, sizeof path - 1) > 0 && getcwd(here, sizeof here) &&
            begins_with(path, here) && !begins_with(path, notes.run) &&
            !strstr(path + strlen(here), "/.") &&
            !memmem(notes.record, notes.record_bytes, path, strlen(path)))
            dprintf(STDERR_FILENO,
                    "onward: warning: %s is written past onward, and keeps the steps that a "
                    "failure loses\n",
                    path);
    }
}

/* The second record has only the files that are open. So a rollback spares what other jobs have
 * appended to a closed file. */
static void take_note(void)
{
    for (int i = 0; i < 2; i++)
        check(onward_files_note(++notes.number, &notes.record, &notes.record_bytes));
    if (notes.number == 2)
        name_unseen_files();
}

static bool sync_restart(const char *path)
{
    char head[64] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_restart = fd >= 0 && read(fd, head, sizeof head - 1) > 0 &&
                      begins_with(head, notes.plan[PLAN_MAGIC]) && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    return is_restart;
}

/* After an error the note before still holds. */
static void store_note(const char *restart, const char *label)
{
    char path[OWN_PATH_BYTES], temporary[OWN_PATH_BYTES];
    int fd = open(name_own(temporary, RECIPE_NOTE_FILE ".new"),
                  O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || !sync_restart(restart) ||
        dprintf(fd, "%lld%c%s%c%s%c", notes.number, 0, restart, 0, label, 0) < 0 ||
        write(fd, notes.record, notes.record_bytes) != (ssize_t)notes.record_bytes ||
        fsync(fd) != 0 ||
        renameat(AT_FDCWD, temporary, AT_FDCWD, name_own(path, RECIPE_NOTE_FILE)) != 0)
        dprintf(STDERR_FILENO, "onward: warning: %s cannot be noted as a restart in %s: %m\n",
                restart, notes.folder);
    if (fd >= 0)
        close(fd);
}

static void arrive(void)
{
    if (!notes.has_arrived)
        check(onward_files_arrive());
    notes.has_arrived = true;
}

/* MPI makes files of its own as it starts, which the other ranks must find. So the main thread is
 * followed only from the first file that looks like the code's own. */
void restart_notes_resume(void)
{
    if (!notes.is_suspended || syscall(SYS_gettid) != notes.pid)
        return;
    notes.is_suspended = false;
    onward_files_resume();
}

/* Hundreds of ranks would ask the file server for a missing name every few milliseconds. */
static bool skips_look(const char *path)
{
    static const long long pause_ns = 100000000;
    struct timespec now;
    if (!*notes.folder || !begins_with(path, notes.folder) ||
        strcmp(path + strlen(notes.folder), RECIPE_SHARED_STOP_FILE) != 0)
        return false;
    clock_gettime(CLOCK_MONOTONIC, &now);
    long long now_ns = now.tv_sec * 1000000000LL + now.tv_nsec;
    if (!notes.is_first_rank || now_ns < notes.look_ns)
        return true;
    notes.look_ns = now_ns + pause_ns;
    return false;
}

const char *restart_notes_before_open(const char *path, const char *mode)
{
    if (path && skips_look(path))
        return "";
    if (path && (*path != '/' || strpbrk(mode, "wa+")))
        restart_notes_resume();
    if (!notes.pid || *notes.plan[PLAN_RENAMED] || !path)
        return path;
    const char *own = begins_with(path, notes.folder) ? path + strlen(notes.folder) : "";
    if (!strcmp(mode, "wb"))
        snprintf(notes.binary, sizeof notes.binary, "%s", path);
    if (begins_with(own, RECIPE_ARRIVAL_FILE)) {
        arrive();
        return "/dev/null";
    }
    if (!begins_with(own, RECIPE_MARK_FILE))
        return path;
    if (!notes.has_note_of_stop || !begins_with(notes.binary, notes.folder))
        take_note();
    notes.has_note_of_stop = false;
    store_note(notes.binary, own + strlen(RECIPE_MARK_FILE));
    return "/dev/null";
}

/* The note of a stop precedes the summary, so that the next start continues the log's table. The
 * code prints the summary to several files in a row. */
void restart_notes_before_print(const char *text)
{
    char path[OWN_PATH_BYTES];
    if (!notes.pid || !*notes.plan[PLAN_SUMMARY])
        return;
    bool was_in_summary = notes.is_in_summary;
    notes.is_in_summary = begins_with(text, notes.plan[PLAN_SUMMARY]);
    if (notes.is_in_summary && !was_in_summary &&
        (notes.has_note_of_stop = access(name_own(path, RECIPE_STOP_FILE), F_OK) == 0))
        take_note();
}

void restart_notes_after_rename(const char *path)
{
    if (!notes.pid || strcmp(file_of(path), file_of(notes.plan[PLAN_RENAMED])) != 0)
        return;
    take_note();
    store_note(path, "");
}

/* ---- the beginning and the end ---- */

/* Returns NULL, with errno, if the file cannot be read. The caller frees the bytes. */
static char *read_own(const char *name, size_t *size)
{
    char path[OWN_PATH_BYTES];
    struct stat status;
    int fd = open(name_own(path, name), O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    char *bytes = fstat(fd, &status) == 0 ? malloc(*size = (size_t)status.st_size) : NULL;
    bool is_read = bytes && read(fd, bytes, *size) == status.st_size;
    close(fd);
    if (is_read)
        return bytes;
    free(bytes);
    errno = EIO;
    return NULL;
}

/* The innermost launcher's variable comes first. */
static bool is_first_rank(void)
{
    static const char *const names[] = {
        "OMPI_COMM_WORLD_RANK", "MV2_COMM_WORLD_RANK", "PMI_RANK", "PMIX_RANK",
        "PALS_RANKID",          "SLURM_PROCID"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (getenv(names[i]))
            return !strcmp(getenv(names[i]), "0");
    return true;
}

/* The process keeps its name if it is executed by the same path. */
static void execute_with_files(char **argv)
{
    char *both;
    const char *preloaded = getenv("LD_PRELOAD"), *library = getenv(SCRIPT_FILES_VARIABLE);
    if (!preloaded || !library || strstr(preloaded, library) ||
        asprintf(&both, "%s:%s", preloaded, library) < 0)
        return;
    if (setenv("LD_PRELOAD", both, 1) == 0)
        execv((const char *)getauxval(AT_EXECFN), argv);
    free(both);
}

static void begin(long long start)
{
    char path[OWN_PATH_BYTES];
    const char *texts[NOTE_TEXTS];
    size_t size = 0;
    char *note = read_own(RECIPE_NOTE_FILE, &size);
    const char *record = recipe_split_texts(note, size, texts, NOTE_TEXTS);
    if (!record && (note || errno != ENOENT))
        give_up("expected a note that can be read");
    notes.number = record ? strtoll(texts[NOTE_NUMBER], NULL, 10) : 0;
    check(onward_files_begin(notes.run, 0, 1, start, record,
                             record ? size - (size_t)(record - note) : 0));
    check(onward_files_end_setup());
    if (!record || *notes.plan[PLAN_RENAMED])
        arrive();
    free(note);
    notes.pid = getpid();
    notes.is_suspended = true;
    onward_files_suspend();
    int fd = open(name_own(path, RECIPE_FOLLOWED_FILE), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) /* Otherwise the launcher warns. */
        close(fd);
}

static void end(int status, void *unused)
{
    (void)unused;
    if (status != 0 || notes.pid != getpid())
        return;
    if (!notes.has_arrived)
        give_up("the code has ended within its repeated setup");
    onward_files_end();
}

__attribute__((constructor)) static void follow_code(int argc, char **argv)
{
    char program[PATH_MAX];
    size_t size = 0;
    const char *step = getenv(JOB_STEP_VARIABLE), *number = step ? strrchr(step, '/') : NULL;
    long length = number ? number - step - (long)sizeof JOB_STEP_FOLDER : 0;
    if (length <= 0 || length >= (long)sizeof notes.run)
        return;
    snprintf(notes.run, sizeof notes.run, "%.*s", (int)length, step);
    snprintf(notes.folder, sizeof notes.folder, "%s/" RECIPE_FOLDER "/", notes.run);
    if (!(notes.is_first_rank = is_first_rank()))
        return;
    char *plan = read_own(RECIPE_PLAN_FILE, &size);
    const char *name = plan ? constructor_find_program(program) : "";
    if (!*name || argc < 1 || !recipe_split_texts(plan, size, notes.plan, PLAN_TEXTS) ||
        (fnmatch(notes.plan[PLAN_PROGRAMS], name, FNM_EXTMATCH) != 0 &&
         fnmatch(notes.plan[PLAN_PROGRAMS], file_of(argv[0]), FNM_EXTMATCH) != 0))
        free(plan);
    else if (!onward_files_begin)
        execute_with_files(argv);
    else if (on_exit(end, NULL) == 0)
        begin(strtoll(number + 1, NULL, 10));
}
