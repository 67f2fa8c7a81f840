/* journal.h - the append-only file in which a farm's controller records each subtask's outcome.
 * Flushed records survive a kill at any instant.
 *
 * Each record has 64 bytes and a checksum. Readers skip a record that a kill or a full disk has
 * torn. Numbers use the machine's byte order. Subtasks are numbered from 0 here. */
#ifndef FARM_JOURNAL_H
#define FARM_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

enum journal_kind {
    JOURNAL_HEAD = 1,    /* the first record; `subtask` is the number of subtasks */
    JOURNAL_INCARNATION, /* start_us is a new incarnation, run_us the launcher's start */
    JOURNAL_HOST,        /* gives the number `host` a `name` */
    JOURNAL_DONE,        /* final */
    JOURNAL_TRIED,       /* an attempt failed, and there will be another */
    JOURNAL_FAILED,      /* final: the last attempt failed */
    JOURNAL_LOST,        /* a worker was lost while it held only this subtask */
    JOURNAL_POISON       /* final: the subtask took down too many workers */
};

enum { JOURNAL_HOST_BYTES = 48 };

struct journal_record {
    uint32_t check, subtask;
    uint8_t kind;        /* enum journal_kind */
    uint8_t exit_status; /* 0 if a signal ended the attempt */
    uint8_t signal;      /* 0 if the command exited */
    uint8_t timed_out;
    uint32_t host;
    union {
        struct {
            int64_t start_us; /* since 1970 */
            int64_t run_us;
            uint64_t out_bytes, err_bytes; /* the sizes of stdout and stderr */
            uint32_t attempt, member;      /* attempt: from 1 */
            uint64_t reserved;
        };
        char name[JOURNAL_HOST_BYTES];
    };
};

/* A final record settles its subtask: no further attempt follows. */
static inline bool journal_is_final(const struct journal_record *record)
{
    return record->kind == JOURNAL_DONE || record->kind == JOURNAL_FAILED ||
           record->kind == JOURNAL_POISON;
}

struct journal;

typedef void journal_visit(void *context, const struct journal_record *record);

/* Calls visit for each valid record after the head, in order. *damaged, if not NULL, counts the
 * skipped records. A missing file is an empty journal. A journal with another subtask_count is
 * ERR_OTHER_TASK. */
int journal_read(const char *path, uint32_t subtask_count, journal_visit *visit, void *context,
                 uint32_t *damaged, struct error *error);

/* As journal_read, but continues from *offset, which is 0 at first. An incomplete last record is
 * left for the next call. */
int journal_follow(const char *path, uint32_t subtask_count, uint64_t *offset, journal_visit *visit,
                   void *context, struct error *error);

/* Opens the journal for appending, and creates it if needed. */
int journal_open(const char *path, uint32_t subtask_count, struct journal **journal,
                 struct error *error);
void journal_close(struct journal *journal); /* drops unflushed records; NULL is allowed */

/* Buffers a record, and flushes a full buffer first. */
int journal_add(struct journal *journal, const struct journal_record *record, struct error *error);
/* Writes the buffered records, so that they survive the death of the process. */
int journal_flush(struct journal *journal, struct error *error);
/* Syncs the flushed records, so that they survive the death of the host. */
int journal_sync(struct journal *journal, struct error *error);

#endif
