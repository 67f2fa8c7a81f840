/* result_read.h - reads the arrays and attributes of a result.h5; result.h writes them. */
#ifndef STORE_RESULT_READ_H
#define STORE_RESULT_READ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct stored_result;

/* Returns ONWARD_ERR_INPUT if the file is not a result of onward. */
int stored_result_open(const char *path, struct stored_result **result, struct error *error);
void stored_result_close(struct stored_result *result); /* NULL is allowed */

bool stored_result_has(const struct stored_result *result, const char *name);

/* Reads a text attribute of the file. Fails with CORRUPT if it is missing or exceeds text_bytes. */
int stored_result_text(const struct stored_result *result, const char *name, char *text,
                       size_t text_bytes, struct error *error);

/* These read a numeric attribute of the file. */
int stored_result_integer(const struct stored_result *result, const char *name, int64_t *value,
                          struct error *error);
int stored_result_number(const struct stored_result *result, const char *name, double *value,
                         struct error *error);

/* Reads a whole array of `ndims` dimensions, converted to `type` (enum onward_type); *data is the
 * caller's to free. Errors: CORRUPT, MEMORY. */
int stored_result_array(const struct stored_result *result, const char *name, int type, int ndims,
                        uint64_t *dims, void **data, struct error *error);

/* Returns `count` texts of text_bytes each, which the caller frees, or NULL if there are none. */
char *stored_result_names(const struct stored_result *result, const char *name, size_t text_bytes,
                          uint64_t count);

#endif
