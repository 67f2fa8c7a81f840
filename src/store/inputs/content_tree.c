/* content_tree.c - see content_tree.h. The checksum of a tree is the sum of those of its files, so
 * the order in which a file system lists them does not matter. */
#include "store/inputs/content_tree.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/path_traits.h"
#include "store/inputs/content.h"
#include "store/io/hash.h"

/* Links may form a circle, so the depth is limited, and so is the number of directories. */
enum { MOST_DEPTH = 32, MOST_DIRECTORIES = TREE_MOST_FILES };

struct walk {
    void (*visit)(struct walk *walk); /* the file at `path`; NULL only counts */
    char path[PATH_MAX];
    size_t top_bytes; /* the files' names begin after so many bytes of path */
    uint32_t files, directories;
    uint64_t size;
    bool is_summed;
    XXH128_hash_t names, times, samples, sums;
};

static bool holds(const char *directory, const char *other)
{
    char real[PATH_MAX];
    size_t length = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
    return other && realpath(other, real) && strncmp(real, directory, length) == 0 &&
           (real[length] == '/' || !real[length]);
}

bool tree_is_data(const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode) &&
           (status.st_mode & (S_ISVTX | S_IWOTH)) != (S_ISVTX | S_IWOTH) && realpath(path, real) &&
           !holds(real, ".") && !holds(real, getenv("ONWARD_DIR"));
}

static bool is_too_large(const struct walk *walk)
{
    return walk->files > TREE_MOST_FILES || walk->directories > MOST_DIRECTORIES;
}

static unsigned char type_of(const struct dirent *entry, const char *path)
{
    struct stat status;
    if (entry->d_type != DT_LNK && entry->d_type != DT_UNKNOWN)
        return entry->d_type;
    return stat(path, &status) == 0 ? IFTODT(status.st_mode) : DT_UNKNOWN;
}

static void descend(struct walk *walk, int depth)
{
    size_t length = strlen(walk->path), room = sizeof walk->path - length;
    DIR *directory = depth < MOST_DEPTH ? opendir(walk->path) : NULL;
    if (!directory)
        return;
    walk->directories++;
    for (const struct dirent *entry; !is_too_large(walk) && (entry = readdir(directory));) {
        if (entry->d_name[0] == '.' ||
            (size_t)snprintf(walk->path + length, room, "/%s", entry->d_name) >= room ||
            path_is(walk->path + length, PATH_BYTECODE))
            continue;
        unsigned char type = type_of(entry, walk->path);
        walk->files += type == DT_REG;
        if (type == DT_REG && walk->visit)
            walk->visit(walk);
        else if (type == DT_DIR)
            descend(walk, depth + 1);
    }
    closedir(directory);
}

static void walk_over(struct walk *walk, const char *path, void (*visit)(struct walk *walk))
{
    snprintf(walk->path, sizeof walk->path, "%s", path);
    walk->top_bytes = strlen(walk->path);
    walk->visit = visit;
    walk->files = walk->directories = 0;
    descend(walk, 0);
}

/* Adds the name of the current file and a fact about it. */
static void add(XXH128_hash_t *total, const struct walk *walk, const char *fact)
{
    char text[PATH_MAX + 64];
    snprintf(text, sizeof text, "%s/%.60s", walk->path + walk->top_bytes, fact ? fact : "");
    XXH128_hash_t one = XXH3_128bits(text, strlen(text));
    total->low64 += one.low64;
    total->high64 += one.high64;
}

static void add_status(struct walk *walk)
{
    struct stat status;
    char fact[64];
    if (stat(walk->path, &status) != 0)
        return;
    walk->size += (uint64_t)status.st_size;
    int length = snprintf(fact, sizeof fact, "%lld", (long long)status.st_size);
    add(&walk->names, walk, fact);
    snprintf(fact + length, sizeof fact - (size_t)length, " %lld",
             (long long)content_time(&status));
    add(&walk->times, walk, fact);
}

static void add_contents(struct walk *walk)
{
    json_t *file = json_object();
    content_describe(file, walk->path, walk->is_summed ? UINT64_MAX : 0);
    add(&walk->samples, walk, json_string_value(json_object_get(file, "samples")));
    add(&walk->sums, walk, json_string_value(json_object_get(file, "sum")));
    json_decref(file);
}

static void set_checksum(json_t *entry, const char *key, XXH128_hash_t checksum)
{
    char text[HASH_TEXT_BYTES];
    hash_text(checksum, text);
    json_object_set_new(entry, key, json_string(text));
}

/* The files are counted first, because a parallel file system lists names much faster than it
 * gives sizes. Returns false if there are too many. */
static bool glance(json_t *entry, const char *path, struct walk *walk)
{
    struct stat status;
    walk_over(walk, path, NULL);
    if (!is_too_large(walk))
        walk_over(walk, path, add_status);
    json_object_set_new(entry, "files",
                        json_integer(is_too_large(walk) ? TREE_MOST_FILES + 1 : walk->files));
    if (is_too_large(walk) || stat(path, &status) != 0)
        return false;
    json_object_set_new(entry, "size", json_integer((json_int_t)walk->size));
    json_object_set_new(entry, "top", json_integer(content_time(&status)));
    set_checksum(entry, "time", walk->times);
    return true;
}

void tree_glance(json_t *entry, const char *path)
{
    glance(entry, path, &(struct walk){.visit = NULL});
}

uint64_t tree_describe(json_t *entry, const char *path, uint64_t most_bytes)
{
    struct walk walk = {.visit = NULL};
    json_object_set_new(entry, "files", json_integer(0));
    if (!tree_is_data(path) || !glance(entry, path, &walk))
        return 0;
    walk.samples = walk.names;
    walk.is_summed = walk.files <= TREE_MOST_READ && walk.size <= most_bytes;
    if (walk.files <= TREE_MOST_READ)
        walk_over(&walk, path, add_contents);
    set_checksum(entry, "samples", walk.samples);
    if (walk.is_summed)
        set_checksum(entry, "sum", walk.sums);
    return walk.is_summed ? walk.size : 0;
}
