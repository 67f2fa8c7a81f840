/* wrap_listing.c - wrappers of the functions that list a directory. Until a restoring start
 * arrives, a listing has the real names that show through, those of the scratch tree, and the
 * originals that the task has removed. A setup also finds the first versions of files that are
 * gone, and no names that have come since the first setup. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "base/grow.h"
#include "preload/files/alias.h"
#include "preload/files/call.h"
#include "preload/files/first_inputs.h"
#include "preload/files/scratch.h"

enum { LAYERS = 2 }; /* the scratch tree itself, and the layer of a waypoint */

struct listing {
    struct listing *next;
    DIR *real;            /* which the program has */
    DIR *scratch[LAYERS]; /* Each may be NULL. */
    DIR *first;           /* the folder of first versions, or NULL */
    bool is_of_scratch;   /* No real directory shows, so `real` only gives the dots. */
    struct first_listing as_at_first;
    const struct row *original;
    bool has_originals;
    struct dirent entry; /* of an original */
    char path[PATH_MAX];
};

static struct listing *_Atomic listings;

static bool is_on(void)
{
    return call_is_watched() || first_inputs_are_on();
}

static DIR *begin_listing(DIR *real)
{
    char path[PATH_MAX], place[PATH_MAX];
    bool is_repeated = call_is_watched() && files.progress->phase >= FILES_REPEATED_SETUP,
         shows_first = first_inputs_are_on() && first_inputs_are_shown();
    enum listing_use use = first_inputs_are_on() ? first_inputs_use_of_listings() : LISTING_LIVE;
    if (!real || !(is_repeated || shows_first || use != LISTING_LIVE))
        return real;
    call_lock();
    struct listing *listing = NULL;
    bool is_named = path_of_descriptor(dirfd(real), path);
    bool is_of_scratch = is_named && scratch_waypoint() > 0 && scratch_to_path(path);
    shows_first = shows_first && is_named && first_versions_path(place, files.run, "tree", path) &&
                  path_exists(place);
    if (is_named && (is_repeated || shows_first || use != LISTING_LIVE) && files_follow(path) &&
        (listing = calloc(1, sizeof *listing))) {
        first_listing_begin(&listing->as_at_first, is_of_scratch ? LISTING_LIVE : use, path);
        listing->first = shows_first ? opendir(place) : NULL;
        listing->has_originals = is_repeated;
        listing->real = real;
        listing->is_of_scratch = is_of_scratch;
        for (int i = 0; is_repeated && i < (scratch_waypoint() > 0 ? LAYERS : 1); i++)
            if (scratch_place_in(i * scratch_waypoint(), path, place))
                listing->scratch[i] = opendir(place);
        path_join(listing->path, strcmp(path, "/") != 0 ? path : "", "");
        listing->next = listings;
        listings = listing;
    }
    files_unlock();
    return real;
}

static struct listing *find_listing(const DIR *real)
{
    struct listing *listing = listings;
    while (listing && listing->real != real)
        listing = listing->next;
    return listing;
}

WRAPPER(DIR *, opendir, const char *path)
{
    struct call call;
    return call_begin(&call, INTENT_LOOK, AT_FDCWD, path, 0)
               ? begin_listing(NEXT(opendir)(call.path))
               : NULL;
}

WRAPPER(DIR *, fdopendir, int fd)
{
    return begin_listing(NEXT(fdopendir)(fd));
}

static bool is_listed(const struct listing *listing, const char *name, const DIR *source)
{
    bool is_real = source == listing->real;
    char path[PATH_MAX];
    if (!strcmp(name, ".") || !strcmp(name, "..") ||
        !path_format(path, "%s/%s", listing->path, name))
        return is_real;
    if (is_real ? listing->is_of_scratch
                : source != listing->scratch[scratch_layer_of(scratch_waypoint(), path) > 0])
        return false;
    bool shows_real = !files_follow(path) || scratch_lists_real(listing->path, path);
    return is_real ? shows_real : !shows_real || !scratch_has_real(path);
}

static bool is_gone(const struct listing *listing, const char *name)
{
    char path[PATH_MAX], copy[PATH_MAX];
    return path_format(path, "%s/%s", listing->path, name) && !path_exists(path) &&
           !strstr(name, ".onward-part") && first_inputs_find(path, false, copy) == FIRST_KEPT;
}

static struct dirent *read_listing(struct listing *listing)
{
    struct dirent *entry;
    while ((entry = readdir(listing->real)))
        if ((!files_are_repeated() || is_listed(listing, entry->d_name, listing->real)) &&
            first_listing_shows(&listing->as_at_first, listing->real, entry->d_name))
            return entry;
    while (listing->first && (entry = readdir(listing->first)))
        if (is_gone(listing, entry->d_name))
            return entry;
    for (int i = 0; i < LAYERS; i++)
        while (listing->scratch[i] && (entry = readdir(listing->scratch[i])))
            if (is_listed(listing, entry->d_name, listing->scratch[i]))
                return entry;
    const char *name =
        listing->has_originals ? scratch_next_original(listing->path, &listing->original) : NULL;
    listing->has_originals = name != NULL;
    if (!name)
        return NULL;
    listing->entry = (struct dirent){.d_ino = 1, .d_reclen = sizeof *entry, .d_type = DT_REG};
    snprintf(listing->entry.d_name, sizeof listing->entry.d_name, "%s", name);
    return &listing->entry;
}

