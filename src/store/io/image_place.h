/* image_place.h - an open file for an image, which may have its only dataset's data already. */
#ifndef STORE_IMAGE_PLACE_H
#define STORE_IMAGE_PLACE_H

#include <stdint.h>

struct image_place {
    int fd;
    const char *path;
    uint64_t offset;      /* of those data; 0: the file has none */
    uint64_t least_bytes; /* The file keeps so many bytes, because a device has pinned them. */
};

#endif
