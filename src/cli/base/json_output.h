/* json_output.h - prints the answer of a verb that was given --json. */
#ifndef CLI_JSON_OUTPUT_H
#define CLI_JSON_OUTPUT_H

#include <jansson.h>

/* Prints root on standard output and releases it; NULL counts as out of memory. Returns 0, or
 * prints an error and returns 1. */
int print_json(json_t *root);

#endif
