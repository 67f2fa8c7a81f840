/* restore_drill.c - runs the program up to four times, each in a sandbox:
 *
 *     undisturbed   saves at each step
 *     restored      the same, with restores at two steps in a row in its middle, because a variable
 *                   that alternates has its first value at one of them
 *     unsaved       never runs the block. Its output and its files are the right result
 *     slowed        the same but more slowly, if results differ: it shows which numbers are times
 *
 * The result decides, and the kept items explain. Without a result, as under --steps, the items of
 * the last step decide; `unsaved` then saves at that step. */
#include "cli/drill/restore_drill.h"

#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/digests.h"
#include "base/say.h"
#include "cli/drill/masked_text.h"
#include "cli/drill/output_files.h"
#include "cli/drill/sandbox_run.h"
#include "store/rundir/rundir.h"

/* ---- the comparison ----
 * Compares the kept items (base/digests.h) of several runs of one program. */

struct item_difference {
    bool is_found;
    long long step;
    int rank;
    long place; /* of the item in its step */
    char name[128];
};

struct restore_comparison {
    struct item_difference unsteady; /* the first item that differs before any restore */
    struct item_difference restored; /* the first other item that differs after one */
    struct item_difference lasting;  /* the first of those that still differs at the last step */
    struct item_difference saved;    /* the first that differs from the run without saves */
};

enum { SHOWN_POINTERS = 8 };

struct digests {
    FILE *file;
    char *line;
    size_t room;
    struct item_difference item; /* of the line that was read last */
};

static struct digests open_digests(const char *run, long long incarnation, int rank)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, DRILL_PATH_FORMAT, run, "digests", incarnation, rank);
    return (struct digests){.file = fopen(path, "re"),
                            .item = {.is_found = true, .step = -1, .rank = rank}};
}

static void close_digests(struct digests *digests)
{
    if (digests->file)
        fclose(digests->file);
    free(digests->line);
}

/* A killed rank may have left half a line. */
static bool read_item(struct digests *digests)
{
    struct item_difference *item = &digests->item;
    long long before = item->step;
    if (!digests->file || getline(&digests->line, &digests->room, digests->file) < 0 ||
        !strchr(digests->line, '\n') ||
        sscanf(digests->line, "%lld %*s %127[^\n]", &item->step, item->name) != 2)
        return false;
    item->place = item->step == before ? item->place + 1 : 0;
    return true;
}

/* Returns the last step of rank 0 in this incarnation, or -1 if it has saved nothing. */
static long long restore_last_step(const char *run, long long incarnation)
{
    struct digests digests = open_digests(run, incarnation, 0);
    while (read_item(&digests))
        continue;
    close_digests(&digests);
    return digests.item.step;
}

static bool is_before(const struct item_difference *a, const struct item_difference *b)
{
    return a->step != b->step ? a->step < b->step : a->place < b->place;
}

static void note_first(struct item_difference *first, const struct item_difference *item)
{
    if (!first->is_found || is_before(item, first))
        *first = *item;
}

/* A pass compares one pair of files. The items whose names are in `unsteady` do not count, unless
 * the pass `learns` them. */
struct pass {
    json_t *unsteady;
    bool learns;
    long long last_step;
    struct item_difference *first, *lasting;
};

static void compare_rank(struct digests *expected, struct digests *got, const struct pass *pass)
{
    while (read_item(got)) {
        while (!expected->line || is_before(&expected->item, &got->item))
            if (!read_item(expected))
                return;
        if (!strcmp(expected->line, got->line) ||
            (!pass->learns && json_object_get(pass->unsteady, got->item.name)))
            continue;
        if (pass->learns)
            json_object_set_new_nocheck(pass->unsteady, got->item.name, json_true());
        else if (got->item.step == pass->last_step)
            note_first(pass->lasting, &got->item);
        note_first(pass->first, &got->item);
    }
}

static void compare_ranks(const char *undisturbed, const char *run, long long incarnation,
                          const struct pass *pass)
{
    bool has_rank = true;
    for (int rank = 0; has_rank; rank++) {
        struct digests expected = open_digests(undisturbed, 1, rank),
                       got = open_digests(run, incarnation, rank);
        has_rank = expected.file != NULL;
        compare_rank(&expected, &got, pass);
        close_digests(&expected);
        close_digests(&got);
    }
}

/* The arguments are run directories. The later incarnations of `restored` began with a restore.
 * `unsaved` has saved at its last step, or never. */
static struct restore_comparison restore_compare(const char *undisturbed, const char *restored,
                                                 const char *unsaved)
{
    struct restore_comparison found = {.unsteady.is_found = false};
    struct item_difference ignored = {.is_found = false};
    json_t *unsteady = json_object();
    long long last = restore_last_step(undisturbed, 1);
    compare_ranks(undisturbed, restored, 1,
                  &(struct pass){unsteady, true, last, &found.unsteady, NULL});
    for (long long incarnation = 2; restore_last_step(restored, incarnation) >= 0; incarnation++)
        compare_ranks(undisturbed, restored, incarnation,
                      &(struct pass){unsteady, false, last, &found.restored, &found.lasting});
    compare_ranks(undisturbed, unsaved, 1,
                  &(struct pass){unsteady, false, last, &ignored, &found.saved});
    json_decref(unsteady);
    return found;
}

