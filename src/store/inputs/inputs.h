/* inputs.h - what a task is computed from: its program, its arguments, the files that they name,
 * and the values of a trainer. Every start collects them, and compares them with inputs.json in the
 * run directory. Files count by their contents, so a task goes on from any directory.
 * A task without a name also has the files that its program has read (read_files.h).
 *
 * An argument may also name a file that the program writes. Such a file is recognized by a change
 * while the task runs (inputs_watch). From then on it is an output, and only its name counts. */
#ifndef STORE_INPUTS_H
#define STORE_INPUTS_H

#include "store/rundir/rundir.h"

/* What a start does if the inputs have changed. */
enum inputs_rule { INPUTS_REFUSE, INPUTS_AFRESH, INPUTS_GO_ON };
#define INPUTS_RULE_VARIABLE "ONWARD_IF_CHANGED"
#define INPUTS_RULES "refuse, afresh or go-on"
/* Without a launcher, a trainer hands its lines for inputs_add_lines to the library in this. */
#define INPUTS_LINES_VARIABLE "ONWARD_INPUTS"

bool inputs_parse_rule(const char *text, enum inputs_rule *rule);
/* Reads the rule from the environment. The default is INPUTS_REFUSE. */
int inputs_default_rule(enum inputs_rule *rule, struct error *error);

struct inputs;

/* `kind` and `config` are the program and config of a task_record; config is NULL without a
 * launcher. Returns NULL without memory. The functions that add accept NULL, and inputs_judge
 * reports their failures. */
struct inputs *inputs_create(const char *kind, const char *config);
void inputs_destroy(struct inputs *inputs); /* NULL is allowed */

void inputs_add_value(struct inputs *inputs, const char *name, const char *value);
/* Adds lines NAME=VALUE. A NAME that ends in "data" has a checksum for its value. If such a
 * checksum is of samples only, it is followed by a blank and the file's time of change. */
void inputs_add_lines(struct inputs *inputs, const char *lines);
/* These add the next word of the command: a program whose file is at `path`, a word that may name a
 * file (also as in --data=FILE), or a word that is only text. */
void inputs_add_program(struct inputs *inputs, const char *word, const char *path);
void inputs_add_argument(struct inputs *inputs, const char *word);
void inputs_add_text(struct inputs *inputs, const char *word);
/* Adds the files that a text of several words mentions, such as a script of `sh -c`. That is a
 * guess, so a change of such a file counts as the edit of a Python file does. */
void inputs_add_mentioned(struct inputs *inputs, const char *text);
/* Adds a Python file that the program imports, or a library that it loads. */
void inputs_add_module(struct inputs *inputs, const char *name, const char *path);
/* Adds standard input, if it is a pipe, or a file that nobody has begun to read. */
void inputs_add_standard_input(struct inputs *inputs);

/* Lets the words of the command differ from the stored ones. Their files are still compared. */
void inputs_trust_words(struct inputs *inputs);

/* A change of a file with a first version is an edit, and never the task's output. */
struct inputs_first_versions {
    bool (*has)(const void *context, const char *path);
    const void *context;
    bool are_used; /* The start gets those versions, so such a file counts as unchanged. */
};
void inputs_know_first_versions(struct inputs *inputs, struct inputs_first_versions first);

/* Visits the files that have been added. `entry` has their contents as in content.h, and lives as
 * long as the inputs. */
typedef void inputs_visitor(void *context, const char *word, const char *path, const json_t *entry);
void inputs_visit_files(const struct inputs *inputs, inputs_visitor *visit, void *context);

struct inputs_verdict {
    bool is_changed;    /* the stored state is not of these inputs */
    double kept_edit_s; /* the time of the newest edit that a first version hides, or 0 */
    bool lacks_output;  /* a file that the task has written is not there */
    char changes[400];  /* what has changed, in words */
    char remarks[400];  /* differences with which the task goes on, or "" */
};

/* Compares the inputs with those of the stored task. An edited Python file is only a remark if
 * may_edit is set. Earlier releases stored no contents of files, so only the words of their tasks
 * and the trainer's data are compared. */
int inputs_judge(struct inputs *inputs, const struct rundir *rundir, bool may_edit,
                 struct inputs_verdict *verdict, struct error *error);

/* Judges the inputs, and applies the rule: returns ONWARD_ERR_OTHER_TASK, or tells the user on
 * standard error with which changes the task goes on. `option` is how the user sets the rule, such
 * as "--if-changed ". If the task is_finished, an edited Python file is a change, because the
 * result is that of the old file. */
int inputs_admit(struct inputs *inputs, const struct rundir *rundir, enum inputs_rule rule,
                 bool is_finished, const char *option, struct inputs_verdict *verdict,
                 struct error *error);
/* Gives the error with which inputs_admit refuses a verdict. */
int inputs_refuse(const struct rundir *rundir, const struct inputs_verdict *verdict,
                  bool is_finished, const char *option, struct error *error);

/* Removes the task that the caller owns, and tells the user why. Only rundir_close may follow. */
int inputs_start_afresh(struct rundir *rundir, const char *changes, struct error *error);

/* Stores the inputs, unless inputs_judge found the same. The caller owns the task. */
int inputs_keep(struct inputs *inputs, const struct rundir *rundir, struct error *error);

/* Looks for files that the running task writes. Call it often; it looks at a few files ten times a
 * second, or at all of them if is_last. NULL is allowed. */
void inputs_watch(struct inputs *inputs, const struct rundir *rundir, bool is_last);

#endif
