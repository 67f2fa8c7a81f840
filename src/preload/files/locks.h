/* locks.h - the locks under which a program rewrites a table that other tasks may share.
 *
 * A restore looks at a file, and changes it a moment later. Another task's write in between would
 * be lost, and a table that it has just emptied would look like the job script's work. So the
 * journal names the program's locks, and a restore holds them too. */
#ifndef FILES_LOCKS_H
#define FILES_LOCKS_H

#include "preload/files/journal.h"

enum lock_kind { LOCK_OF_FLOCK, LOCK_OF_FCNTL }; /* The numbers are stored. */

/* The program asks for an exclusive lock. Needs no lock of this library. */
void locks_remember(int fd, enum lock_kind kind);
/* The program is about to change a file that it has read. */
void locks_add_to_journal(void);

/* Takes the newest locks of the history. Goes on without one that stays taken for 10 s. */
void locks_take(const struct entries *history);
void locks_release(void);

#endif
