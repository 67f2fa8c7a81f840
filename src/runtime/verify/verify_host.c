/* verify_host.c - what kind of processor this host has. Two kinds may give different bits for the
 * same step, since libraries choose their code by what a processor can do. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "runtime/verify/verify_host.h"
#include "store/io/hash.h"

/* Returns whether this line of /proc/cpuinfo identifies the kind of processor. */
static bool tells_kind(const char *line)
{
    static const char *const keys[] = {
        "vendor_id",       "cpu family",       "model",       "flags",   "Features",
        "CPU implementer", "CPU architecture", "CPU variant", "CPU part"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (strncmp(line, keys[i], strlen(keys[i])) == 0)
            return true;
    return false;
}

int64_t verify_processor(const char *path)
{
    char line[8192];
    uint64_t kind = 0;
    FILE *file = fopen(path, "re");
    /* Read only the first processor's lines. */
    while (file && fgets(line, sizeof line, file) && line[0] != '\n')
        if (tells_kind(line))
            kind = XXH3_64bits_withSeed(line, strlen(line), kind);
    if (file)
        fclose(file);
    return (int64_t)(kind >> 1);
}
