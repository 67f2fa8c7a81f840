/* report_list.h - a list of bounded length for a report. A full list drops every second entry, and
 * then accepts only every second new entry. */
#ifndef LAUNCH_REPORT_LIST_H
#define LAUNCH_REPORT_LIST_H

#include <jansson.h>
#include <stdint.h>

struct report_list {
    json_t *array;
    uint64_t count; /* how many entries were offered, including dropped ones */
    uint64_t stride;
};

struct report_list report_list_start(void);
/* The list takes over the caller's reference to entry. */
void report_list_add(struct report_list *list, json_t *entry);

/* Makes a JSON string of at most limit_bytes from external text, which may be invalid UTF-8. */
json_t *report_text(const char *text, size_t limit_bytes);

#endif
