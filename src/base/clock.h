/* clock.h - clocks and sleeping. Thread-safe. */
#ifndef BASE_CLOCK_H
#define BASE_CLOCK_H

#include <stdint.h>

/* Seconds since 1970: the time that hosts share, as far as their clocks agree. */
double clock_since_1970_s(void);

/* clock_ns is monotonic. A signal may end sleep_ns early. */
int64_t clock_ns(void);
void sleep_ns(int64_t ns);

/* Converts a duration. One of more than 30 years is cut, so that a deadline cannot overflow. */
static inline int64_t duration_ns(double duration_s)
{
    return (int64_t)((duration_s < 1e9 ? duration_s : 1e9) * 1e9);
}

/* Seconds on a clock that never jumps. */
double clock_now_s(void);
void sleep_s(double seconds);

#endif
