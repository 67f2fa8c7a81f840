/* mpich_line.c - see mpich_line.h. Open MPI's mpirun cannot start such a program, so its own
 * launcher does, in a job step. */
#include "cli/verbs/mpich_line.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/match.h"
#include "base/texts.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/verbs/verb.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"

#define HYDRA "mpiexec.hydra"

extern const struct argp site_argp;

/* `folder` leads from the directory of `file` to the launcher. */
static bool find_near(const char *file, const char *folder, char hydra[PATH_MAX])
{
    char path[2 * PATH_MAX];
    const char *slash = strrchr(file, '/');
    snprintf(path, sizeof path, "%.*s/%s" HYDRA, slash ? (int)(slash - file) : 0, file, folder);
    return slash && find_program(path, hydra, PATH_MAX, NULL) == ONWARD_OK;
}

/* Intel MPI has its library one level deeper. */
static void find_near_library(void *hydra, const char *name, const char *path)
{
    if (!*(char *)hydra && begins_with(name, "libmpi") && !find_near(path, "../bin/", hydra) &&
        !find_near(path, "../../bin/", hydra))
        *(char *)hydra = '\0';
}

/* The launcher that was installed with the program's MPI comes before the one in PATH. */
static void find_hydra(const char *word, char hydra[PATH_MAX])
{
    char program[PATH_MAX];
    *hydra = '\0';
    if (find_program(word, program, sizeof program, NULL) == ONWARD_OK)
        library_visit(program, find_near_library, hydra);
    if (!*hydra && find_program(HYDRA, hydra, PATH_MAX, NULL) != ONWARD_OK)
        options_refuse("%s is built with MPICH or a descendant of it: expected " HYDRA
                       " in PATH, or `onward srun' in the place of `onward mpirun'",
                       word);
}

int mpich_line_run(int argc, char **argv, char *const *program)
{
    static struct texts words, rest;
    char hydra[PATH_MAX];
    find_hydra(*program, hydra);
    texts_add(&words, "%s", hydra);
    for (int at = 1; at < argc;) {
        int before = (int)(program - argv) - at; /* words from here to the program */
        int own =
            before > 0 ? option_list_count_leading(&site_argp, before + 1, argv + at - 1) - 1 : 0;
        if (own == 0)
            texts_add(&rest, "%s", argv[at++]);
        for (; own > 0; own--)
            texts_add(&words, "%s", argv[at++]);
    }
    for (uint32_t i = 0; i < rest.count; i++)
        texts_add(&words, "%s", rest.at[i]);
    if (words.lacks_memory || rest.lacks_memory)
        options_refuse("%s: out of memory", argv[0]);
    return verb_of_site(HYDRA)->run((int)words.count, words.at);
}
