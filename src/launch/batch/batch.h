/* batch.h - the interface through which the launcher uses a batch system.
 *
 * To support another system, add a folder beside slurm/ that defines a struct batch_system. Then
 * list that struct in the table of batch.c. */
#ifndef LAUNCH_BATCH_H
#define LAUNCH_BATCH_H

#include <stdbool.h>

#include "core/supervisor/demand.h"
#include "launch/batch/job_file.h"
#include "launch/hosts/places.h"
#include "store/rundir/rundir.h"

/* An event from the batch system: a signal for the job, its time limit, or a host being drained or
 * undrained. */
struct batch_news {
    int signal;        /* 0 if the news is no signal */
    double end_time_s; /* the job's end in seconds since 1970; 0 if the news is not about that */
    char host[HOSTS_NAME_BYTES];
    bool drains;
};

/* A listener reports actions of the batch system that the job script is not told about. */
struct batch_listener {
    /* A deputy requeues the job if the launcher's host is lost. */
    void (*start)(const struct places *places, bool gives_back, bool needs_deputy);
    /* From now until `stop', reports the job's end at intervals, since a limit can change. */
    void (*follow_limit)(const struct places *places);
    bool (*take)(struct batch_news *news); /* Returns false if there is no news. Never blocks. */
    bool (*may_signal)(void);              /* Returns whether a signal can still arrive. */
    void (*stop)(void);
};

/* These calls add and remove access to hosts that another job of the same user lends to this
 * job. */
struct batch_lending {
    uint32_t (*count_gpus)(void); /* on each host of the current job */
    int (*add)(const struct hosts *hosts, const char *job, uint32_t gpus, struct error *error);
    int (*drop)(const char *job, struct error *error);
};

/* Set in a job that a growing task has submitted only to get another node. */
#define BATCH_EXTRA_JOB "EXTRA_JOB_OF_ONWARD"

/* The jobs of a growing task. They share a name, and all run the script of the first. */
struct batch_family {
    const struct rundir *rundir;
    const json_t *variables; /* the user's ONWARD_ variables, encoded as for a keeper */
};

/* These calls block, and return false with a reason in `error`. */
struct batch_growing {
    /* Exports what the processes of several jobs need to reach one another. */
    void (*prepare)(void);
    /* Makes the current job a member of the family, and stores its script. */
    bool (*enrol)(const struct batch_family *family, struct error *error);
    bool (*list)(const struct batch_family *family, struct demand_queue *queue,
                 struct error *error);
    /* Submits a job of one node that is none of NAME,... */
    bool (*add_node)(const struct batch_family *family, const char *excluded, struct error *error);
    bool (*cancel)(uint64_t job, struct error *error);
    /* Cancels the pending jobs. If the task goes on, submits a job that follows the running ones.
     */
    bool (*finish)(const struct batch_family *family, bool goes_on, bool was_signalled,
                   struct error *error);
};

/* How `onward submit' writes a job script, and hands it over. */
struct batch_script {
    const char *program;       /* the program whose options the user gives, such as sbatch */
    const char *const *submit; /* The script's path is appended to this NULL-terminated command. */
    const char *before_id;     /* the text before the job ID in the output of `submit` */
    const char *directive;     /* "#SBATCH" */
    const char *name_option;   /* "--job-name=" */
    const char *settings;      /* script lines that let a task outlive its hosts */
    const char *lending; /* script lines for a job that lends its hosts; NULL if unsupported */
    const char *warning; /* a line that asks for a signal before the time limit, or NULL */
    const char *exclude; /* the option that keeps hosts out of the job */
    const char *begin;   /* shell lines that run before the command */
    bool has_escapes;    /* In a directive a backslash escapes, even within quotes. */
    bool names_task;     /* The script must name the task, because its next job has another ID. */
};

enum batch_preemption {
    PREEMPTION_NONE,
    PREEMPTION_HAS_REQUEUED, /* The system has requeued the job, and waits for this run to end. */
    PREEMPTION_REQUEUES,     /* The system requeues the job as soon as its script ends. */
    PREEMPTION_IS_REMEMBERED /* The job must ask for that, and is requeued once more at its end. */
};

/* Why a job would give up a dead host. */
enum batch_shedding {
    SHED_TO_SURVIVE, /* only if the system would end the job for it */
    SHED_TO_RESTART, /* A step waits for the resources of the one that has lost the host. */
    SHED_NOTHING     /* The task leaves this allocation anyway, or waits for the host. */
};

/* The steps of a job, as one of its lines sees them. */
struct batch_steps {
    bool has_own;            /* A former step of this line still holds its resources. */
    bool has_others;         /* Another line runs or waits. */
    bool is_busy[HOSTS_MAX]; /* Such a line has a step on this place. */
};

/* A field is NULL if the system lacks that feature. */
struct batch_system {
    const char *name;      /* the name shown to the user */
    const char *file_name; /* This file in the run directory records the task's job. */

