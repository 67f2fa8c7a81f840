/* rehearsal.h - onward drill --rehearse, which python/onward/rehearsal.py carries out. */
#ifndef CLI_DRILL_REHEARSAL_H
#define CLI_DRILL_REHEARSAL_H

/* Replaces this process by python3 with that module. Returns an exit status if that fails. */
int rehearsal_run(const char *backend);

#endif