/* Prints a line for each item that holds a pointer. */
static void restore_show_pointers(const char *run)
{
    char path[2 * PATH_MAX], name[128];
    unsigned long long offset;
    json_t *named = json_object();
    for (int rank = 0;; rank++) {
        snprintf(path, sizeof path, DRILL_PATH_FORMAT, run, "pointers", 1LL, rank);
        FILE *file = fopen(path, "re");
        if (!file)
            break;
        while (fscanf(file, "%llu %127[^\n]", &offset, name) == 2) {
            if (!json_object_get(named, name) && json_object_size(named) < SHOWN_POINTERS)
                printf("%s holds a pointer at byte %llu, on rank %d: it is invalid after a "
                       "restore, unless the block sets it again\n",
                       name, offset, rank);
            json_object_set_new_nocheck(named, name, json_true());
        }
        fclose(file);
    }
    json_decref(named);
}

/* ---- the runs ---- */

enum {
    LEAST_STEPS = 4,
    LAST_INCARNATION = 3,
    SLOWED_NS = 1200000000 /* in all, so that times in whole seconds differ too */
};

struct restore_drill {
    const char *base;
    const char *verb; /* of a job step; NULL: run */
    char *const *words;
    long long steps; /* that the user has asked for, or 0 */
    long long last;  /* step */
    bool has_result;
    struct sandbox_run undisturbed, restored, unsaved, slowed;
};

static int status_of(const struct sandbox_run *trial)
{
    return child_exit_code(trial->launcher.status);
}

/* Later runs get the input that the first run has stored. The limits of `onward run` bound the
 * wait. `inject` may be NULL. Returns 0, or the exit status of the drill. */
static int run(struct restore_drill *drill, struct sandbox_run *trial, const char *task,
               const char *digests, const char *inject)
{
    char path[sizeof trial->rundir + RUN_NAME_BYTES], limit[RUN_NAME_BYTES];
    struct error error;
    /* A lost counter must not make the restored run endless. */
    long long steps = drill->steps > 0 || !inject ? drill->steps : drill->last + 2;
    snprintf(limit, sizeof limit, "%s%lld", drill->verb ? "" : "--steps=", steps);
    const char *options[] = {limit, "--host-failures=1", inject, NULL};
    int code = setenv(DIGESTS_VARIABLE, digests, 1) == 0 &&
                       (!drill->verb || setenv(DIGESTS_STEPS_VARIABLE, limit, 1) == 0)
                   ? sandbox_run_begin(trial, drill->base, task, &error)
                   : error_set(&error, ONWARD_ERR_MEMORY, "drill: out of memory");
    if (code != ONWARD_OK)
        return say_error(&error);
    snprintf(path, sizeof path, "%s/stdin", drill->undisturbed.rundir);
    trial->input = trial == &drill->undisturbed ? CHILD_INHERIT : open(path, O_RDONLY | O_CLOEXEC);
    if (sandbox_run_launch(trial, drill->verb ? drill->verb : "run",
                           drill->verb || steps == 0 ? options + 1 : options, drill->words,
                           &error) != ONWARD_OK)
        return say_error(&error);
    child_await(&trial->launcher, INFINITY);
    return sandbox_run_end(trial, &error) == ONWARD_OK ? 0 : say_error(&error);
}

static int run_restored(struct restore_drill *drill)
{
    char inject[128];
    long long last = drill->last;
    snprintf(inject, sizeof inject, "--inject=kill:worker=0@step=%lld,kill:worker=0@step=%lld",
             last / 2, last / 2 + 1);
    printf("running it with restores at steps %lld and %lld of %lld\n", last / 2, last / 2 + 1,
           last + 1);
    return run(drill, &drill->restored, "restored", "1", inject);
}

static int run_unsaved(struct restore_drill *drill, struct sandbox_run *trial, long long pause_ns)
{
    char digests[64];
    snprintf(digests, sizeof digests, DIGESTS_ONE_STEP_FORMAT, drill->has_result ? -1 : drill->last,
             pause_ns);
    printf("running it without saves%s\n",
           pause_ns > 0 ? " again, to tell times from results" : "");
    int status = run(drill, trial, pause_ns > 0 ? "slowed" : "unsaved", digests, NULL);
    if (status == 0 && status_of(trial) != 0)
        printf("without saves the program fails, with exit status %d\n", status_of(trial));
    return status != 0 ? status : status_of(trial) != 0;
}

static bool has_right_result(const struct restore_drill *drill, const struct sandbox_run *trial,
                             FILE *report)
{
    return sandbox_run_equals(&drill->unsaved, &drill->slowed, trial, report);
}

