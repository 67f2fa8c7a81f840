/* rank_streams.h - what the launcher and the workers both know about the output of ranks. */
#ifndef FIXED_RANKS_RANK_STREAMS_H
#define FIXED_RANKS_RANK_STREAMS_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { RANK_OUT = 1, RANK_ERR = 2 };

/* mpirun passes on whole lines only, but a progress bar ends none. So a worker ends an unfinished
 * line with this byte and a newline, and the launcher removes both. The byte itself is doubled. */
enum { RANK_ESCAPE = '\036' };

/* Reads torchrun's choice of streams: "3" for all ranks, or "0:1,1:2" by local rank. Returns
 * RANK_OUT, RANK_ERR, both or 0 for this rank, or -1 if the text is malformed. NULL chooses none.
 */
static inline int rank_streams_of(const char *text, uint32_t local_rank)
{
    int chosen = 0;
    if (!text || (*text >= '0' && *text <= '3' && !text[1]))
        return text ? *text - '0' : 0;
    for (;; text++) {
        const char *colon = text + strspn(text, "0123456789");
        if (colon == text || *colon != ':' || colon[1] < '0' || colon[1] > '3')
            return -1;
        chosen = strtoul(text, NULL, 10) == local_rank ? colon[1] - '0' : chosen;
        text = colon + 2;
        if (*text != ',')
            return *text ? -1 : chosen;
    }
}

#endif
