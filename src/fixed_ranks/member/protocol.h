/* protocol.h - what the launcher, a member and its script say to each other. The messages have the
 * form of host/programs/wire.h. python/onward/_script/member.py has the same numbers. */
#ifndef FIXED_RANKS_PROTOCOL_H
#define FIXED_RANKS_PROTOCOL_H

#include <stdint.h>

#include "base/job_step.h"

/* The launcher sets this for the members, beside the variables of base/job_step.h. */
#define SCRIPT_WAIT_VARIABLE "ONWARD_SCRIPT_WAIT_S" /* for the replacement of a lost host */

enum { SCRIPT_VERSION = 3, SCRIPT_TEXT_BYTES = 960 };

enum script_message {
    /* From the member. */
    SCRIPT_WELCOME = 1, /* code: SCRIPT_VERSION; a: the restored step; JSON; the file for spills.
 A restore adds a file with the preamble of the part */
    SCRIPT_GO,          /* answers SCRIPT_STEP; a: its step; b: a save is due soon */
    SCRIPT_SAVE,    /* the same, and asks for a snapshot; b: the script then waits for SCRIPT_GO;
                       code: 1 if it waits for no answer until the member has written the copy;
 struct script_target; two files: the snapshot, and the roles */
    SCRIPT_WITNESS, /* comes in place of that SCRIPT_GO: all ranks have their snapshot for a stop */
    SCRIPT_STATE,   /* follows the SCRIPT_WELCOME of a restore; a: the step; three files: the part,
                       which begins at byte b, the roles, and the fetched blobs */
    SCRIPT_PREPARE, /* The script may map and pin this file for a later snapshot. It answers by
                       SCRIPT_PREPARES with code 0 */
    /* From the script. */
    SCRIPT_ARRIVED = 16, /* A restoring script has loaded its state; code: 1 if no witness step
 follows. */
    SCRIPT_STEP,         /* a: the step that is complete; b: a checksum of the place; code: 1 if the
                            script can save and waits for the answer, 2 if it could not come back
                            to this step; the loss as a double */
    SCRIPT_SAVED,        /* a: the step; b: the nanoseconds that it took; code: enum script_saved;
 the bytes of the file that a GPU has pinned, as a uint64_t */
    SCRIPT_ALIVE,        /* A loop turns, although no step ends. */
    SCRIPT_WARNING,      /* the text; code: 1 if it names something that a restart would miss */
    SCRIPT_VERIFIED,     /* The steps behind the restore have repeated. */
    SCRIPT_DIFFERS,      /* They have not; the text; code: enum script_difference */
    SCRIPT_RESTART,      /* The script has to start again; the reason */
    SCRIPT_FAILS, /* The script is about to exit with an error, which its peers will follow; what
                     and where, and behind a zero the type and place of an exception; code: enum
                     script_stage; a: its exit status; b: the errno behind it, SCRIPT_OF_DEVICE,
                     SCRIPT_OF_PEER, or 0 */
    SCRIPT_WITNESSED, /* The script computes no further witness step. */
    SCRIPT_ENDS,      /* A rank of a job step is about to exit with status 0. Outside of a job step,
                         a script sends this if it has run to its end in spite of SIGTERM. */
    SCRIPT_COUNTER,   /* the file of a struct step_counter. Such a rank sends SCRIPT_STEP only from
                         the limit on, and always waits for SCRIPT_GO after a snapshot */
    /* One of these may come before SCRIPT_SAVED. */
    SCRIPT_WEIGHTS, /* a byte for each blob: the enum nan_format of its weights */
    SCRIPT_NAN,     /* a: the items of the block that hold NaN, by nan_bit; the name of one */
    SCRIPT_LAST,    /* The script has left its outermost training loop (last_snapshot.h); code: enum
                      script_last; a: the step whose state it has given, or 0; b: as in SCRIPT_STEP */
    SCRIPT_PREPARES /* code: 1 if a thread begins work that the next snapshot would wait for, 0 if
                       one ends */
};

/* SCRIPT_LAST_ASKS is answered like SCRIPT_STEP. SCRIPT_BEHIND_LOOP stands for the step in that
 * answer, and in SCRIPT_SAVED. */
enum script_last { SCRIPT_LAST_ASKS, SCRIPT_LAST_GOES_ON, SCRIPT_LAST_ONLY_EXPORTS };
enum { SCRIPT_BEHIND_LOOP = -2 };

enum script_difference {
    SCRIPT_PROOF,
    SCRIPT_SUSPICION, /* Another attempt has to show whether the script varies. */
    SCRIPT_REFUSAL    /* No other attempt or state would help. */
};

enum script_saved {
    SCRIPT_SAVED_NOTHING,
    SCRIPT_SAVED_STATE,
    SCRIPT_SAVED_TABLE,
    SCRIPT_FOUND_NO_ROOM
};

/* Where and how a script writes its snapshot. */
struct script_target {
    uint64_t offset;     /* of the part in the file */
    uint64_t most_bytes; /* Of a larger part the script writes only the table. */
    uint64_t
        dirty_bytes;     /* The script syncs after so many; 0: the file is in memory, and mapped. */
    uint64_t generation; /* changes when the member has given up an earlier file */
    uint64_t may_be_put_off; /* 1: the copy of a later step would do as well */
};

/* Below this size a script writes all blobs, and its member looks for equal ones. */
enum { SCRIPT_LARGE_STATE_BYTES = 32 << 20 };

/* The file of roles has one entry for each blob of the newest part. */
enum script_role {
    SCRIPT_OWNS,   /* No other blob is equal. */
    SCRIPT_STORES, /* The rank writes the blob for all, with a digest. */
    SCRIPT_OMITS   /* The rank writes only the digest. */
};
struct script_blob_role {
    uint64_t size, role;
    uint64_t fetched_offset; /* of an omitted blob, in a restore */
};

enum {
    SCRIPT_OF_DEVICE =
        -1, /* The error speaks of a GPU, or of a helper's death, so the host may be at fault. */
    SCRIPT_OF_PEER = -2 /* A collective has timed out. */
};

enum script_stage {
    SCRIPT_IN_NEW_STEP,
    SCRIPT_IN_REPEATED_SETUP, /* up to the end of step 1 */
    SCRIPT_IN_RESTORE,        /* from there up to the last step that has been computed before */
    SCRIPT_ON_PURPOSE         /* A program with the block ends its task, wherever it is. */
};

#endif
