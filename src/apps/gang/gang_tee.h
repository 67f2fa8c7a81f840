/* gang_tee.h - copies what a rank appends to its log to descriptor `to`. */
#ifndef GANG_GANG_TEE_H
#define GANG_GANG_TEE_H

#include <stdbool.h>
#include <stdint.h>

enum { GANG_PREFIX_BYTES = 256 };

struct gang_tee {
    int fd; /* -1: none */
    int to;
    uint64_t offset;
    int64_t unfinished_ns; /* when the unfinished last line was first seen, or 0 */
    bool is_in_line, follows_return;
    char prefix[GANG_PREFIX_BYTES]; /* "": the bytes are copied as they are */
};
void gang_tee_begin(struct gang_tee *tee, const char *path, const char *prefix, int to);
/* With to_end, copies all that is there, also an unfinished last line. */
void gang_tee_look(struct gang_tee *tee, bool to_end);
void gang_tee_close(struct gang_tee *tee);

#endif
