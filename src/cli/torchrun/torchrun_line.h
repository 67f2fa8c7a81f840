/* torchrun_line.h - reads a command line with options of torchrun and of onward, and makes the
 * arguments of the members from it. */
#ifndef CLI_TORCHRUN_LINE_H
#define CLI_TORCHRUN_LINE_H

#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/torchrun/torchrun_options.h"

struct torchrun_line {
    struct launch_options launch;
    struct torchrun_options torchrun;
    struct passed_options passed; /* to the members */
    int command_at;               /* the index of the command in argv */
    uint32_t per_node;
    bool has_per_worker, has_restarts, has_grace;
};

/* A verb's struct argp has this parser and these children. Its own options may have these keys. */
enum { LINE_KEY_PER_WORKER = 1024, LINE_KEY_RESTARTS, LINE_KEY_GRACE, LINE_KEY_VARIABLE };
error_t torchrun_line_parse_option(int key, char *text, struct argp_state *state);
extern const struct argp_child torchrun_line_children[];

/* Exits with a usage error after a bad option. */
void torchrun_line_parse(struct torchrun_line *options, const struct argp *argp, const char *name,
                         int argc, char **argv);

/* Gives the options the meaning that they have for torchrun. Returns false if another copy of
 * onward runs the ranks. */
bool torchrun_line_take(struct torchrun_line *options);

/* Lists the options and the command for the members. The caller frees record->arguments. */
void torchrun_line_list(const struct torchrun_line *options, char *const *python,
                        uint32_t python_count, char *const *command, struct task_record *record);

#endif
