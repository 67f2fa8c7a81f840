/* job_book.h - the record of a job's launching lines, which its later allocations read.
 *
 *     DIR/.jobs-UID/JOB.json                the head of a job: its newest allocation, and its book
 *                   chain-HASH.json         the head of the newest job with this script and name
 *                   BOOK/TASK.json          an entry: the line that began the task
 *                   BOOK/TASK@ALLOCATION    a claim: a line of that allocation has taken the task
 *                   BOOK/TASK.ended         the script has gone on behind the task's line
 *
 * A job keeps its book through requeues. A job of a chain takes over the book of an unfinished
 * predecessor. Entries and claims are created exclusively, so parallel lines need no lock. */
#ifndef LAUNCH_JOB_BOOK_H
#define LAUNCH_JOB_BOOK_H

#include "launch/batch/job_file.h"

/* The path of this job's head. A job that is submitted in its place gets it in the second one. */
#define JOB_BOOK_VARIABLE "ONWARD_JOB_HEAD"
#define JOB_BOOK_FOLLOWS_VARIABLE "ONWARD_FOLLOWS_JOB"

enum { JOB_BOOK_NAME_BYTES = 160 };

struct job_book {
    char path[PATH_MAX]; /* "": not open */
    char allocation[JOB_BOOK_NAME_BYTES];
    bool continues;         /* An earlier allocation or job has run this script. */
    bool begins_anew;       /* That one has requeued itself, to run its lines again. */
    bool may_have_unlisted; /* That one has left no book, as a release before 0.6 does. */
};

/* Finds or begins the book of the current job. `directory` is that of --dir, or NULL. */
int job_book_open(struct job_book *book, const char *directory, struct error *error);
/* Opens the book of the launcher that this one replaces. Without one, the book stays closed. */
void job_book_rejoin(struct job_book *book);

/* Returns the oldest entries first, as a new array. Each gets the key "is_claimed". */
json_t *job_book_list(const struct job_book *book);
/* Adds an entry with the keys "task", "base" and "order". Returns ONWARD_ERR_IN_USE if the task has
 * one. With is_claimed, no other line of this allocation can take the task. */
int job_book_add(const struct job_book *book, const json_t *entry, bool is_claimed,
                 struct error *error);
/* Returns false if another line of this allocation has the task. */
bool job_book_claim(const struct job_book *book, const char *task);
void job_book_release(const struct job_book *book, const char *task);

/* Opens an entry's run directory. Returns NULL if the task was removed. */
struct rundir *job_book_open_task(const json_t *entry, bool *is_complete);
bool job_book_has_unfinished_task(const struct job_book *book);

enum line_end { LINE_IS_OPEN, LINE_HAS_RUN, LINE_IS_PASSED_OVER };
void job_book_note_end(const struct job_book *book, const char *task, enum line_end end);
enum line_end job_book_read_end(const struct job_book *book, const char *task);
/* Returns whether the script has gone on behind all of its lines. */
bool job_book_has_ended(const struct job_book *book);
/* Returns when a line has last written to the book before that time, or 0. */
double job_book_last_change_s(const struct job_book *book, double before_s);

#endif
