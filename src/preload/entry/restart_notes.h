/* restart_notes.h - lets the files of a code with a recipe follow its restart.
 *
 * The code's first rank runs with libonward-files, and each whole restart gets a note of the files.
 * The wrappers of the C library call these functions, which do nothing in any other process. */
#ifndef ENTRY_RESTART_NOTES_H
#define ENTRY_RESTART_NOTES_H

/* Returns the path that fopen is to open. */
const char *restart_notes_before_open(const char *path, const char *mode);
/* The code itself is about to open a file, as a relative path shows. */
void restart_notes_resume(void);
void restart_notes_before_print(const char *text);
void restart_notes_after_rename(const char *path);

#endif
