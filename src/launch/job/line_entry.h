/* line_entry.h - a launching line as an entry of its job's book, and the comparison of two entries.
 *
 *     task, base, order, replaced    see launch/batch/job_book.h and job_line.h
 *     kind, words                    the program's kind; the directory, config and all arguments
 *     copy, is_named                 which of srun's copies ran the line; whether it had --task
 *     allocation, job, node_list, nodes, begin_s, line_s     its origin (launch/batch/line_match.h)
 *     variables                      {NAME: CHECKSUM}. A value may be a secret, and is not stored
 *     stamped                        {NAME: VALUE} for the few that have a time stamp
 *     folders                        {NAME: VALUE} for those that name a folder of this allocation
 */
#ifndef LAUNCH_LINE_ENTRY_H
#define LAUNCH_LINE_ENTRY_H

#include "base/words.h"
#include "launch/batch/job_book.h"

/* These return a new reference, or NULL. The first describes this process's line. The second takes
 * what a run directory knows of its newest start. */
json_t *line_entry_make(const struct job_book *book, const struct task_record *record);
json_t *line_entry_recall(const char *base, const char *task);

/* Returns the words for the ranks as a new array, or NULL if the lines differ. In that case the
 * first difference is added to `difference`, which may be NULL. */
json_t *line_entry_match(const json_t *was, const json_t *is, struct words *difference);
/* The same, with the help of word_evidence.h. The turns of a loop may differ in such words too, so
 * no variable may differ. */
json_t *line_entry_match_by_evidence(const json_t *was, const json_t *is, const json_t *evidence);
/* The line takes that task. `evidence` may be NULL. */
void line_entry_note_guesses(const json_t *was, const json_t *is, const json_t *evidence);
/* Returns the old words with the new nodes, as a new array. */
json_t *line_entry_move(const json_t *was, const json_t *is);
/* Counts the variables that differ, and names them in `names`, which may be NULL. */
size_t line_entry_count_variables(const json_t *was, const json_t *is, struct words *names);
/* Calls `take` for each field of the words and variables that the script has made anew. The texts
 * are encoded. */
void line_entry_list_labels(const json_t *was, const json_t *is,
                            void (*take)(void *context, const char *old, const char *new),
                            void *context);
/* Gives variables with a time stamp their old values, and says so. */
void line_entry_keep_stamps(const json_t *was, const json_t *is);

/* Puts such words into the record, which has those of the line so far, and enters their directory.
 * The words' memory lasts as long as the process. Returns false if the directory is gone. */
bool line_entry_apply(const json_t *words, struct task_record *record);

#endif
