/* beats_state.h - the state shared by beats.c, which tracks the members, and hangs.c, which judges
 * their steps. */
#ifndef LAUNCH_BEATS_STATE_H
#define LAUNCH_BEATS_STATE_H

#include "launch/detect/beats.h"

enum { BEATS_SLOTS = 32768 };

struct entry {
    struct beat beat; /* the member's newest heartbeat */
    double beat_s;    /* when that heartbeat came */
    double moved_s;   /* when the main thread was first seen at its current place */
    /* Every beat since this time found the member in the library. The value is 0 outside the
     * library. */
    double waits_s;
    double flowed_s;       /* when a heartbeat last showed no transfer that holds the worker up */
    double runs_s;         /* when a relay's program was last seen without a stop */
    double missing_s;      /* when the process was first found gone, or 0 */
    uint32_t longest_ms;   /* the main thread's longest finished stay in the program */
    uint32_t stalled_ms;   /* its longest stay that was a stall, and so sets no limit */
    bool is_stalled;       /* The running stay has exceeded the usual limit while others waited. */
    uint64_t told_moves;   /* beat.moves when a warning named it as late; 0: none did */
    uint32_t next_of_host; /* index + 1 of the next entry in its chain of hosts; 0: the end */
    bool gone, killed;
    bool is_of_program; /* `killed` means the program of this relay, which lives on */
    bool lost;          /* The member is gone, and the others know it. */
    bool is_outdated;   /* `beat` is older than a loss, and may show the wait for that member. */
};

struct beats {
    struct beats_settings settings;
    char host[BEAT_HOST_BYTES];
    int64_t incarnation;
    uint32_t
        earlier_longest_ms; /* A new host joins by a new mpirun, and has its slow first step. */
    bool hurries;           /* the task is to stop */
    bool has_stepped;       /* a worker has completed a step of this incarnation */
    bool has_told_standstill, has_several_ranks;
    struct timeout {
        double at_s, waited_s; /* at_s 0: no rank has given up waiting */
    } timeout;
    struct beats_telling telling;
    int64_t telling_epoch; /* the epoch of the member that sent `telling` */
    double unsettled_s;    /* when a silent member last spoke again or was killed */
    uint32_t count;
    struct entry entries[BEATS_MAX_MEMBERS];
    uint32_t slots[BEATS_SLOTS]; /* index + 1; 0: empty */
    /* Each hash of a host maps to the index + 1 of its first entry, or to 0. */
    uint32_t hosts[BEATS_SLOTS];
};

/* Builds a finding for the entry at index. limit_s is the limit that was exceeded. */
struct beats_finding beats_make_finding(const struct beats *beats, enum beats_kind kind,
                                        uint32_t index, double limit_s);

/* Returns the next hanging worker, or BEATS_NOTHING. Returns BEATS_STUCK if all workers are late
 * and none can be singled out. */
struct beats_finding hangs_find(const struct beats *beats, double now_s);

#endif
