/* transcript.h - the standard output and error of a job script's line, through its allocations.
 *
 * `> FILE`, `| tee FILE` and Slurm itself empty a log in each allocation, and any other reader of a
 * pipe begins anew. So a *relay* process passes each stream on, and writes a *transcript* of it.
 * The next launcher writes that transcript first, wherever it is missing. */
#ifndef LAUNCH_TRANSCRIPT_H
#define LAUNCH_TRANSCRIPT_H

#include <stdbool.h>

/* A failure of any call is a warning. `job` is the ID of the present job. */
void transcript_replay(const char *run, const char *job);
/* The task begins anew, and prints all lines again. */
void transcript_forget(const char *run);

/* Puts the relays between this process and its streams. A successor cannot reach the script's
 * pipes, so its relays write to the files behind them. */
void transcript_begin(const char *run, const char *job, bool is_successor);
/* A successor notes a gap if rank 0 prints on into the lost launcher's srun. */
void transcript_note_gap(void);
bool transcript_has_gap(void);
/* Shows the lost lines from that rank's own transcript. Call this once the rank has ended. */
void transcript_fill_gap(const char *rank_name);
/* Waits for the relays, and gives this process its streams back. */
void transcript_end(void);
/* Does so for a standard output that is a file, which the caller looks after from now on. */
void transcript_leave_file(void);

#endif
