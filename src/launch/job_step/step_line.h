/* step_line.h - the command and the environment of one start of a job step.
 *
 * The first start gets the user's line as it is. A later one may run on other nodes. The line and
 * the variables then name each new node where they have named the one in its position. */
#ifndef LAUNCH_STEP_LINE_H
#define LAUNCH_STEP_LINE_H

#include "base/texts.h"
#include "launch/job_step/site_launcher.h"

struct step_line_plan {
    const struct site_launcher *launcher;
    const struct texts *line, *environment; /* the user's */
    bool is_again;                          /* Another start of the step has run before. */
    bool overlaps;                          /* That one still holds the resources. */
    bool is_alone; /* No other line of the job runs, or starts meanwhile. */

    /* NULL leaves the choice of nodes to the launcher. `renames` then has the names of the job's
     * first node, with itself as NEW, and the others are unused. */
    const char *nodes;               /* with commas */
    const char *healthy_nodes;       /* these, and then the spares */
    uint32_t node_count, task_count; /* 0: not known */
    bool is_shrunk;                  /* These counts are lower than the user's. */
    const struct texts *renames;     /* OLD=NEW for names and addresses */
    bool renames_variables;          /* The environment is as old as the line. */

    const struct texts *job_nodes; /* in the order of the job; empty if one is not usable */

    const char *folder; /* of the step; see base/job_step.h */
    const char *entry, *entry_library, *files_library;
    const char *mounts; /* the paths that a container needs, with commas */
};

struct step_line {
    struct texts words, environment;
    bool is_renamed; /* A word or a variable has named a node that is replaced. */
};

/* Returns false if memory runs out. The caller calls step_line_clear either way. */
bool step_line_build(const struct step_line_plan *plan, struct step_line *line);
void step_line_clear(struct step_line *line);

/* Returns the index of the first word behind the launcher's options, as far as that can be told
 * without the launcher's own parser. */
uint32_t step_line_find_command(const struct site_launcher *launcher, const struct texts *line);
/* Returns the value of the launcher's option that names the nodes, or NULL. */
const char *step_line_find_nodes(const struct site_launcher *launcher, const struct texts *line,
                                 bool *is_file);

#endif
