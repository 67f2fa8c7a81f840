/* image_driver.h - an HDF5 file driver over a memfd, for image.c. */
#ifndef STORE_IMAGE_DRIVER_H
#define STORE_IMAGE_DRIVER_H

#include "h5_late.h"

/* Makes an empty HDF5 file in fd with these creation properties, the newest format that carries
 * checksums on all metadata, and nothing on any disk. fd stays the caller's and must outlive the
 * file. *write_errno must also outlive the file; it starts at 0 and receives the errno of the first
 * failed write. After such a failure the file is useless, but can still be closed. A negative
 * result means failure, and HDF5's error stack says why. */
hid_t image_driver_create(int fd, int *write_errno, hid_t creation);

#endif
