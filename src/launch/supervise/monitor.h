/* monitor.h - what the launcher knows of the running incarnation: its heartbeats and losses, how
 * long it may take to start or be silent, and whether it can write into the run directory. */
#ifndef LAUNCH_MONITOR_H
#define LAUNCH_MONITOR_H

#include "base/process.h"
#include "base/process/activity.h"
#include "launch/detect/detector.h"
#include "launch/follow/losses.h"
#include "launch/plain/plain.h"

/* Timestamps come from clock_now_s, and are 0 until the event happens. */
struct timing {
    double turned_s;  /* when the launcher's loop last came round */
    double opened_s;  /* how long the slowest start took until its first status */
    double seen_s;    /* when this incarnation showed its first status */
    double down_s;    /* when mpirun last went down */
    double restart_s; /* how long the restart took, until the first lineup has been shown */
    /* Until then, the members of an ending task may be writing their state to their hosts. */
    double leaves_until_s;
    double restores_until_s; /* Until then, silence is allowed while the state is restored. */
    bool has_epoch;          /* the first lineup of this incarnation is known */
    bool has_loss;           /* this incarnation has logged a loss */
};

/* The time from the start of mpirun until the program has opened its task at each rank. That may
 * take hours of downloading and tokenizing, so the time limit starts again whenever a process
 * starts, works or opens the task. */
struct opening_watch {
    double moved_s;    /* when a process last started, worked or opened the task */
    double advanced_s; /* the same, but work that only used the processor does not count */
    double worked_s;   /* when a process last worked in any way, also after the last step */
    double asked_s;    /* when the keepers were last asked whether their processes work */
    struct activity_meter meter; /* for the ranks that mpirun starts on this host */
    uint32_t arrived;            /* the number of starts plus openings at moved_s */
    bool is_told;                /* The warning about a slow start was given. */
    double look_s;               /* when to look whether mpirun is stopped */
    struct stop_watch stop;
};

/* A task goes on while its run directory is full or read-only, because heartbeats show that its
 * controller is alive. A restart must wait, because it has to be claimed there. */
struct disk_full {
    int problem;    /* errno of the last failed write, or 0 after recovery */
    double since_s; /* when writes began to fail */
    double bad_s;   /* when a write last failed */
    bool is_told;
};

struct monitor {
    struct task *task;
    struct mpirun *mpirun;
    struct plain *plain;
    struct detector detector;
    struct loss_streak losses;
    struct timing timing;
    struct opening_watch opening;
    struct disk_full disk;
    double looked_s; /* when a stop last asked whether the ranks work */
};

/* Call this when an incarnation begins. */
void monitor_begin(struct monitor *monitor);
void monitor_close(struct monitor *monitor);

/* In each turn, call the first before looking at the task and the second afterwards. Both discount
 * silence that is not the controller's fault. The second also warns of a slow start and of a full
 * disk, and kills an mpirun that is stopped before the task has opened. */
void monitor_excuse_pause(struct monitor *monitor);
void monitor_look(struct monitor *monitor);

/* Call these when the incarnation shows a status or an event. */
void monitor_see_status(struct monitor *monitor);
void monitor_see_event(struct monitor *monitor, const json_t *event);
/* Shows an event to the user, the first lineup with the duration of its restart. */
void monitor_show_event(struct monitor *monitor, const json_t *event);
/* Asks all hosts now and then whether their processes work, and takes a host's answer. */
void monitor_ask_for_activity(struct monitor *monitor);
void monitor_note_activity(struct monitor *monitor, enum activity activity);

/* These carry out DO_LOOK_FOR_WORK and DO_TELL_HANG. */
void monitor_look_for_work(struct monitor *monitor, bool is_anew);
/* Returns whether a stop needs the shorter limits of beats_hurry. Call this in each turn. */
bool monitor_must_hurry(struct monitor *monitor);
void monitor_tell_hang(struct monitor *monitor, double limit_s, bool restarts);

/* Returns true if every rank has reported its exit, or was lost with its host. */
bool monitor_have_all_left(struct monitor *monitor);
/* Returns true if the status or the heartbeats show that the program has opened its task. */
bool monitor_has_opened(const struct monitor *monitor);
/* Returns true if the controller has been silent for longer than its limit. */
bool monitor_is_silent(const struct monitor *monitor);
/* Returns how long the controller may be silent. */
double monitor_silent_limit_s(const struct task *task);
/* How long an incarnation may take until the program has opened its task. */
double monitor_start_limit_s(const struct monitor *monitor);

/* Writes a text like ": process 77 on host n1 has not opened the task". The text is empty if no
 * process is known to be late. */
void monitor_describe_late(const struct monitor *monitor, char *text, size_t text_bytes);

/* Returns the newest step that this incarnation is known to have completed. The status is written
 * only twice a second, so heartbeats and loss events may know a later step. */
int64_t monitor_newest_step(const struct monitor *monitor);

/* Derives the task's end from the members' reports, when mpirun has exited and the run directory
 * had no room for the record. Returns the exit status and fills text, or returns -1 if the members
 * did not end cleanly. A controller of commands ends the task if no room appears for their
 * output; mpirun's status shows that case. */
int monitor_find_unrecorded_end(const struct monitor *monitor, char *text, size_t text_bytes);

#endif
