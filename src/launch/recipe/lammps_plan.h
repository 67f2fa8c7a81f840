/* lammps_plan.h - what a restart does with each command of LAMMPS, and where a run can stop. */
#ifndef LAUNCH_RECIPE_LAMMPS_PLAN_H
#define LAUNCH_RECIPE_LAMMPS_PLAN_H

#include "launch/recipe/lammps_input.h"

enum lammps_kind {
    LAMMPS_DONE,    /* The command's effect is in the restart file, or in an output. */
    LAMMPS_SETTING, /* A restart repeats it for as long as it holds. */
    LAMMPS_BOX,     /* read_restart takes its place. */
    LAMMPS_RUN      /* a run that can stop */
};

struct lammps_role {
    enum lammps_kind kind;
    uint64_t identity;  /* a checksum of the names of all commands up to this one */
    size_t until;       /* A setting or a box holds up to the command of this index. */
    bool is_repeated;   /* The setting holds in a run that can stop. */
    bool is_in_restart; /* Only the restart file has the coefficients of this style. */
    bool spans_runs;    /* The setting holds in several runs or minimizations. */
    /* These belong to a run. */
    long long steps;          /* or -1 if that is not known */
    long long period;         /* At multiples of this step, no average is half done. */
    long long restart_period; /* The same for the user's restart files, or 0. */
};

struct lammps_plan {
    struct lammps_input input;
    struct lammps_role *roles; /* of each command */
};

/* Fails with ONWARD_ERR_INPUT if a restart of this input would not be right. The caller calls
 * lammps_plan_clear either way. */
int lammps_plan_make(const struct recipe_use *use, struct lammps_plan *plan, struct error *error);
void lammps_plan_clear(struct lammps_plan *plan);

/* As recipe_use_check. The recipe's checks see one line for each command that bears on a restart,
 * with single blanks, without quotes, and with the known values of variables. A blank within
 * a word is a ~. */
int lammps_plan_check(const struct recipe_use *use, json_t *warnings, struct error *error);

#endif
