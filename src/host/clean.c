/* clean.c - see clean.h. Members remove their copies as they leave, but killed members cannot. */
#include "host/clean.h"

#include "store/copies/saved.h"

void clean_copies(const struct rundir *rundir, const char *task, const char *directory)
{
    struct saved_place place = {.directory = directory, .task = task};
    if (rundir_number(rundir, &place.run, NULL) == ONWARD_OK)
        saved_clear(&place, SAVED_ON_HOST);
}

void clean_snapshots(const struct rundir *rundir, const char *task, const char *directory)
{
    struct saved_place place = {.directory = directory, .task = task};
    if (rundir_number(rundir, &place.run, NULL) == ONWARD_OK)
        saved_clear(&place, SAVED_SNAPSHOT);
}
