/* line.h - the launcher's part in keeping the outputs of a job script's line. The launcher loads
 * libonward-files for this call, and is not followed itself. See doc/developers/outputs.md. */
#ifndef FILES_LINE_H
#define FILES_LINE_H

#include <stdbool.h>

#include "base/error.h"
#include "preload/files/files.h"

enum line_action {
    LINE_CHECK,     /* Fails with ONWARD_ERR_INPUT if a complete line has to run again. */
    LINE_BEGIN,     /* Puts back all outputs that no rank is going to. Also for a new task. */
    LINE_ON_NODE,   /* After that, does so for the own disk of another node of a complete line. */
    LINE_KEEP,      /* Keeps the outputs of a running line. Fails once its ranks do so. */
    LINE_END,       /* Keeps the outputs as the line leaves them. */
    LINE_LINK,      /* The allocation ends, so links no longer disturb a complete line's outputs. */
    LINE_LIST,      /* Tells the path of each output. */
    LINE_LIST_MADE, /* The same, and also those that the ranks have made since their last note. */
    LINE_LIST_NEW,  /* Tells those that the line has written in this allocation, apart from logs. */
    LINE_LIST_NODES, /* Tells the index of each node that needs LINE_ON_NODE. */
    LINE_DISCARD,    /* Frees all room. A lost output can still be named. */
    LINE_PRUNE, /* Frees the versions that a complete task does not need. Also outside of a job. */
    LINE_FAILED /* Undoes the rollbacks of failed restores. Also outside of a job. */
};

struct line_call {
    enum line_action action;
    const char *run_directory;
    bool is_complete;
    bool begins_anew;     /* The task has no state, so the script's cleaning is right. */
    bool has_own_restart; /* The program goes on from its own files, wherever these lie. */
    bool takes_new_inputs;
    bool keeps_made_inputs; /* A first version may stand in for a file that the script has made
                               anew. */
    bool avoids_links;      /* A later command may refuse a file with a second link. */
    const char *nodes;      /* of the job, each followed by a comma */
    int node;               /* for LINE_ON_NODE: this host's index among them */
    double begin_s;         /* of this allocation */
    double script_begin_s;  /* the same or later: Slurm tells only whole seconds */
    double left_s;          /* when the allocation before it has ended; 0 if unknown */
    /* Gets the warnings, or the items of a list. */
    void (*tell)(void *context, const char *text);
    void *context;
};

/* Returns an enum onward_error. Only one thread may call this. */
ONWARD_FILES_API int onward_files_line(const struct line_call *call, struct error *error);

#endif
