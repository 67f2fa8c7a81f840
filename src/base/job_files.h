/* job_files.h - RUN/files/job, where a task in a batch job keeps its outputs from the job script.
 * doc/developers/outputs.md explains the folder. */
#ifndef BASE_JOB_FILES_H
#define BASE_JOB_FILES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define JOB_FILES_FOLDER "files/job"
/* These names lie in that folder. */
#define JOB_FILES_COPIES "copies" /* a folder with all bytes that take room */
#define JOB_FILES_TRANSCRIPT JOB_FILES_COPIES "/stream.%d" /* of the launcher's descriptor */
#define JOB_FILES_LINKS "links"      /* a folder of hard links, each named by its inode */
#define JOB_FILES_WRITTEN "written." /* and a host: a letter, a path and a zero for each file */
#define JOB_FILES_LOGS "logs"        /* a folder of marks; see preload/files/step_logs.h */
#define JOB_FILES_RENAMED "renamed"  /* old and new paths in turn, each with a zero */
#define JOB_FILES_REFUSED "refused"  /* The job script has changed an input. */
#define JOB_FILES_PRINTED JOB_FILES_COPIES "/printed" /* see fixed_ranks/world/own_transcript.h */

/* The letters of JOB_FILES_WRITTEN. */
enum {
    WRITTEN_FILE = 'f',
    WRITTEN_APPENDED = 'a',
    WRITTEN_TREE = 't',   /* a renamed file, or a renamed directory with all that is in it */
    WRITTEN_AMONG = 'n',  /* a path that the line names, or a directory with very many outputs */
    WRITTEN_PERHAPS = 'p' /* a directory in which the line works */
};

/* Returns the bytes of ONWARD_FILES_MB, or -1 if the variable is not set. */
int64_t job_files_limit_bytes(void);
/* Returns the size of the task's copies. */
int64_t job_files_used_bytes(const char *run);
/* Returns how many more bytes the copies may take. */
int64_t job_files_room_bytes(const char *run);

/* Calls `visit` with each folder of links. A folder on another file system lies outside of RUN. */
void job_files_visit_links(const char *run, void (*visit)(void *context, const char *folder),
                           void *context);
/* gzip and its relatives refuse a file that has a second link. If the command is one of them, this
 * removes the task's links to the command's files. */
void job_files_allow_compression(const char *run, int argc, char **argv);

#endif
