/* verb_launchers.c - onward accelerate and onward deepspeed.
 *
 * The launcher's own Python code reads its options and configuration, up to the point where it
 * would start the ranks. python/onward/_script/launchers.py then executes `onward torchrun` with
 * that command and environment. onward's own options come first, and are passed on. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/torchrun/torchrun_script.h"
#include "cli/verbs/verb.h"
#include "launch/programs/python_use.h"

static const struct argp_option option_table[] = {
    OPTIONS_FIRST("hosts task"),
    OPTIONS_WITHOUT("steps workers min max verify replace recovery"),
    {NULL, 0, NULL, 0, NULL, 0}};

/* Without a parser of its own, argp hands the input to the first child. */
static const struct argp_child children[] = {{.argp = &launch_argp}, {.argp = NULL}};

static int translate(const struct argp *argp, const char *name, int argc, char **argv)
{
    char entry[PATH_MAX], self[PATH_MAX], own_count[16], *python[TORCHRUN_PYTHON_WORDS];
    struct launch_options launch;
    struct error error;
    uint32_t taken;
    int own = option_list_count_leading(argp, argc, argv);
    char **words = calloc((size_t)argc + 8, sizeof *words);
    if (!words)
        options_refuse("%s: out of memory", argv[0]);
    launch_options_init(&launch);
    options_parse(argp, name, own, memcpy(words, argv, (size_t)own * sizeof *argv), &launch);
    launch_options_clear(&launch);
    if (own == argc)
        options_refuse("%s: expected the arguments that %s itself would get", argv[0], argv[0]);
    if (torchrun_unwrap((char *const[]){argv[0], NULL}, python, &taken) == 0)
        options_refuse("%s: expected that script of Python in a directory of PATH", argv[0]);
    if (python_find_entry(entry, sizeof entry, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    snprintf(own_count, sizeof own_count, "%d", own - 1);
    char *const first[] = {python[0], entry, (char *)"--translate", self, own_count};
    memcpy(words, first, sizeof first);
    memcpy(words + sizeof first / sizeof *first, argv, (size_t)argc * sizeof *argv);
    if (realpath("/proc/self/exe", self))
        execv(words[0], words);
    say("%s: %m", words[0]);
    free(words);
    return EXIT_USAGE;
}

static int accelerate_main(int argc, char **argv)
{
    static const struct argp argp = {.options = option_table,
                                     .args_doc =
                                         "launch [OPTION OF ACCELERATE...] SCRIPT [ARGUMENT...]",
                                     .doc = "Takes the place of accelerate launch, and runs the "
                                            "unchanged SCRIPT as onward torchrun does.",
                                     .children = children};
    return translate(&argp, "onward accelerate", argc, argv);
}

static int deepspeed_main(int argc, char **argv)
{
    static const struct argp argp = {
        .options = option_table,
        .args_doc = "[OPTION OF DEEPSPEED...] SCRIPT [ARGUMENT...]",
        .doc =
            "Takes the place of deepspeed, and runs the unchanged SCRIPT as onward torchrun does.",
        .children = children};
    return translate(&argp, "onward deepspeed", argc, argv);
}

const struct verb verb_accelerate = {"accelerate", "as torchrun, for accelerate launch",
                                     accelerate_main};
const struct verb verb_deepspeed = {"deepspeed", "as torchrun, for deepspeed", deepspeed_main};
