/* nearest.h - which of several names a mistyped word comes nearest to. */
#ifndef LAUNCH_NEAREST_H
#define LAUNCH_NEAREST_H

struct nearest {
    const char *word;
    const char *found; /* the nearest name so far, or NULL if none is near */
    int distance;
};

struct nearest nearest_start(const char *word);
void nearest_look(struct nearest *nearest, const char *name);

#endif
