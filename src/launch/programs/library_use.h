/* library_use.h - whether a program uses libonward, told from its file. */
#ifndef LAUNCH_LIBRARY_USE_H
#define LAUNCH_LIBRARY_USE_H

#include <stdbool.h>

/* Returns true if the file contains the name libonward, or loads that library through another one.
 * Returns false if the file cannot be read. */
bool library_is_used(const char *path);
/* Returns true for a compiled program of the user's whose workers re-rank. It loads libonward or
 * has it linked in, and lacks the block. A file that only mentions the library does not count. */
bool library_reranks(const char *path);
/* The same as library_is_used, for libonward-world and libonward-block. */
bool library_of_world_is_used(const char *path);
/* Return the first of these words that names a program with the block, or one that also loads
 * MPICH or a descendant of it. The list ends with NULL, which also stands for no such word. */
char *const *library_find_block(char *const *words);
char *const *library_find_mpich_block(char *const *words);
/* The same as library_is_used, for the name onward_keep. */
bool library_keep_is_used(const char *path);
/* Returns true for a program that loads a library of any MPI. */
bool library_of_mpi_is_used(const char *path);
/* Returns true for a program with AddressSanitizer or ThreadSanitizer. */
bool library_of_sanitizer_is_used(const char *path);
/* Returns true for a program that loads the Open MPI that a wheel brings along. */
bool library_of_own_mpi_is_used(const char *path);
/* Returns true for a compiled program that loads no library at all. */
bool library_is_linked_statically(const char *path);

/* Visits the libraries that a program loads as it starts. Any other file has no libraries. */
typedef void library_visitor(void *context, const char *name, const char *path);
void library_visit(const char *path, library_visitor *visit, void *context);
/* Returns true for a library that the user may rebuild. onward's own do not count. */
bool library_is_users(const char *path);

/* Turns the DT_RPATH of onward's own copy of a file into a DT_RUNPATH, which LD_LIBRARY_PATH
 * outranks. The copy keeps its time. Returns whether it had one. */
bool library_demote_rpath(const char *path);

#endif
