/* doubts.h - the files that a restore has left otherwise than an undisturbed run would have.
 *
 * Each gets a mark in the run directory, and a task with a mark does not end with status 0
 * (base/doubt.h). The mark goes once the program removes the file, or writes it anew without having
 * read it. So a checkpoint that is torn, and then rotated away, fails no task. */
#ifndef FILES_DOUBTS_H
#define FILES_DOUBTS_H

#include "preload/files/process.h"

/* Marks the file. A child of vfork may call this. */
void doubts_mark(const char *path, const char *reason);
/* Marks the file, and warns of it. The caller holds the lock, as for the next two. */
void doubts_add(const char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The program changes the file in a way that no rollback undoes. That is a doubt in a repeated
 * step, whose first run has done the same, and else a warning. */
void doubts_risk(const char *path, const char *reason);
/* Nothing is left of what the file had. */
void doubts_settle(const char *path);

/* A rollback leaves a shared file with a write of the lost steps, which had added `bytes`. */
void doubts_expect_row(const char *path, int64_t bytes);
/* The program has added `bytes` to what the file had. A table with keys hardly grows when that
 * write is repeated. A list grows again, which is a doubt. */
void doubts_check_row(const char *path, int64_t bytes);

#endif
