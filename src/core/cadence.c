/* cadence.c - see cadence.h. */
#include "core/cadence.h"

#include <string.h>

bool cadence_parse_failures(const char *text, int64_t *count)
{
    bool is_auto = strcmp(text, "auto") == 0;
    if (!is_auto && (text[0] < '0' || text[0] > '0' + CADENCE_MAX_FAILURES || text[1] != '\0'))
        return false;
    *count = is_auto ? CADENCE_AUTO : text[0] - '0';
    return true;
}
