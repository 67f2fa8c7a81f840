/* files.h - files follow the state: after a restore, the files that a program has written are as
 * they were at the copy. doc/developers/files.md explains how.
 *
 * The library stands in front of the C library, and does nothing before onward_files_begin. All
 * calls are thread-safe. Forked children are followed too, and the programs that a script executes.
 * Functions that return an int return an enum onward_error. */
#ifndef FILES_FILES_H
#define FILES_FILES_H

#include <stddef.h>
#include <stdint.h>

#define ONWARD_FILES_API __attribute__((visibility("default")))

/* Starts following. `record` is what onward_files_note gave for the copy being restored. NULL means
 * that the task begins at step 0: whatever earlier starts have done is then taken back. `start`,
 * the incarnation, grows with each start.
 *
 * Unless this is the task's first start, the ranks wait for each other, for at most 10 minutes
 * without progress. Errors: ARGUMENT, ORDER, CORRUPT, IO, NO_SPACE, MEMORY, TIMEOUT; and INPUT
 * if a job script has changed a file that the restored state was computed from, or if a person's
 * resume would write over newer outputs of another run. */
ONWARD_FILES_API int onward_files_begin(const char *run_directory, int rank, int ranks,
                                        int64_t start, const void *record, size_t size);

/* Waiting ranks sleep in a call to their host's keeper. A rank of a job step has not inherited that
 * keeper's address, and gives it here before it begins. */
ONWARD_FILES_API void onward_files_use_keeper(const char *address);

enum onward_files_option {
    ONWARD_FILES_GO_BACK = 1, /* without a record, the files go back to the task's beginning */
    ONWARD_FILES_HIDE_PREPARED =
        2, /* a repeated setup does all its work again (preload/files/prepared.h) */
    ONWARD_FILES_FIRST_VERSIONS = 4 /* the script reads what the task began with (first_inputs.h) */
};

/* The same for a script, which may have its own checkpoints, commands, and files that it shares
 * with other tasks. Without a record no file is touched, and no rank waits. */
ONWARD_FILES_API int onward_files_begin_script(const char *run_directory, int rank, int ranks,
                                               int64_t start, const void *record, size_t size,
                                               unsigned options);

/* A candidate is a script that may turn out to be a rank. It calls the first function before it
 * begins, without a record. Its journals are then RUN/files/START/candidate.LABEL.*, and count only
 * if the caller renames them after the second function. Errors: ARGUMENT, ORDER. */
ONWARD_FILES_API int onward_files_label_candidate(const char *label);
ONWARD_FILES_API int onward_files_become_rank(int rank, int ranks);

/* Returns 1 if this start's setup may find files that the first one has prepared, or else 0. */
ONWARD_FILES_API int onward_files_has_prepared(void);

/* Ends the setup. A restoring start sees the files that the task has created from now on, while its
 * writes still have no effect. Further calls do nothing. Errors: ORDER; and INPUT if the setup has
 * read a changed file that has no first version. */
ONWARD_FILES_API int onward_files_end_setup(void);

/* A *waypoint* is a place behind the setup from which a restoring script runs its code again, such
 * as the beginning of a later training. All ranks give a waypoint the same positive number. */
struct onward_files_waypoint {
    int64_t number, start, step, time_ns;
};

/* Fills in the fields behind `number`. Errors: ORDER. */
ONWARD_FILES_API int onward_files_pass_waypoint(struct onward_files_waypoint *waypoint);
/* A restore of the next note will need this waypoint. Errors: ORDER. */
ONWARD_FILES_API int onward_files_keep_waypoint(const struct onward_files_waypoint *waypoint);
/* No later note needs a waypoint that was passed after this one, which may be all zeros.
 * Errors: ORDER. */
ONWARD_FILES_API int onward_files_drop_waypoints(const struct onward_files_waypoint *last);
/* A restoring start sees the files as they were at that waypoint. After a call with 0, the files of
 * the copy show below its own writes again. Errors: ORDER, MEMORY. */
ONWARD_FILES_API int onward_files_repeat_waypoint(int64_t number);

/* Returns 1 if a file at this canonical path would be followed, or else 0. */
ONWARD_FILES_API int onward_files_follows(const char *path);

/* A restoring start has reached its place, and the caller has flushed its buffers. What the
 * repeated setup wrote is dropped. Its descriptors now refer to the real files, at the positions
 * of the copy. Does nothing in a first start. Errors: ORDER, IO, MEMORY. */
ONWARD_FILES_API int onward_files_arrive(void);

/* The restored state has turned out to be wrong. If the task ends with this start, the launcher
 * brings the files back to where the program had left them. */
ONWARD_FILES_API void onward_files_fail_restore(void);

/* Returns the bytes to store with the rank's state of `step`, valid until the next call. The caller
 * has flushed its buffers; this call flushes those of stdio. A file that several ranks append to is
 * put back exactly only if no rank writes between the first and the last rank's call.
 * Errors: ORDER, MEMORY. */
ONWARD_FILES_API int onward_files_note(int64_t step, const void **record, size_t *size);

/* The program has written its last file. In a batch job, this keeps the outputs since the last
 * note for a later allocation. The caller has flushed its buffers. */
ONWARD_FILES_API void onward_files_end(void);

/* From now on no write of this rank reaches the real files, and the rank still sees its own writes.
 * Only onward_files_written may follow. The caller has flushed its buffers. Errors: ORDER. */
ONWARD_FILES_API int onward_files_detach(void);

/* Returns the files that this process has changed since the last call, each as "OFFSET PATH" and a
 * zero. The new bytes begin at OFFSET. The list is valid until the next call. Errors: ORDER. */
ONWARD_FILES_API int onward_files_written(const void **list, size_t *size);

/* The caller has mapped the descriptor's file for writing, and keeps the descriptor open for as
 * long. Call this before the first write, and again after onward_files_arrive. */
ONWARD_FILES_API void onward_files_mapped(int fd);

/* The descriptor belongs to HDF5 or a compressor. The caller completes the file before each note,
 * and opens it again after a restore. */
ONWARD_FILES_API void onward_files_vouch(int fd);

/* Returns 1 if the task has written to the descriptor's file, and neither call above is for it. */
ONWARD_FILES_API int onward_files_is_plain_output(int fd);

/* The calling thread reads code between a call with 1 and one with -1. See first_inputs.h. */
ONWARD_FILES_API void onward_files_read_code(int change);
/* The program wants this file as it is now, from now on. */
ONWARD_FILES_API void onward_files_take_edit(const char *path);
/* Ends the setup of a program that gets its first versions alone. If that has read a changed file
 * without a first version, this call says so and ends the process. */
ONWARD_FILES_API void onward_files_end_first_inputs(void);

/* The calling thread is not followed between these two. Pairs may be nested. */
ONWARD_FILES_API void onward_files_suspend(void);
ONWARD_FILES_API void onward_files_resume(void);

/* Tells whether an earlier start has begun the present step, too (doubts.h). */
ONWARD_FILES_API void onward_files_repeat_steps(int repeats);
/* The file is not as an undisturbed run would have it. With `is_risk`, that holds only in a
 * repeated step. */
ONWARD_FILES_API void onward_files_doubt(const char *path, const char *reason, int is_risk);

/* Returns the next warning for the user, or NULL. The text is valid until the next call. */
ONWARD_FILES_API const char *onward_files_warning(void);

/* Returns the errno of a call that has failed in the last seconds, if base/outage.h lists it, or
 * else 0. The call forgets that error. */
ONWARD_FILES_API int onward_files_take_error(void);

/* Returns the text of the last error. */
ONWARD_FILES_API const char *onward_files_text(void);

#endif
