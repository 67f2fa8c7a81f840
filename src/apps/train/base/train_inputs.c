/* train_inputs.c - see train_inputs.h. */
#include "apps/train/base/train_inputs.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "store/io/hash.h"

static int add_split(struct words *lines, const char *name, struct reader *reader, const char *path,
                     struct error *error)
{
    char sum[READER_SUM_BYTES];
    struct stat status;
    int code = reader_sum(reader, sum, error);
    if (code != ONWARD_OK)
        return code;
    words_add(lines, "%s=%s", name, sum);
    if (reader_sum_is_sampled(reader) && stat(path, &status) == 0)
        words_add(lines, " %lld", (long long)status.st_mtime);
    words_add(lines, "\n");
    return ONWARD_OK;
}

static uint64_t hash_names(const struct reader *reader, const char *dataset, uint64_t count,
                           uint64_t hash)
{
    char *names = count > 0 ? reader_names(reader, dataset, count) : NULL;
    for (uint64_t i = 0; names && i < count; i++) {
        const char *name = names + i * READER_NAME_BYTES;
        hash = XXH64(name, strnlen(name, READER_NAME_BYTES), hash);
    }
    free(names);
    return hash;
}

/* The result holds the names and scales too, and the scales change what is learned. */
static uint64_t hash_description(const struct dataset *dataset)
{
    const struct reader *train = dataset->train;
    const float scales[] = {reader_scale(train), reader_scale(dataset->test)};
    const uint32_t counts[] = {dataset->features, dataset->classes};
    size_t bytes = dataset->features * sizeof(double);
    char target[READER_NAME_BYTES];
    reader_target(train, target, sizeof target);
    uint64_t hash = XXH64(target, strlen(target), XXH64(counts, sizeof counts, 0));
    hash = XXH64(scales, sizeof scales, hash);
    if (reader_units(train))
        hash = XXH64(reader_units(train), bytes, XXH64(reader_offsets(train), bytes, hash));
    if (reader_fills(train))
        hash = XXH64(reader_fills(train), bytes, hash);
    hash = hash_names(train, "class_names", dataset->classes, hash);
    return hash_names(train, "feature_names", dataset->features, hash);
}

int train_inputs(const struct config *config, const struct dataset *dataset,
                 char lines[TRAIN_INPUTS_BYTES], struct error *error)
{
    struct words words = words_start(lines, TRAIN_INPUTS_BYTES);
    config_list_values(config, &words);
    int code = add_split(&words, "the training data", dataset->train, dataset->path, error);
    if (code == ONWARD_OK)
        code = add_split(&words, "the test data", dataset->test, dataset->path, error);
    words_add(&words, "the description of the data=%016" PRIx64 "\n", hash_description(dataset));
    return code;
}
