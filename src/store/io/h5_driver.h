/* h5_driver.h - two HDF5 file drivers: one lays out an image (image.h), the other reads a file with
 * block checksums (summed_file.h). */
#ifndef STORE_H5_DRIVER_H
#define STORE_H5_DRIVER_H

#include "h5_late.h"
#include "summed_file.h"

/* Makes an empty HDF5 file in fd with these creation properties, the newest format that carries
 * checksums on all metadata, and nothing on any disk. fd stays the caller's and must outlive the
 * file. *write_errno must also outlive the file; it starts at 0 and receives the errno of the first
 * failed write. After such a failure the file is useless, but can still be closed. A negative
 * result means failure, and HDF5's error stack says why. */
hid_t image_driver_create(int fd, int *write_errno, hid_t creation);

/* Opens the HDF5 file inside `summed` read-only, so that HDF5 sees only verified bytes. Both
 * arguments must outlive the file: *error receives the reason whenever a block cannot be read.
 * Returns a negative value on failure. */
hid_t summed_driver_open(struct summed_file *summed, struct error *error);

#endif
