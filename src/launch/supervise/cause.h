/* cause.h - why an incarnation ended: as facts for the supervisor, and in words for the user. */
#ifndef LAUNCH_CAUSE_H
#define LAUNCH_CAUSE_H

#include "core/supervisor/supervisor.h"
#include "launch/hosts/places.h"

struct supervision;

enum { CAUSE_BYTES = 1024 };

struct cause {
    char cut_off[192];    /* the reason for OUTCOME_CUT_OFF or OUTCOME_UNSTARTED */
    char lost_host[192];  /* the reason for OUTCOME_HOST_LOST */
    char text[512];       /* the description of the outcome, once cause_weigh has run */
    bool is_bad_input;    /* The program refused its input before it opened the task. */
    bool has_named_hosts; /* The user has heard why hosts failed before the first start. */
    bool had_lost_daemon; /* before it was killed, which makes mpirun report daemons too */
};

/* Remembers the first working host that the launcher has lost. */
void cause_note_lost_host(struct supervision *s, const struct place *place, bool was_silent);

/* Gathers the facts about the incarnation. Call it once, when its mpirun is dead. */
struct aftermath cause_weigh(struct supervision *s);

/* Returns the newest step that is known to be complete. The status is written only twice a second,
 * so heartbeats and loss events may know a later step. */
int64_t cause_newest_step(const struct supervision *s);

/* Writes the description, followed by the reason for each host that the incarnation has lost. The
 * names of those hosts are appended to `lost`, unless that is NULL. */
void cause_describe_with_hosts(const struct supervision *s, char *text, size_t text_bytes,
                               json_t *lost);

#endif
