/* saving.c - the thread that writes a worker's shards to the run directory; see saving.h. */
#include "runtime/state/saving.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/background.h"

struct saving {
    struct background_task task;
    const char *run;
    atomic_bool stop;
    int code; /* the thread owns code, error and the files until done */
    struct error error;
    uint32_t count;
    struct {
        struct checkpoint_staged *staged;
        struct checkpoint_shard shard;
    } files[];
};

static int save_file(void *context, uint32_t index, struct error *error)
{
    struct saving *saving = context;
    return checkpoint_save_staged(saving->files[index].staged, saving->run, &saving->stop,
                                  &saving->files[index].shard, error);
}

static void save(void *argument)
{
    struct saving *saving = argument;
    saving->code = background_for_each(saving->count, save_file, saving, &saving->error);
}

int saving_begin(const char *run, struct checkpoint_staged *const *staged, uint32_t count,
                 struct saving **result, struct error *error)
{
    struct saving *saving = calloc(1, sizeof *saving + count * sizeof *saving->files);
    *result = NULL;
    int code =
        saving ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "no memory to save a checkpoint");
    if (code == ONWARD_OK) {
        bool has_slots = true;
        saving->run = run;
        saving->count = count;
        for (uint32_t i = 0; i < count; i++) {
            saving->files[i].staged = staged[i];
            has_slots &= checkpoint_staged_has_slots(staged[i]);
        }
        code = background_begin(&saving->task, has_slots ? BACKGROUND_NORMAL : BACKGROUND_LEAST,
                                save, saving, error);
    }
    if (code == ONWARD_OK) {
        *result = saving;
        return code;
    }
    for (uint32_t i = 0; i < count; i++)
        checkpoint_free_staged(staged[i]);
    free(saving);
    return code;
}

bool saving_is_done(const struct saving *saving)
{
    return background_is_done(&saving->task);
}

void saving_give_up(struct saving *saving)
{
    atomic_store(&saving->stop, true);
}

int saving_end(struct saving *saving, struct checkpoint_shard *shards, struct error *error)
{
    background_end(&saving->task);
    int code = saving->code;
    if (code != ONWARD_OK)
        *error = saving->error;
    for (uint32_t i = 0; i < saving->count; i++) {
        if (code == ONWARD_OK)
            shards[i] = saving->files[i].shard;
        checkpoint_free_staged(saving->files[i].staged);
    }
    free(saving);
    return code;
}
