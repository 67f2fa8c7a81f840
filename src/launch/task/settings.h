/* settings.h - what the launcher is asked to do with a task, and what came of it. */
#ifndef LAUNCH_TASK_SETTINGS_H
#define LAUNCH_TASK_SETTINGS_H

#include "core/supervisor/demand.h"
#include "core/supervisor/election.h"
#include "launch/follow/viewer.h"
#include "launch/hosts/allot.h"
#include "launch/mpirun/line.h"
#include "store/rundir/rundir.h"

struct job_step_settings;
struct notify;
struct plain_settings;

/* An outage is waited out for so long, unless --wait says otherwise. */
enum { SUPERVISE_OUTAGE_S = 900 };

/* How this launcher is replaced, and whether it replaces one itself. */
struct succession {
    json_t *charter;  /* how a keeper starts a successor; NULL: the task ends with its launcher */
    struct lease won; /* the term that a keeper has won for this launcher; 0: the user started it */
    enum election_verdict errand;
};

struct supervise_settings {
    struct succession succession;
    struct allotment *allotment; /* allotment->command names even a resident program. */
    struct rundir *rundir;       /* already claimed by the caller */
    int64_t incarnation;         /* the incarnation of that claim */
    int64_t max_restarts;
    double detect_s;             /* a member or host that is silent for longer is taken for dead */
    double hang_s;               /* time limit for a worker's step; see beats.h */
    double wait_s;               /* how long to wait for hosts if there are too few */
    double outage_s;             /* how long an outage is waited out */
    double start_s;              /* how long a start may show no work; see monitor.h */
    double stop_s;               /* time limit for the task to accept a stop request */
    double settle_s;             /* time limit for mpirun to exit after the task has ended */
    double grace_s;              /* Extends settle_s so that the members' children can exit. */
    double end_time_s;           /* the job's end in seconds since 1970, or 0 if unknown */
    const char *hostfile;        /* the host file to watch for changes, or NULL */
    const char *hosts_where;     /* where the hosts were named: --hosts, or the file's name */
    const char *begins;          /* a line to print once the hosts have answered, or NULL */
    bool respawns;               /* Lost members are replaced. */
    bool has_commands;           /* A restart loses running commands, so refills need a request. */
    bool waits_for_members;      /* The task does no work while members are missing. */
    const struct inputs *inputs; /* as they were at this start, or NULL */
    bool keeps_first_versions;   /* No person has begun this launcher's start. */
    bool awaits_program;         /* The program goes on after the last step (program_end.h). */
    bool has_fixed_ranks;        /* The user knows ranks, and neither workers nor members. */
    bool saves_ranks;            /* The task is a job step, or one of onward torchrun. */
    bool restarts_blindly;       /* torchrun's --max-restarts also restarts an unsaved script. */
    struct {
        bool give_back;          /* hosts that are drained go back to Slurm */
        struct node_range nodes; /* of --grow */
        bool requeues;           /* A stop leads to the job's next allocation. */
        bool repeats_blindly;    /* The user has typed --requeue, so even a program without restart
                                    files runs again. */
        bool is_requeued;        /* An earlier allocation has run the job's script. */
        bool follows_limit;      /* end_time_s is the job's limit, which may change, */
        double lead_s;           /* less this time. */
        bool ends_with_host;     /* The batch system kills the launcher after a host's loss. */
    } job;
    struct {
        const char *relay; /* the path of onward-relay if the program is resident, or NULL */
        const char *const *preloader;   /* a command that each keeper runs beside mpirun, or NULL */
    } residents;                        /* These processes outlive mpirun. */
    const struct texts *variables;      /* NAME=VALUE from -x, for resident programs */
    const struct plain_settings *plain; /* NULL if the program uses libonward */
    const struct job_step_settings *job_step; /* NULL unless the site's launcher starts the ranks */
    const struct viewer *viewer;
    struct notify *notify; /* NULL without --notify */
};

struct supervise_result {
    int exit_code;
    int program_status;       /* the status with which the program itself failed, or 0 */
    char state[16];           /* "complete", "stopped" or "failed" */
    char text[512];           /* the reason, if the task is not complete */
    char told[512];           /* the same for the user of fixed ranks, or "" if `text` will do */
    char obstacle[512];       /* why a line that was held back has never begun, or "" */
    struct run_status status; /* the task's last status */
    int64_t incarnation;      /* the last incarnation */
    int signal;               /* the signal that asked for a stop, or 0 */
    bool follows_kill;        /* The launcher before was killed, so its job script is alive. */
    bool has_resigned;   /* The task has moved because this launcher's job gives its hosts back. */
    bool has_progressed; /* A step was completed under this launcher. */
    bool has_restart_file;  /* A plain program has written a restart file under this launcher. */
    bool cannot_go_on;      /* Another allocation would only begin the line anew. */
    bool has_outage;        /* An outage has ended the task, so a later allocation may go on. */
    char memory_kill[192];  /* tells of the newest kill for lack of memory, or is "" */
    bool has_moved;         /* The task goes on under another launcher. */
    bool was_asked_to_stop; /* An operator requested the stop. */
    double seconds;         /* since the first start */
    int restarts;
    char unhealthy_hosts[1024]; /* with commas */
    uint32_t hosts_lost;        /* A host that returns and fails again counts twice. */
};

#endif
