/* image.h - writes an HDF5 file without letting HDF5 write to the disk.
 *
 * HDF5 lays the file out in a memfd, with holes for the data of contiguous datasets. One pass of
 * plain writes then stores the metadata from the memfd, and the data from the caller's memory. The
 * same pass computes the checksums. A full disk is an ordinary errno here, whereas HDF5 cannot
 * close a file that it cannot flush.
 *
 *     image_open, image_array / h5_put_* on image.file ..., image_save or image_store, image_close
 *
 * A sealed image begins with a user block of IMAGE_SEAL_BYTES, which HDF5 readers skip. The block
 * holds the length and checksum of the rest, so damage is found before HDF5 parses anything. */
#ifndef STORE_IMAGE_H
#define STORE_IMAGE_H

#include "store/io/h5_late.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "store/io/fence.h"
#include "store/io/image_place.h"

enum { IMAGE_SEAL_BYTES = 512 };

/* How damage to the file is found. */
enum image_guard {
    IMAGE_UNGUARDED,
    IMAGE_SEALED, /* one checksum at the front covers the whole file */
    IMAGE_BLOCKS  /* each block has a checksum; see summed_file.h */
};

/* The place of a dataset in the file. If `data` is NULL, the caller fills it after image_store. */
struct image_region {
    uint64_t offset, bytes;
    const void *data;
    bool is_borrowed; /* image_take_in leaves the data where they are */
    uint32_t array;   /* for the caller */
};

struct image {
    int memory_fd;
    int write_errno; /* the errno of the first failed write to memory_fd, or 0 */
    hid_t file;      /* the HDF5 file, open until the image is saved or taken in */
    enum image_guard guard;
    uint64_t taken_bytes;            /* the file's size after image_take_in; 0 before */
    const atomic_bool *stop;         /* saving is cancelled once this is true; may be NULL */
    const struct fence *fence;       /* checked before the rename; may be NULL */
    bool is_behind;                  /* saved in the background, with pauses for the workers */
    const struct image_place *place; /* only in image_complete */
    struct image_region *regions;    /* in order of offset once laid out */
    uint32_t region_count;
};

/* These begin an image; on failure there is nothing to close. To save memory, image_open_in uses an
 * O_TMPFILE in `directory` instead of a memfd. It falls back to a memfd if that fails or
 * `directory` is NULL. */
int image_open(struct image *image, enum image_guard guard, struct error *error);
int image_open_in(struct image *image, enum image_guard guard, const char *directory,
                  struct error *error);
void image_close(struct image *image);

/* Adds a contiguous dataset and its parent groups. `data` is borrowed until the image is saved.
 * *offset receives the dataset's position in the file, or 0 if it is empty. *dataset receives a
 * handle that the caller closes. All three pointers may be NULL. */
int image_array(struct image *image, const char *name, int type, int ndims, const uint64_t *dims,
                const void *data, uint64_t *offset, hid_t *dataset, struct error *error);

/* Exempts the newest dataset, which must not be empty, from image_take_in. */
void image_borrow_last(struct image *image);

/* Copies the data of all datasets into the image, so that the caller may change its arrays.
 * Afterwards image_save, image_store and image_close make no HDF5 calls, so any thread may run
 * them. Returns ONWARD_ERR_NO_SPACE if the copy does not fit. */
int image_take_in(struct image *image, struct error *error);

/* Returns whether a taken-in image is small enough to be saved in short bursts at 10 ms slots of
 * the clock. The saving thread should then keep normal priority, or each burst would wait for the
 * scheduler. */
bool image_has_slots(const struct image *image);
/* Sleeps until the next slot, if the image is saved in the background and has slots. */
void image_await_slot(const struct image *image);

/* Writes the file atomically. For IMAGE_BLOCKS, `bytes` and `sum` receive the results of
 * block_sums_write; both may be NULL. */
int image_save(struct image *image, const char *path, uint64_t *bytes, char *sum,
               struct error *error);

/* Writes the image to fd, leaving holes for datasets without data. IMAGE_BLOCKS allows no such
 * datasets. `path` is used only in error messages. */
int image_store(struct image *image, int fd, const char *path, struct error *error);

/* Writes all of an IMAGE_BLOCKS image but the data that the file has, and cuts the file to its
 * length. `bytes` and `sum` receive the results of block_sums_write. Returns ONWARD_ERR_ARGUMENT,
 * and writes nothing, if the dataset has another offset. */
int image_complete(struct image *image, const struct image_place *place, uint64_t *bytes, char *sum,
                   struct error *error);

/* Checks a sealed file's length and checksum. Errors: CORRUPT, NOT_FOUND, IO, MEMORY. */
int image_check_seal(const char *path, struct error *error);

#endif
