/* setup_record.h - the answers that the program's setup gets on MPI_COMM_WORLD.
 *
 * The setup is all that the program does before its first onward_next. A spawned process runs it in
 * a world of its own, so it gets the recorded answers in place of real calls. It plays a rank other
 * than 0, and so is never the root of a reduction or a gather.
 *
 * The recorded calls deliver the same data to every such rank. So one process of each host writes
 * the record, into a file in memory. The other members there open that file too, and the last of
 * them frees it by its exit. The functions are for the thread that calls MPI in the setup. */
#ifndef MPI_SETUP_RECORD_H
#define MPI_SETUP_RECORD_H

#include <mpi.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { SETUP_OBSTACLE_BYTES = 96 };

/* ---- for the wrappers ---- */

/* What a collective call delivers: one piece of `count` elements, or a piece for each rank. */
struct setup_call {
    const char *name;
    void *data;
    MPI_Datatype type;
    int count;
    bool is_of_each_rank;
    const int *counts, *offsets; /* NULL: each rank's piece has `count` elements */
    int receiver;                /* the root of a reduction or a gather */
};

/* Returns whether a call of the program belongs to its setup. */
bool setup_is_running(void);
/* In a spawned process, delivers the recorded answer and returns true. A call that differs from the
 * record ends that process. Otherwise the caller makes the call, and passes on MPI's result. */
bool setup_replays(struct setup_call call);
int setup_note_result(int code);
/* Notes a call on the world that has no recorded answer. */
void setup_note_other_call(const char *name);
void setup_note_size_question(void);
/* In a spawned process, replaces the world's rank or size. */
void setup_answer_count(bool asks_size, int *count);

/* ---- for the transport and the runtime ---- */

/* onward's own calls between these two are no part of the setup. They may nest. */
void setup_suspend(void);
void setup_resume(void);
/* Notes why no spawned process can repeat the setup. Only the first reason counts. */
void setup_note_obstacle(const char *reason);
void setup_end(void);

/* Returns that reason, or "". */
const char *setup_obstacle(void);
/* Returns the call by which the setup has given each rank a share of some data, or NULL. */
const char *setup_find_scatter(void);
/* Returns whether the setup has asked for the world's size, or has made an unrecorded call. It may
 * then have chosen its data by its rank. */
bool setup_may_depend_on_rank(void);
int setup_world_size(void);

uint64_t setup_record_bytes(void);
/* Returns the record's descriptor in this process, or -1. */
int setup_record_file(void);
/* Takes the record from another process of this host, in place of any own one. */
bool setup_share_record(pid_t holder, int file);
/* Copies a part of the record for a spawned process. Returns false if this process has none. */
bool setup_read_record(uint64_t offset, void *bytes, size_t size);
/* A spawned process calls the first function once, and the second for each part. */
void setup_begin_replay(int rank, int size);
bool setup_append_record(const void *bytes, size_t size);

#endif
