/* h5.h - helpers around the HDF5 library. None of them needs a thread-safe HDF5.
 *
 * H5_QUIET at the top of a function keeps HDF5 from printing errors until the function returns. A
 * hid_t declared with H5_AUTO is closed when it goes out of scope. */
#ifndef STORE_H5_H
#define STORE_H5_H

#include "store/io/h5_late.h"
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct h5_quiet {
    H5E_auto2_t function;
    void *data;
};

struct h5_quiet h5_quiet_begin(void);
void h5_quiet_end(struct h5_quiet *quiet);
void h5_close(hid_t *id);

#define H5_QUIET                                                                                   \
    __attribute__((cleanup(h5_quiet_end), unused)) struct h5_quiet h5_quiet_here = h5_quiet_begin()
#define H5_AUTO __attribute__((cleanup(h5_close)))

/* Like error_set, but appends the cause from HDF5's error stack. */
int h5_fail(struct error *error, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Like h5_fail, for a failed read. Returns ONWARD_ERR_MEMORY or ONWARD_ERR_IO if the system failed,
 * and otherwise ONWARD_ERR_CORRUPT. */
int h5_fail_reading(struct error *error, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Opens an HDF5 file for reading; the result is negative on failure. HDF5's file locks are off:
 * they fail on some shared file systems, and onward never changes a file in place. */
hid_t h5_open_file(const char *path);

/* Creates a dataset and its parent groups; the result is negative on failure. No timestamps are
 * stored, so equal contents give equal files. */
hid_t h5_create_dataset(hid_t file, const char *name, hid_t type, hid_t space, hid_t creation);

/* Creates the HDF5 type of an enum onward_type; the result is negative on failure. */
hid_t h5_create_type(int type);
/* Bytes of one element; 0: no such type. */
size_t h5_type_bytes(int type);
/* The enum onward_type of an HDF5 type; 0: none. */
int h5_type_of(hid_t type);

/* Computes the size of an array. Returns false for an invalid type or ndims, or a size above
 * INT64_MAX. */
bool h5_array_bytes(int type, int ndims, const uint64_t *dims, uint64_t *bytes);

/* The h5_put functions write an attribute. They return ONWARD_OK or ONWARD_ERR_IO. */
int h5_put_int(hid_t object, const char *name, int64_t value, struct error *error);
int h5_put_double(hid_t object, const char *name, double value, struct error *error);
int h5_put_text(hid_t object, const char *name, const char *text, struct error *error);
int h5_put_list(hid_t object, const char *name, hid_t type, uint64_t count, const void *values,
                struct error *error);
/* Writes `count` texts of text_bytes each. With H5T_VARIABLE, `texts` is an array of pointers. */
int h5_put_texts(hid_t object, const char *name, size_t text_bytes, uint64_t count,
                 const void *texts, struct error *error);

/* The h5_get functions read an attribute, and never overrun the caller's buffer. They fail like
 * h5_fail_reading. `where` names the file in the message. */
int h5_get_int(hid_t object, const char *name, const char *where, int64_t *value,
               struct error *error);
int h5_get_double(hid_t object, const char *name, const char *where, double *value,
                  struct error *error);
int h5_get_text(hid_t object, const char *name, const char *where, char *text, size_t text_bytes,
                struct error *error);
/* How many elements an attribute has (scalar: 1). */
int h5_get_length(hid_t object, const char *name, const char *where, uint64_t *length,
                  struct error *error);
/* Reads an attribute of exactly `count` elements, converted to `type`. */
int h5_get_list(hid_t object, const char *name, const char *where, hid_t type, uint64_t count,
                void *values, struct error *error);

#endif
