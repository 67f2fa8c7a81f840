/* local_internal.h - the file layout behind local.h, for use within src/store.
 *
 *     0      struct local_header     fixed when the file is made
 *     4096   struct local_control    the two commit records, and `begun`
 *     8192   two slots for each array, each aligned to 4096 bytes */
#ifndef STORE_LOCAL_INTERNAL_H
#define STORE_LOCAL_INTERNAL_H

#include <limits.h>

#include "store/copies/local.h"

enum {
    LOCAL_FORMAT = 1,
    LOCAL_PAGE_BYTES = 4096,
    LOCAL_BOOT_BYTES = 40,
    LOCAL_WORDS = ONWARD_MAX_ARRAYS / 64
};

#define LOCAL_MAGIC "onwardL"
#define LOCAL_SUFFIX ".state"
#define TRACE_SUFFIX ".trace"

struct local_header {
    char magic[8];
    uint32_t format, array_count;
    uint64_t run, signature, file_bytes;
    int64_t incarnation;
    char boot[LOCAL_BOOT_BYTES]; /* /proc/sys/kernel/random/boot_id */
    char task[LOCAL_TASK_BYTES];
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    uint64_t sum; /* xxHash64 of the fields above */
};

/* Bit i of `second`: the second slot of array i is current. */
struct local_record {
    uint64_t sequence; /* from 1; the commit with this number is in record sequence % 2 */
    int64_t epoch, step;
    uint64_t second[LOCAL_WORDS];
    uint64_t sum; /* xxHash64 of the fields above */
};

struct local_control {
    struct local_record records[2];
    uint64_t begun, not_begun; /* see local.h; not_begun is ~begun */
};

_Static_assert(sizeof(struct local_header) <= LOCAL_PAGE_BYTES, "the header fits its page");

/* Builds the exact header for this task, incarnation and boot. Returns ONWARD_ERR_ARGUMENT if the
 * sizes are out of range. */
int local_expect(const struct local_id *id, int64_t incarnation, struct local_header *header,
                 struct error *error);
uint64_t local_offset(const uint64_t *bytes, uint32_t array, bool second);
bool local_bit(const uint64_t *words, uint32_t array);
uint64_t local_header_sum(const struct local_header *header);
uint64_t local_record_sum(const struct local_record *record);
/* Returns the newest usable commit record. Returns NULL if nothing was committed, or if the records
 * are damaged, which sets *damaged. */
const struct local_record *local_newest(const struct local_control *control, bool *damaged);

#endif
