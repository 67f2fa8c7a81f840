/* h5_driver.c - see h5_driver.h.
 *
 * HDF5's own drivers cannot lay out an image. The file driver needs a path, which a memfd lacks.
 * Its memory driver allocates every byte of every dataset, where a memfd leaves holes. A driver is
 * registered for one call; the open file keeps it alive. */
#include "store/io/h5_driver.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/io/file.h"
#include "store/io/h5.h"

/* HDF5 leaves these driver numbers to applications. */
enum { IMAGE_DRIVER_NUMBER = 600, SUMMED_DRIVER_NUMBER = 601 };
/* Large datasets begin on a page, since writes that straddle pages are slower. */
enum { PAGE_BYTES = 4096, LARGE_BYTES = 64 * PAGE_BYTES };

/* The arguments of the function that opened the file. The other fields are unused. */
struct backing {
    int fd;
    int *write_errno;
    struct summed_file *summed;
    struct error *error;
};

struct driver_file {
    H5FD_t base; /* must come first: HDF5 passes its address to the callbacks */
    struct backing backing;
    haddr_t end_of_space;
};

static const struct backing *backing_of(const H5FD_t *base)
{
    return &((const struct driver_file *)base)->backing;
}

static herr_t fail(hid_t major, const char *what)
{
    H5Epush2(H5E_DEFAULT, __FILE__, __func__, __LINE__, H5E_ERR_CLS, major, H5E_READERROR, "%s",
             what);
    return -1;
}

static H5FD_t *open_file(const char *name, unsigned flags, hid_t access, haddr_t max_address)
{
    const struct backing *backing = H5Pget_driver_info(access);
    struct driver_file *file = calloc(1, sizeof *file);
    (void)name, (void)max_address;
    if (!file || !backing || (backing->summed && (flags & H5F_ACC_RDWR))) {
        fail(file ? H5E_VFL : H5E_RESOURCE, file ? "cannot be opened so" : "out of memory");
        free(file);
        return NULL;
    }
    file->backing = *backing;
    return &file->base;
}

static herr_t close_file(H5FD_t *base)
{
    free(base);
    return 0;
}

static haddr_t get_end_of_space(const H5FD_t *base, H5FD_mem_t type)
{
    (void)type;
    return ((const struct driver_file *)base)->end_of_space;
}

static herr_t set_end_of_space(H5FD_t *base, H5FD_mem_t type, haddr_t address)
{
    (void)type;
    ((struct driver_file *)base)->end_of_space = address;
    return 0;
}

static haddr_t fd_get_eof(const H5FD_t *base, H5FD_mem_t type)
{
    struct stat status;
    (void)type;
    if (fstat(backing_of(base)->fd, &status) != 0)
        return HADDR_UNDEF;
    return (haddr_t)status.st_size;
}

static herr_t fd_read(H5FD_t *base, H5FD_mem_t type, hid_t transfer, haddr_t address, size_t size,
                      void *buffer)
{
    (void)type, (void)transfer;
    int code = file_read_at(backing_of(base)->fd, buffer, size, address, "", NULL);
    return code == ONWARD_OK ? 0 : fail(H5E_VFL, "cannot read what was laid out");
}

/* A failed write is recorded but reported to HDF5 as a success; the image is dropped later.
 * Otherwise HDF5 could not close the file, would retry at exit, and would print pages of errors. */
static herr_t image_write(H5FD_t *base, H5FD_mem_t type, hid_t transfer, haddr_t address,
                          size_t size, const void *buffer)
{
    const struct backing *backing = backing_of(base);
    struct error error;
    (void)type, (void)transfer;
    if (*backing->write_errno == 0 &&
        file_write_at(backing->fd, buffer, size, address, "", &error) != ONWARD_OK)
        *backing->write_errno = error.errno_value;
    return 0;
}

/* Gives the file its whole length, holes for datasets included. */
static herr_t image_truncate(H5FD_t *base, hid_t transfer, hbool_t closing)
{
    const struct backing *backing = backing_of(base);
    off_t length = (off_t)get_end_of_space(base, H5FD_MEM_DEFAULT);
    (void)transfer, (void)closing;
    if (*backing->write_errno == 0 && ftruncate(backing->fd, length) != 0)
        *backing->write_errno = errno;
    return 0;
}

