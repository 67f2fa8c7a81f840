/* gang_tee.h - copies the new lines of a rank's log to descriptor `to`, each with the rank in
 * front. */
#ifndef GANG_GANG_TEE_H
#define GANG_GANG_TEE_H

#include <stdbool.h>
#include <stdint.h>

struct gang_tee {
    int fd; /* -1: none */
    uint64_t offset;
    uint32_t rank;
    int to;
};
void gang_tee_begin(struct gang_tee *tee, const char *path, uint32_t rank, int to);
/* With to_end, also copies an unfinished last line. */
void gang_tee_look(struct gang_tee *tee, bool to_end);
void gang_tee_close(struct gang_tee *tee);

#endif
