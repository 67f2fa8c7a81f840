/* appended_files.h - writes a command's list of base/append_list.h. */
#ifndef ENTRY_APPENDED_FILES_H
#define ENTRY_APPENDED_FILES_H

#include <stdbool.h>

/* The process has opened a file, or fd is -1. Keeps errno. */
void appended_files_add(int fd, bool appends);

#endif
