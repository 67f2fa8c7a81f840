/* libraries.h - what the program's libraries hold of its files: buffers and handles.
 * A library that the program lacks is passed over. */
#ifndef WORLD_LIBRARIES_H
#define WORLD_LIBRARIES_H

/* Flushes stdio, the file streams of libstdc++, and the units of gfortran. */
void libraries_flush(void);
/* Flushes only the standard output of C, C++ and Fortran. This is quick enough for each step. */
void libraries_flush_output(void);

/* Lets netCDF and HDF5 close their files. Collective for files that several ranks have open. */
void libraries_close(void);

#endif
