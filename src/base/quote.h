/* quote.h - quotes a word so that a shell reads it back unchanged, whatever characters it has. */
#ifndef BASE_QUOTE_H
#define BASE_QUOTE_H

#include <stdio.h>

void quote_word(FILE *stream, const char *word);

#endif
