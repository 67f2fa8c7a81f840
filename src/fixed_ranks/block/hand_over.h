/* hand_over.h - executes the program again with onward's other library in front.
 *
 * A program links libonward-block. Only the launcher decides whether it needs libonward-world. */
#ifndef BLOCK_HAND_OVER_H
#define BLOCK_HAND_OVER_H

/* Call this from a constructor. It returns in the second execution. */
void hand_over(const char *library, int argc, char **argv);

#endif
