/* job_line.h - finds the task of a launching line in its batch job.
 *
 * The first allocation gives each line a new task. In a later one, a line takes the oldest free
 * task whose line matches it (launch/batch/line_match.h). doc/developers/jobs.md has the rules. */
#ifndef LAUNCH_JOB_LINE_H
#define LAUNCH_JOB_LINE_H

#include "launch/batch/job_book.h"
#include "launch/job/launch_request.h"

enum { JOB_LINE_TEXT_BYTES = 1024 };

struct job_line {
    struct job_book book;
    bool has_same_words; /* The line is the task's own, even if some words are new. */
    bool is_passed_over; /* An earlier allocation has completed the task. */
    bool is_requeued;    /* The batch system has begun this start, and no person. */
    bool has_equals;     /* Other lines have the same words, so only their files tell them apart. */
    char why_new[JOB_LINE_TEXT_BYTES]; /* why an older task is not this line's, or "" */
    int replaced;   /* the unfinished tasks in a row whose place this one has taken */
    json_t *labels; /* {NEW: OLD} for each text that the script has made anew, as by the date */
};

/* Gives the record its task's name and the words for the ranks. It may also change the working
 * directory and variables. start_task calls this; a verb that needs the name sooner calls it
 * before. The first call decides. Outside of a job the result is all zero. `again` is as for
 * start_task. */
const struct job_line *job_line_find(const struct launch_options *options,
                                     struct task_record *record, bool again);

#endif
