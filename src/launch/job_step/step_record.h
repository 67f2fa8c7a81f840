/* step_record.h - RUN/job_step/layout.json: what a later launcher must know of the job step. */
#ifndef LAUNCH_STEP_RECORD_H
#define LAUNCH_STEP_RECORD_H

#include <limits.h>

#include "base/texts.h"
#include "launch/hosts/places.h"
#include "launch/job_step/layout.h"

struct step_record {
    struct layout layout;
    struct {
        uint32_t node_count, task_count;
    } full; /* of a step that goes on with fewer, or 0. Only the full size is stored. */
    /* The line that a job script has given last, and the nodes that its step ran on at first. Each
     * text has a node's name and then its addresses, with blanks. */
    struct texts line, line_nodes;
    char python[PATH_MAX]; /* of rank 0, or "" */
    char launchers[96];    /* the process IDs of the newest steps' launchers, each before a blank */
    int64_t number;        /* of the newest step; 0: none */
};

/* A missing file gives an empty record. The caller calls step_record_clear. */
int step_record_load(struct step_record *record, const char *run, const struct places *places,
                     struct error *error);
int step_record_save(const struct step_record *record, const char *run, const struct places *places,
                     struct error *error);
void step_record_clear(struct step_record *record);

/* Writes the Python of rank 0, and returns whether the record has one. */
bool step_record_find_python(const char *run, char *path, size_t path_bytes);

void step_record_note_launcher(struct step_record *record, pid_t pid);
/* Takes the present nodes as those that the line was written for. */
void step_record_note_line_nodes(struct step_record *record, const struct places *places);
/* Returns NAME=NAME for the name and each address of a node. */
struct texts step_record_list_names(const struct place *place);
/* Returns OLD=NEW for each name and address of those nodes that differs now. */
struct texts step_record_list_renames(const struct step_record *record,
                                      const struct places *places);
/* Returns whether the task has a record, and no start has found any ranks. */
bool step_record_lacks_ranks(const char *run);

#endif
