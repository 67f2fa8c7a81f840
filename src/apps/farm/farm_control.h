/* farm_control.h - state and functions shared by the files of the farm's controller. */
#ifndef FARM_FARM_CONTROL_H
#define FARM_FARM_CONTROL_H

#include "apps/farm/farm.h"
#include "apps/farm/journal/journal.h"
#include "apps/farm/journal/journal_row.h"
#include "apps/farm/schedule/queue.h"

enum { FARM_TEXT_BYTES = 256 };

struct farm_member {
    uint32_t member; /* the member ID; 0 marks an unused entry */
    bool works, said_hello;
    bool due;      /* the member is owed an answer */
    bool has_ends; /* the member was told to end its running command */
    uint32_t sequence, want, host;
    uint16_t slot;    /* counts from 1 and is unique among members; 0 until assigned */
    uint16_t problem; /* the errno that keeps the member from storing output, or 0 */
    uint32_t behind;  /* the last farm_report.behind that was announced */
};

/* One start of the launcher, which may span several incarnations. --halt and --max-fails count only
 * the subtasks that ended since that start. */
struct farm_start {
    int64_t id;      /* 0 if unknown */
    bool is_current; /* the journal records being read or written belong to this start */
    uint32_t failed, done;
};

/* Counts of settled subtasks. The library hears of a subtask only after the journal is synced. */
struct farm_progress {
    uint32_t settled, synced;
    uint32_t told;   /* the last value of `synced` reported to the library */
    int64_t sync_ms; /* the time of the next journal sync */
};

struct farm_control {
    struct farm_settings settings;
    struct onward *ow;
    uint32_t subtask_count;
    struct queue *queue;
    struct journal *journal;
    struct commands *commands;
    struct farm_member members[FARM_MAX_MEMBERS]; /* indexed by the queue's slot */
    uint32_t member_count;                        /* slots that were ever used */
    uint32_t worker_count;
    /* After a takeover, the controller waits for this many members to report their subtasks. */
    uint32_t hellos_missing;
    bool gathers;
    struct journal_hosts hosts;
    int64_t incarnation;
    struct farm_start start;
    struct farm_progress progress;
    uint32_t failed;    /* failures over all starts */
    int64_t give_ms;    /* with --delay, the earliest start of the next subtask */
    int64_t no_room_ms; /* the time at which storing began to fail; 0 while it works */
    int64_t room_limit_ms;
    struct error error;
};

/* farm_members.c */
/* Adds a record to the journal. The record reaches the file with the next journal_flush. */
void farm_add(struct farm_control *control, const struct journal_record *record);
/* Ends the task because of this error. */
void farm_stop_for(struct farm_control *control, const struct error *error);
void farm_count_failure(struct farm_control *control);

/* Returns the slot number for a member's commands, and assigns it on first use. */
uint16_t farm_slot(struct farm_control *control, struct farm_member *member);
/* Returns the errno of the first member that cannot store output, or 0. */
int farm_output_problem(const struct farm_control *control);

#endif
