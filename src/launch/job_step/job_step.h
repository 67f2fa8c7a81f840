/* job_step.h - runs the user's line beside mpirun, and seats the members where its ranks are.
 *
 * The site's launcher chooses the hosts of the ranks, so the step leads and the members follow. A
 * start of mpirun guesses the seats. If the ranks then report from elsewhere, only mpirun starts
 * again. See doc/developers/job-steps.md. */
#ifndef LAUNCH_JOB_STEP_H
#define LAUNCH_JOB_STEP_H

#include "launch/job_step/roll_call.h"
#include "launch/job_step/site_launcher.h"
#include "launch/job_step/step_mpirun.h"
#include "launch/job_step/step_nodes.h"
#include "launch/job_step/step_recipe.h"
#include "launch/job_step/step_record.h"
#include "launch/task/task.h"

struct job_step_settings {
    const struct site_launcher *launcher;
    char *const *line; /* the user's, from the launcher's name on */
    uint32_t line_count;
    bool is_resumed;      /* The line comes from the task's record, and is older than this job. */
    bool may_run_plainly; /* So the line is held back until onward's own processes run. */
    bool keeps_stdout; /* onward prints JSON there, so the step's output goes to standard error. */
    struct step_mpirun *mpirun; /* NULL unless that is the launcher */
    const char *entry, *entry_library, *files_library;
};

/* Why the step has ended an incarnation. task->cut_off has the words. */
enum job_step_wish {
    JOB_STEP_NO_WISH,
    JOB_STEP_RESEAT,    /* The members are to sit elsewhere, and the step goes on. */
    JOB_STEP_TIMED_OUT, /* The user wants no further start, whatever has ended this one. */
    JOB_STEP_END        /* Another start would end in the same way. */
};

/* One start of the user's line. */
struct step_start {
    struct child launcher; /* pid 0: no step runs */
    char folder[PATH_MAX];
    double begun_s, ended_s;
    double first_report_s;    /* 0: no rank has reported */
    bool is_due;              /* The line is held back, and begins once the members have met. */
    bool is_answered;         /* The ranks have their members. */
    bool is_declined;         /* onward saves nothing of this step, and has said so. */
    bool is_concluded;        /* The members or the supervisor know of the launcher's end. */
    bool has_told_nothing;    /* The user knows that no training has been found so far. */
    bool has_renewed_members; /* They had not met when the step was over. */
    struct step_mpirun_watch mpirun_watch;
    struct roll_call roll;
    struct keepers_call calls[JOB_STEP_MAX_RANKS]; /* the reports that wait for their answer */
    struct {
        bool is_complete;
        double due_s, pause_s;
        double missed_s; /* The tasks did not run yet at this time. */
        uint32_t counts[HOSTS_MAX];
    } search; /* for the launcher's tasks, by the keepers */
};

struct job_step {
    struct task *task;
    const struct job_step_settings *settings; /* NULL: the task has no job step */
    struct step_record record;
    struct step_start start;
    struct step_nodes nodes;
    struct step_recipe recipe;
    struct {
        double first_s, asked_s;
        int64_t saved_step; /* the newest checkpoint at that request */
    } early;                /* the first checkpoints of a step on one node */
    bool is_held; /* Nothing of the line has run, and the caller can still run it plainly. */
    int start_count;
    int exit_status; /* with which the newest step has ended by itself, or 0 */
    enum job_step_wish wish;
    bool is_usable[HOSTS_MAX];                      /* at the newest start of mpirun */
    uint32_t hosts[JOB_STEP_MAX_RANKS], rank_count; /* where the members expect the ranks */
    uint32_t seats[JOB_STEP_MAX_RANKS], seat_count; /* the host of each member */
    char seats_path[PATH_MAX];
    char address[40]; /* of the members */
};

int job_step_open(struct job_step *step, struct error *error);
void job_step_close(struct job_step *step);

/* Call this before each start of mpirun, once the places have their shares. It starts the step
 * unless that still runs, and changes the shares and the allotment to the members' seats. */
int job_step_launch(struct job_step *step, struct allotment *allotment, struct error *error);

/* Call this in each turn of a running incarnation. */
void job_step_look(struct job_step *step);
/* Takes a rank's report, or a keeper's answer to the search for tasks. */
void job_step_take_report(struct job_step *step, struct keepers_call call, const json_t *message);
void job_step_take_tasks(struct job_step *step, uint32_t host, const json_t *message);

/* Call this at the end of an incarnation, before the keepers sweep. It ends the step, unless that
 * can go on with other members. */
void job_step_interrupt(struct job_step *step);
/* Call this at the task's end, until it returns false. A code with a recipe may need time to stop.
 */
bool job_step_await_stop(struct job_step *step);
/* Call this once the task's result is worded. It ends the step, and adds its exit status. */
void job_step_conclude(struct job_step *step);

#endif
