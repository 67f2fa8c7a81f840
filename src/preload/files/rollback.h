/* rollback.h - puts the files back at the beginning of a start. Rank 0 does it for all ranks.
 *
 * Each rank publishes its record. Rank 0 undoes all entries after the note, from the newest on, and
 * cuts the files to the records' lengths. Rank 0 then publishes the *view*, for which the others
 * wait. The view has an ENTRY_CREATE for each path that the task has created, an ENTRY_MOVE for
 * each original whose bytes now lie elsewhere, a script's ENTRY_PREPARED, and the entries of
 * past.h.
 *
 * In a batch job, the files on a node's own disk move with their ranks (mirror.h). The lowest rank
 * of each host, its *leader*, then does this work for that disk, and publishes a view of it.
 *
 * A rollback writes its own changes to a journal. A later start can therefore undo a rollback that
 * was interrupted, or one that went back further than the later start's note. */
#ifndef FILES_ROLLBACK_H
#define FILES_ROLLBACK_H

#include "preload/files/journal.h"

/* `record` is NULL for the task's beginning. Returns an enum onward_error. */
int rollback_run(const void *record, size_t size, struct entries *view);
/* The task has failed. If its last starts have all failed to restore, the launcher undoes their
 * rollbacks, so that the program can go on from its own files. Returns an enum onward_error. */
int rollback_take_back(void);
/* Gives the launcher the entries of all starts, in their order. */
int rollback_read_history(struct entries *history);

#endif
