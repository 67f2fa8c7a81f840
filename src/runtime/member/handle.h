/* handle.h - one member's handle on the task: what the files of src/runtime share.
 *
 * The worker's side of a member holds the protected arrays, the step reached and the role. The
 * controller's side (struct control) holds the decision core and the run directory. A worker that
 * took over has both. */
#ifndef RUNTIME_HANDLE_H
#define RUNTIME_HANDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/inject.h"
#include "core/controller.h"
#include "core/lineup.h"
#include "mpi/transport.h"
#include "onward.h"
#include "runtime/member/lost_hosts.h"
#include "runtime/member/marks.h"
#include "runtime/member/messages.h"
#include "runtime/member/occupant.h"
#include "runtime/member/seats.h"
#include "runtime/member/served.h"
#include "store/checkpoint/checkpoint.h"
#include "store/copies/saved.h"
#include "store/rundir/rundir.h"

struct control; /* controller/control.h */
struct epoch;   /* controller/epoch.h */
struct faults;  /* fault.h */
struct kept;    /* state/kept.h */
struct state;   /* state/state.h */
struct verify;  /* verify/verify.h */
struct worker;  /* worker/worker.h */

/* Identifies a run and one incarnation of it. */
struct run_place {
    char path[4096];     /* of the run directory */
    uint64_t number;     /* of the run directory, the same in each incarnation */
    int64_t incarnation; /* 0: not known yet */
    double job_end_s;    /* without a launcher: the job's time limit since 1970, or 0 */
};

/* The controller's result of opening the run directory, sent to each member in onward_open. */
struct open_news {
    int code;
    struct run_place run;
    struct error error;
};

/* Each member keeps this data in case it takes over as the controller. */
struct heritage {
    void *core; /* the core's state, from the newest opening */
    size_t core_size;
    void *hosts; /* NULL: as the launcher named them */
    size_t host_size;
    bool is_spawning;         /* the controller is inside of a spawn, which may hang */
    uint32_t lost_host_count; /* as that spawn began */
};

struct task_end {
    bool is_known;      /* this member knows that the task has ended */
    int code;           /* enum onward_error; valid once the end is known */
    int64_t seen_ns;    /* when onward_next first returned that end; 0: it has not */
    int64_t step_limit; /* options.step_count, before onward_finish lowered that */
};

struct onward {
    struct transport *transport;
    struct onward_options options; /* strings owned, see options.c */
    struct error error;
    struct run_place run;
    char host[HOST_BYTES];
    bool dedicated; /* opened as the controller: never in the lineup */
    bool spawned;   /* the controller spawned this member, which has not joined yet */

    uint32_t member; /* 0 until registered */
    struct occupant occupant;
    struct seats seats;
    struct served_ranks served;
    struct heritage heritage;
    struct onward_role role; /* epoch 0: none has opened yet; rank -1: none in this epoch */
    bool in_step;            /* onward_next returned ONWARD_STEP and the step has not ended */
    int64_t complete_step;   /* -1: no state */
    struct task_end end;
    struct checkpoint_array arrays[ONWARD_MAX_ARRAYS]; /* the program's protected arrays */
    uint32_t array_count;

    /* Each of these structs is private to the folder that defines it. */
    struct marks marks;
    struct lost_hosts *lost_hosts;
    struct faults *faults; /* NULL: there are none */
    struct epoch *epoch;
    struct state *state;
    struct kept *kept;     /* NULL: the state is in protected arrays */
    struct verify *verify; /* NULL: nothing is verified */
    struct {
        int64_t step, epoch; /* of the newest comparison */
        const char *array;   /* that has differed, or NULL */
    } replicas;              /* see verify_replicas.c */
    struct worker *worker;
    struct control *control; /* NULL: this member is not the controller */
};

uint64_t handle_type_bytes(int type); /* of one element; 0: not an enum onward_type */
struct checkpoint_id handle_checkpoint_id(const struct onward *ow, int64_t epoch, int64_t step);
/* Returns the task's directory on this host. */
struct saved_place handle_place(const struct onward *ow);
/* Pauses before a failed read is tried once more, since a disk's error may be transient. */
void handle_await_disk(void);

/* Tells a preloaded libonward-files that later reads are live (preload/files/first_inputs.h). */
void handle_end_setup(void);

#endif
