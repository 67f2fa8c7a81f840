/* clean.c - see clean.h. Members remove their copies as they leave, but killed members cannot. */
#include "host/clean.h"

#include "store/checkpoint/copy.h"
#include "store/copies/local.h"

void clean_copies(const struct rundir *rundir, const char *task, const char *directory)
{
    struct local_id id = {.directory = directory, .task = task};
    struct copy_place place = {.directory = directory, .task = task};
    if (rundir_number(rundir, &id.run, NULL) != ONWARD_OK)
        return;
    place.run = id.run;
    copy_remove_all(&place);
    local_remove_all(&id);
}
