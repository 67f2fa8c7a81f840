/* part.h - a rank's state in the files that its member hands out (store/checkpoint/script_part.h).
 *
 * Blob 0 is the manifest, blob 1 the record of the files, and blob 2 has the items
 * (fixed_ranks/world/items.h) with the pointers of the MPI files behind them. The items go straight
 * to their place, before the size of the record is known. So there is a gap before them, which
 * blanks in the manifest fill. */
#ifndef BLOCK_PART_H
#define BLOCK_PART_H

#include "fixed_ranks/member/protocol.h"
#include "fixed_ranks/world/items.h"
#include "host/programs/wire.h"

struct part_writer {
    int fd;
    struct script_target target;
    uint64_t gap_bytes; /* stays from one snapshot to the next */
    uint64_t end;       /* of the items so far, in the part */
    uint64_t unsynced_bytes;
    int error_number; /* of the first write that has failed */
};

/* Takes the file of a SCRIPT_SAVE. */
void part_begin(struct part_writer *writer, struct wire_message *save);
void part_add(struct part_writer *writer, const void *bytes, uint64_t size);
/* Returns false if the gap is too small. It is wider then, and all items have to be added again. */
bool part_make_room(struct part_writer *writer, size_t record_bytes);
/* Closes the file, and returns what it holds. */
enum script_saved part_end(struct part_writer *writer, uint64_t program_digest, const void *record,
                           size_t record_bytes);

struct restored_part {
    bool is_restored;
    struct items items;
    const void *record; /* NULL: none */
    size_t record_bytes;
    uint64_t program_digest;
    struct {
        char *base;
        size_t size;
    } mappings[3];
};

/* Maps the preamble of a SCRIPT_WELCOME. Without one there is nothing to load. */
int part_read_preamble(struct restored_part *restored, const struct wire_message *welcome,
                       struct error *error);
/* Maps the files of a SCRIPT_STATE. */
int part_find_items(struct restored_part *restored, const struct wire_message *state,
                    struct error *error);
void part_release(struct restored_part *restored);

#endif
