/* rank_setup.c - see rank_setup.h. The descriptor of a set of cores stays open until the process
 * ends. */
#include "host/rank/rank_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "host/setup/core_sets.h"
#include "host/setup/local_ranks.h"
#include "host/setup/stored_input.h"
#include "preload/files/first_versions.h"

static long number_in(const char *variable, long otherwise)
{
    const char *text = getenv(variable);
    return text && *text ? strtol(text, NULL, 10) : otherwise;
}

static void take_cores(struct rank_setup *setup, int32_t rank, long local, bool is_elastic)
{
    cpu_set_t cpus;
    const char *sets = getenv(CORE_SETS_VARIABLE);
    int index = rank < 0 ? CORE_SETS_ANY : (int)local;
    if (!sets || (is_elastic && rank == 0))
        return;
    setup->lacks_cores = core_sets_take(sets, index, &cpus) < 0;
    if (!setup->lacks_cores && sched_setaffinity(0, sizeof cpus, &cpus) != 0)
        say("warning: rank %d cannot be bound to its cores: %m", rank);
}

/* By default mpirun may bind a rank to one core, which silently slows a program with threads. */
static void warn_of_threads(pid_t daemon)
{
    cpu_set_t own, all;
    long threads = number_in("OMP_NUM_THREADS", 1);
    if (sched_getaffinity(0, sizeof own, &own) == 0 &&
        sched_getaffinity(daemon, sizeof all, &all) == 0 && CPU_COUNT(&own) < threads &&
        CPU_COUNT(&own) < CPU_COUNT(&all))
        say("warning: a rank has %ld threads on %d CPU%s, as under mpirun: --map-by slot:PE=%ld "
            "gives it more",
            threads, CPU_COUNT(&own), CPU_COUNT(&own) == 1 ? "" : "s", threads);
}

/* An mpirun that is called by its path puts its own folder first. That hides the python3 of a
 * virtual environment. */
static void put_users_path_first(void)
{
    const char *users = getenv("ONWARD_PATH"), *now = getenv("PATH");
    char *path;
    if (!users || !now || strlen(now) <= strlen(users) + 1 || !ends_with(now, users))
        return;
    int added = (int)(strlen(now) - strlen(users)) - 1;
    if (now[added] != ':' || asprintf(&path, "%s:%.*s", users, added, now) < 0)
        return;
    setenv("PATH", path, 1);
    free(path);
}

static void add_to_list(const char *variable, const char *entry, bool is_first)
{
    const char *now = getenv(variable);
    char *list;
    if (!now || !*now)
        setenv(variable, entry, 1);
    else if (asprintf(&list, "%s:%s", is_first ? entry : now, is_first ? now : entry) > 0) {
        setenv(variable, list, 1);
        free(list);
    }
}

/* A spawn names the file of the controller's process, which a linker may have replaced. */
void rank_setup_take_first_versions(char **words)
{
    static const char deleted[] = " (deleted)";
    char place[PATH_MAX];
    const char *run = getenv(FIRST_VERSIONS_VARIABLE),
               *library = getenv(FIRST_VERSIONS_PRELOAD_VARIABLE);
    if (run && library)
        add_to_list("LD_PRELOAD", library, false);
    if (!run || !first_versions_find_libraries(run, place))
        return;
    add_to_list("LD_LIBRARY_PATH", place, true);
    for (char word[PATH_MAX], *copy; *words; words++)
        if (path_format(word, "%.*s",
                        (int)(strlen(*words) - (ends_with(*words, deleted) ? strlen(deleted) : 0)),
                        *words) &&
            first_versions_find_program(run, word, place) == place && (copy = strdup(place)))
            *words = copy;
}

void rank_setup_begin(struct rank_setup *setup, int32_t rank, bool is_elastic, pid_t daemon)
{
    long local = is_elastic && rank >= 0 ? local_ranks_renumber()
                                         : number_in("OMPI_COMM_WORLD_LOCAL_RANK", 0);
    take_cores(setup, rank, local, is_elastic);
    put_users_path_first();
    if (rank == (is_elastic ? 1 : 0) && number_in("ONWARD_START", 1) == 1)
        warn_of_threads(daemon);
    setup->input = number_in(INPUT_RANK_VARIABLE, rank) == rank ? getenv(INPUT_VARIABLE) : NULL;
}

void rank_setup_look(struct rank_setup *setup)
{
    cpu_set_t cpus;
    if (!setup->lacks_cores || core_sets_take(getenv(CORE_SETS_VARIABLE), CORE_SETS_ANY, &cpus) < 0)
        return;
    setup->lacks_cores = false;
    core_sets_bind_descendants(&cpus);
}
