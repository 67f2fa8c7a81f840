/* local.h - local copies: the state after the newest complete step, in a mapped file that outlives
 * the process.
 *
 * Each member has one file of the level SAVED_SLOTS (saved.h), and holds an flock on it while it
 * lives. Files from an earlier boot of the host are ignored.
 *
 * A file has a header, two commit records, and two slots for each array. A step reads the current
 * slots and writes the others. local_commit swaps their roles by overwriting the older record, so
 * nothing is copied. SIGKILL at any instant leaves the newest committed step whole:
 *   - During a step, the newest record names slots that the step does not touch.
 *   - During a commit, the half-written record fails its checksum. The other record's slots are
 *     intact, since the next step has not begun.
 * The field `begun` numbers the last commit after which slots were written again. Older records are
 * never used, even if the newest one is damaged.
 *
 * The slots have no checksum, which would cost a pass over the state in each step. Instead, loading
 * compares the files of several members. A file on a disk is synced first, and rejected if the
 * kernel reports lost writes.
 *
 * Functions return enum onward_error. A handle belongs to one thread. */
#ifndef STORE_LOCAL_H
#define STORE_LOCAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/pages.h"
#include "store/copies/saved.h"

enum { LOCAL_TASK_BYTES = 64 };

struct local;      /* the slots of this member */
struct local_copy; /* up to three files that hold the same step */

struct local_id {
    struct saved_place place; /* without a directory there is no file */
    uint64_t signature;       /* a hash of the arrays' names, types and shapes */
    int64_t incarnation;      /* the current incarnation, from 1 */
    uint32_t array_count;
    const uint64_t *bytes; /* the size of each array */
    bool is_mappable;      /* another process maps the slots, even if there is no directory */
};

/* Creates zeroed slots. All space is reserved now, so a full disk gives ONWARD_ERR_NO_SPACE here
 * instead of SIGBUS later. Without a directory the slots are private memory. On failure *local is
 * NULL and no file remains. */
int local_create(const struct local_id *id, struct local **local, struct error *error);
/* Returns whether the file was removed while in use. For example, systemd-logind removes a user's
 * files in /dev/shm when the last session ends. */
bool local_is_removed(const struct local *local);
/* Returns whether the slots are in a file that still has its name. */
bool local_is_linked(const struct local *local);
/* Replaces a removed file with a new one; the slots keep their addresses. Call this between two
 * steps. On failure the slots stay usable but end with the process, and local_is_removed returns
 * false. */
int local_renew(struct local *local, const struct local_id *id, struct error *error);
/* Returns the file that holds the slots, or a zeroed struct if they are private memory. The
 * descriptor is valid until local_renew or local_close. */
struct pages_file local_file(const struct local *local);
/* Frees the handle; the file stays. NULL is allowed. */
void local_close(struct local *local);

/* Writes the state after `step` once, for a later incarnation; data[i] is array i. The handle holds
 * the file's lock, and supports only local_close and local_remove. On failure *local is NULL and no
 * file remains. */
int local_leave(const struct local_id *id, const void *const *data, int64_t epoch, int64_t step,
                struct local **local, struct error *error);
void local_remove(struct local *local); /* like local_close, but removes the file */

/* Returns the array's current slot, aligned to 4096 bytes. It is valid until the next commit. */
void *local_current(const struct local *local, uint32_t array);
/* Returns the array's other slot, only to be read. */
const void *local_other(const struct local *local, uint32_t array);
/* Returns the array's other slot, which the next commit makes current. The slot's contents are
 * undefined. */
void *local_next(struct local *local, uint32_t array);
/* Commits the state after `step`: the slots that local_next returned become current. */
void local_commit(struct local *local, int64_t epoch, int64_t step);
/* Forgets what was written since the last commit. */
void local_discard(struct local *local);

/* Finds the newest state that an earlier incarnation left on this host, or sets *copy to NULL.
 * Skipped files are reported to `warn` (may be NULL): CORRUPT if damaged, INPUT if they hold other
 * arrays, IO if unreadable. `wait` is that of struct saved_search. */
int local_find(const struct local_id *id, void (*warn)(void *context, const struct error *problem),
               void *context, void (*wait)(void), struct local_copy **copy, struct error *error);
struct copy_id local_copy_id(const struct local_copy *copy);
const char *local_copy_path(const struct local_copy *copy); /* the first file's path */
uint32_t local_copy_count(const struct local_copy *copy);   /* the number of files */

/* Flags that result from comparing a state with files of the same step. EQUAL: some file matches.
 * DIFFERS: some file does not. ALONE: no file could be compared. */
enum local_verdict { LOCAL_ALONE = 0, LOCAL_EQUAL = 1, LOCAL_DIFFERS = 2 };

/* Reads array i into data[i], and sets *verdict by comparison with the other files. LOCAL_DIFFERS
 * alone means that no two files match. Returns ONWARD_ERR_CORRUPT if a living owner changed the
 * file meanwhile, and ONWARD_ERR_IO if the disk failed. */
int local_load(const struct local_copy *copy, void *const *data, unsigned *verdict,
               struct error *error);
/* Compares `data` with the files until one matches. Returns flags of enum local_verdict. */
unsigned local_compare(const struct local_copy *copy, void *const *data);
/* Calls `use` with the arrays of file number `index`, which are mapped for reading, and returns its
 * result. Has the errors of local_load too. */
typedef int local_use(void *context, void *const *data, struct error *error);
int local_visit(const struct local_copy *copy, uint32_t index, local_use *use, void *context,
                struct error *error);
void local_forget(struct local_copy *copy); /* frees the handle; NULL is allowed */

/* Removes the files of earlier incarnations, and those of this incarnation's dead members. */
void local_remove_older(const struct local_id *id);

#endif
