/* quote.h - quotes a word so that a shell reads it back unchanged, whatever characters it has. */
#ifndef LAUNCH_QUOTE_H
#define LAUNCH_QUOTE_H

#include <stdio.h>

void quote_word(FILE *stream, const char *word);

#endif
