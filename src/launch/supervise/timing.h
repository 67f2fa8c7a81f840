/* timing.h - the timestamps of an incarnation, and how long its controller may be silent. */
#ifndef LAUNCH_TIMING_H
#define LAUNCH_TIMING_H

#include <jansson.h>
#include <stdbool.h>

struct supervision;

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
};

/* Call these when an incarnation begins and when it has gone down. */
void timing_begin(struct timing *timing);
void timing_end(struct timing *timing);
/* Returns how long the incarnation ran. */
double timing_ran_s(const struct timing *timing);

/* Call these when the incarnation shows a status or an event. */
void timing_see_status(struct supervision *s);
void timing_see_event(struct supervision *s, const json_t *event);
/* Shows an event to the user, the first lineup with the duration of its restart. */
void timing_show_event(struct supervision *s, const json_t *event);

/* These functions discount silence that is not the controller's fault. In each turn of the loop,
 * call the first before looking at the task and the second afterwards. */
void timing_excuse_pause(struct supervision *s);
void timing_excuse_steps(struct supervision *s);

/* Returns true if the status or the heartbeats show that the program has opened its task. */
bool timing_has_opened(const struct supervision *s);
/* Returns true if the controller has been silent for longer than its limit. */
bool timing_is_silent(const struct supervision *s);
/* Returns how long the controller may be silent. */
double timing_silent_limit_s(const struct supervision *s);
/* How long an incarnation may take until the program has opened its task. */
double timing_start_limit_s(const struct supervision *s);

#endif
