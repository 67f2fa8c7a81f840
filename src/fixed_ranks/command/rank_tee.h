/* rank_tee.h - copies what a rank appends to its log to descriptor `to`. */
#ifndef FIXED_RANKS_RANK_TEE_H
#define FIXED_RANKS_RANK_TEE_H

#include <stdbool.h>
#include <stdint.h>

enum { RANK_PREFIX_BYTES = 256 };

struct rank_tee {
    int fd; /* -1: none */
    int to;
    uint64_t offset;
    int64_t unfinished_ns; /* when the unfinished last line was first seen, or 0 */
    bool is_in_line, follows_return;
    char prefix[RANK_PREFIX_BYTES]; /* "": the bytes are copied as they are */
};
void rank_tee_begin(struct rank_tee *tee, const char *path, const char *prefix, int to);
/* With to_end, copies all that is there, also an unfinished last line. */
void rank_tee_look(struct rank_tee *tee, bool to_end);
void rank_tee_close(struct rank_tee *tee);

#endif
