/* first_listings.h - the names in the folders that the first setup has listed.
 *
 * A folder of data may grow while the task runs. A plain job does not notice that, but a repeated
 * setup would split other data. So a start that no person has begun finds no name that has come
 * since. RUN/first-versions/listed/HASH has the hashes of a folder's names, as rank 0 has read
 * them. The caller holds the lock, and paths are canonical. */
#ifndef FILES_FIRST_LISTINGS_H
#define FILES_FIRST_LISTINGS_H

#include <dirent.h>

#include "preload/files/journal.h"

enum listing_use { LISTING_LIVE, LISTING_NOTED, LISTING_AS_AT_FIRST };

struct first_listing {
    enum listing_use use;
    struct bytes names;                    /* their hashes */
    int64_t hides_from_ns, hides_until_ns; /* by the time of an entry's last change */
};

void first_listing_begin(struct first_listing *listing, enum listing_use use, const char *path);
/* Call this for each entry of the real folder. Returns whether the program is to see it. */
bool first_listing_shows(struct first_listing *listing, DIR *folder, const char *name);
void first_listing_end(struct first_listing *listing, const char *path);

#endif
