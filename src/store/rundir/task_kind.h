/* task_kind.h - the kinds of task, and what each one can do. */
#ifndef STORE_TASK_KIND_H
#define STORE_TASK_KIND_H

#include <stdbool.h>

struct task_kind {
    const char *name;            /* as task.yaml stores it under `program` */
    const char *member;          /* onward's program that mpirun starts; NULL: the user's */
    const char *member_variable; /* may name another path of that program */
    double grace_s;              /* the member's default for --grace; 0: it has no such option */
    bool has_mpirun_line; /* The arguments are an MPI program, which may have options of mpirun. */
    bool links_library;   /* That program uses libonward. */
    bool is_plain;        /* That program does not, so onward-rank watches each of its ranks. */
    bool starts_commands; /* The member starts the user's commands, which follow its own options. */
    bool has_ranks;       /* One such command runs once for each rank. */
    bool saves_ranks;     /* The member keeps the state of those ranks. */
    bool counts_seconds;  /* A step is a second, and the ranks' exit statuses decide the end. */
    bool counts_commands; /* A step is a command, whose output the launcher prints. */
    bool has_user_program; /* One program of the user has the standard streams, and writes files. */
    bool trains_model;     /* A config describes the task, and result.h5 has a model. */
};

/* Makes an app's kind known to this process. A program calls this before it reads any task. */
void task_kind_add(const struct task_kind *kind);

/* Never returns NULL. A start by hand, and a name that this release does not know, can do nothing.
 */
const struct task_kind *task_kind_named(const char *name);

#endif
