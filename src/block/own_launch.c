/* own_launch.c - hands the program over to libonward-world where onward starts the ranks itself.
 *
 * Under `onward run` and `onward mpirun` the world has a rank for the controller, and each rank is
 * its own member. That needs the wrappers of all of Open MPI, which a program for any MPI cannot
 * link. So the program is executed again, with that library in front. */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/say.h"

/* Holds "+" and the user's LD_PRELOAD, or "-", from one execution to the next. */
#define USERS_PRELOAD_VARIABLE "PRELOAD_OF_ONWARD"

static const char world_library[] = "libonward-world.so.0";

/* Returns the file that defines the symbol if that is a library, or "". */
static const char *find_library(const void *symbol)
{
    Dl_info found;
    return symbol && dladdr(symbol, &found) && strstr(found.dli_fname, ".so") ? found.dli_fname
                                                                              : "";
}

/* AddressSanitizer has to be the first library. */
static void execute(char **argv)
{
    char program[PATH_MAX] = "", *kept = NULL, *preload = NULL;
    const char *users = getenv("LD_PRELOAD"), *own = find_library(world_library);
    int folder_bytes = strrchr(own, '/') ? (int)(strrchr(own, '/') + 1 - own) : 0;
    if (readlink("/proc/self/exe", program, sizeof program - 1) > 0 &&
        asprintf(&kept, "%c%s", users ? '+' : '-', users ? users : "") > 0 &&
        asprintf(&preload, "%s:%s:%.*s%s", find_library(dlsym(RTLD_DEFAULT, "__asan_init")),
                 users ? users : "", folder_bytes, own, world_library) > 0 &&
        setenv(USERS_PRELOAD_VARIABLE, kept, 1) == 0 && setenv("LD_PRELOAD", preload, 1) == 0)
        execv(program, argv);
    say("%s cannot be executed with %s: %s", argv[0], world_library, strerror(errno));
    _exit(1);
}

__attribute__((constructor)) static void hand_over(int argc, char **argv)
{
    const char *kept = getenv(USERS_PRELOAD_VARIABLE);
    if (argc < 1 || getenv(JOB_STEP_VARIABLE) || !getenv("ONWARD_INCARNATION"))
        return;
    if (!kept)
        execute(argv);
    if (!dlopen(world_library, RTLD_LAZY | RTLD_NOLOAD)) {
        say("%s: expected it beside libonward-block, in a path without blanks and colons",
            world_library);
        _exit(EXIT_USAGE);
    }
    if (*kept == '+') /* The program's children get the user's value. */
        setenv("LD_PRELOAD", kept + 1, 1);
    else
        unsetenv("LD_PRELOAD");
    unsetenv(USERS_PRELOAD_VARIABLE);
}
