/* json_output.c - see json_output.h. */
#include "cli/base/json_output.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/say.h"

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
