/* step_recipe.h - a job step whose code has a recipe: when it is asked to stop, and what follows
 * from its end. Such a step has no ranks of onward's. See doc/developers/recipes.md. */
#ifndef LAUNCH_STEP_RECIPE_H
#define LAUNCH_STEP_RECIPE_H

#include "base/texts.h"
#include "launch/recipe/recipe_run.h"

struct job_step;

struct step_recipe {
    struct recipe_run run;
    double opened_s;
    double asked_s, limit_s; /* when the code was asked to stop, or 0, and how long it may take */
    double chores_s, prune_s;
    bool is_unjudged;  /* A start has begun, and its end is not recorded yet. */
    bool has_stopped;  /* in order, so this launcher does not start the code again */
    bool ends_task;    /* The task stops because the code has, and not at anybody's request. */
    int idle_failures; /* in a row, without a new restart */
    int64_t gains;     /* starts that count as progress */
    char text[256];    /* how the code has stopped */
};

int step_recipe_open(struct job_step *step, struct error *error);
/* Call this before each start of a line that its recipe has declined. Only the first succeeds. */
int step_recipe_begin_declined(struct job_step *step, struct error *error);
void step_recipe_close(struct job_step *step);
bool step_recipe_is_used(const struct job_step *step);
/* Returns whether the code has finished or stopped, so that no further start is wanted. */
bool step_recipe_is_over(const struct job_step *step);

/* Makes the line of the next start. `input` gets the path of its standard input, or "". */
int step_recipe_prepare(struct job_step *step, struct texts *line, char input[PATH_MAX],
                        struct error *error);

/* Sets the recipe's variables, and those by which the site's launcher ends once one rank has
 * failed. */
void step_recipe_set_variables(const struct job_step *step, struct texts *environment);

/* Call this in each turn while the code runs. It asks for the stop if that is due, or if is_last.
 */
void step_recipe_look(struct job_step *step, bool is_last);
/* Returns whether the code has been asked to stop, and still has time for that. */
bool step_recipe_is_stopping(const struct job_step *step);

/* Call this once the site's launcher has ended, or right before it is killed. */
enum recipe_end step_recipe_judge(struct job_step *step);
/* Returns whether another start may get further than the one that has failed. */
bool step_recipe_may_go_on(struct job_step *step);
/* Returns a number that grows with the code's progress, for the budget of restarts. */
int64_t step_recipe_progress(const struct job_step *step);

/* Corrects the task's result, which the members have worded without knowing of the code. */
void step_recipe_conclude(struct job_step *step);

#endif
