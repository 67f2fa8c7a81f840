/* guesses.c - see guesses.h. */
#include "launch/follow/guesses.h"

#include <dirent.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/match.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

void guesses_log(struct rundir *rundir, int64_t step)
{
    static json_t *logged;
    char path[PATH_MAX];
    DIR *folder = file_join(path, sizeof path, rundir_path(rundir), "evidence", NULL) == ONWARD_OK
                      ? opendir(path)
                      : NULL;
    logged = logged ? logged : json_object();
    for (const struct dirent *entry; folder && (entry = file_next_entry(folder));) {
        char subject[PATH_MAX] = "";
        const char *name = entry->d_name;
        if (!ends_with(name, GUESS_SUFFIX) ||
            readlinkat(dirfd(folder), name, subject, sizeof subject - 1) <= 0 ||
            unlinkat(dirfd(folder), name, 0) != 0 || json_object_get(logged, name))
            continue;
        json_t *extra = json_pack("{s:s%, s:s}", "guess", name, strlen(name) - strlen(GUESS_SUFFIX),
                                  "subject", run_file_mend_text(subject));
        rundir_event(rundir, "guess", 0, step, extra, NULL);
        json_object_set_new(logged, name, extra);
    }
    if (folder)
        closedir(folder);
}
