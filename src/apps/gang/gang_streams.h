/* gang_streams.h - what the launcher and the workers both know about the output of ranks. */
#ifndef GANG_GANG_STREAMS_H
#define GANG_GANG_STREAMS_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { GANG_OUT = 1, GANG_ERR = 2 };

/* mpirun passes on whole lines only, but a progress bar ends none. So a worker ends an unfinished
 * line with this byte and a newline, and the launcher removes both. The byte itself is doubled. */
enum { GANG_ESCAPE = '\036' };

/* Reads torchrun's choice of streams: "3" for all ranks, or "0:1,1:2" by local rank. Returns
 * GANG_OUT, GANG_ERR, both or 0 for this rank, or -1 if the text is malformed. NULL chooses none.
 */
static inline int gang_streams_of(const char *text, uint32_t local_rank)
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
