/* host_room.h - the room that a program leaves on its host, for copies and for a restore.
 *
 * The memory of a program's processes may rise to its peak again at any time. A new start has to
 * know that peak before its program runs, so the run directory notes it (script_record.h). */
#ifndef RUNTIME_HOST_ROOM_H
#define RUNTIME_HOST_ROOM_H

#include "base/memory.h"
#include "core/storage.h"
#include "runtime/member/handle.h"
#include "store/copies/saved.h"

/* Until its peak is known, a program counts as so many times as large as what is restored. */
enum { HOST_ROOM_PEAK_FACTOR = 3 };

/* Returns the noted peak, or 0. */
int64_t host_room_read_peak(const struct onward *ow);

/* Returns the task's directory in a tier. For STORAGE_NOWHERE that is the directory of checkpoints,
 * whose path `buffer` receives, with PATH_MAX bytes. A host without a disk gives no `directory`. */
struct saved_place host_room_place(const struct onward *ow, enum storage_tier tier, char *buffer);
/* Makes that directory, and writes its path of up to PATH_MAX bytes. */
int host_room_make(const struct onward *ow, enum storage_tier tier, char *path,
                   struct error *error);
/* Returns how much memory is left beside a program with that peak. The result may be negative. */
int64_t host_room_free_memory(const struct memory_use *use, int64_t peak_bytes);
/* Fills in host->room_bytes and host->held_bytes. */
void host_room_measure(const struct onward *ow, const struct memory_use *use, int64_t peak_bytes,
                       struct storage_host *host);
/* Warns that the host cannot follow the plan before this one. `failure` may have the reason. */
void host_room_tell_plan(struct onward *ow, const struct storage_host *host, enum storage_plan plan,
                         const struct error *failure);

/* Moves this host's copies from memory to its local disk. A copy that cannot be moved stays.
 * Returns false if there is no such disk, or if the copies are not in memory. */
bool host_room_move_to_disk(const struct onward *ow);
/* Moves the copies if peak_bytes or the noted peak need their memory. Call this before a restore.
 */
void host_room_clear(const struct onward *ow, int64_t peak_bytes);

/* Returns an empty file without a name, or -1 with an error. STORAGE_LOCAL stands for memory. */
int host_room_open_unnamed(const struct onward *ow, enum storage_tier tier, struct error *error);
/* Returns such a file with `bytes` reserved, or -1 with an error. It lies in memory if
 * host_bytes fit there beside the program, or else on the local disk, or else in the run directory.
 */
int host_room_open_scratch(const struct onward *ow, uint64_t bytes, uint64_t host_bytes,
                           struct error *error);

#endif
