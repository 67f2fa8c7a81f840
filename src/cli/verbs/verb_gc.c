/* verb_gc.c - onward gc: lists and then removes what no task needs any more.
 *
 * A complete task loses all checkpoints but the newest, unless it uses --keep-every or --keep-best.
 * This host's memory is cleared of the copies of complete or removed tasks, and of the leftovers of
 * killed MPI processes. */
#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "cli/base/options.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/verb.h"
#include "cli/view/progress.h"
#include "host/segments.h"
#include "host/session.h"
#include "launch/job/job_outputs.h"
#include "launch/outputs/line_files.h"
#include "store/checkpoint/checkpoint.h"
#include "store/copies/local_strays.h"

enum { MAX_DIRECTORIES = 64 };

struct gc_input {
    const char *directory; /* NULL: the default */
    bool is_dry, is_sure;
};

struct gc {
    char base[PATH_MAX];
    bool removes;
    uint64_t bytes, items;
    char *local_directories[MAX_DIRECTORIES]; /* the tasks' directories, without duplicates */
    uint32_t local_count;
};

static error_t parse_gc(int key, char *text, struct argp_state *state)
{
    struct gc_input *input = state->input;
    switch (key) {
    case 'd':
        input->directory = text;
        return 0;
    case 'n':
        input->is_dry = true;
        return 0;
    case 'y':
        input->is_sure = true;
        return 0;
    case ARGP_KEY_ARG:
        options_refuse("gc: %s: expected no TASK; `onward rm' removes one", text);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option table[] = {
    {"dir", 'd', "DIR", 0, "where run directories are (default $ONWARD_DIR or ./onward-runs)", 0},
    {"dry-run", 'n', NULL, 0, "list what would be removed, and end", 0},
    {"yes", 'y', NULL, 0, "remove it without a question", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp gc_argp = {
    .options = table,
    .parser = parse_gc,
    .doc = "Removes what no task needs any more: of complete tasks all checkpoints but the newest, "
           "and the outputs kept for a requeue; "
           "and copies in the memory of this host whose task is complete or was removed. Lists it "
           "first, and asks.",
};

static void note_local_directory(struct gc *gc, const char *directory)
{
    for (uint32_t i = 0; i < gc->local_count; i++)
        if (!strcmp(gc->local_directories[i], directory))
            return;
    char *copy = gc->local_count < MAX_DIRECTORIES ? strdup(directory) : NULL;
    if (copy)
        gc->local_directories[gc->local_count++] = copy;
}

static void tell(struct gc *gc, uint64_t bytes, const char *what)
{
    char size[PROGRESS_SIZE_BYTES];
    gc->items++;
    gc->bytes += bytes;
    if (!gc->removes)
        printf("%10s  %s\n", progress_bytes(bytes, size), what);
}

/* Keeps the newest checkpoint whose file sizes are correct, and all newer ones. */
static int look_at_checkpoints(struct gc *gc, const char *run, const char *task,
                               struct error *error)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0, newest = 0, old = 0;
    uint64_t bytes = 0;
    char what[512];
    int code = checkpoint_list(run, task, &entries, &count, error);
    while (code == ONWARD_OK && newest < count && !entries[newest].usable)
        newest++;
    for (size_t i = newest + 1; i < count && code == ONWARD_OK; i++) {
        if (entries[i].foreign || entries[i].unsure)
            continue;
        old++;
        bytes += entries[i].bytes;
        if (gc->removes)
            code = checkpoint_remove(run, entries[i].id.step, error);
    }
    free(entries);
    snprintf(what, sizeof what, "task %s, which is complete: %zu old checkpoint%s", task, old,
             old == 1 ? "" : "s");
    if (old > 0 && code == ONWARD_OK)
        tell(gc, bytes, what);
    return code;
}

static void look_at_kept_outputs(struct gc *gc, const char *run, const char *task)
{
    char path[PATH_MAX], what[512];
    if (access(line_files_path(path, run, JOB_FILES_COPIES), F_OK) != 0 ||
        job_outputs_are_needed(run))
        return;
    snprintf(what, sizeof what,
             "task %s, which is complete: copies and links of its outputs, for a requeue", task);
    tell(gc, (uint64_t)job_files_used_bytes(run), what);
    if (gc->removes)
        line_files_try((struct line_call){.action = LINE_DISCARD, .run_directory = run});
}

/* gc owns the task while it removes checkpoints, so that nobody can resume the task with more steps
 * meanwhile. */
static int look_at_task(struct gc *gc, const char *task, struct error *error)
{
    struct rundir *rundir = NULL;
    struct task_record record = {.task = NULL};
    struct standing standing = {.owned = false};
    int code = gc->removes ? rundir_open_owned(gc->base, task, NULL, &rundir, error)
                           : rundir_open(gc->base, task, NULL, &rundir, error);
    if (code == ONWARD_ERR_NOT_FOUND || code == ONWARD_ERR_IN_USE)
        return ONWARD_OK;
    if (code == ONWARD_OK)
        code = rundir_read_task(rundir, &record, error);
    if (code == ONWARD_OK)
        code = standing_read(rundir, &standing, error);
    bool keeps = record.keep.every > 0 || (record.keep.best && *record.keep.best);
    if (code == ONWARD_OK && standing.complete && (gc->removes || !standing.owned) && !keeps)
        code = look_at_checkpoints(gc, rundir_path(rundir), task, error);
    if (code == ONWARD_OK && standing.complete && (gc->removes || !standing.owned))
        look_at_kept_outputs(gc, rundir_path(rundir), task);
    if (code == ONWARD_OK && standing.complete && gc->removes)
        line_files_try(
            (struct line_call){.action = LINE_PRUNE, .run_directory = rundir_path(rundir)});
    if (record.copies.directory && *record.copies.directory)
        note_local_directory(gc, record.copies.directory);
    task_record_clear(&record);
    rundir_close(rundir);
    return code;
}

static int look_at_tasks(struct gc *gc)
{
    struct dirent **names = NULL;
    int exit_code = 0, count = scandir(gc->base, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        struct error error;
        if (rundir_check_task(names[i]->d_name, NULL) == ONWARD_OK &&
            look_at_task(gc, names[i]->d_name, &error) != ONWARD_OK)
            exit_code = say_error(&error);
        free(names[i]);
    }
    free(names);
    return exit_code;
}

static void look_at_memory(struct gc *gc)
{
    char what[PATH_MAX + 128];
    for (uint32_t i = 0; i < gc->local_count; i++) {
        const char *directory = gc->local_directories[i];
        uint64_t bytes = 0;
        uint32_t strays = local_find_strays(directory, gc->removes, &bytes);
        snprintf(what, sizeof what,
                 "%s on this host: copies of %" PRIu32 " task%s, complete or removed", directory,
                 strays, strays == 1 ? "" : "s");
        if (strays > 0)
            tell(gc, bytes, what);
    }
    if (gc->removes) {
        segments_remove();
        session_remove_strays();
    }
}

static int look(struct gc *gc, bool removes)
{
    gc->removes = removes;
    gc->items = gc->bytes = 0;
    int exit_code = look_at_tasks(gc);
    look_at_memory(gc);
    return exit_code;
}

/* Without a terminal the user cannot be asked, so the answer is no. */
static bool is_wanted(const struct gc_input *input)
{
    char answer[8] = "";
    if (input->is_sure)
        return true;
    if (!isatty(STDIN_FILENO)) {
        say("gc: nothing was removed; --yes removes this without a question");
        return false;
    }
    printf("Remove this? [y/N] ");
    fflush(stdout);
    return fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y');
}

static int gc_main(int argc, char **argv)
{
    struct gc_input input = {.directory = NULL};
    struct gc gc = {.local_count = 0};
    struct error error;
    char size[PROGRESS_SIZE_BYTES];
    options_parse(&gc_argp, "onward gc", argc, argv, &input);
    if (rundir_base(input.directory, gc.base, sizeof gc.base, &error) != ONWARD_OK)
        return say_error(&error);
    const char *local = getenv("ONWARD_LOCAL_DIR");
    note_local_directory(&gc, local && *local ? local : "/dev/shm");
    int exit_code = look(&gc, false);
    if (gc.items == 0)
        printf("nothing to remove\n");
    else if (!input.is_dry && is_wanted(&input)) {
        exit_code = look(&gc, true);
        printf("removed %s\n", progress_bytes(gc.bytes, size));
    } else if (!input.is_dry && !isatty(STDIN_FILENO))
        exit_code = EXIT_USAGE;
    for (uint32_t i = 0; i < gc.local_count; i++)
        free(gc.local_directories[i]);
    return finish_output(exit_code);
}

const struct verb verb_gc = {"gc", "remove what no task needs any more", gc_main};
