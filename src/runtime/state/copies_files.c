/* copies_files.c - see copies_files.h. */
#include "runtime/state/copies_files.h"

#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/copies/local_disk.h"

enum { FILE_COUNT = 2 };

static bool are_used(const struct onward *ow)
{
    const struct copies_room *room = &ow->state->copies.room;
    return room->is_large && storage_own_tier(room->plan) == STORAGE_LOCAL &&
           local_is_in_memory(ow->options.local_directory);
}

static struct snapshot_file *find_free(struct onward *ow, bool waits)
{
    snapshot_files_release(&ow->state->files, STORAGE_LOCAL);
    return snapshot_files_find(&ow->state->files, STORAGE_LOCAL, waits);
}

/* Returns NULL without room. The copy's own attempt then reports the reason. */
static struct snapshot_file *add(struct onward *ow)
{
    struct snapshot_files *files = &ow->state->files;
    struct saved_place place = handle_place(ow);
    files->ow = ow;
    files->rank = (uint32_t)ow->role.rank;
    return snapshot_files_count(files, STORAGE_LOCAL) < FILE_COUNT &&
                   copy_has_room(&place, shards_copy_bytes(ow))
               ? snapshot_files_add(files, STORAGE_LOCAL, NULL)
               : NULL;
}

bool copies_files_reserve(struct onward *ow)
{
    if (!are_used(ow))
        return false;
    struct snapshot_file *file = find_free(ow, false);
    if (!file && snapshot_files_are_preparing(&ow->state->files))
        return true;
    return (file || (file = add(ow))) && !snapshot_file_prepare(file, shards_copy_bytes(ow), false);
}

bool copies_files_have_free(struct onward *ow)
{
    return find_free(ow, false) || snapshot_files_are_preparing(&ow->state->files);
}

int copies_files_write(struct onward *ow, const struct copy_id *id, uint64_t *bytes,
                       struct error *error)
{
    struct saved_place place = handle_place(ow);
    struct snapshot_file *file = are_used(ow) ? find_free(ow, true) : NULL;
    if (!file)
        return ONWARD_ERR_ARGUMENT;
    int code = copy_adopt(&place, id, ow->arrays, ow->array_count,
                          &(struct image_place){.fd = file->fd, .path = file->path}, bytes, error);
    if (code != ONWARD_OK) /* The file must not keep the room that the next plan needs. */
        copies_files_release(ow);
    return code;
}

void copies_files_release(struct onward *ow)
{
    snapshot_files_forget(&ow->state->files);
}

void copies_files_clear(struct onward *ow)
{
    struct saved_place place = handle_place(ow);
    copies_files_release(ow);
    if (shards_any(ow) && !own_state_loan(ow))
        saved_prune(&place, SAVED_SNAPSHOT, NULL, NULL, NULL);
}
