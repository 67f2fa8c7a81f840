/* hand_over.h - executes the program again with onward's other library in front.
 *
 * A program links libonward-block, or libonward-world if an earlier release has built it. Only the
 * launcher decides which of the two it needs. */
#ifndef WORLD_HAND_OVER_H
#define WORLD_HAND_OVER_H

/* Call this from a constructor. It returns in the second execution. */
void hand_over(const char *library, int argc, char **argv);

#endif
