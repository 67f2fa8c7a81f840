/* recipe_run.h - the files of a code through all its starts. RUN/recipe/state.json has:
 *
 *     name        of the recipe
 *     before      the restart files from before the task (restart_set.h)
 *     is_running  A start has begun, and has not ended in order. Its files may be torn.
 *     is_followed The restart is that of the newest note (restart_note.h).
 *     has_stopped, is_finished
 *     marks, output_bytes   the outputs before the task; with `after_stop`, at the last such stop
 *     closed_ns   see restart_set.h
 *     stopped_ns  the time of the last orderly stop's restart
 *     stop_s      the longest time that the code has needed to stop
 *
 * See doc/developers/recipes.md. */
#ifndef LAUNCH_RECIPE_RUN_H
#define LAUNCH_RECIPE_RUN_H

#include "base/recipe_notes.h"
#include "launch/recipe/kept_files.h"
#include "launch/recipe/recipe_change.h"
#include "launch/recipe/recipe_stop.h"
#include "launch/recipe/restart_set.h"

#define RECIPE_STATE_FILE "state.json"

struct recipe_run {
    struct recipe_use use;
    char folder[PATH_MAX];
    json_t *state;
    json_t *warnings; /* texts for the user, which the caller takes out */
    struct pulse pulse;
    struct restart_set restart; /* from which the newest start went on */
    int64_t begun_with_ns;      /* the time of the newest restart file at that moment */
    bool owns_output, has_progressed;
    bool is_declined; /* The line has a recipe, but that cannot continue it. */
};

/* Fails for a line that its recipe cannot continue. Adds the texts of warnings to `warnings`.
 * A statically linked LAMMPS gets a narrower recipe here. */
int recipe_run_check(struct recipe_use *use, json_t *warnings, struct error *error);

/* The caller has set the words and the stored input of run->use; see recipe_find. A task keeps the
 * recipe of its first start, so a task that is not new gets none if it had none. A declined line
 * gets none, and a warning. */
int recipe_run_open(struct recipe_run *run, const char *run_path, uint32_t command, bool is_new,
                    struct error *error);
void recipe_run_close(struct recipe_run *run);
/* Call this for a line whose task is complete already. It gets its standard output back. */
void recipe_run_pass_over(const char *run_path);

bool recipe_run_is(const struct recipe_run *run, const char *flag_of_state);

/* Brings the files back to the newest whole restart, and makes the line that goes on from there. No
 * process of the code may be left. */
int recipe_run_prepare(struct recipe_run *run, struct recipe_start *start, struct error *error);

/* Returns the recipe's key `stop`, or NULL if this input cannot be stopped in order. */
const json_t *recipe_run_stop(const struct recipe_run *run);
struct stop_times recipe_run_times(const struct recipe_run *run, double allocation_s);
/* Writes the file that asks for a stop, if the recipe has one and it is missing. */
int recipe_run_write_stop_file(struct recipe_run *run, struct error *error);

/* Judges and records the end of a start. `status` is negative if onward has killed the code. stop_s
 * is the time since the code was asked to stop, or 0. The code may have been stuck for stuck_s. */
enum recipe_end recipe_run_end(struct recipe_run *run, int status, double stop_s, double stuck_s);

#endif
