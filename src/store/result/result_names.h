/* result_names.h - stores a list of texts as a dataset, in results and in data files. */
#ifndef STORE_RESULT_NAMES_H
#define STORE_RESULT_NAMES_H

#include "store/io/h5_late.h"
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

/* Writes `count` UTF-8 texts, each padded with NULs to text_bytes. If `dataset` is not NULL, it
 * receives the open dataset for adding attributes, and the caller closes it. */
int names_put(hid_t file, const char *name, const char *texts, size_t text_bytes, uint64_t count,
              hid_t *dataset, struct error *error);

/* Reads `count` names of text_bytes each, as onward or h5py wrote them; the caller frees them.
 * Returns NULL if the file does not have that many. */
char *names_get(hid_t file, const char *name, size_t text_bytes, uint64_t count);

#endif