    /* Reads the current job from the environment. Returns false outside a job. */
    bool (*find_job)(struct batch_job *job);
    /* Returns when the job's time ends, in seconds since 1970, or 0 if unknown. */
    double (*end_time_s)(void);
    /* Reads the job's hosts and slots from the environment. The caller clears hosts. */
    int (*hosts)(bool by_cpus, struct hosts *hosts, struct error *error);
    /* Returns ONWARD_ERR_INPUT if the system says that the job is over. */
    int (*check_job)(struct error *error);
    /* This command reaches a host of the job as ssh would. NULL selects `onward-host reach'. */
    const char *agent;

    /* Returns when the job last went back into the queue, in whole seconds since 1970, or 0. */
    double (*requeue_time_s)(void);
    /* Returns whether the system knows that any job of this ID has ended. */
    bool (*has_ended)(const char *id);
    /* Returns whether the current job may be requeued. */
    bool (*allows_requeue)(void);
    /* Returns whether the job is over if its script now exits with status 0. */
    bool (*ends_for_good)(void);

    /* Returns the beginning of the job's script, or NULL. */
    const char *(*script_text)(void);
    /* Returns how long before the job's end its script alone may get a signal, or 0. */
    double (*warning_lead_s)(void);
    /* Returns whether the system kills this process soon after the loss of another host. */
    bool (*ends_with_host)(void);
    /* Warns if the job's settings make a spare host useless. */
    void (*check_spare)(void);
    /* Warns if the job may not be requeued, and notes what a job in its place needs. */
    void (*prepare_requeue)(void);
    enum batch_preemption (*find_preemption)(void);

    /* Asks the system which hosts the job still has. The caller clears hosts. */
    int (*remaining_hosts)(struct hosts *hosts, struct error *error);
    /* Takes a host out of the job, which goes on without it. */
    int (*give_host)(const struct places *places, const char *host, struct error *error);
    /* Does that in the background for each of these hosts that proves dead, before the system ends
     * the job for it. Each call replaces the one before, and an empty list only ends that. */
    void (*shed_hosts)(const struct places *places, const struct hosts *lost,
                       enum batch_shedding need);
    /* Fills a zeroed struct, unless the system does not answer soon. `launchers` has
     * the process IDs that have started this line's steps, each before a blank. */
    void (*list_steps)(const struct places *places, const char *launchers,
                       struct batch_steps *steps);
    /* Requeues the job or submits it again, and prints the result or the reason for a failure. */
    void (*requeue)(void);
    /* Returns the time limit that the user has asked for if the system may shorten it, or else 0.
     */
    double (*asked_limit_s)(void);
    /* Gives the requeued job that limit again. */
    void (*restore_limit)(double limit_s);
    /* Keeps the requeued job in the queue for so long. */
    void (*delay)(double delay_s);
    /* Keeps the requeued job off these hosts, a list with commas, if it can start without them. */
    void (*avoid_hosts)(const char *hosts);
    /* Ends a job that has outlived the host of its script. NULL if no job does. */
    void (*end_job)(bool is_complete);
    /* Deleting a job sends it an ordinary signal, so a signalled job must not be requeued. */
    bool deletes_by_signal;
    int limit_signal; /* This signal says that the job's time is over; 0 if there is none. */
    /* Runs one of this system's onward-host subcommands on a host of the job. Returns false if argv
     * names none. */
    bool (*run_helper)(int argc, char **argv, int *exit_code);

    const struct batch_listener *listener;
    const struct batch_lending *lending;
    const struct batch_growing *growing;
    const struct batch_script *script;
};

/* Returns the batch system of the current job, or NULL outside a job. */
const struct batch_system *batch_now(void);
/* Returns the job ID, or NULL outside a job. The text is valid until the next call. */
const char *batch_job(void);

/* Checks that the job still exists, then sets *hosts to NAME:SLOTS,... for its task. Unless agent
 * is NULL, *agent receives the command that reaches a host. The caller frees both. helper is the
 * path of onward-host. */
int batch_place(const char *helper, bool by_cpus, char **hosts, char **agent, struct error *error);
/* Does that agent reach hosts through the batch system? */
bool batch_reaches(const char *agent);

/* Notes in the run directory which job the task runs in, if any. */
void batch_record_task(const struct rundir *rundir);
/* Returns whether the task's newest job has ended, and copies that job's ID. This asks the system.
 */
bool batch_has_left_task(const struct rundir *rundir, char *id, size_t id_bytes);
/* Finds the task in `base` that ran in the job whose ID is `text`, or returns false. A NULL base
 * selects the default. This also works outside a job. */
bool batch_find_task(const char *base, const char *text, char task[RUNDIR_TASK_BYTES]);

/* Runs an onward-host subcommand of the current batch system. Returns false if argv names none. */
bool batch_run_helper(int argc, char **argv, int *exit_code);

/* Returns the system to submit jobs to, chosen by which submit program is installed. */
const struct batch_system *batch_for_submit(void);

extern const struct batch_system slurm_batch, pbs_batch, lsf_batch;

#endif
