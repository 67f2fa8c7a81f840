/* word_evidence.h - what an unfinished task's files show about a word that has changed in its
 * command.
 *
 * The word is the same if it now names an output of the task, as `--init $(ls -t *.pt | head -n 1)'
 * does. It is also the same if it names a folder that the script has just made, where the task
 * wrote to the old one. */
#ifndef LAUNCH_WORD_EVIDENCE_H
#define LAUNCH_WORD_EVIDENCE_H

#include <jansson.h>

#include "launch/batch/line_match.h"

/* Returns a new object with the task's outputs, for line_origins.context. */
json_t *word_evidence_gather(const char *run);
bool word_evidence_is_output(const json_t *evidence, const char *path);
/* For line_origins.is_same. */
bool word_evidence_is_same(const struct line_origins *origins, const char *was, const char *is);
/* Returns whether two fields name two inputs that were there before their allocations. A field may
 * also be a part of the path of a file that the task's setup has read. */
bool word_evidence_selects_data(const struct line_origins *origins, const char *run,
                                const char *was, const char *is);

#endif
