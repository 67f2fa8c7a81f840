/* h5_driver.h - two HDF5 file drivers. One lays out an image (image.h), and one reads a file with
 * block checksums (summed_file.h). */
#ifndef STORE_H5_DRIVER_H
#define STORE_H5_DRIVER_H

#include "store/io/h5_late.h"
#include "store/io/summed_file.h"

/* Creates an empty HDF5 file in fd, in a format with checksums on all metadata. fd and *write_errno
 * must outlive the file. *write_errno starts at 0 and receives the errno of the first failed write;
 * the file can then only be closed. Returns a negative value on failure. */
hid_t image_driver_create(int fd, int *write_errno, hid_t creation);

/* Opens the HDF5 file inside `summed` read-only, so that HDF5 sees only verified bytes. Both
 * arguments must outlive the file: *error receives the reason whenever a block cannot be read.
 * Returns a negative value on failure. */
hid_t summed_driver_open(struct summed_file *summed, struct error *error);

#endif
