/* rehearsal.h - onward doctor --gpus and drill --rehearse, which python/onward/rehearsal carries
 * out. */
#ifndef CLI_DOCTOR_REHEARSAL_H
#define CLI_DOCTOR_REHEARSAL_H

enum { REHEARSAL_MAX_ARGUMENTS = 4 };

/* Replaces this process by python3 with that module. Unused arguments are NULL. Returns an exit
 * status if that fails. */
int rehearsal_run(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS]);

#endif
