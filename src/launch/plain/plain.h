/* plain.h - supervises a program that does not use libonward. Such a program recovers only by
 * restarting from its own restart files (rungs 3 and 4).
 *
 * The program has no controller, so the launcher writes the status and the events from the ranks'
 * reports (ranks.h). The rest of the supervisor reads those files as usual. Each second of run time
 * counts as one step. */
#ifndef LAUNCH_PLAIN_H
#define LAUNCH_PLAIN_H

#include <limits.h>

#include "host/rank/ranks.h"
#include "launch/detect/exits.h"
#include "launch/plain/restart_file.h"
#include "launch/task/mpirun.h"
#include "launch/task/task.h"

struct plain_settings {
    const char *restart_command; /* replaces the program at a restart, or "" */
    const char *restart_file;    /* pattern of the files that restart_command needs, or "" */
    const char *done_file;       /* This file marks completion. With "", the exit status decides. */
    const char *final_statuses;  /* N,... or "any": the program is not started again after these */
};

struct plain {
    struct task *task;
    struct mpirun *mpirun;
    const struct plain_settings *settings; /* NULL: the program uses libonward */
    struct ranks ranks;
    char directory[PATH_MAX]; /* where the ranks write their reports */
    struct restart_files files;
    char runs[PATH_MAX];     /* describes the command for the event log */
    int status;              /* with which the last incarnation failed, or 0 */
    int disk_errno;          /* errno of the last status write, or 0 */
    bool opened;             /* all ranks have begun */
    bool stops;              /* the program was asked to stop */
    bool members_unwritten;  /* members.json still describes an older incarnation */
    bool is_final;           /* the program has failed on purpose, and is not started again */
    bool lacks_restart_file; /* Another start would write on top of the program's outputs. */
    bool no_room;            /* the completion record could not be written yet */
    double look_s, read_s, opened_s, stop_deadline_s;
    double terminate_s;  /* when the ranks get the SIGTERM of a stop */
    double ended_s;      /* when all ranks had ended, or mpirun had; 0: not yet */
    int64_t newest_ns;   /* time of the newest restart file when this incarnation began */
    char newest_sum[64]; /* of that file, or "" */
    bool has_earned;     /* The run time of the last incarnation earns restarts back. */
    int64_t gained_s;    /* total run time of the incarnations that made progress */
    uint32_t stale;      /* how many of the newest dumps to skip after failed starts */
    bool has_older;      /* An older dump exists than the one that this start got. */
    bool is_dump_whole;  /* The start that wrote the newest dump ended by MPI_Abort, not by a crash.
                          */
};

/* Creates the restart directory and exports the ranks' variables. Call this before the first
 * start. */
int plain_open(struct plain *plain, struct error *error);
void plain_close(struct plain *plain);

/* Creates the directory for the ranks' reports and chooses their command. Call this before each
 * start of mpirun. */
int plain_prepare(struct plain *plain, int64_t incarnation, struct error *error);

/* Reads the ranks' reports and writes the status. is_gone says that mpirun has ended. Returns true
 * if all ranks have ended, and mpirun has had its time to follow. */
bool plain_turn(struct plain *plain, const struct exits *exits, bool is_gone);

/* Returns true if the launcher should keep waiting after mpirun has ended. Reports of ranks may
 * still arrive, or the completion record may be waiting for disk space. */
bool plain_waits(const struct plain *plain);

/* Returns true if all ranks succeeded but the run directory has no room to record that. The reason
 * then goes into text. */
bool plain_lacks_room(const struct plain *plain, char *text, size_t text_bytes);

/* Call this once after each incarnation, which went down at down_s. Returns the total run time
 * that counts as progress. */
int64_t plain_account(struct plain *plain, double down_s, bool has_lost_host);

#endif
