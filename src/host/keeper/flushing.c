/* flushing.c - lists this host's copies for the launcher, and writes the chosen ones as shards of a
 * checkpoint (store/checkpoint/flush.h). A thread does that, so the heartbeats go on. */
#include <string.h>

#include "host/keeper/keeper.h"
#include "host/keeper/listed_copy.h"
#include "store/checkpoint/flush.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir.h"

struct job {
    const char *run;
    struct saved_place place;
    const json_t *chosen;
    json_t *found;
};

static void add_found(void *context, const struct copy_id *id, int64_t digest)
{
    const struct job *job = context;
    json_array_append_new(job->found, listed_copy_encode(&(struct listed_copy){*id, digest}));
}

static int write_one(void *context, uint32_t index, struct error *error)
{
    const struct job *job = context;
    struct listed_copy copy;
    return listed_copy_decode(json_array_get(job->chosen, index), &copy)
               ? flush_write(job->run, &job->place, &copy.id, copy.digest, error)
               : error_set(error, ONWARD_ERR_ARGUMENT, "the launcher has named no valid copy");
}

static void work(void *context)
{
    struct keeper *keeper = context;
    struct flushing *flushing = &keeper->flushing;
    struct error error = {.text = ""};
    struct rundir *rundir = NULL;
    struct job job = {keeper->run_directory,
                      {keeper->local_directory, keeper->task.task, 0},
                      json_object_get(flushing->order, "write"),
                      json_array()};
    int code = rundir_open(keeper->task.base, keeper->task.task, NULL, &rundir, &error);
    if (code == ONWARD_OK)
        code = rundir_number(rundir, &job.place.run, &error);
    rundir_close(rundir);
    if (code == ONWARD_OK)
        code = job.chosen ? background_for_each((uint32_t)json_array_size(job.chosen), write_one,
                                                &job, &error)
                          : flush_list(job.run, &job.place, add_found, &job, &error);
    flushing->answer =
        json_pack("{s:O, s:i, s:s, s:o}", "flushed", json_object_get(flushing->order, "round"),
                  "code", code, "error", run_file_mend_text(error.text), "found", job.found);
}

void flushing_obey(struct keeper *keeper, const json_t *order)
{
    json_decref(keeper->flushing.next);
    keeper->flushing.next = json_deep_copy(order);
}

void flushing_turn(struct keeper *keeper)
{
    struct flushing *flushing = &keeper->flushing;
    if (flushing->order && !background_is_done(&flushing->task))
        return;
    if (flushing->order) {
        background_end(&flushing->task);
        channel_send(&keeper->channel, flushing->answer);
        json_decref(flushing->order);
    }
    flushing->order = flushing->next;
    flushing->next = NULL;
    if (!flushing->order ||
        background_begin(&flushing->task, BACKGROUND_NORMAL, work, keeper, NULL) == ONWARD_OK)
        return;
    work(keeper); /* The launcher may take the host for lost meanwhile, but has no other way. */
    channel_send(&keeper->channel, flushing->answer);
    json_decref(flushing->order);
    flushing->order = NULL;
}
