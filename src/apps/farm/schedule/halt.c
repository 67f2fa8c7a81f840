/* halt.c - see halt.h. */
#include "apps/farm/schedule/halt.h"

#include <stdlib.h>
#include <string.h>

static const struct {
    const char *text;
    enum halt_cause cause;
} causes[] = {{"fail=", HALT_FAIL}, {"success=", HALT_SUCCESS}, {"done=", HALT_DONE}};

static bool read_count(const char *text, struct halt *halt)
{
    char *end;
    halt->count = strtod(text, &end);
    halt->is_percent = end != text && *end == '%';
    return end != text && end[halt->is_percent] == '\0' && halt->count > 0 &&
           halt->count <= (halt->is_percent ? 100 : 1e9);
}

bool halt_read(const char *text, struct halt *halt)
{
    *halt = (struct halt){.cause = HALT_NEVER};
    if (!strcmp(text, "never"))
        return true;
    halt->now = !strncmp(text, "now,", 4);
    if (!halt->now && strncmp(text, "soon,", 5) != 0)
        return false;
    text = strchr(text, ',') + 1;
    for (size_t i = 0; i < sizeof causes / sizeof *causes; i++) {
        size_t length = strlen(causes[i].text);
        if (!strncmp(text, causes[i].text, length)) {
            halt->cause = causes[i].cause;
            return read_count(text + length, halt);
        }
    }
    return false;
}

bool halt_is_due(const struct halt *halt, uint32_t done, uint32_t failed, uint32_t total)
{
    double reached = halt->cause == HALT_FAIL      ? failed
                     : halt->cause == HALT_SUCCESS ? done
                                                   : (double)done + failed;
    double needed = halt->is_percent ? halt->count * total / 100 : halt->count;
    return halt->cause != HALT_NEVER && reached >= needed && reached > 0;
}
