/* hand_over.c - see hand_over.h. */
#include "fixed_ranks/block/hand_over.h"

#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"

/* Holds "+" and the user's LD_PRELOAD, or "-", from one execution to the next. */
#define USERS_PRELOAD_VARIABLE "PRELOAD_OF_ONWARD"

/* Returns the file that defines the symbol if that is a library, or "". */
static const char *find_library(const void *symbol)
{
    Dl_info found;
    return symbol && dladdr(symbol, &found) && strstr(found.dli_fname, ".so") ? found.dli_fname
                                                                              : "";
}

/* AddressSanitizer has to be the first library. */
static void execute(const char *library, char **argv)
{
    static const char in_this_library[] = "";
    char program[PATH_MAX] = "", real[PATH_MAX], *kept = NULL, *preload = NULL;
    const char *users = getenv("LD_PRELOAD"), *own = find_library(in_this_library);
    own =
        realpath(own, real) ? real : own; /* A program that runs from its copy has found a link. */
    int folder_bytes = strrchr(own, '/') ? (int)(strrchr(own, '/') + 1 - own) : 0;
    if (readlink("/proc/self/exe", program, sizeof program - 1) > 0 &&
        asprintf(&kept, "%c%s", users ? '+' : '-', users ? users : "") > 0 &&
        asprintf(&preload, "%s:%s:%.*s%s", find_library(dlsym(RTLD_DEFAULT, "__asan_init")),
                 users ? users : "", folder_bytes, own, library) > 0 &&
        setenv(USERS_PRELOAD_VARIABLE, kept, 1) == 0 && setenv("LD_PRELOAD", preload, 1) == 0)
        execv(program, argv);
    say("%s cannot be executed with %s: %s", argv[0], library, strerror(errno));
    _exit(1);
}

void hand_over(const char *library, int argc, char **argv)
{
    const char *kept = getenv(USERS_PRELOAD_VARIABLE);
    if (argc < 1)
        return;
    if (!kept)
        execute(library, argv);
    if (!dlopen(library, RTLD_LAZY | RTLD_NOLOAD)) {
        say("%s: expected it beside onward's other libraries, in a path without blanks and colons",
            library);
        _exit(EXIT_USAGE);
    }
    if (*kept == '+') /* The program's children get the user's value. */
        setenv("LD_PRELOAD", kept + 1, 1);
    else
        unsetenv("LD_PRELOAD");
    unsetenv(USERS_PRELOAD_VARIABLE);
}
