/* own_transcript.h - keeps the standard output of a rank 0 that is not on the job script's node.
 *
 * Such a rank outlives that node for a while, and prints into an srun that is gone. The successor
 * takes those lines from this transcript (launch/outputs/transcript.h). A process relays the
 * stream, since a thread would lose the last words before a crash. */
#ifndef WORLD_OWN_TRANSCRIPT_H
#define WORLD_OWN_TRANSCRIPT_H

/* Does nothing in any other rank. After a failure the stream stays as it is. */
void own_transcript_begin(void);
/* Waits until the relay has passed everything on, and gives this process its stream back. */
void own_transcript_end(void);

#endif
