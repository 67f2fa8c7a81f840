/* mirror_index.h - the list of the outputs that the mirror holds (mirror.h).
 *
 * Each process appends entries to its own files RUN/files/job/index.RANK.*. The newest entry about
 * a path counts. The caller holds the lock. */
#ifndef FILES_MIRROR_INDEX_H
#define FILES_MIRROR_INDEX_H

#include "preload/files/journal.h"
#include "preload/files/table.h"

enum { LAUNCHER_RANK = -1, MIRROR_NAME_BYTES = 64 };

/* The numbers are stored. */
enum output_flag {
    OUTPUT_APPENDED = 1, /* Other tasks may append to the file too. */
    OUTPUT_LOG = 2,      /* see step_logs.h */
    OUTPUT_UNSURE = 4,   /* The file has changed while the line ran, perhaps by another job. */
    OUTPUT_UNKEPT = 8,   /* The file is only listed, so that its loss can be named. */
    OUTPUT_REMOVED = 16, /* The line has removed a file that it has not made itself. */
    OUTPUT_TABLE = 32    /* The line reads the file before it writes it anew, as other jobs may. */
};

struct output {
    unsigned flags;
    mode_t mode; /* 0: this path and all below it are no outputs any more */
    int rank;    /* that puts the file back, or LAUNCHER_RANK */
    uint64_t host, inode;
    int64_t size, modified_ns; /* These may be older than those of the copy. */
    char link[MIRROR_NAME_BYTES], copy[MIRROR_NAME_BYTES]; /* below RUN/files/job, or "-" */
};

struct mirror_index {
    struct table outputs; /* of struct output */
    int64_t newest_start;
    bool has_ranks; /* Ranks keep their own outputs. */
};

/* Several hosts have the same paths on their own disks, so a reader chooses the entries of one. */
struct index_choice {
    bool (*has_rank)(const void *context, int rank); /* NULL: the files of all ranks are read */
    bool (*takes)(const void *context, const struct entry *entry, int64_t newest_start);
    const void *context;
};

/* Returns an enum onward_error. The caller clears index->outputs. */
int mirror_index_load(struct mirror_index *index, struct index_choice choice);

/* These queue an entry. The second says that the ranks' outputs of earlier starts do not count. */
void mirror_index_add(const char *path, const struct output *output);
void mirror_index_add_base(void);
/* Writes the queue. A failure is a warning. */
void mirror_index_flush(void);
/* The next entry begins a new file. */
void mirror_index_close(void);

#endif
