/* report_page.c - embeds the facts in the page, as JSON in a script element that browsers do not
 * run. Each `<' is written as \u003c, so that no text can close that element. */
#include <string.h>

#include "cli/report/report.h"
#include "cli/report/report_template.h"

enum { DIGITS = 10 };

static int write_escaped(const char *bytes, size_t size, void *context)
{
    FILE *file = context;
    for (size_t i = 0; i < size; i++)
        if (bytes[i] == '<')
            fputs("\\u003c", file);
        else
            putc(bytes[i], file);
    return ferror(file) ? -1 : 0;
}

bool report_write_page(FILE *file, const json_t *data)
{
    static const char mark[] = "@data@";
    const char *begin = (const char *)report_template, *gap = strstr(begin, mark);
    if (!gap)
        return false;
    fwrite(begin, 1, (size_t)(gap - begin), file);
    int code =
        json_dump_callback(data, write_escaped, file, JSON_COMPACT | JSON_REAL_PRECISION(DIGITS));
    fputs(gap + strlen(mark), file);
    return code == 0 && fflush(file) == 0 && !ferror(file);
}
