/* report_list.c - see report_list.h. */
#include "cli/report/report_list.h"

#include <stdlib.h>
#include <string.h>

enum { LIST_LIMIT = 2000 };

struct report_list report_list_start(void)
{
    return (struct report_list){.array = json_array(), .stride = 1};
}

static void thin(struct report_list *list)
{
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(list->array); i += 2)
        json_array_append(kept, json_array_get(list->array, i));
    json_decref(list->array);
    list->array = kept;
    list->stride *= 2;
}

void report_list_add(struct report_list *list, json_t *entry)
{
    if (list->count++ % list->stride == 0)
        json_array_append(list->array, entry);
    json_decref(entry);
    if (json_array_size(list->array) >= LIST_LIMIT)
        thin(list);
}

json_t *report_text(const char *text, size_t limit_bytes)
{
    size_t length = strnlen(text, limit_bytes);
    while (text[length] && length > 0 && ((unsigned char)text[length] & 0xc0) == 0x80)
        length--; /* Do not cut in the middle of a character. */
    json_t *whole = json_stringn(text, length);
    if (whole)
        return whole;
    /* The text is not UTF-8, so its encoding is unknown and only ASCII bytes are kept. */
    char *plain = strndup(text, length);
    for (char *c = plain; c && *c; c++)
        *c = (unsigned char)*c < 0x80 ? *c : '?';
    whole = json_string(plain ? plain : "");
    free(plain);
    return whole;
}
