/* beats_state.h - what beats.c, which keeps the members, and hangs.c, which judges their steps,
 * know of them. */
#ifndef LAUNCH_BEATS_STATE_H
#define LAUNCH_BEATS_STATE_H

#include "beats.h"

enum { BEATS_SLOTS = 32768 };

struct entry {
    struct beat beat;      /* the newest */
    double beat_s;         /* when it came */
    double moved_s;        /* when its main thread was first seen where it is */
    double waits_s;        /* since when it was in the library at each beat; 0: it is not */
    double missing_s;      /* when its process was first found gone; 0: it was not */
    uint32_t longest_ms;   /* that its main thread stayed in the program, of the stays that ended */
    uint64_t told_moves;   /* beat.moves when a warning named it as late; 0: none did */
    uint32_t next_of_host; /* index + 1 of the next entry in its chain of hosts; 0: the end */
    bool gone, killed;
    bool lost; /* gone, and the others know it */
};

struct beats {
    struct beats_settings settings;
    char host[BEAT_HOST_BYTES];
    int64_t incarnation;
    bool hurries;     /* the task is to stop */
    bool has_stepped; /* a worker has completed a step of this incarnation */
    struct beats_telling telling;
    int64_t telling_epoch; /* of the member that told */
    double unsettled_s;    /* when one last spoke again after a silence, or was killed for it */
    uint32_t count;
    struct entry entries[BEATS_MAX_MEMBERS];
    uint32_t slots[BEATS_SLOTS]; /* index + 1; 0: empty */
    uint32_t hosts[BEATS_SLOTS]; /* the same for the first entry of each hash of a host */
};

/* A finding of that entry; limit_s: what was exceeded. */
struct beats_finding beats_make_finding(const struct beats *beats, enum beats_kind kind,
                                        uint32_t index, double limit_s);

/* The next worker that hangs, or all of them where nobody can say which one; BEATS_NOTHING: none.
 */
struct beats_finding hangs_find(const struct beats *beats, double now_s);

#endif
