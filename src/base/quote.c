/* quote.c - see quote.h. */
#include "base/quote.h"

void quote_word(FILE *stream, const char *word)
{
    putc('\'', stream);
    for (; *word; word++)
        fputs(*word == '\'' ? "'\\''" : (char[]){*word, '\0'}, stream);
    putc('\'', stream);
}
