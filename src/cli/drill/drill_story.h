/* drill_story.h - what a drill did and what each of its faults cost, in words and as JSON. */
#ifndef LAUNCH_DRILL_STORY_H
#define LAUNCH_DRILL_STORY_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/drill/drill.h"
#include "cli/drill/drill_costs.h"

enum { DRILL_STORY_MAX = 10000, DRILL_STORY_BYTES = 512 };

/* A zeroed struct is an empty story. */
struct drill_story {
    json_t *faults; /* an array of the first DRILL_STORY_MAX faults */
};

/* Appends a fault. `seconds` counts from the start of the drill. */
void drill_story_fault(struct drill_story *story, double seconds, enum drill_kind kind,
                       const char *text);
/* Attaches the cost to each fault in cost->faults. */
void drill_story_cost(struct drill_story *story, const struct drill_cost *cost);
/* Returns [{"fault", "seconds", "kind", "text", "cost"}]. An unanswered fault has the cost null. */
json_t *drill_story_json(const struct drill_story *story);
void drill_story_clear(struct drill_story *story);

/* "faults 1, 2: lineup 3 (lost member 4): 2 workers from step 9, 0.2 s, 0 steps lost" */
void drill_story_cost_text(const struct drill_cost *cost, char *text, size_t text_bytes);
/* Writes a text like "fault 4 brought no new lineup", or "" if all faults were answered. */
void drill_story_unanswered_text(const struct drill_costs *costs, char *text, size_t text_bytes);

#endif
