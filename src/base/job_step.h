/* job_step.h - the names by which onward's parts know a job step: the processes that the site's
 * launcher starts for the user's line (doc/developers/job-steps.md). */
#ifndef BASE_JOB_STEP_H
#define BASE_JOB_STEP_H

/* Each process of a job step has this variable. It holds the step's folder, RUN/job_step/NUMBER.
 * The number is that of the incarnation in which the step began. */
#define JOB_STEP_VARIABLE "ONWARD_JOB_STEP"
#define JOB_STEP_FOLDER "job_step"
/* This file is in the step's folder once onward knows the ranks of a training. */
#define JOB_STEP_TRAINS "trains"
/* The paths that a container of the step needs, with commas. */
#define JOB_STEP_MOUNTS_VARIABLE "ONWARD_MOUNTS"
/* The word behind onward's entry in the command of each Python. */
#define JOB_STEP_OPTION "--job-step"
#define JOB_STEP_MPIRUN "mpirun" /* the launcher of launch/job_step/step_mpirun.h */
/* The line of such a step has this variable if --min allows fewer ranks than -n. */
#define JOB_STEP_MIN_RANKS_VARIABLE "ONWARD_MIN_RANKS"

/* The launcher sets these for the processes of a job step, and for the members of onward torchrun.
 */
#define SCRIPT_ENTRY_VARIABLE "ONWARD_SCRIPT_ENTRY"  /* the path of _site/onward_script.py */
#define SCRIPT_FILES_VARIABLE "ONWARD_FILES_LIBRARY" /* the path of libonward-files.so */
#define SCRIPT_DRILL_VARIABLE "ONWARD_SCRIPT_DRILL"  /* the role of the run, and its steps or 0 */

/* Marks in the run directory, for launch/job_step/step_repeat.h. */
#define START_MARKS "start-marks"
#define START_BEGUN START_MARKS "/begun"         /* The program may have had effects. */
#define START_MAY_TRAIN START_MARKS "/may_train" /* A process uses PyTorch, or has the block. */
#define START_UNSAVED START_MARKS "/unsaved"     /* A script trains, and onward cannot save it. */

/* The members get the step's number, which is 0 if too few nodes are left for a step. A member
 * listens at the address, followed by a slash and the number, for each of its ranks. The address
 * becomes a key of the board once all members listen. */
#define JOB_STEP_NUMBER_VARIABLE "ONWARD_JOB_STEP_NUMBER"
#define JOB_STEP_ADDRESS_VARIABLE "ONWARD_MEMBERS_ADDRESS"
/* The path of a JSON array with the member of each rank, or the second text if member r serves
 * only rank r. The variable is always set, since a keeper may pass on that of an earlier start. */
#define JOB_STEP_SERVED_VARIABLE "ONWARD_SERVED_RANKS"
#define JOB_STEP_ONE_EACH "one-each"
/* This key of the board says that the step of that number has ended with status 0. */
#define JOB_STEP_ENDED_KEY "job step %lld has ended"

enum {
    JOB_STEP_MAX_RANKS = 65536,      /* Each one is a shard of a checkpoint. */
    JOB_STEP_MAX_MEMBER_RANKS = 256, /* One message tells the controller of their shards. */
    JOB_STEP_RANK_DESCRIPTORS = 12   /* A member needs up to so many for each of its ranks. */
};

#endif
