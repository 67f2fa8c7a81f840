/* recipe_stop.h - decides when a code is asked to stop, and what its end means. No I/O. */
#ifndef LAUNCH_RECIPE_STOP_H
#define LAUNCH_RECIPE_STOP_H

#include <stdbool.h>

struct stop_times {
    double guess_s;       /* the recipe's `seconds` */
    double looks_every_s; /* The code may notice the request this much later than it has so far. */
    double longest_s;     /* of the task's stops; 0: none was measured */
    double allocation_s;  /* from the launcher's start to the time limit */
    bool loses_all;       /* A stop that comes too late costs the whole allocation. */
};

/* Returns how long before the time limit the stop begins. */
double recipe_stop_lead_s(const struct stop_times *times);
/* Returns how long a stop may take. left_s is the time from its beginning to the time limit. */
double recipe_stop_limit_s(const struct stop_times *times, double left_s);

enum recipe_sign { SIGN_NONE, SIGN_FINISHED, SIGN_UNFINISHED }; /* what `finished` says */

struct end_facts {
    int status;          /* of the site's launcher */
    bool is_stop_status; /* The recipe lists that status for a stop. */
    bool was_asked, has_own_limit, has_written;
    enum recipe_sign sign;
};

enum recipe_end {
    END_FINISHED,
    END_STOPPED, /* in order, with a whole restart */
    END_BROKEN
};

enum recipe_end recipe_stop_judge(const struct end_facts *facts);

#endif
