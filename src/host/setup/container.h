/* container.h - lets a program in Apptainer or Singularity reach onward, even with --cleanenv. */
#ifndef HOST_CONTAINER_H
#define HOST_CONTAINER_H

/* Returns the environment with variables that make the runtime pass onward's own on, and mount the
 * run directories and the Python module. The caller frees the list, which borrows the given pairs.
 * Returns NULL if no argument names such a runtime, or if out of memory. */
char **container_environment(char *const *arguments, char *const *environment);

#endif
