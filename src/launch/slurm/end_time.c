/* end_time.c - the value of --end-time: a time of day with its zone, or a number of seconds. */
#include "launch/slurm/end_time.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static const double max_seconds = 1e11; /* the year 5138 */

static bool parse_seconds(const char *text, double *seconds)
{
    char *end;
    if (!isdigit((unsigned char)*text))
        return false;
    *seconds = strtod(text, &end);
    return *end == '\0' && isfinite(*seconds) && *seconds <= max_seconds;
}

/* Parses "Z" or an offset such as "+01:00", which must end the text. */
static bool parse_zone(const char *text, int *east_s)
{
    char sign;
    int hours, minutes, length = 0;
    *east_s = 0;
    if ((text[0] == 'Z' || text[0] == 'z') && text[1] == '\0')
        return true;
    if (sscanf(text, "%c%2d:%2d%n", &sign, &hours, &minutes, &length) != 3 || length != 6 ||
        text[length] != '\0' || (sign != '+' && sign != '-') || hours < 0 || hours > 23 ||
        minutes < 0 || minutes > 59)
        return false;
    *east_s = (sign == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
    return true;
}

/* Parses an optional fraction such as ".25", and returns the rest of the text. */
static const char *parse_fraction(const char *text, double *fraction)
{
    char *end = (char *)text;
    *fraction = 0;
    if (text[0] == '.' && isdigit((unsigned char)text[1]))
        *fraction = strtod(text, &end);
    return end;
}

static bool parse_moment(const char *text, double *seconds)
{
    struct tm parts = {0};
    double fraction;
    int east_s;
    const char *rest = strptime(text, "%Y-%m-%d", &parts);
    if (!rest || rest - text != 10 || (*rest != 'T' && *rest != 't' && *rest != ' '))
        return false;
    const char *clock = rest + 1;
    rest = strptime(clock, "%H:%M:%S", &parts);
    if (!rest || rest - clock != 8)
        return false;
    struct tm given = parts;
    time_t whole = timegm(&parts);
    if (parts.tm_mday != given.tm_mday || parts.tm_mon != given.tm_mon)
        return false; /* an impossible date, such as 31 April */
    if (!parse_zone(parse_fraction(rest, &fraction), &east_s))
        return false;
    *seconds = (double)whole + fraction - east_s;
    return *seconds >= 0;
}

bool end_time_parse(const char *text, double now_s, double *end_time_s)
{
    double seconds;
    bool is_relative = text[0] == '+';
    if (is_relative || text[0] == '@') {
        if (!parse_seconds(text + 1, &seconds))
            return false;
        *end_time_s = seconds + (is_relative ? now_s : 0);
        return true;
    }
    return parse_moment(text, end_time_s);
}

double end_time_parse_limit_s(const char *text)
{
    unsigned days, parts[3] = {0, 0, 0};
    if (!isdigit((unsigned char)*text))
        return 0;
    bool has_days = sscanf(text, "%9u-%9u:%9u:%9u", &days, &parts[0], &parts[1], &parts[2]) > 1;
    bool has_hours = has_days || sscanf(text, "%9u:%9u:%9u", &parts[0], &parts[1], &parts[2]) == 3;
    double minutes =
        has_hours ? 60.0 * parts[0] + parts[1] + parts[2] / 60.0 : parts[0] + parts[1] / 60.0;
    return 60 * ceil(minutes + (has_days ? 1440.0 * days : 0));
}