static haddr_t summed_get_eof(const H5FD_t *base, H5FD_mem_t type)
{
    (void)type;
    return backing_of(base)->summed->bytes;
}

static herr_t summed_read(H5FD_t *base, H5FD_mem_t type, hid_t transfer, haddr_t address,
                          size_t size, void *buffer)
{
    const struct backing *backing = backing_of(base);
    (void)type, (void)transfer;
    int code = summed_file_read(backing->summed, buffer, size, address, backing->error);
    return code == ONWARD_OK ? 0 : fail(H5E_VFL, "its bytes cannot be read");
}

/* HDF5 requires a write callback even of a read-only driver. */
static herr_t refuse_write(H5FD_t *base, H5FD_mem_t type, hid_t transfer, haddr_t address,
                           size_t size, const void *buffer)
{
    (void)base, (void)type, (void)transfer, (void)address, (void)size, (void)buffer;
    return -1;
}

/* Adds the fields that all drivers share, and registers the driver. HDF5 copies the class. */
static hid_t register_driver(H5FD_class_t *description, int number)
{
#ifdef H5FD_CLASS_VERSION /* HDF5 1.10 and 1.12 lack these two fields */
    description->version = H5FD_CLASS_VERSION;
    description->value = number;
#endif
    (void)number;
    description->maxaddr = INT64_MAX;
    description->fc_degree = H5F_CLOSE_WEAK;
    description->fapl_size = sizeof(struct backing);
    description->open = open_file;
    description->close = close_file;
    description->get_eoa = get_end_of_space;
    description->set_eoa = set_end_of_space;
    return H5FDregister(description);
}

/* HDF5 refuses an alignment larger than the user block, so sealed images are not aligned. */
static herr_t align_large(hid_t access, hid_t creation)
{
    hsize_t user_block = 0;
    if (H5Pget_userblock(creation, &user_block) < 0)
        return -1;
    return user_block > 0 ? 0 : H5Pset_alignment(access, LARGE_BYTES, PAGE_BYTES);
}

hid_t image_driver_create(int fd, int *write_errno, hid_t creation)
{
    char name[16];
    const struct backing backing = {.fd = fd, .write_errno = write_errno};
    H5FD_class_t description = {.name = "onward_image",
                                .get_eof = fd_get_eof,
                                .read = fd_read,
                                .write = image_write,
                                .truncate = image_truncate,
                                .fl_map = H5FD_FLMAP_DICHOTOMY};
    H5_AUTO hid_t driver = register_driver(&description, IMAGE_DRIVER_NUMBER);
    H5_AUTO hid_t access = H5Pcreate(H5P_FILE_ACCESS);
    if (driver < 0 || access < 0 || H5Pset_driver(access, driver, &backing) < 0 ||
        align_large(access, creation) < 0 ||
        H5Pset_libver_bounds(access, H5F_LIBVER_V110, H5F_LIBVER_V110) < 0)
        return H5I_INVALID_HID;
    snprintf(name, sizeof name, "%d", fd);
    return H5Fcreate(name, H5F_ACC_TRUNC, creation, access);
}

static hid_t open_read_only(const char *name, H5FD_class_t *description, int number,
                            const struct backing *backing)
{
    H5_AUTO hid_t driver = register_driver(description, number);
    H5_AUTO hid_t access = H5Pcreate(H5P_FILE_ACCESS);
    if (driver < 0 || access < 0 || H5Pset_driver(access, driver, backing) < 0)
        return H5I_INVALID_HID;
    return H5Fopen(name, H5F_ACC_RDONLY, access);
}

hid_t summed_driver_open(struct summed_file *summed, struct error *error)
{
    const struct backing backing = {.fd = -1, .summed = summed, .error = error};
    H5FD_class_t description = {.name = "onward_summed",
                                .get_eof = summed_get_eof,
                                .read = summed_read,
                                .write = refuse_write,
                                .fl_map = H5FD_FLMAP_DICHOTOMY};
    return open_read_only(summed->path, &description, SUMMED_DRIVER_NUMBER, &backing);
}
