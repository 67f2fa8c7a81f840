/* torchrun_options.h - the options of torchrun, as a child of a verb's parser. */
#ifndef CLI_TORCHRUN_OPTIONS_H
#define CLI_TORCHRUN_OPTIONS_H

#include <argp.h>
#include <stdbool.h>

enum torchrun_option {
    TORCHRUN_NNODES,
    TORCHRUN_NPROC,
    TORCHRUN_STANDALONE,
    TORCHRUN_MODULE,
    TORCHRUN_NO_PYTHON,
    TORCHRUN_RUN_PATH,
    TORCHRUN_ROLE,
    TORCHRUN_BACKEND,
    TORCHRUN_ENDPOINT,
    TORCHRUN_ID,
    TORCHRUN_NODE_RANK,
    TORCHRUN_MASTER_ADDR,
    TORCHRUN_MASTER_PORT,
    TORCHRUN_LOG_DIR,
    TORCHRUN_REDIRECTS,
    TORCHRUN_TEE,
    TORCHRUN_PREFIX,
    TORCHRUN_FILTER,
    TORCHRUN_SHUTDOWN,
    TORCHRUN_VIRTUAL_RANK,
    TORCHRUN_OPTION_COUNT
};

struct torchrun_options {
    char *values[TORCHRUN_OPTION_COUNT]; /* NULL: not given; a flag has the value "1" */
    bool is_given;                       /* any of them was on the command line */
    bool tags_lines;                     /* --tee stood alone, which is onward's own form */
};

/* The verb that reads the line, for messages. */
extern const char *torchrun_verb;
#define torchrun_refuse(format, ...) options_refuse("%s: " format, torchrun_verb, ##__VA_ARGS__)

/* The input of this parser is a zeroed struct torchrun_options. */
extern const struct argp torchrun_argp;

/* Returns the word with hyphens, if it is one of torchrun's options with underscores. The result
 * lives as long as the process. */
char *torchrun_respell(char *word);

/* Takes options that were not given from torchrun's PET_ variables. */
void torchrun_read_environment(struct torchrun_options *options);

#endif