WRAPPER(struct dirent *, readdir, DIR *real)
{
    if (!listings || !is_on())
        return NEXT(readdir)(real);
    call_lock();
    struct listing *listing = find_listing(real);
    struct dirent *entry = listing ? read_listing(listing) : NULL;
    files_unlock();
    return listing ? entry : NEXT(readdir)(real);
}

WRAPPER(void, rewinddir, DIR *real)
{
    NEXT(rewinddir)(real);
    if (!listings || !is_on())
        return;
    call_lock();
    struct listing *listing = find_listing(real);
    for (int i = 0; listing && i < LAYERS; i++)
        if (listing->scratch[i])
            rewinddir(listing->scratch[i]);
    if (listing && listing->first)
        rewinddir(listing->first);
    if (listing) {
        listing->original = NULL;
        listing->has_originals = files_are_repeated();
    }
    files_unlock();
}

WRAPPER(int, closedir, DIR *real)
{
    if (!listings || !is_on())
        return NEXT(closedir)(real);
    call_lock();
    struct listing *listing = find_listing(real);
    if (listing && listing == listings)
        listings = listing->next;
    for (struct listing *before = listings; listing && before; before = before->next)
        if (before->next == listing)
            before->next = listing->next;
    for (int i = 0; listing && i < LAYERS; i++)
        if (listing->scratch[i])
            closedir(listing->scratch[i]);
    if (listing && listing->first)
        closedir(listing->first);
    if (listing)
        first_listing_end(&listing->as_at_first, *listing->path ? listing->path : "/");
    free(listing);
    files_unlock();
    return NEXT(closedir)(real);
}

/* scandir and glob list without a call of a wrapper. */
static bool is_redirected(void)
{
    return call_is_watched() && (files.progress->phase >= FILES_REPEATED_SETUP || alias_is_any());
}

typedef int entry_filter(const struct dirent *);
typedef int entry_order(const struct dirent **, const struct dirent **);

static int call_order(const void *a, const void *b, void *order)
{
    return (*(entry_order **)order)((const struct dirent **)a, (const struct dirent **)b);
}

WRAPPER(int, scandir, const char *path, struct dirent ***names, entry_filter *filter,
        entry_order *order)
{
    if (!is_redirected())
        return NEXT(scandir)(path, names, filter, order);
    DIR *directory = wrap_opendir(path);
    struct dirent **list = NULL, *entry = NULL;
    size_t count = 0;
    if (!directory)
        return -1;
    while ((entry = wrap_readdir(directory))) {
        if (filter && !filter(entry))
            continue;
        struct dirent **grown = grow_by_one(list, count, sizeof *list);
        list = grown ? grown : list;
        if (!grown || !(list[count] = malloc(entry->d_reclen)))
            break;
        memcpy(list[count++], entry, entry->d_reclen);
    }
    wrap_closedir(directory);
    if (entry) {
        while (count > 0)
            free(list[--count]);
        free(list);
        errno = ENOMEM;
        return -1;
    }
    if (order && count > 0)
        qsort_r(list, count, sizeof *list, call_order, &order);
    *names = list;
    return (int)count;
}

static void *open_for_glob(const char *path)
{
    return wrap_opendir(path);
}

static struct dirent *read_for_glob(void *directory)
{
    return wrap_readdir(directory);
}

static void close_for_glob(void *directory)
{
    wrap_closedir(directory);
}

WRAPPER(int, glob, const char *pattern, int flags, int (*on_error)(const char *, int),
        glob_t *found)
{
    if (is_redirected() && found && !(flags & GLOB_ALTDIRFUNC)) {
        flags |= GLOB_ALTDIRFUNC;
        found->gl_opendir = open_for_glob;
        found->gl_readdir = read_for_glob;
        found->gl_closedir = close_for_glob;
        found->gl_stat = stat;
        found->gl_lstat = lstat;
    }
    return NEXT(glob)(pattern, flags, on_error, found);
}

/* clang-format off */
SAME_AS(struct dirent *, readdir64, (DIR *real), wrap_readdir(real))
SAME_AS(int, scandir64,
        (const char *path, struct dirent ***names, entry_filter *filter, entry_order *order),
        wrap_scandir(path, names, filter, order))
SAME_AS(int, glob64,
        (const char *pattern, int flags, int (*on_error)(const char *, int), glob_t *found),
        wrap_glob(pattern, flags, on_error, found))
/* clang-format on */
