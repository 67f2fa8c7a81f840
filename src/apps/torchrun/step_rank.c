/* step_rank.c - see step_rank.h. */
#include "apps/torchrun/step_rank.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/job_step.h"
#include "base/keeper_call.h"
#include "host/programs/wire.h"
#include "store/io/file.h"

enum { FILES_BLOB = 1 }; /* as in python/onward/_script/snapshot.py */

bool step_rank_open(struct step_rank *step)
{
    const char *number = getenv(JOB_STEP_NUMBER_VARIABLE);
    *step = (struct step_rank){.number = number ? strtoll(number, NULL, 10) : 0, .ended_call = -1};
    return number && getenv(JOB_STEP_ADDRESS_VARIABLE);
}

int step_rank_listen(struct step_rank *step, int rank, int *listener, struct error *error)
{
    char address[WIRE_ADDRESS_BYTES], request[128];
    snprintf(address, sizeof address, "%.40s/%d", getenv(JOB_STEP_ADDRESS_VARIABLE), rank);
    if ((*listener = wire_listen(address)) < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "the socket for rank %d", rank);
    snprintf(request, sizeof request,
             "{\"kind\":\"get\",\"waits\":true,\"key\":\"" JOB_STEP_ENDED_KEY "\"}",
             (long long)step->number);
    step->ended_call = keeper_call(request);
    return step->ended_call >= 0 ? ONWARD_OK
                                 : error_set(error, ONWARD_ERR_LOST, "this host has no keeper");
}

void step_rank_take_end(struct step_rank *step)
{
    char *answer = keeper_call_await(&step->ended_call, 0);
    step->has_step_ended |= answer != NULL;
    free(answer);
}

void step_rank_close(struct step_rank *step)
{
    keeper_call_end(&step->ended_call);
}

int step_rank_publish_files(const struct step_rank *step, const char *run, int rank,
                            const struct script_part *part, struct error *error)
{
    char name[64], folder[PATH_MAX], path[PATH_MAX];
    const struct script_blob *blob =
        part && part->blob_count > FILES_BLOB ? &part->blobs[FILES_BLOB] : NULL;
    int code = file_join(folder, sizeof folder, run, "files", error);
    if (code == ONWARD_OK) /* The folder will hold bytes of the user's files. */
        (void)mkdir(folder, 0700);
    snprintf(name, sizeof name, "files/%lld/records", (long long)step->number);
    if (code == ONWARD_OK)
        code = file_join(folder, sizeof folder, run, name, error);
    if (code == ONWARD_OK)
        code = file_make_directories(folder, error);
    snprintf(name, sizeof name, "%d", rank);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, folder, name, error);
    return code == ONWARD_OK
               ? file_replace_unsynced(path, blob ? (const char *)part + blob->offset : "",
                                       blob ? blob->size : 0, NULL, error)
               : code;
}
