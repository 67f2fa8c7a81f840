/* image_place.h - a file that has the data of an image's only dataset already; see image.h. */
#ifndef STORE_IMAGE_PLACE_H
#define STORE_IMAGE_PLACE_H

#include <stdint.h>

struct image_place {
    int fd;
    const char *path;
    uint64_t offset;      /* of those data */
    uint64_t least_bytes; /* The file keeps so many bytes, because a device has pinned them. */
};

#endif
