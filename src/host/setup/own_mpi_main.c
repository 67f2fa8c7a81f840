/* own_mpi_main.c - onward-own-mpi: starts mpirun or its daemon of a wheel's own Open MPI.
 *
 * The wheel has this program as FOLDER/bin/mpirun and FOLDER/bin/prted. It prepares the environment
 * (own_mpi.h), and executes PRRTE's prterun or prted in FOLDER/libexec. */
#include <dlfcn.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "host/setup/own_mpi.h"

enum { NOT_EXECUTED = 127 };

/* Open MPI does not start without HOME. */
static bool set_home(void)
{
    if (getenv("HOME"))
        return true;
    const struct passwd *user = getpwuid(geteuid());
    return setenv("HOME", user ? user->pw_dir : "/", 1) == 0;
}

/* prterun would tell the version of PMIx. */
static int tell_version(const char *folder)
{
    char path[PATH_MAX + 32], line[128];
    snprintf(path, sizeof path, "%s/share/version", folder);
    FILE *file = fopen(path, "re");
    bool is_told = file && fgets(line, sizeof line, file) && fputs(line, stdout) >= 0;
    if (!is_told)
        say("%s: expected the version of Open MPI", path);
    if (file)
        fclose(file);
    return is_told ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    char folder[PATH_MAX], program[PATH_MAX + 32];
    bool is_found = realpath("/proc/self/exe", folder) != NULL;
    bool is_daemon = is_found && ends_with(folder, "/bin/prted");
    if (!is_daemon && !(is_found && ends_with(folder, "/bin/mpirun"))) {
        say("%s: expected to be bin/mpirun or bin/prted of a wheel", argv[0]);
        return NOT_EXECUTED;
    }
    folder[strlen(folder) - strlen(is_daemon ? "/bin/prted" : "/bin/mpirun")] = '\0';
    if (argc == 2 && !strcmp(argv[1], "--version"))
        return tell_version(folder);
    /* A preloaded profiler of MPI, such as Darshan, would lead the members into the site's MPI. */
    bool preloads_mpi = dlsym(RTLD_DEFAULT, "MPI_Init") != NULL;
    if (!set_home() || !own_mpi_enter(folder, preloads_mpi)) {
        say("%s: out of memory", argv[0]);
        return NOT_EXECUTED;
    }
    argv[0] = (char *)(is_daemon ? "prted" : "prterun");
    snprintf(program, sizeof program, "%s/libexec/%s", folder, argv[0]);
    execv(program, argv);
    say("%s: %m", program);
    return NOT_EXECUTED;
}
