/* detach.h - moves a start from the real files to a new scratch tree, RUN/files/START/witness. */
#ifndef FILES_DETACH_H
#define FILES_DETACH_H

/* Moves descriptors and shared mappings. The caller holds the lock. */
void detach_now(void);

#endif
