/* content.c - see content.h. */
#include "store/inputs/content.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/inputs/content_tree.h"
#include "store/io/file.h"
#include "store/io/hash.h"

enum { SAMPLE_COUNT = 16, SAMPLE_BYTES = 4096, PIECE_BYTES = 1 << 20, SMALL_BYTES = 1 << 24 };
enum { MOST_WATCHED_FILES = 1000 };

json_int_t content_time(const struct stat *status)
{
    return (json_int_t)((uint64_t)status->st_mtim.tv_sec * 1000000000 +
                        (uint64_t)status->st_mtim.tv_nsec);
}

/* Returns the checksum of piece_bytes at every multiple of `stride`, or NULL. */
static json_t *sum_pieces(int fd, uint64_t size, uint64_t piece_bytes, uint64_t stride)
{
    char text[HASH_TEXT_BYTES];
    XXH3_state_t *state = XXH3_createState();
    void *piece = malloc(piece_bytes);
    bool is_read = state && piece && XXH3_128bits_reset(state) == XXH_OK;
    for (uint64_t at = 0; is_read && at < size; at += stride) {
        size_t bytes = size - at < piece_bytes ? size - at : piece_bytes;
        is_read = file_read_at(fd, piece, bytes, at, "", NULL) == ONWARD_OK &&
                  XXH3_128bits_update(state, piece, bytes) == XXH_OK;
    }
    if (is_read)
        hash_text(XXH3_128bits_digest(state), text);
    XXH3_freeState(state);
    free(piece);
    return is_read ? json_string(text) : NULL;
}

uint64_t content_describe(json_t *entry, const char *path, uint64_t most_bytes)
{
    struct stat status;
    uint64_t size;
    int fd;
    /* Opening a FIFO or a device has effects, so the kind of file is checked first. */
    if (stat(path, &status) != 0)
        return 0;
    if (S_ISDIR(status.st_mode))
        return tree_describe(entry, path, most_bytes);
    if (!S_ISREG(status.st_mode) || file_open_plain(path, &fd, &size, NULL) != ONWARD_OK)
        return 0;
    json_t *samples = sum_pieces(fd, size, SAMPLE_BYTES, size / SAMPLE_COUNT + SAMPLE_BYTES);
    bool is_summed = samples && size <= most_bytes;
    if (samples) {
        json_object_set_new(entry, "size", json_integer((json_int_t)size));
        json_object_set_new(entry, "time", json_integer(content_time(&status)));
        json_object_set_new(entry, "samples", samples);
    }
    if (is_summed)
        json_object_set_new(entry, "sum", sum_pieces(fd, size, PIECE_BYTES, PIECE_BYTES));
    close(fd);
    return is_summed ? size : 0;
}

void content_forget(json_t *entry)
{
    static const char *const keys[] = {"size", "time", "samples", "sum", "files", "top"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        json_object_del(entry, keys[i]);
}

bool content_is_known(const json_t *entry)
{
    return json_object_get(entry, "samples") != NULL;
}

static bool agree(const json_t *one, const json_t *other, const char *key)
{
    return json_equal(json_object_get(one, key), json_object_get(other, key));
}

enum content_match content_compare(const json_t *one, const json_t *other)
{
    if (!agree(one, other, "size") || !agree(one, other, "samples"))
        return CONTENT_OTHER;
    if (json_object_get(one, "sum") && json_object_get(other, "sum"))
        return agree(one, other, "sum") ? CONTENT_SAME : CONTENT_OTHER;
    return agree(one, other, "time") ? CONTENT_SAME : CONTENT_UNSURE;
}

static json_int_t integer_of(const json_t *entry, const char *key)
{
    return json_integer_value(json_object_get(entry, key));
}

int64_t content_watched_files(const json_t *entry)
{
    json_int_t files = integer_of(entry, "files");
    return files > 0 && files <= MOST_WATCHED_FILES ? files : 1;
}

/* Sets the size and time of what is at path now. Returns false if no look is due. */
static bool glance(json_t *now, const json_t *entry, const char *path, const struct stat *status,
                   bool is_last)
{
    if (!S_ISDIR(status->st_mode))
        return json_object_set_new(now, "size", json_integer(status->st_size)) == 0 &&
               json_object_set_new(now, "time", json_integer(content_time(status))) == 0;
    if (!is_last && integer_of(entry, "files") > MOST_WATCHED_FILES &&
        integer_of(entry, "top") == content_time(status))
        return false;
    tree_glance(now, path);
    return true;
}

bool content_was_written(json_t *entry, const char *path, bool is_last)
{
    struct stat status;
    if (stat(path, &status) != 0 || !(S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)))
        return false;
    if (!content_is_known(entry) && S_ISDIR(status.st_mode))
        return !json_object_get(entry, "files") && tree_is_data(path);
    if (!content_is_known(entry))
        return access(path, R_OK) == 0;
    json_t *now = json_object();
    bool is_same = !now || !glance(now, entry, path, &status, is_last) ||
                   (agree(entry, now, "size") && agree(entry, now, "time"));
    if (!is_same && agree(entry, now, "size") && integer_of(now, "files") <= MOST_WATCHED_FILES) {
        content_describe(now, path, SMALL_BYTES);
        is_same = content_is_known(now) && content_compare(entry, now) == CONTENT_SAME;
    }
    if (is_same)
        json_object_update(entry, now);
    json_decref(now);
    return !is_same;
}
