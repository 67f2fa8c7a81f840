/* farm_control.h - what the files of the controller's side share. */
#ifndef FARM_FARM_CONTROL_H
#define FARM_FARM_CONTROL_H

#include "farm.h"
#include "journal.h"
#include "journal_row.h"
#include "queue.h"

enum { FARM_TEXT_BYTES = 256 };

struct farm_member {
    uint32_t member; /* 0: none */
    bool works, said_hello;
    bool due;      /* an answer */
    bool has_ends; /* was told that what runs is to end */
    uint32_t sequence, want, host;
    uint16_t slot;    /* from 1: no other member has it; 0: none yet */
    uint16_t problem; /* an errno: why outputs cannot be stored there; 0: they can */
    uint32_t behind;  /* as of struct farm_report, and told */
};

/* The controller's side of the farm. */
struct farm_control {
    struct farm_settings settings;
    struct onward *ow;
    uint32_t subtask_count;
    struct queue *queue;
    struct journal *journal;
    struct commands *commands;
    struct farm_member members[FARM_MAX_MEMBERS]; /* by slot of the queue */
    uint32_t member_count;                        /* slots that were ever used */
    uint32_t worker_count;
    uint32_t hellos_missing; /* until all have said what they have, after this one took over */
    bool gathers;
    struct journal_hosts hosts;
    int64_t incarnation;
    int64_t start;   /* of the launcher, which may start several incarnations; 0: unknown */
    bool reads_own;  /* the records that are read are of this start */
    uint32_t failed; /* in all */
    uint32_t failed_now, done_now; /* since this start */
    uint32_t settled, synced;
    uint32_t told;      /* of synced, to the library */
    int64_t sync_ms;    /* when next */
    int64_t give_ms;    /* when the next subtask may start, with a delay between them */
    int64_t no_room_ms; /* since when something cannot be stored; 0: it can */
    int64_t room_limit_ms;
    struct error error;
};

/* farm_members.c */
/* Adds a record to the journal. The record reaches the file with the next journal_flush. */
void farm_add(struct farm_control *control, const struct journal_record *record);
/* Ends the task because of this error. */
void farm_stop_for(struct farm_control *control, const struct error *error);
void farm_count_failure(struct farm_control *control);

/* The slot of a member for what is given to it, found when it is first asked for. */
uint16_t farm_slot(struct farm_control *control, struct farm_member *member);
/* The first problem with outputs that a member has told of; 0: there is none. */
int farm_output_problem(const struct farm_control *control);

#endif