static void show_item(const struct item_difference *item, const char *verb, const char *meaning)
{
    if (item->is_found)
        printf("%s %s, on rank %d at step %lld: %s\n", item->name, verb, item->rank, item->step,
               meaning);
}

static bool judge_saves(const struct restore_drill *drill, const struct restore_comparison *items)
{
    if (has_right_result(drill, &drill->undisturbed, NULL) && !items->saved.is_found)
        return true;
    printf("the block changes the result, even without a restore: a save must leave the program's "
           "state as it is\n");
    has_right_result(drill, &drill->undisturbed, stdout);
    show_item(&items->saved, "differs", "the run without saves has other bits");
    return false;
}

static bool judge_restores(const struct restore_drill *drill,
                           const struct restore_comparison *items)
{
    long long reached = restore_last_step(drill->restored.rundir, LAST_INCARNATION);
    if (status_of(&drill->restored) != 0)
        printf("after a restore the program fails, with exit status %d\n",
               status_of(&drill->restored));
    else if (reached != drill->last)
        printf("after a restore the loop makes %s than %lld steps: its end depends on a variable "
               "that is not kept\n",
               reached > drill->last ? "more" : "fewer", drill->last + 1);
    else if (!has_right_result(drill, &drill->restored, NULL)) {
        printf("after a restore the result differs%s\n",
               items->restored.is_found ? ""
                                        : ", though no kept item does: keep what it is made of");
        has_right_result(drill, &drill->restored, stdout);
    } else if (drill->has_result || !items->lasting.is_found)
        return true;
    show_item(&items->restored, "differs first", "it depends on a variable that is not kept");
    return false;
}

/* Prints the findings, and returns whether the program is right. */
static bool judge(const struct restore_drill *drill)
{
    struct restore_comparison items =
        restore_compare(drill->undisturbed.rundir, drill->restored.rundir, drill->unsaved.rundir);
    bool is_right = judge_saves(drill, &items) && judge_restores(drill, &items);
    restore_show_pointers(drill->undisturbed.rundir);
    show_item(&items.unsteady, "differs even without a restore",
              "such items are not judged, and may hold spare room");
    if (!is_right)
        return false;
    show_item(&items.restored, "differs after a restore",
              drill->has_result ? "those bytes never reach the result"
                                : "it has the same bits again at the last step");
    has_right_result(drill, &drill->restored,
                     stdout); /* It names the files that it cannot judge. */
    const struct sandbox *right = &drill->unsaved.sandbox;
    struct output_files files = output_files_compare(right, NULL, right, NULL);
    if (files.written > 0)
        printf("the output and the files are the same after a restore, times aside: %s\n",
               files.names);
    else if (drill->has_result)
        printf("the output is the same after a restore, times aside\n");
    if (!items.restored.is_found)
        printf("all %skept items have the same bits after a restore\n",
               items.unsteady.is_found ? "other " : "");
    return true;
}

/* A run that --steps ends has left out what the program prints and writes at its end. */
static bool has_result(const struct restore_drill *drill)
{
    const struct sandbox_run *first = &drill->undisturbed;
    char path[sizeof first->rundir + RUN_NAME_BYTES];
    snprintf(path, sizeof path, DRILL_PATH_FORMAT, first->rundir, "finalized", 1LL, 0);
    return access(path, F_OK) == 0 &&
           (masked_text_compare(first->output, NULL, first->output, true).numbers > 0 ||
            output_files_compare(&first->sandbox, NULL, &first->sandbox, NULL).written > 0);
}

static int run_all(struct restore_drill *drill)
{
    struct sandbox_run *first = &drill->undisturbed;
    printf("running the program undisturbed, in a copy of this directory\n");
    int status = run(drill, first, "undisturbed", "1", NULL);
    if (status != 0 || status_of(first) != 0)
        return status != 0 ? status : status_of(first);
    drill->last = restore_last_step(first->rundir, 1);
    if (drill->last + 1 < LEAST_STEPS || restore_last_step(first->rundir, 2) >= 0) {
        say("drill: expected a program with onward_world.h that makes %d steps or more "
            "without a loss, and no --task, --dir or --inject among its options",
            LEAST_STEPS);
        return EXIT_USAGE;
    }
    drill->has_result = has_result(drill);
    status = run_restored(drill);
    if (status == 0)
        status = run_unsaved(drill, &drill->unsaved, 0);
    if (status == 0 &&
        (!has_right_result(drill, first, NULL) ||
         (status_of(&drill->restored) == 0 && !has_right_result(drill, &drill->restored, NULL))))
        status = run_unsaved(drill, &drill->slowed, SLOWED_NS / drill->last + 1);
    return status != 0 ? status : !judge(drill);
}

int restore_drill_run(const char *verb, char *const *words, const char *directory, int64_t steps)
{
    char base[PATH_MAX];
    struct error error;
    if (sandbox_make_base(directory, base, &error) != ONWARD_OK)
        return say_error(&error);
    struct restore_drill drill = {.base = base, .verb = verb, .words = words, .steps = steps};
    return sandbox_run_conclude(base, run_all(&drill));
}
