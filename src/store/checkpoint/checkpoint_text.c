/* checkpoint_text.c - see checkpoint_text.h. */
#include "store/checkpoint/checkpoint_text.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "store/checkpoint/checkpoint_internal.h"

enum { LENGTH_BYTES = 8, ALIGNMENT = 64 };

int kept_text_open_shard(const struct kept_text *kept, uint32_t rank,
                         struct checkpoint_source *source, struct error *error)
{
    char path[PATH_MAX];
    const struct checkpoint_shard *file = &kept->master.shards[rank];
    int code = checkpoint_shard_path(path, kept->run, kept->master.id.step, file->file, error);
    return code == ONWARD_OK ? checkpoint_source_open(source, path, file, error) : code;
}

/* Python writes NaN and Infinity, which JSON lacks. They become 0 here. */
static void blank_non_finite(char *text, size_t bytes)
{
    bool is_in_string = false;
    for (size_t i = 0; i < bytes; i++) {
        size_t length = text[i] == 'N' ? strlen("NaN") : text[i] == 'I' ? strlen("Infinity") : 0;
        if (!is_in_string && length > 0 && length <= bytes - i) {
            memset(text + i, ' ', length);
            text[i] = '0';
        }
        is_in_string ^= text[i] == '"';
        i += is_in_string && text[i] == '\\';
    }
}

/* Integers are read as reals, since the state of a random generator may have 128 bits. */
static int read_text(struct kept_text *kept, struct checkpoint_source *source, uint64_t offset,
                     struct error *error)
{
    uint64_t length = 0, all = kept->master.arrays[kept->bytes_array].dims[1];
    int code = all > LENGTH_BYTES
                   ? summed_file_read(&source->summed, &length, LENGTH_BYTES, offset, error)
                   : ONWARD_OK;
    if (code != ONWARD_OK || length == 0 || length > all - LENGTH_BYTES)
        return code;
    char *text = malloc(length);
    if (!text)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to read a checkpoint");
    code = summed_file_read(&source->summed, text, length, offset + LENGTH_BYTES, error);
    if (code == ONWARD_OK) {
        blank_non_finite(text, length);
        kept->head = json_loadb(text, length, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
    }
    kept->tensors_begin = (LENGTH_BYTES + length + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    free(text);
    return code;
}

static int find_array(const struct checkpoint_master *master, const char *name)
{
    for (uint32_t i = 0; i < master->array_count; i++)
        if (master->arrays[i].ndims == 2 && strcmp(master->arrays[i].name, name) == 0)
            return (int)i;
    return KEPT_NO_ARRAY;
}

int kept_text_open(struct kept_text *kept, const char *run, int64_t step, struct error *error)
{
    struct checkpoint_source source = {0};
    struct checkpoint_part part;
    uint64_t offset = 0;
    *kept = (struct kept_text){.run = run};
    int code = checkpoint_master_load(run, step, &kept->master, error);
    if (code != ONWARD_OK)
        return code;
    kept->bytes_array = find_array(&kept->master, CHECKPOINT_KEPT_BYTES);
    kept->tail_array = find_array(&kept->master, CHECKPOINT_KEPT_TAIL);
    kept->shards_array = find_array(&kept->master, CHECKPOINT_KEPT_SHARDS);
    if (kept->bytes_array != KEPT_NO_ARRAY &&
        checkpoint_part_of(&kept->master, (uint32_t)kept->bytes_array, 0, 0, &part) &&
        (code = kept_text_open_shard(kept, 0, &source, error)) == ONWARD_OK) {
        code = checkpoint_source_locate(&source, &kept->master.arrays[kept->bytes_array], &part,
                                        &offset, error);
        if (code == ONWARD_OK)
            code = read_text(kept, &source, offset, error);
        checkpoint_source_close(&source);
    }
    if (code != ONWARD_OK)
        kept_text_close(kept);
    return code;
}

void kept_text_close(struct kept_text *kept)
{
    json_decref(kept->head);
    kept->head = NULL;
    checkpoint_master_clear(&kept->master);
}

uint64_t kept_text_count(const json_t *value)
{
    double number = json_is_number(value) ? json_number_value(value) : -1;
    return number >= 0 && number < 0x1p53 ? (uint64_t)number : UINT64_MAX / 2;
}
