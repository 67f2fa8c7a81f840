/* file_system.h - tests whether a file system offers what a run directory needs (onward-files(5)).
 */
#ifndef STORE_FILE_SYSTEM_H
#define STORE_FILE_SYSTEM_H

#include "base/error.h"

/* Tries each operation on a small file in the directory. Returns ONWARD_ERR_INPUT, and names the
 * operation, if one is not offered. Any other trouble, such as a full disk, is left to later writes
 * to report. */
int file_system_check(const char *directory, struct error *error);

#endif
