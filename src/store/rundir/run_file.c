/* run_file.c - see run_file.h. */
#include "store/rundir/run_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/io/file.h"

json_t *run_file_load(const char *run, const char *name)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, name, NULL);
    return code == ONWARD_OK ? json_load_file(path, 0, NULL) : NULL;
}

int run_file_save(const char *run, const char *name, json_t *root, struct error *error)
{
    char path[PATH_MAX], *text = root ? json_dumps(root, JSON_COMPACT) : NULL;
    int code = file_join(path, sizeof path, run, name, error);
    if (code == ONWARD_OK)
        code = text ? file_replace(path, text, strlen(text), error)
                    : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    free(text);
    json_decref(root);
    return code;
}

char *run_file_mend_text(char *text)
{
    for (char *c = text; *c;) {
        unsigned char first = (unsigned char)*c;
        size_t length = strnlen(c, first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4);
        json_t *character = first < 0x80 ? json_null() : json_stringn(c, length);
        if (!character)
            *c = '?';
        c += character ? length : 1;
        json_decref(character);
    }
    return text;
}

/* Python writes NaN, Infinity and -Infinity, which are not valid JSON. Outside strings, each is
 * overwritten in place with a value that is not a number. */
static void replace_infinite(char *line)
{
    bool is_text = false;
    for (char *c = line; *c; c++) {
        size_t length = !strncmp(c, "NaN", 3) ? 3 : !strncmp(c, "Infinity", 8) ? 8 : 0;
        if (*c == '\\' && c[1])
            c++;
        else if (*c == '"')
            is_text = !is_text;
        else if (!is_text && length) {
            char *begin = c > line && c[-1] == '-' ? c - 1 : c;
            size_t room = (size_t)(c - begin) + length;
            memset(begin, ' ', room);
            if (room >= 4)
                memcpy(begin, "null", 4);
            else
                memcpy(begin, "\"\" ", 3); /* null does not fit in the three bytes of NaN. */
            c = begin + room - 1;
        }
    }
}

void run_file_read_lines(const char *run, const char *name,
                         void (*take)(void *context, json_t *row), void *context)
{
    char path[PATH_MAX], *line = NULL;
    size_t room = 0;
    FILE *file =
        file_join(path, sizeof path, run, name, NULL) == ONWARD_OK ? fopen(path, "re") : NULL;
    while (file && getline(&line, &room, file) > 0) {
        replace_infinite(line);
        json_t *row = json_loads(line, 0, NULL);
        if (json_is_object(row)) /* Skip truncated lines. */
            take(context, row);
        json_decref(row);
    }
    free(line);
    if (file)
        fclose(file);
}
