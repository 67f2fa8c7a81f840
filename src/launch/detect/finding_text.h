/* finding_text.h - puts the findings of beats.h into words. */
#ifndef LAUNCH_FINDING_TEXT_H
#define LAUNCH_FINDING_TEXT_H

#include <jansson.h>

#include "launch/detect/beats.h"

/* The first is for beats_find, the second for beats_find_late. hang_s is the user's setting. */
void finding_describe(const struct beats_finding *finding, double hang_s, char *text,
                      size_t text_bytes);
/* Returns the end of a process that is killed for this finding (launch/follow/failure.h). It has no
 * rank and no host if all workers hang. */
json_t *finding_encode_end(const struct beats_finding *finding);
void finding_describe_late(const struct beats_finding *late, double hang_s, char *text,
                           size_t text_bytes);

#endif
