/* error.h - how code outside src/core reports a failure: a code and a text.
 *
 * A function that can fail takes a struct error last, and returns an enum onward_error. The text is
 * one line that says what failed, where, and what was expected. Control characters are shown as
 * "?". A caller that needs only the code may pass NULL. */
#ifndef BASE_ERROR_H
#define BASE_ERROR_H

#include "onward.h" /* with ONWARD_WITHOUT_MPI outside of src/mpi and src/runtime */

enum { ERROR_TEXT_BYTES = 768 };

struct error {
    int code;
    char text[ERROR_TEXT_BYTES];
    int errno_value; /* errno of the failed system call, or 0 */
};

/* Sets code and text, and returns code. Thread-safe for distinct errors. */
int error_set(struct error *error, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Like error_set, but appends ": " and strerror(errno_value). ENOSPC and EDQUOT always give
 * ONWARD_ERR_NO_SPACE. */
int error_set_errno(struct error *error, int code, int errno_value, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
