/* say.c - see say.h. */
#include "base/say.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"

enum { LINE_BYTES = 1024 };

void say(const char *format, ...)
{
    char line[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    fprintf(stderr, "onward: %s\n", line);
}

int say_error(const struct error *error)
{
    say("%s", error->text);
    return onward_exit_code(error->code);
}

int print_json(json_t *root)
{
    char *text = root ? json_dumps(root, JSON_INDENT(2)) : NULL;
    json_decref(root);
    if (!text) {
        say("out of memory, or a text is not UTF-8");
        return 1;
    }
    puts(text);
    free(text);
    return finish_output(0);
}

int finish_output(int code)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return code;
    say("standard output: %s", strerror(errno));
    return code ? code : 1;
}

double clock_now_s(void)
{
    return (double)clock_ns() * 1e-9;
}

void sleep_s(double seconds)
{
    struct timespec pause = {(time_t)seconds, (long)((seconds - (double)(time_t)seconds) * 1e9)};
    while (nanosleep(&pause, &pause) != 0 && errno == EINTR)
        ;
}
