/* first_listings.c - see first_listings.h. A failure only means that a listing is live. */
#include "preload/files/first_listings.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "preload/files/first_versions.h"
#include "preload/files/process.h"
#include "preload/files/table.h"

/* A setup that lists one folder so often may be waiting for a new file. */
enum { MOST_FOLDERS = 4096, WAITING_LISTINGS = 16 };

struct folder {
    int listings;
    int64_t first_ns;   /* of this process's first listing */
    uint64_t noted_sum; /* of the names that this process has noted last */
};

static struct table folders;

static bool find_record(char *record, const char *path)
{
    char name[32];
    snprintf(name, sizeof name, "/%016llx", (unsigned long long)table_hash(path));
    return first_versions_path(record, files.run, "listed", name);
}

static int compare_hashes(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

static bool was_listed(const struct first_listing *listing, const char *name)
{
    uint64_t hash = table_hash(name);
    return bsearch(&hash, listing->names.data, listing->names.size / sizeof hash, sizeof hash,
                   compare_hashes) != NULL;
}

/* Leaves the hashes sorted, and each only once. */
static bool read_record(struct bytes *names, const char *path)
{
    char record[PATH_MAX];
    if (!find_record(record, path) || !bytes_read(names, record))
        return false;
    size_t count = names->size / sizeof(uint64_t), kept = 0;
    uint64_t *hashes = (void *)names->data;
    qsort(hashes, count, sizeof *hashes, compare_hashes);
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || hashes[kept - 1] != hashes[i])
            hashes[kept++] = hashes[i];
    names->size = kept * sizeof *hashes;
    return true;
}

/* Another host may have other files at the same path. */
static bool has_only_grown(const struct first_listing *listing, const char *path)
{
    size_t found = 0;
    DIR *folder = opendir(path);
    for (const struct dirent *entry; folder && (entry = readdir(folder));)
        found += was_listed(listing, entry->d_name);
    if (folder)
        closedir(folder);
    return found == listing->names.size / sizeof(uint64_t);
}

/* A name from before the first setup's end may be one that another rank has waited for. */
static bool begin_hiding(struct first_listing *listing, const char *path,
                         const struct folder *folder)
{
    char mark[PATH_MAX];
    struct stat trained, status;
    if (!first_versions_path(mark, files.run, FIRST_VERSIONS_TRAINED, "") ||
        lstat(mark, &trained) != 0 || stat(path, &status) != 0 ||
        time_ns(status.st_ctim) < time_ns(trained.st_ctim))
        return false;
    listing->hides_from_ns = time_ns(trained.st_ctim);
    listing->hides_until_ns = folder->listings < WAITING_LISTINGS ? INT64_MAX : folder->first_ns;
    return read_record(&listing->names, path) && has_only_grown(listing, path);
}

void first_listing_begin(struct first_listing *listing, enum listing_use use, const char *path)
{
    *listing = (struct first_listing){.use = LISTING_LIVE};
    bool has_room = folders.count < MOST_FOLDERS || table_find(&folders, path);
    struct folder *folder =
        use != LISTING_LIVE && has_room ? table_make(&folders, path, sizeof *folder) : NULL;
    if (folder && folder->listings++ == 0)
        folder->first_ns = read_clock_ns(CLOCK_REALTIME);
    if (folder && (use == LISTING_NOTED || begin_hiding(listing, path, folder)))
        listing->use = use;
    else
        first_listing_end(listing, path);
}

bool first_listing_shows(struct first_listing *listing, DIR *folder, const char *name)
{
    struct stat status;
    if (listing->use == LISTING_NOTED)
        bytes_append(&listing->names, &(uint64_t){table_hash(name)}, sizeof(uint64_t));
    return listing->use != LISTING_AS_AT_FIRST || was_listed(listing, name) ||
           fstatat(dirfd(folder), name, &status, AT_SYMLINK_NOFOLLOW) != 0 ||
           time_ns(status.st_ctim) < listing->hides_from_ns ||
           time_ns(status.st_ctim) > listing->hides_until_ns;
}

void first_listing_end(struct first_listing *listing, const char *path)
{
    const struct row *row = listing->use == LISTING_NOTED ? table_find(&folders, path) : NULL;
    struct folder *folder = row && !listing->names.has_failed ? row->value : NULL;
    uint64_t sum = folder ? table_hash_bytes(listing->names.data, listing->names.size) : 0;
    char record[PATH_MAX];
    int fd =
        folder && folder->noted_sum != sum && find_record(record, path) && path_make_parents(record)
            ? open(record, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
            : -1;
    if (fd >= 0 && write(fd, listing->names.data, listing->names.size) > 0)
        folder->noted_sum = sum;
    if (fd >= 0)
        close(fd);
    free(listing->names.data);
    *listing = (struct first_listing){.use = LISTING_LIVE};
}
